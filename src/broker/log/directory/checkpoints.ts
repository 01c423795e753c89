/**
 * Writes the checkpoint files of a log directory.
 *
 * - recovery-point-offset-checkpoint: each log's durable end offset, written some time after it changes. Recovery scans
 *   from this offset, and treats missing records below it as lost.
 * - compacted-offset-checkpoint: how far each log is compacted, its purge offset, and when its next tombstone expires,
 *   written after each pass. A log with offset gaps has an entry even before its first pass, in case it loses its
 *   compaction mark.
 * - log-start-offset-checkpoint: advanced log start offsets, written immediately so that deleted records cannot
 *   reappear.
 *
 * On a full disk, durable updates throw DiskFault "full". The in-memory offsets still change, and the next checkpoint
 * retries the write.
 */
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import { unlinkDurably, writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Timer } from "../../../platform/world/clock.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import type { World } from "../../../platform/world/world.js";
import { CLEANED, decodeCheckpoint, encodeCheckpoint, LOG_STARTS, RECOVERY_POINTS } from "./checkpoint-file.js";
import type { DiskSpaceMonitor } from "./disk-space-monitor.js";
import { readAroundErrors } from "../files/unreadable-sectors.js";

export interface CheckpointedLog {
  readonly key: string;
  /** Persists the files that the next checkpoint relies on, then records the log's recovery point. */
  saveForCheckpoint(): Promise<void>;
}

/** Offsets by `<topic>-<partition>`; null for a corrupt file. */
export interface FoundCheckpoints {
  readonly recoveryPoints: Map<string, number> | null;
  /** Also null for a missing file, which is written before the first log is created. */
  readonly logStarts: Map<string, number> | null;
  readonly cleaned: Map<string, number> | null;
  /** An older build wrote the compacted offsets, without a checksum. */
  readonly isCleanedUnsealed?: boolean;
}

export async function readCheckpoints({ disk, logger }: World, path: string): Promise<FoundCheckpoints> {
  const recoveryPoints = decodeCheckpoint(await readAroundErrors(disk, `${path}/${RECOVERY_POINTS}`));
  const startBytes = await readAroundErrors(disk, `${path}/${LOG_STARTS}`);
  const logStarts = startBytes === null ? null : decodeCheckpoint(startBytes);
  if (recoveryPoints === null)
    logger.warn(
      { path, file: RECOVERY_POINTS },
      "checkpoint file is corrupt: logs are recovered from their first batch",
    );
  if (logStarts === null && startBytes !== null)
    logger.warn(
      { path, file: LOG_STARTS },
      "checkpoint file is corrupt: log start offsets are taken from the leader epochs and the other replicas",
    );
  // If this file is corrupt, the next compaction simply indexes all keys again.
  const bytes = await readAroundErrors(disk, `${path}/${CLEANED}`);
  const cleaned = decodeCheckpoint(bytes);
  const isCleanedUnsealed =
    bytes !== null && cleaned !== null && !encodeCheckpoint(cleaned, { isSealed: true }).equals(bytes);
  return { recoveryPoints, logStarts, cleaned, isCleanedUnsealed };
}

/**
 * A log's compaction deadline is stored as an extra entry, which older builds preserve as an unknown partition. The
 * entry's name includes the compacted offset, so it becomes invalid once an older build compacts further.
 */
const DUE_PREFIX = /^~due@\d+:/;
/** So is its purge offset. */
const purgedName = (key: string): string => `~purged:${key}`;
const NEVER_MS = Number.MAX_SAFE_INTEGER;

export class Checkpoints {
  /** Whether the log start offsets were missing or corrupt at startup. */
  readonly hasLostStarts: boolean;
  readonly #world: World;
  readonly #space: DiskSpaceMonitor;
  readonly #intervalMs: number;
  readonly #recoveryPoints: Map<string, number>;
  readonly #logStarts: Map<string, number>;
  readonly #cleaned: Map<string, number>;
  readonly #saveRecoveryPoints: CoalescedTask;
  readonly #saveLogStarts: CoalescedTask;
  readonly #saveCleaned: CoalescedTask;
  /** Logs that have to be saved for the next checkpoint. */
  readonly #changed = new Set<CheckpointedLog>();
  /** The writes that the next checkpoint must perform, because they failed or were deferred. */
  readonly #owed = new Set<CoalescedTask>();
  #timer: Timer | null = null;
  #running: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(space: DiskSpaceMonitor, found: FoundCheckpoints, intervalMs: number) {
    this.#world = space.world;
    this.#space = space;
    this.#intervalMs = intervalMs;
    this.#recoveryPoints = found.recoveryPoints ?? new Map<string, number>();
    this.#logStarts = found.logStarts ?? new Map<string, number>();
    this.#cleaned = found.cleaned ?? new Map<string, number>();
    for (const name of this.#cleaned.keys())
      if (DUE_PREFIX.test(name) && name !== this.#dueName(name.replace(DUE_PREFIX, ""))) this.#cleaned.delete(name);
    const saver = (name: string, offsets: ReadonlyMap<string, number>) => {
      const save: CoalescedTask = new CoalescedTask(async () => {
        try {
          const bytes = encodeCheckpoint(offsets, { isSealed: name !== RECOVERY_POINTS });
          await writeFileAtomically(space.disk, `${space.path}/${name}`, bytes);
          this.#owed.delete(save);
        } catch (error) {
          this.#owed.add(save);
          this.#schedule();
          throw error;
        }
      });
      return save;
    };
    this.#saveRecoveryPoints = saver(RECOVERY_POINTS, this.#recoveryPoints);
    this.#saveLogStarts = saver(LOG_STARTS, this.#logStarts);
    this.#saveCleaned = saver(CLEANED, this.#cleaned);
    this.hasLostStarts = found.logStarts === null;
    if (this.hasLostStarts) this.#owed.add(this.#saveLogStarts);
    if (found.isCleanedUnsealed === true) this.#owed.add(this.#saveCleaned);
  }

  /** The log's latest recovery point, which may not be written yet. Null for an unknown log. */
  recoveryPoint(key: string): number | null {
    return this.#recoveryPoints.get(key) ?? null;
  }

  logStart(key: string): number | null {
    return this.#logStarts.get(key) ?? null;
  }

  /** The offset up to which the log was compacted, or null if unknown. */
  cleanedTo(key: string): number | null {
    return this.#cleaned.get(key) ?? null;
  }

  /** The wall time at which the log needs a pass even if nothing is dirty; null if unknown. */
  compactionDueMs(key: string): number | null {
    return this.#cleaned.get(this.#dueName(key)) ?? null;
  }

  /** The deadline becomes durable with the next checkpoint. */
  recordCompactionDue(key: string, dueMs: number): void {
    this.#setDue(key, dueMs);
    this.#owed.add(this.#saveCleaned);
    this.#schedule();
  }

  /** The offset below which the log may lack expired tombstones and markers; 0 if unknown. */
  purgedTo(key: string): number {
    return this.#cleaned.get(purgedName(key)) ?? 0;
  }

  /** Sets the purge offset for the next write of the compacted offsets. */
  recordPurged(key: string, to: number): void {
    if (to > 0) this.#cleaned.set(purgedName(key), to);
    else this.#cleaned.delete(purgedName(key));
  }

  async savePurged(key: string, to: number): Promise<void> {
    this.recordPurged(key, to);
    await this.#saveCleaned.run();
  }

  /** Gives a log that may have offset gaps an entry, which is written with the recovery points. */
  recordCompacted(key: string): void {
    if (this.#cleaned.has(key)) return;
    this.#cleaned.set(key, 0);
    this.#owed.add(this.#saveCleaned);
  }

  /** Durably saves the log's compacted offset and its next compaction deadline. */
  async saveCleaned(key: string, to: number, dueMs: number | null = null): Promise<void> {
    this.#cleaned.delete(this.#dueName(key));
    this.#cleaned.set(key, to);
    if (dueMs !== null) this.#setDue(key, dueMs);
    await this.#saveCleaned.run();
  }

  /**
   * Durably lowers the log's compacted offset to `to`. Call before records are appended there, or no pass would index
   * their keys, and their tombstones would expire without having deleted anything.
   *
   * A full disk must not block the startup, so the file is then removed until it can be written again. Without it, a
   * pass indexes all keys.
   */
  async lowerCleaned(key: string, to: number): Promise<void> {
    const known = this.cleanedTo(key) ?? 0;
    if (known <= to) return;
    try {
      if (await unlessExhausted(() => this.saveCleaned(key, to, this.compactionDueMs(key)))) return;
      await unlinkDurably(this.#space.disk, `${this.#space.path}/${CLEANED}`);
      await unlessExhausted(() => this.#saveCleaned.run());
    } catch (error) {
      this.#cleaned.set(key, known); // makes the retry write the file
      throw error;
    }
  }

  #dueName(key: string): string {
    return `~due@${this.cleanedTo(key) ?? 0}:${key}`;
  }

  /** Clamps the deadline to a non-negative integer, because any other value would make the file unparsable. */
  #setDue(key: string, dueMs: number): void {
    this.#cleaned.set(this.#dueName(key), Math.min(Math.max(0, Math.ceil(dueMs)), NEVER_MS));
  }

  /** Sets a log's offset for the next checkpoint. */
  recordRecoveryPoint(key: string, point: number): void {
    this.#recoveryPoints.set(key, point);
  }

  /** Durably lowers the log's recovery point to `to`. Call before truncating below the recovery point. */
  async lowerRecoveryPoint(key: string, to: number): Promise<void> {
    const known = this.#recoveryPoints.get(key);
    if (known !== undefined && known > to) this.#recoveryPoints.set(key, to);
    else if (!this.#owed.has(this.#saveRecoveryPoints)) return;
    await this.#saveRecoveryPoints.run();
  }

  /** Durably saves the log start offset. */
  async saveLogStart(key: string, start: number): Promise<void> {
    this.#logStarts.set(key, start);
    await this.#saveLogStarts.run();
  }

  /** Schedules a checkpoint that includes this log. */
  changed(log: CheckpointedLog): void {
    this.#changed.add(log);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#timer !== null || this.#stopped) return;
    this.#timer = this.#world.clock.after(this.#intervalMs, () => {
      this.#timer = null;
      this.#running = this.run();
      this.#world.own(this.#running, "the checkpoint of recovery points");
    });
  }

  /** Removes a closed log from the next checkpoint. */
  abandon(log: CheckpointedLog): void {
    this.#changed.delete(log);
  }

  /** Performs pending writes. Call before creating a log, because the files may list an earlier log with its name. */
  async saveOwed(): Promise<void> {
    for (const save of [...this.#owed]) await save.run();
  }

  /** Removes a log's entries after its directory was renamed. This is durable unless the disk is full. */
  async forget(key: string): Promise<void> {
    this.#recoveryPoints.delete(key);
    this.#logStarts.delete(key);
    const hadDeadline = this.#cleaned.delete(this.#dueName(key));
    const wasPurged = this.#cleaned.delete(purgedName(key));
    const wasCleaned = this.#cleaned.delete(key) || hadDeadline || wasPurged;
    const saves = [this.#saveRecoveryPoints, this.#saveLogStarts, ...(wasCleaned ? [this.#saveCleaned] : [])];
    await Promise.all(saves.map((save) => unlessExhausted(() => save.run())));
  }

  /** Removes the recovery points of logs that are gone. The next checkpoint or `saveOwed` makes this durable. */
  dropRecoveryPoints(isGone: (key: string) => boolean): void {
    const gone = [...this.#recoveryPoints.keys()].filter(isGone);
    if (gone.length === 0) return;
    for (const key of gone) this.#recoveryPoints.delete(key);
    this.#owed.add(this.#saveRecoveryPoints);
    this.#schedule();
  }

  /**
   * Saves the changed logs and writes the recovery points. On a full disk this is postponed, because it only shortens
   * recovery.
   */
  async run(): Promise<void> {
    if (this.#space.isFull) return this.#schedule();
    const changed = [...this.#changed];
    this.#changed.clear();
    const slice = this.#world.slices.task("log checkpoint");
    for (const log of changed) {
      if (this.#space.isFull || !(await unlessExhausted(() => log.saveForCheckpoint()))) this.changed(log);
      if (slice.isOver(100)) await slice.next();
    }
    await unlessExhausted(() => this.saveRecoveryPoints());
  }

  /** Starts no more checkpoints, and waits for the one in progress. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#timer = null;
    await this.#running;
  }

  /** Writes the recovery points and any pending files. A clean shutdown calls this after all logs have closed. */
  async saveRecoveryPoints(): Promise<void> {
    await this.#saveRecoveryPoints.run();
    await this.saveOwed();
  }
}
