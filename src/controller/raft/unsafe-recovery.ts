/**
 * Recovers a quorum that has permanently lost its majority, by making one surviving voter the only voter. Only an
 * operator can know that the others will never return, so this is a command for a stopped node (`kontiki quorum
 * recover`).
 *
 * The new membership is a normal entry in a term far above all earlier terms. Nodes that join later, even with an old
 * disk, adopt this log and truncate any additional entries. The most up-to-date surviving disk should therefore be
 * used.
 */
import { makeDirectoryDurably, writeFileAtomically } from "../../platform/world/atomic-file.js";
import type { World } from "../../platform/world/world.js";
import { readIdentity, writeIdentity, type Identity } from "./store/meta-properties.js";
import { decodeMembership, encodeMembership, everyone } from "./membership-codec-and-majority.js";
import { SnapshotFiles } from "./store/snapshot-files.js";
import { RaftStore, readVote, writeVote } from "./store/raft-store.js";
import { decodeSegmentHead, recordsOf, SEGMENT_HEAD_BYTES } from "./store/store-format.js";
import {
  ORIGIN,
  type Index,
  type LogPoint,
  type Member,
  type Membership,
  NO_MEMBERS,
  type Snapshot,
  type Term,
} from "./types.js";

/** More terms than the lost voters can have used without this voter. */
const TERM_LEAP = 1_000_000;

export const recoveriesBefore = (term: Term): number => Math.floor(term / TERM_LEAP);

export interface Survivor extends StoredLog {
  readonly identity: Identity;
}

export interface StoredLog {
  /** The quorum's directory. */
  readonly directory: string;
  /** The newest intact snapshot. */
  readonly snapshot: Snapshot | null;
  /** The payload of the first data entry after the snapshot. */
  readonly firstData: Uint8Array | null;
  /** The last log entry. The most up-to-date disk has the highest term, then the highest index. */
  readonly last: LogPoint;
  /** The highest index known to be committed. Recovery also commits all later entries. */
  readonly committed: Index;
  /** The newest membership in the log. */
  readonly members: Membership;
  /** The persisted term, or null if the vote file is corrupt. */
  readonly term: Term | null;
  /** A description of the log's corruption, or null if the log is intact. */
  readonly damage: string | null;
}

/** Reads a quorum directory without modifying it. @returns null if it belongs to no cluster @throws IdentityError */
export async function readSurvivor(world: World, directory: string): Promise<Survivor | null> {
  const identity = await readIdentity(world, directory);
  if (identity === null || identity.clusterId === "") return null;
  return { ...(await readStoredLog(world, directory)), identity };
}

/** Reads the log of a quorum directory without modifying it. */
export async function readStoredLog(world: World, directory: string): Promise<StoredLog> {
  const logDirectory = `${directory}/log`;
  const snapshot = await new SnapshotFiles(world, logDirectory).newest();
  let last: LogPoint = snapshot ?? ORIGIN;
  let members = snapshot?.members ?? NO_MEMBERS;
  let corruption: string | null = (await world.disk.exists(`${logDirectory}/repairing`))
    ? "earlier corruption of the metadata log has not been repaired yet"
    : null;
  let chain: number | null = null;
  let firstData: Uint8Array | null = null;
  for (const { name } of (await world.disk.list(logDirectory)).filter((one) => /^\d{20}\.log$/.test(one.name))) {
    const bytes = Buffer.from((await world.disk.readFile(`${logDirectory}/${name}`)) ?? []);
    const head = decodeSegmentHead(bytes);
    if (head === null || (chain !== null && head.chain !== chain) || head.first > last.index + 1) {
      corruption = `${logDirectory}/${name} is not contiguous with the preceding entry ${last.index}`;
      break;
    }
    let end = SEGMENT_HEAD_BYTES;
    chain = head.chain;
    for (const record of recordsOf(bytes, head)) {
      ({ end, chain } = record);
      const { index, term, kind, payload } = record.entry;
      if (index <= last.index) continue;
      last = { index, term };
      if (kind === "members") members = decodeMembership(payload);
      if (kind === "data") firstData ??= payload;
    }
    if (end < bytes.length) corruption = `${logDirectory}/${name} cannot be read after entry ${last.index}`;
  }
  const vote = await readVote(world, logDirectory).catch(() => null);
  return {
    directory,
    snapshot,
    firstData,
    last: { index: last.index, term: last.term },
    committed: snapshot?.index ?? 0,
    members,
    term: vote?.term ?? null,
    damage: corruption,
  };
}

/** The surviving controller's address, according to the stored membership. */
export function addressIn({ identity, members }: Survivor): { readonly host: string; readonly port: number } | null {
  return everyone(members).find((one) => one.id === identity.nodeId && one.host !== "") ?? null;
}

/**
 * Makes this disk the only voter, regardless of what other voters have committed. Safe to repeat if interrupted.
 *
 * @returns the path of a copy of the old log
 */
export async function becomeOnlyVoter(
  world: World,
  survivor: Survivor,
  at: { readonly host: string; readonly port: number },
  segmentBytes: number,
): Promise<string> {
  const { directory, identity, last } = survivor;
  const logDirectory = `${directory}/log`;
  const copy = await copyDirectory(world, logDirectory);
  const term = Math.max(survivor.term ?? 0, last.term) + TERM_LEAP;
  const self: Member = { id: identity.nodeId, directoryId: identity.directoryId, host: at.host, port: at.port };
  const payload = encodeMembership({ voters: [self], learners: [] });
  await writeVote(world, logDirectory, { term, votedFor: null }); // a term must be durable before its entries
  const { store, restored } = await RaftStore.open(world, { logDirectory, segmentBytes });
  const index = restored.log.last.index + 1;
  await store.write([{ do: "append", entries: [{ index, term, kind: "members", payload }] }]);
  await store.repaired(); // no other voter is left to fetch missing entries from
  store.close();
  if (identity.isLost === true) await writeIdentity(world, directory, identity);
  return copy;
}

async function copyDirectory(world: World, logDirectory: string): Promise<string> {
  const { disk } = world;
  let n = 1;
  while (await disk.exists(`${logDirectory}.before-recover-${n}`)) n++;
  const copy = `${logDirectory}.before-recover-${n}`;
  await makeDirectoryDurably(disk, copy);
  for (const { name, kind } of await disk.list(logDirectory)) {
    const bytes = kind === "file" ? await disk.readFile(`${logDirectory}/${name}`) : null;
    if (bytes !== null) await writeFileAtomically(disk, `${copy}/${name}`, bytes);
  }
  return copy;
}
