/** Compares a leader's records with a manifest that its metadata does not know. Calls may throw ObjectStoreError. */
import { EMPTY_ROW, hasRecords, pendingFrom, type TierRow } from "../../../controller/metadata/tier-table.js";
import { offset } from "../../../platform/base/branded-id-types.js";
import { concatBytes } from "../../../platform/base/bytes.js";
import type { World } from "../../../platform/world/world.js";
import { divergesFrom } from "../../replication/leader/align-with-tier.js";
import { isCorruption, readIntact } from "../../replication/leader/corrupt-batch-read-handling.js";
import type { ReplicaManagerParts } from "../../replication/replica-manager-dependencies.js";
import type { Replica } from "../../replication/replica.js";
import { storeError } from "../bucket.js";
import type { Manifest } from "../object-formats.js";
import type { RemoteLog } from "../remote-log.js";
import { headersOf } from "../select-batches.js";
import { UploadStopped } from "../tier-problems.js";
import { findRewrite } from "./find-rewrite.js";
import { unlessLost } from "./search-bucket.js";

type Parts = Pick<ReplicaManagerParts, "directories">;

export interface UnknownUpload {
  readonly later: Manifest;
  /** Null if it has other or newer records. Otherwise, it replaces lost objects from this offset. */
  readonly rewrittenFrom: number | null;
}

/**
 * Searches later manifests for records that the leader lacks, as after a restore of volume snapshots.
 * @throws UploadStopped
 */
export async function findUnknownUpload(
  parts: Parts,
  remote: RemoteLog,
  leader: Replica,
  row: TierRow,
): Promise<UnknownUpload | null> {
  const later = await remote.laterManifest(row).catch(explainCorruption);
  if (later === null || !hasRecords(later.row)) return null;
  const rewrittenFrom = await findRewrite(remote, row, leader.log.start, later);
  if (rewrittenFrom === null && later.row.end <= pendingFrom(row)) return null;
  const isKnown =
    later.row.end <= leader.log.end &&
    (await matchesLocalLog(parts, remote, leader, later).catch((error: unknown) =>
      // The leader epochs match, and no batch is left to compare.
      storeError(error).code === "missing" ? true : explainCorruption(error),
    ));
  if (!isKnown) return { later, rewrittenFrom: null };
  return rewrittenFrom === null ? null : { later, rewrittenFrom };
}

function explainCorruption(error: unknown): never {
  const { code, message } = storeError(error);
  if (code !== "corrupt") throw error;
  throw new UploadStopped(
    `${message}. This cluster does not use that object: remove it, unless you have restored volume snapshots or recovered the quorum`,
  );
}

/** Like `sharesHistory`. @throws UploadStopped if the local batch cannot be read */
export async function matchesLocalLog(parts: Parts, remote: RemoteLog, leader: Replica, later: Manifest) {
  const matches = await sharesHistory(parts, remote, leader, later);
  if (matches === null) throw new UploadStopped(`the local log cannot be read at offset ${later.row.end - 1}`);
  return matches;
}

/**
 * Whether the partition has the manifest's records, as far as both reach. Epochs cannot prove that, because a cluster
 * that was rolled back repeats them. Histories never rejoin, so it suffices to compare the last common batch.
 * @returns null if the local batch cannot be read
 */
export async function sharesHistory(parts: Parts, remote: RemoteLog, leader: Replica, stored: Manifest) {
  const { log } = leader;
  const row = leader.tier?.row ?? EMPTY_ROW;
  const at = Math.min(log.end, stored.row.end) - 1;
  if (divergesFrom(log, stored.row)) return false;
  if (at < stored.row.start) {
    // The manifest's history has deleted these offsets. Records that are newer than the manifest are not among them.
    const uploadedMs = (await unlessLost(remote.manifest(row)))?.segments.at(-1)?.appendedMs ?? 0;
    return (log.segments.findLast(({ bytes }) => bytes > 0)?.lastAppendMs ?? uploadedMs) <= stored.writtenMs;
  }
  const isLocal = at >= log.start;
  const own = isLocal
    ? await localBatch(remote.bucket.world, parts, leader, at)
    : await unlessLost(uploadedBatch(remote, row, at));
  if (own === null) return !isLocal || null;
  // The partition does not depend on these objects, so their loss must not be recorded in `remote`.
  return own === (await uploadedBatch(remote.asOf(stored.row), stored.row, at));
}

export function fingerprint(batches: Uint8Array, at: number): string | null {
  for (const [{ baseOffset, lastOffset, crc }] of headersOf(batches))
    if (lastOffset >= at) return `${baseOffset} ${crc}`;
  return null;
}

export async function uploadedBatch(remote: RemoteLog, row: TierRow, at: number): Promise<string | null> {
  const { value: block } = await remote.blocks(row, ({ next }) => next > at).next();
  return block === undefined ? null : fingerprint((await remote.download(block)).batches, at);
}

async function localBatch(world: World, parts: Parts, leader: Replica, at: number): Promise<string | null> {
  const { log } = leader;
  const from = offset(at);
  const reading = async () => {
    const plan = log.plan(from, { maxBytes: 1, upTo: log.writtenEnd, wholeFirstBatch: true, defersCold: true });
    return await readIntact(world, leader, { ...plan, fromDisk: true }, { from, isolated: false });
  };
  if (leader.role.name !== "leader" || at >= log.writtenEnd) return null;
  const read = await parts.directories.attend(log, reading()).catch((error: unknown) => {
    if (isCorruption(error)) return null;
    throw error;
  });
  if (read === null || typeof read === "string") return null;
  const found = fingerprint(concatBytes(read.parts), at);
  read.release();
  return found;
}
