/**
 * Moves a log to another directory while it is written and read. The PartitionLog stays the same object with the same memory, so its users notice nothing but one slow sync.
 *
 *   copy       passes into <log>.<id>-future, until little is left                    the original counts
 *   hold       the log's writer waits; the rest is copied
 *   1          the copy gets the marker `moving-in`, its final name, its checkpoints  the original counts: it has no marker
 *   2          the original gets the marker `moving-out`                              both are the same
 *   3          the log uses the copy, whose marker is removed; the writer goes on     the copy counts: it has no marker
 *   4          the original is deleted
 *
 * Each step is durable before the next begins, and finish-moves.ts cleans up after a crash. No folder is renamed while the log uses it.
 */
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import { isFull } from "../../../platform/world/disk.js";
import { tryRenameFolder } from "../../../platform/world/move-folder.js";
import { CompactedMark } from "../compact/compacted-mark.js";
import { isDeleted, segmentName } from "../files/file-names.js";
import { markFolder, writeSmallFile } from "../files/small-files.js";
import { KEEP_UP } from "../pace/pace.js";
import { PacedJob } from "../pace/pacer.js";
import type { PartitionLog } from "../partition-log.js";
import { FolderCopy, type Pace } from "./folder-copy.js";
import { futureName, makeFuture, MOVING_IN, MOVING_OUT, strayFuture } from "./move-names.js";
import { MoveEnded, type Side } from "./side.js";

/** The writer is held for a rest of this size, or for what came in during a pass this short. */
const REST_MAX_BYTES = 4 * 1024 * 1024;
const SHORT_PASS_MS = 200;

const NO_PACE: Pace = () => Promise.resolve();

export class LogMove {
  readonly #future: string;
  readonly #copy: FolderCopy;
  /** "named": the copy has its final name. */
  #stage: "future" | "named" | "switched" = "future";
  #isInterrupted = false;
  #endWait = (): void => undefined;

  constructor(
    readonly log: PartitionLog,
    readonly source: Side,
    readonly target: Side,
  ) {
    this.#future = futureName(log);
    this.#copy = new FolderCopy(log, source, target, target.path(this.#future));
  }

  get progress(): FolderCopy["progress"] {
    return this.#copy.progress;
  }

  /** The log is in the target. */
  get isSwitched(): boolean {
    return this.#stage === "switched";
  }

  /** Ends the wait for the log, now and later: a truncation on a full disk keeps it for as long as that lasts. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.#endWait();
  }

  /** From now on a restart resumes the move. All methods throw MoveEnded, and faults of the two disks. */
  begin(): Promise<void> {
    return this.target.wait(makeFuture(this.target.services.disk, this.target.directory.path, this.#future));
  }

  /** Both disks work, and the target is not short of room: retention under pressure would delete records there for this copy. */
  check(): void {
    this.source.check();
    this.target.check();
    if (this.target.directory.room.level !== "ample") throw this.#noRoom();
  }

  async checkRoom(): Promise<void> {
    const { room } = this.target.directory;
    await this.target.wait(room.measure());
    if (room.freeBytes - this.log.bytes < room.nearBytes) throw this.#noRoom();
  }

  /** Copies until little is left, which is never if the log grows faster than `pace` allows. */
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

  /** Meanwhile the log must not be closed or deleted, and no log of its name may be opened. */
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
      log.requestSync(); // the timer of flush.ms is gone
    });
  }

  /**
   * Frees the log's name in the directory that it is not in: after `switchOver`, under the same conditions, however that has ended. If the log's own disk has failed,
   * the folder is kept as a stray.
   * @returns removes the files, which may take long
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

  /** Gives up a move that has not come as far as `vacate`. A copy of a log on a failed disk is kept as a stray: it may be all that is left. */
  async discard(): Promise<void> {
    const { source, target } = this;
    if (this.#stage !== "future" || !target.isOnline) return;
    const { disk, world } = target.services;
    if (source.isOnline || this.progress.bytes === 0) return this.#remove(target, this.#future);
    await target.wait(strayFuture(disk, target.directory.path, this.#future, world.random.uuid()));
  }

  #noRoom(): MoveEnded {
    const { path, room } = this.target.directory;
    return new MoveEnded(
      `not enough disk space in ${path}: the replica has ${this.log.bytes} bytes, ${room.freeBytes} are free, and ${room.nearBytes} must stay free`,
    );
  }

  async #remove(side: Side, name: string): Promise<void> {
    const { disk, diskSpace, reclaimer } = side.services;
    await side.wait(isDeleted(name) ? reclaimer.removeDeleted(side.path(name)) : disk.removeTree(side.path(name)));
    await side.wait(disk.syncDirectory(side.directory.path));
    await side.wait(diskSpace.measure());
  }

  /** On a disk that ignores letter case, that folder may even be another log's. */
  async #checkNameIsFree(): Promise<void> {
    const folder = this.target.path(this.log.key);
    if (await this.target.wait(this.target.services.disk.exists(folder)))
      throw new MoveEnded(`${folder} already exists: remove it, or choose another disk`);
  }

  async #copyRest(): Promise<void> {
    const plan = await this.#copy.plan();
    writeSmallFile(this.target.services.disk, `${this.#copy.folder}/${MOVING_IN}`, new Uint8Array(0)); // its name is synced with the pass
    await this.#copy.pass(plan, NO_PACE);
    this.#copy.checkComplete(plan);
  }

  async #name(): Promise<void> {
    const { log, source, target } = this;
    const { disk, checkpoints } = target.services;
    await target.wait(checkpoints.saveOwed());
    if (!(await target.wait(tryRenameFolder(disk, this.#copy.folder, target.path(log.key)))))
      throw new MoveEnded(`the file system of ${target.directory.path} cannot rename directories: choose another disk`);
    this.#stage = "named";
    await target.wait(disk.syncDirectory(target.directory.path)); // entries without a folder would apply to the next log of this name
    const cleanedTo = source.services.checkpoints.cleanedTo(log.key);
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
    const original = files.folder;
    try {
      await source.wait(markFolder(source.services.disk, original, MOVING_OUT));
      target.check();
      state.prepareMove();
      source.check();
    } catch (error) {
      await unmark(source, `${original}/${MOVING_OUT}`);
      throw error;
    }
    this.#switch();
  }

  /** In one turn, and without a call of either disk. */
  #switch(): void {
    const { log, source, target } = this;
    const { services, state, files, writer, appender } = log.parts;
    files.folder = target.path(log.key);
    files.compacted = new CompactedMark(target.services.disk, files.folder);
    files.compacted.raise(state.compactedTo); // queued batches may have raised it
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

  /** Runs `work` while nothing else changes the log's shape. Only the wait for that ends with the source: `work` must look after its own. */
  async #alone<T>(work: () => Promise<T>): Promise<T> {
    let leave = (): void => undefined;
    const left = new Promise<void>((resolve) => (leave = resolve));
    try {
      const entered = new Promise<void>((enter) => {
        this.#endWait = enter;
        if (this.#isInterrupted) enter();
        else void this.log.parts.lane.run(() => (enter(), left));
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

/** A folder must not take writes while it has a marker, so a disk that does not remove it has failed. */
function unmark(side: Side, marker: string): Promise<void> {
  return side.wait(unlinkDurably(side.services.disk, marker)).catch((cause: unknown) => side.fail(cause));
}
