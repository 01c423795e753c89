/**
 * The quorum's storage. Writes are made durable in groups, one group at a time, and snapshots are separate files. A
 * failed fsync rejects the promise, whose owner halts the process. On a full disk, writes wait (quorum-disk-space.ts).
 *
 *     <directory>/meta.properties                 cluster, node and directory ids (meta-properties.ts)
 *     <directory>/.ballast                        space reserved for the log on a full disk
 *     <directory>/log/<first index>.log           segments (log-files.ts, log-recovery.ts)
 *                     <index>-<term>.snapshot     the two newest snapshots (snapshot-files.ts)
 *                     vote                        term and vote, as one checksummed record
 *                     durable                     lower bound of the durable end (durable-index.ts)
 *                     repairing                   exists while the log may lack acknowledged entries
 */
import { assert, unreachable } from "../../../platform/base/assert.js";
import { makeDirectoryDurably, unlinkDurably, writeFileAtomically } from "../../../platform/world/atomic-file.js";
import { moveFiles, tryRenameDirectory } from "../../../platform/world/move-directory.js";
import type { World } from "../../../platform/world/world.js";
import { InMemoryLog } from "../core/in-memory-log.js";
import type { Effect } from "../core/messages.js";
import type { Restored } from "../core/raft-state.js";
import { LogFiles } from "./log-files.js";
import { recoverLog, type RecoveredLog } from "./log-recovery.js";
import { DurableIndex } from "./durable-index.js";
import { NO_RETRY, type FullDiskRetry } from "./quorum-disk-space.js";
import { SnapshotFiles } from "./snapshot-files.js";
import { sealed, unsealed } from "./store-format.js";
import { NO_MEMBERS, ORIGIN, type HardState, type LogPoint, type Snapshot } from "../types.js";

export type Write = Extract<Effect, { do: "save" | "append" | "truncate" | "reset" | "compact" }>;

/** The record of term and vote is corrupt or missing: the disk must never vote again with this directory id. */
export class VoteLost extends Error {
  override readonly name = "VoteLost";
}

export class RaftStore {
  private constructor(
    readonly world: World,
    readonly logDirectory: string,
    private readonly diskSpace: FullDiskRetry,
    readonly snapshots: SnapshotFiles,
    private readonly log: LogFiles,
    private readonly durable: DurableIndex,
    private hard: HardState,
    private repairing: boolean,
  ) {}

  /** @throws VoteLost; @returns the recovered state, all of it durable */
  static async open(
    world: World,
    diskOptions: { readonly logDirectory: string; readonly segmentBytes: number; readonly diskSpace?: FullDiskRetry },
  ): Promise<{ readonly store: RaftStore; readonly restored: Restored }> {
    const { disk, logger } = world;
    const { logDirectory, segmentBytes, diskSpace = NO_RETRY } = diskOptions;
    await makeDirectoryDurably(disk, logDirectory);
    const hard = await readVote(world, logDirectory);
    let corrupt = await disk.exists(`${logDirectory}/repairing`);
    const note = async (corruption: string): Promise<void> => {
      logger.error(
        { folder: logDirectory, damage: corruption },
        "metadata log is corrupt: this node does not vote until it has fetched the missing entries",
      );
      corrupt = true;
      if (!(await disk.exists(`${logDirectory}/repairing`)))
        await writeFileAtomically(disk, `${logDirectory}/repairing`, Buffer.from(corruption, "utf8"));
    };

    const snapshots = new SnapshotFiles(world, logDirectory);
    const { whole, broken } = await snapshots.recover();
    const [snapshot = null, previousSnapshot = null] = whole;
    const marker = await DurableIndex.open(world, `${logDirectory}/durable`);
    const read = await recoverLog(world, logDirectory, marker.index, note, marker.wasExact);
    const fit = fitToSnapshot(read, snapshot);
    const end = endOf(fit);
    // A corrupt snapshot had everything up to its index, so the log has to reach that far.
    const lost = broken.find((one) => one.index > end.index);
    if (lost !== undefined)
      await note(`the snapshot at entry ${lost.index} is corrupt, and the log ends at ${end.index}`);
    // An interrupted snapshot installation may leave a log that is intact, and longer than the snapshot.
    if (marker.index > Math.max(end.index, endOf(read).index))
      await note(`entry ${marker.index} was flushed to disk, but the log ends at ${end.index}`);
    if (fit.unreachable)
      await note(`the log begins at entry ${read.base.index + 1}, and no snapshot covers the entries before it`);
    if (end.term > hard.term)
      throw new VoteLost(`${logDirectory}: the stored Raft term and vote are older than the log`);

    if (fit.unreachable) {
      for (const segment of read.segments.splice(0).reverse()) {
        segment.file.close();
        await disk.rename(segment.path, `${segment.path}.damaged`); // kept for an operator
        await disk.syncDirectory(logDirectory);
      }
    }
    const log = new LogFiles(world, diskSpace, logDirectory, segmentBytes, read.segments, endOf(read), read.chain);
    if (!corrupt) await diskSpace.retryWhileFull(() => marker.lower(end.index));
    if (!fit.kept) await log.reset(fit.base);
    await diskSpace.retryWhileFull(() => marker.confirm(log.lastIndex));
    const entries = new InMemoryLog(fit.base, {
      index: snapshot?.index ?? 0,
      members: snapshot?.members ?? NO_MEMBERS,
    });
    for (const entry of fit.entries) entries.append(entry);
    const store = new RaftStore(world, logDirectory, diskSpace, snapshots, log, marker, hard, corrupt);
    return {
      store,
      restored: {
        hard,
        log: entries,
        snapshot,
        previousSnapshot: (previousSnapshot?.index ?? 0) < (snapshot?.index ?? 0) ? previousSnapshot : null,
        corrupt,
      },
    };
  }

  /** Performs these writes in order, and makes them durable. One call at a time. */
  async write(writes: readonly Write[]): Promise<void> {
    // Term and vote first: no entry is durable before its term is.
    const saved = writes.findLast((write) => write.do === "save");
    if (saved !== undefined) await this.#save(saved.state);
    for (const write of writes) await this.#carryOut(write);
    await this.log.sync();
    await this.diskSpace.retryWhileFull(() => this.durable.set(this.log.lastIndex));
  }

  async #carryOut(write: Write): Promise<void> {
    switch (write.do) {
      case "save":
        return;
      case "append":
        return this.log.append(write.entries);
      case "truncate":
        await this.diskSpace.retryWhileFull(() => this.durable.lower(write.from - 1));
        return this.log.truncate(write.from, write.term);
      case "reset":
        await this.diskSpace.retryWhileFull(() => this.durable.lower(0));
        return this.log.reset(write.to);
      case "compact":
        return this.log.compact(write.to.index);
      default:
        unreachable(write);
    }
  }

  async #save(state: HardState): Promise<void> {
    assert(state.term >= this.hard.term, "a durable term never falls");
    if (state.term === this.hard.term)
      assert(this.hard.votedFor === null || this.hard.votedFor === state.votedFor, "one vote a term");
    this.hard = state;
    await this.diskSpace.retryWhileFull(() => writeVote(this.world, this.logDirectory, state));
  }

  /** Resolves once the disk has completed a write that changes nothing. */
  probe(): Promise<void> {
    return this.durable.rewrite();
  }

  /** Records that the log may lack acknowledged entries, until `repaired` is called. */
  async needsRepair(reason: string): Promise<void> {
    const path = `${this.logDirectory}/repairing`;
    await this.diskSpace.retryWhileFull(() => writeFileAtomically(this.world.disk, path, Buffer.from(reason, "utf8")));
    this.repairing = true;
  }

  /** Removes the marker file after the log has been repaired. */
  async repaired(): Promise<void> {
    if (!this.repairing) return;
    this.repairing = false;
    await this.durable.sync(); // an older value on the disk may be higher than the log's end
    await unlinkDurably(this.world.disk, `${this.logDirectory}/repairing`);
  }

  close(): void {
    this.log.close();
    this.durable.close();
    this.snapshots.close();
  }
}

/** Creates the vote file before the disk is assigned to a cluster, so that a missing file later means a lost vote. */
export async function writeFirstVote(world: World, logDirectory: string, state: HardState): Promise<void> {
  await makeDirectoryDurably(world.disk, logDirectory);
  if (!(await world.disk.exists(`${logDirectory}/vote`))) await writeVote(world, logDirectory, state);
}

/** Renames the whole directory, which is kept for an operator. */
export async function setDirectoryAside(world: World, logDirectory: string): Promise<string> {
  const { disk } = world;
  for (let n = 1; ; n++) {
    const aside = `${logDirectory}.damaged-${n}`;
    if ((await disk.list(aside)).length > 0 || (await disk.exists(aside))) continue;
    // Move the vote file first. After a crash, its absence makes the next startup move the remaining files.
    if (!(await tryRenameDirectory(disk, logDirectory, aside)))
      await moveFiles(disk, { from: logDirectory, to: aside, first: "vote" });
    await disk.syncDirectory(logDirectory.slice(0, logDirectory.lastIndexOf("/")));
    return aside;
  }
}

function endOf(log: Pick<RecoveredLog, "base" | "entries">): LogPoint {
  const last = log.entries.at(-1);
  return last === undefined ? log.base : { index: last.index, term: last.term };
}

interface Fitted extends Pick<RecoveredLog, "base" | "entries"> {
  /** The log's files are kept. */
  readonly kept: boolean;
  /** Entries before the log are missing. */
  readonly unreachable: boolean;
}

/**
 * If the log does not connect to the newest snapshot, its installation was interrupted: the snapshot replaces the log.
 */
function fitToSnapshot({ base, entries }: RecoveredLog, snapshot: Snapshot | null): Fitted {
  const { index, term } = snapshot ?? ORIGIN;
  const termThere = index === base.index ? base.term : entries[index - base.index - 1]?.term;
  const connects = snapshot === null ? base.index === 0 : termThere === term;
  if (connects) return { base, entries, kept: true, unreachable: false };
  return { base: { index, term }, entries: [], kept: false, unreachable: base.index > index };
}

/** @throws VoteLost: the disk belongs to a cluster, so it must have a vote record */
export async function readVote(world: World, logDirectory: string): Promise<HardState> {
  const bytes = await world.disk.readFile(`${logDirectory}/vote`);
  if (bytes === null) throw new VoteLost(`${logDirectory}: the stored Raft term and vote are missing`);
  const body = unsealed(bytes);
  if (body === null) throw new VoteLost(`${logDirectory}: the stored Raft term and vote are corrupt`);
  // The checksum was verified above.
  const read = JSON.parse(body.toString("utf8")) as { readonly term: unknown; readonly votedFor: unknown };
  return { term: Number(read.term), votedFor: read.votedFor === null ? null : String(read.votedFor) };
}

export async function writeVote(world: World, logDirectory: string, state: HardState): Promise<void> {
  await writeFileAtomically(
    world.disk,
    `${logDirectory}/vote`,
    sealed(Buffer.from(JSON.stringify({ term: state.term, votedFor: state.votedFor }), "utf8")),
  );
}
