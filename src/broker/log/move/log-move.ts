/**
 * Moves a log to another log directory while reads and writes continue. The `PartitionLog` object and its in-memory
 * state stay the same, so callers notice only one slow sync.
 *
 *   step    action                                                            authoritative copy
 *   copy    copy to <log>.<id>-future in passes, until little is left         the original
 *   pause   pause the writer and copy the rest                                the original
 *   1       give the copy a `moving-in` marker, its name and checkpoints      the original, which has no marker
 *   2       give the original a `moving-out` marker                           either: they are identical
 *   3       switch to the copy, remove its marker, and resume the writer      the copy, which has no marker
 *   4       delete the original                                               the copy
 *
 * Each step is durable before the next begins, and recover-interrupted-moves.ts cleans up after a crash. No directory
 * is renamed while the log uses it.
 */
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import { isFull } from "../../../platform/world/disk.js";
import { tryRenameDirectory } from "../../../platform/world/move-directory.js";
import { CompactionCheckpoint } from "../compact/compaction-checkpoint.js";
import { isDeleted, segmentName } from "../files/file-names.js";
import { writeMarkerFile, writeSmallFile } from "../files/small-files.js";
import { KEEP_UP } from "../pace/background-io-pacing-rules.js";
import { PacedJob } from "../pace/background-io-pacer.js";
import type { PartitionLog } from "../partition-log.js";
import { DirectoryCopy, type Pace } from "./directory-copy.js";
import { futureName, makeFuture, MOVING_IN, MOVING_OUT, strayFuture } from "./move-names.js";
import { MoveEnded, type MoveDirectory } from "./offline-directory-guard.js";

/** The writer is paused for the final copy once this few bytes remain, or a pass takes at most `SHORT_PASS_MS`. */
const REST_MAX_BYTES = 4 * 1024 * 1024;
const SHORT_PASS_MS = 200;

const NO_PACE: Pace = () => Promise.resolve();

export class LogMove {
  readonly #future: string;
  readonly #copy: DirectoryCopy;
  /** "named": the copy has its final name. */
  #stage: "future" | "named" | "switched" = "future";
  #isInterrupted = false;
  #endWait = (): void => undefined;

  constructor(
    readonly log: PartitionLog,
    readonly source: MoveDirectory,
    readonly target: MoveDirectory,
  ) {
    this.#future = futureName(log);
    this.#copy = new DirectoryCopy(log, source, target, target.path(this.#future));
  }

  get progress(): DirectoryCopy["progress"] {
    return this.#copy.progress;
  }

  /** Whether the log now uses the target directory. */
  get isSwitched(): boolean {
    return this.#stage === "switched";
  }

  /** Cancels current and future waits for the log's serial queue, which a truncation on a full disk can block. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.#endWait();
  }

  /**
   * Creates the `-future` directory, after which a restart resumes the move. Like the other methods, it throws
   * MoveEnded or a fault of either disk.
   */
  begin(): Promise<void> {
    return this.target.wait(makeFuture(this.target.services.disk, this.target.directory.path, this.#future));
  }

  /**
   * Throws unless both disks are online and the target has ample space. Otherwise, the copy could trigger early
   * deletion of records on the target.
   */
  check(): void {
    this.source.check();
    this.target.check();
    if (this.target.directory.space.level !== "ample") throw this.#noSpaceError();
  }

  async checkSpace(): Promise<void> {
    const { space } = this.target.directory;
    await this.target.wait(space.measure());
    if (space.freeBytes - this.log.bytes < space.nearBytes) throw this.#noSpaceError();
  }

  /** Copies until little is left. Never finishes if the log grows faster than `pace` allows. */
  async catchUp(pace: Pace): Promise<void> {
    const { clock } = this.source.services.world;
    // The copy has to outrun the log's growth, which is a part of what the source directory ingests.
    const job = new PacedJob(this.target.services.pacer, "move", () => this.source.services.pacer.appendedBytes);
    let pacedMaxBytes = Infinity;
    for (let isFirst = true; ; isFirst = false) {
      const sinceMs = clock.nowMs();
      const plan = await this.#alone(() => this.#copy.plan());
      if (!isFirst && plan.bytes <= REST_MAX_BYTES) return;
      await pace(0);
      pacedMaxBytes = plan.bytes <= pacedMaxBytes ? plan.bytes / KEEP_UP : 0; // pacing ends unless passes shrink
      await this.#copy.pass(plan, pace, pacedMaxBytes > 0 ? job : null);
      if (clock.nowMs() - sinceMs <= SHORT_PASS_MS) return;
    }
  }

  /**
   * Switches the log to the copy. Meanwhile, it must not be closed or deleted, and no log with its name may be opened.
   */
  switchOver(): Promise<void> {
    const { log, source, target } = this;
    const { writer, logStart } = log.parts;
    return this.#alone(async () => {
      await this.#checkNameIsFree();
      await source.wait(logStart.removeDropped());
      await source.wait(writer.pause());
      try {
        await this.#copyRest();
        await this.#name();
        await this.#markAndSwitch();
        await unmark(target, `${target.path(log.key)}/${MOVING_IN}`);
        target.check();
      } finally {
        if ((this.isSwitched ? target : source).isOnline) writer.resume();
      }
      target.services.checkpoints.changed(log);
      log.requestSync(); // the switch cancelled the flush.ms timer
    });
  }

  /**
   * Renames the unused copy to free the log's name in that log directory. Call after `switchOver`, even if it failed,
   * and under the same restrictions. If the disk that the log uses has failed, the unused copy is kept as `-stray`.
   * @returns a function that deletes the files, which may be slow
   */
  async vacate(): Promise<() => Promise<void>> {
    const [kept, left] = this.isSwitched ? [this.target, this.source] : [this.source, this.target];
    if (this.#stage === "future" || !left.isOnline) return () => Promise.resolve();
    const fate = kept.isOnline ? "delete" : "stray";
    try {
      const aside = await left.wait(left.directory.moveAside(this.log.key, fate));
      if (fate === "delete") return () => this.#remove(left, aside);
    } catch (error) {
      if (!isFull(error) || fate === "stray") throw error;
      await left.wait(left.directory.removeInPlace(this.log.key));
    }
    return () => Promise.resolve();
  }

  /**
   * Removes the `-future` directory of an abandoned move. If the source disk has failed, the partial copy is kept as
   * `-stray`, because it may be the only remaining data.
   */
  async discard(): Promise<void> {
    const { source, target } = this;
    if (this.#stage !== "future" || !target.isOnline) return;
    const { disk, world } = target.services;
    if (source.isOnline || this.progress.bytes === 0) return this.#remove(target, this.#future);
    await target.wait(strayFuture(disk, target.directory.path, this.#future, world.random.uuid()));
  }

  #noSpaceError(): MoveEnded {
    const { path, space } = this.target.directory;
    return new MoveEnded(
      `not enough disk space in ${path}: the replica has ${this.log.bytes} bytes, ${space.freeBytes} are free, and ${space.nearBytes} must stay free`,
    );
  }

  async #remove(side: MoveDirectory, name: string): Promise<void> {
    const { disk, diskSpace, reclaimer } = side.services;
    await side.wait(isDeleted(name) ? reclaimer.removeDeleted(side.path(name)) : disk.removeTree(side.path(name)));
    await side.wait(disk.syncDirectory(side.directory.path));
    await side.wait(diskSpace.measure());
  }

  /** On a case-insensitive file system, an existing directory with this name may even belong to another log. */
  async #checkNameIsFree(): Promise<void> {
    const directory = this.target.path(this.log.key);
    if (await this.target.wait(this.target.services.disk.exists(directory)))
      throw new MoveEnded(`${directory} already exists: remove it, or choose another disk`);
  }

  async #copyRest(): Promise<void> {
    const plan = await this.#copy.plan();
    // The pass below syncs the marker's directory entry.
    writeSmallFile(this.target.services.disk, `${this.#copy.directory}/${MOVING_IN}`, new Uint8Array(0));
    await this.#copy.pass(plan, NO_PACE);
    this.#copy.checkComplete(plan);
  }

  async #name(): Promise<void> {
    const { log, source, target } = this;
    const { disk, checkpoints } = target.services;
    await target.wait(checkpoints.saveOwed());
    if (!(await target.wait(tryRenameDirectory(disk, this.#copy.directory, target.path(log.key)))))
      throw new MoveEnded(`the file system of ${target.directory.path} cannot rename directories: choose another disk`);
    this.#stage = "named";
    // Sync the rename first: checkpoint entries without a directory would apply to the next log with this name.
    await target.wait(disk.syncDirectory(target.directory.path));
    const cleanedTo = source.services.checkpoints.cleanedTo(log.key);
    checkpoints.recordPurged(log.key, source.services.checkpoints.purgedTo(log.key));
    checkpoints.recordRecoveryPoint(log.key, source.services.checkpoints.recoveryPoint(log.key) ?? 0);
    await target.wait(
      Promise.all([
        checkpoints.saveRecoveryPoints(),
        checkpoints.saveLogStart(log.key, log.start),
        (cleanedTo ?? checkpoints.cleanedTo(log.key)) === null
          ? null
          : checkpoints.saveCleaned(log.key, cleanedTo ?? 0, source.services.checkpoints.compactionDueMs(log.key)),
      ]),
    );
  }

  async #markAndSwitch(): Promise<void> {
    const { log, source, target } = this;
    const { state, files } = log.parts;
    const original = files.directory;
    try {
      await source.wait(writeMarkerFile(source.services.disk, original, MOVING_OUT));
      target.check();
      state.prepareMove();
      source.check();
    } catch (error) {
      await unmark(source, `${original}/${MOVING_OUT}`);
      throw error;
    }
    this.#switch();
  }

  /** Switches the in-memory state synchronously, without any disk I/O. */
  #switch(): void {
    const { log, source, target } = this;
    const { services, state, files, writer, appender } = log.parts;
    files.directory = target.path(log.key);
    files.compacted = new CompactionCheckpoint(target.services.disk, files.directory);
    files.compacted.raise(state.compactedTo); // queued batches may have raised the compaction mark
    state.finishMove();
    for (const segment of state.segments)
      segment.file.relocate(target.services.files, files.path(segmentName(segment.base, "log")));
    appender.stop();
    source.services.diskSpace.written(writer.queuedBytes);
    target.services.diskSpace.take(writer.queuedBytes);
    source.directory.letGo(log);
    Object.assign(services, target.services);
    target.directory.adopt(log);
    this.#stage = "switched";
  }

  /**
   * Runs `work` in the log's serial queue. A failure of the source disk cancels only the wait for the queue, so `work`
   * must handle disk failures itself.
   */
  async #alone<T>(work: () => Promise<T>): Promise<T> {
    let leave = (): void => undefined;
    const left = new Promise<void>((resolve) => (leave = resolve));
    try {
      const entered = new Promise<void>((enter) => {
        this.#endWait = enter;
        if (this.#isInterrupted) enter();
        else void this.log.parts.taskQueue.run(() => (enter(), left));
      });
      await this.source.wait(entered);
      if (this.#isInterrupted) throw new MoveEnded("cancelled");
      if (this.log.isClosed) throw new MoveEnded("the replica was removed from this broker");
      return await work();
    } finally {
      leave();
    }
  }
}

/** Removes a move marker. A marked copy must not accept writes, so an error takes the log directory offline. */
function unmark(side: MoveDirectory, marker: string): Promise<void> {
  return side.wait(unlinkDurably(side.services.disk, marker)).catch((cause: unknown) => side.fail(cause));
}
