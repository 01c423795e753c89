/**
 * The checkpoint files of a log directory, and when they are written.
 *
 *   recovery-point-offset-checkpoint   durable end of each log, written a while after it has moved: recovery scans from there, and offsets missing below are a loss
 *   compacted-offset-checkpoint        up to where a log was compacted and when its next tombstone expires, written after each pass
 *   log-start-offset-checkpoint        log start offsets that were raised, written at once: what was deleted must not come back
 *
 * What is to be durable throws DiskFault "full" if there is no room. The offsets in memory have changed then, and the file follows with the next checkpoint.
 */
import { Coalesced } from "../../../platform/base/coalesced.js";
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Timer } from "../../../platform/world/clock.js";
import { ifRoom } from "../../../platform/world/full-disk.js";
import type { World } from "../../../platform/world/world.js";
import { CLEANED, decodeCheckpoint, encodeCheckpoint, LOG_STARTS, RECOVERY_POINTS } from "./checkpoint-file.js";
import type { RoomWatch } from "./room-watch.js";

export interface CheckpointedLog {
  readonly key: string;
  /** Makes durable what the next checkpoint relies on, then records its offset. */
  saveForCheckpoint(): Promise<void>;
}

/** Offsets by `<topic>-<partition>`; null for a corrupt file. */
export interface FoundCheckpoints {
  readonly recoveryPoints: Map<string, number> | null;
  readonly logStarts: Map<string, number> | null;
  readonly cleaned: Map<string, number> | null;
}

export async function readCheckpoints({ disk, logger }: World, path: string): Promise<FoundCheckpoints> {
  const recoveryPoints = decodeCheckpoint(await disk.readFile(`${path}/${RECOVERY_POINTS}`));
  const logStarts = decodeCheckpoint(await disk.readFile(`${path}/${LOG_STARTS}`));
  if (recoveryPoints === null)
    logger.warn(
      { path, file: RECOVERY_POINTS },
      "checkpoint file is corrupt: logs are recovered from their first batch",
    );
  if (logStarts === null)
    logger.warn(
      { path, file: LOG_STARTS },
      "checkpoint file is corrupt: resetting each log start offset to the first batch on disk",
    );
  const cleaned = decodeCheckpoint(await disk.readFile(`${path}/${CLEANED}`)); // without it the next compaction indexes all keys again
  return { recoveryPoints, logStarts, cleaned };
}

/**
 * A log's compaction deadline is an extra entry, which older builds keep as a partition that they do not have. Its name
 * includes the compacted offset, so it no longer applies once such a build has compacted further.
 */
const DUE_PREFIX = /^~due@\d+:/;
const NEVER_MS = Number.MAX_SAFE_INTEGER;

export class Checkpoints {
  readonly #world: World;
  readonly #room: RoomWatch;
  readonly #intervalMs: number;
  readonly #recoveryPoints: Map<string, number>;
  readonly #logStarts: Map<string, number>;
  readonly #cleaned: Map<string, number>;
  readonly #saveRecoveryPoints: Coalesced;
  readonly #saveLogStarts: Coalesced;
  readonly #saveCleaned: Coalesced;
  /** Logs that have to be saved for the next checkpoint. */
  readonly #changed = new Set<CheckpointedLog>();
  /** Of files that have found no room. */
  readonly #owed = new Set<Coalesced>();
  #timer: Timer | null = null;
  #running: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(room: RoomWatch, found: FoundCheckpoints, intervalMs: number) {
    this.#world = room.world;
    this.#room = room;
    this.#intervalMs = intervalMs;
    this.#recoveryPoints = found.recoveryPoints ?? new Map<string, number>();
    this.#logStarts = found.logStarts ?? new Map<string, number>();
    this.#cleaned = found.cleaned ?? new Map<string, number>();
    for (const name of this.#cleaned.keys())
      if (DUE_PREFIX.test(name) && name !== this.#dueName(name.replace(DUE_PREFIX, ""))) this.#cleaned.delete(name);
    const saver = (name: string, offsets: ReadonlyMap<string, number>) => {
      const save: Coalesced = new Coalesced(async () => {
        try {
          const bytes = encodeCheckpoint(offsets, { isSealed: name === LOG_STARTS });
          await writeFileAtomically(room.disk, `${room.path}/${name}`, bytes);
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
  }

  /** By the last checkpoint, or for the next; null for an unknown log. */
  recoveryPoint(key: string): number | null {
    return this.#recoveryPoints.get(key) ?? null;
  }

  logStart(key: string): number | null {
    return this.#logStarts.get(key) ?? null;
  }

  /** The offset up to which it was compacted; null if unknown. */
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

  /** Durable when it resolves. */
  async saveCleaned(key: string, to: number, dueMs: number | null = null): Promise<void> {
    this.#cleaned.delete(this.#dueName(key));
    this.#cleaned.set(key, to);
    if (dueMs !== null) this.#setDue(key, dueMs);
    await this.#saveCleaned.run();
  }

  #dueName(key: string): string {
    return `~due@${this.cleanedTo(key) ?? 0}:${key}`;
  }

  /** Anything but digits would make the whole file unreadable. */
  #setDue(key: string, dueMs: number): void {
    this.#cleaned.set(this.#dueName(key), Math.min(Math.max(0, Math.ceil(dueMs)), NEVER_MS));
  }

  /** Sets a log's offset for the next checkpoint. */
  recordRecoveryPoint(key: string, point: number): void {
    this.#recoveryPoints.set(key, point);
  }

  /** Lowers this log's recovery point to `to`, durably: before a truncation below it. */
  async lowerRecoveryPoint(key: string, to: number): Promise<void> {
    const known = this.#recoveryPoints.get(key);
    if (known !== undefined && known > to) this.#recoveryPoints.set(key, to);
    else if (!this.#owed.has(this.#saveRecoveryPoints)) return;
    await this.#saveRecoveryPoints.run();
  }

  /** Durable when it resolves. */
  async saveLogStart(key: string, start: number): Promise<void> {
    this.#logStarts.set(key, start);
    await this.#saveLogStarts.run();
  }

  /** The log has to be saved for the next checkpoint. */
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

  /** The log is closed, and has nothing to save. */
  abandon(log: CheckpointedLog): void {
    this.#changed.delete(log);
  }

  /** Before a folder is created: the files may have entries of an earlier log of that name. */
  async saveOwed(): Promise<void> {
    for (const save of [...this.#owed]) await save.run();
  }

  /** The log's folder was renamed: removes its entries, durably if there is room. */
  async forget(key: string): Promise<void> {
    this.#recoveryPoints.delete(key);
    this.#logStarts.delete(key);
    const hadDeadline = this.#cleaned.delete(this.#dueName(key));
    const wasCleaned = this.#cleaned.delete(key) || hadDeadline;
    const saves = [this.#saveRecoveryPoints, this.#saveLogStarts, ...(wasCleaned ? [this.#saveCleaned] : [])];
    await Promise.all(saves.map((save) => ifRoom(() => save.run())));
  }

  /** Saves the logs that have changed and writes the recovery points. On a full disk that can wait: it only shortens a recovery. */
  async run(): Promise<void> {
    if (this.#room.isFull) return this.#schedule();
    const changed = [...this.#changed];
    this.#changed.clear();
    const slice = this.#world.slices.task("log checkpoint");
    for (const log of changed) {
      if (this.#room.isFull || !(await ifRoom(() => log.saveForCheckpoint()))) this.changed(log);
      if (slice.isOver(100)) await slice.next();
    }
    await ifRoom(() => this.saveRecoveryPoints());
  }

  /** Starts no more checkpoints, and waits for the one in progress. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#timer = null;
    await this.#running;
  }

  /** Also the last checkpoint of a clean stop, when all logs have recorded their end. */
  async saveRecoveryPoints(): Promise<void> {
    await this.#saveRecoveryPoints.run();
    await this.saveOwed();
  }
}
