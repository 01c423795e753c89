/**
 * Writes and syncs a log's batches, as writer-state.ts decides. Start reading at `#tick`.
 *
 *   push ──▶ queue ──┬─▶ segment file ────────────▶ segment sync ──┬─▶ listener
 *          few bytes └─▶ memory (write-behind.ts) ─▶ journal sync ─┘
 *    end                 writtenEnd                                    durableEnd
 *
 * A write that finds no disk space or no descriptor stays in the queue and is retried. Any other failure, and any
 * failed sync, takes the log directory offline, which stops a node that has no other.
 */
import { assert } from "../../../platform/base/assert.js";
import type { Timer } from "../../../platform/world/clock.js";
import { DiskFault, isExhausted } from "../../../platform/world/disk.js";
import { FULL_RETRY_MS } from "../../../platform/world/full-disk.js";
import { BatchBufferPool } from "./batch-buffer-pool.js";
import { finishRoll, writeRoll } from "./segment-roll.js";
import { syncSegmentFiles } from "./segment-sync.js";
import { WriteBehind } from "./write-behind.js";
import { WriteQueue, QUEUE_MAX_BYTES, WRITE_MAX_BYTES } from "./write-queue.js";
import type { NextWrite, QueuedBatch, QueuedRoll } from "./write-queue.js";
import { canWriteMore, initialState, isFileBusy, isFlushDue, isSyncing, mayJournal } from "./writer-state.js";
import { mayStartSync, mayWrite, needsSync, nextSync, transition } from "./writer-state.js";
import type { LogFacts, WriterEvent, WriterState } from "./writer-state.js";
import type { DerivedFiles } from "../files/derived-files.js";
import type { UnsyncedRange } from "../journal/journal-file.js";
import type { JournalMember } from "../journal/journal.js";
import type { LogState } from "../log-state.js";
import { LogError } from "../types.js";
import type { Segment } from "../segment.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { CheckpointedLog } from "../directory/checkpoints.js";
import type { SyncTarget } from "./sync-scheduler.js";

const DONE = Promise.resolve();

export class LogWriter implements SyncTarget, JournalMember {
  /** Batches below this offset were replicated from the leader. A full queue of such batches shares one sync. */
  bulkEnd = 0;
  /** Batches below this offset have to be synced. */
  #requestedEnd = 0;
  /** Batches below this offset bypass the write-behind buffer. */
  #writeThroughEnd = 0;
  /** The current state of the state machine in writer-state.ts. */
  #machine: WriterState;
  /** The segment that is written to: the newest, unless rolls wait in the queue. */
  #writing: Segment;
  /** The retry timer, which is set while the queue waits for disk space. */
  #retry: Timer | null = null;
  /** The owning replica's callback for changes of the log's offsets. */
  #listener: (() => void) | null = null;
  /** True if the next tick must call the listener. */
  #hasProgress = false;
  /** Schedules `#tick` for the end of the event loop turn. */
  #tickSoon: () => void;
  /** Copies of replicated batches, which are kept until the batches are written. */
  readonly copies = new BatchBufferPool();
  /** Accepted batches and segment rolls that have not been written yet. */
  readonly #queue = new WriteQueue();
  readonly #writeBehind: WriteBehind;
  /** The latest I/O of each kind. These promises are only awaited: `#machine` records which I/O is running. */
  readonly #latest = { sync: DONE, fileSync: DONE, roll: DONE };
  /** Pending `settle` calls. They receive false if the disk is full or the log was abandoned. */
  readonly #settleWaiters: ((isSettled: boolean) => void)[] = [];

  constructor(
    readonly services: DirectoryServices,
    readonly state: LogState,
    readonly files: DerivedFiles,
    readonly log: CheckpointedLog,
  ) {
    this.#tickSoon = services.world.pass.step("write", () => this.#tick());
    this.#writeBehind = new WriteBehind(services, this);
    this.#writing = state.active;
    this.#machine = initialState(state.durableEnd, state.active.written);
  }

  get key(): string {
    return this.state.key;
  }

  get queuedBytes(): number {
    return this.#queue.bytes;
  }

  get isQueueFull(): boolean {
    return this.#queue.bytes >= QUEUE_MAX_BYTES;
  }

  get dirtyVersion(): number {
    return this.#writeBehind.dirtyVersion;
  }

  get writing(): Segment {
    return this.#writing;
  }

  /** The queue is empty, and the log is neither syncing nor paused. */
  get isFree(): boolean {
    return this.#queue.isEmpty && mayStartSync(this.#machine);
  }

  get canWriteNow(): boolean {
    return this.#queue.isEmpty && mayWrite(this.#machine);
  }

  onProgress(listener: () => void): void {
    assert(this.#listener === null, "one replica owns a log");
    this.#listener = listener;
  }

  push(item: QueuedBatch | QueuedRoll): void {
    this.#queue.push(item);
    if (item.kind === "batch") this.services.diskSpace.take(item.bytes.length);
  }

  /** Writes the queue immediately, and copies batches that have to wait, because the caller reuses its buffer. */
  writeNow(): void {
    this.#write(Infinity);
    this.#queue.copyBytes();
  }

  /**
   * Makes the batches accepted so far bypass the write-behind buffer. They may be acknowledged without a sync, so they
   * must reach the page cache to survive a process crash.
   */
  writeThrough(): void {
    this.#writeThroughEnd = this.state.end;
  }

  /** Requests a sync of everything accepted so far. */
  requestSync(): void {
    this.#requestedEnd = this.state.end;
    if (this.state.durableEnd < this.state.end || this.#machine.isNewSegment) this.wake();
  }

  /** Schedules a call of the listener. */
  notify(): void {
    this.#hasProgress = true;
    this.wake();
  }

  wake(): void {
    this.#tickSoon();
  }

  #tick(): void {
    if (this.state.closed) return;
    this.#write(WRITE_MAX_BYTES);
    const facts = this.#facts();
    const sync = nextSync(this.#machine, facts);
    const bytes = this.#writing.written - this.#machine.syncPosition;
    if (sync === "segment" || (sync === "journal" && !this.services.journal.request(this, bytes))) this.syncDirectly();
    if (canWriteMore(this.#machine, facts)) this.wake();
    if (this.#hasProgress) {
      this.#hasProgress = false;
      this.#listener?.();
    }
    if (this.#settleWaiters.length > 0) this.#trySettle();
  }

  #on(event: WriterEvent): void {
    this.#machine = transition(this.#machine, event);
  }

  #facts(): LogFacts {
    const { writtenEnd, durableEnd } = this.state;
    const batch = this.#retry === null ? "batch" : "disk-full";
    return {
      next: this.#queue.isEmpty ? "nothing" : this.#queue.roll === null ? batch : "roll",
      hasUnsynced: durableEnd < writtenEnd,
      isSyncRequested: durableEnd < this.#requestedEnd,
      isSettling: this.#settleWaiters.length > 0,
      isFetched: writtenEnd < this.bulkEnd,
      reliesOnJournal: this.#writeBehind.isDirty,
      isMarkUnsynced: !this.files.compacted.isDurable,
    };
  }

  #write(maxBytes: number): void {
    const leftBytes = this.#queue.bytes - maxBytes;
    try {
      while (!this.#queue.isEmpty && this.#queue.bytes > leftBytes && this.#retry === null && mayWrite(this.#machine)) {
        const isDone = this.#queue.roll === null ? this.#tryWrite(this.#queue.bytes - leftBytes) : this.#tryRoll();
        if (!isDone) return;
      }
    } catch (error) {
      if (!isExhausted(error)) throw error;
      this.#waitForDiskSpace();
    }
  }

  /** Moves the next batches to the write-behind buffer or to the file. @returns false if they have to wait */
  #tryWrite(maxBytes: number): boolean {
    const { diskSpace, indexes } = this.services;
    const { compacted } = this.files;
    const { file } = this.#writing;
    if (diskSpace.isFull) return this.#waitForDiskSpace();
    const mayBuffer =
      this.state.writtenEnd >= this.#writeThroughEnd && compacted.isWritten && mayJournal(this.#machine, this.#facts());
    // Only the end of a file is buffered, and the placeholder of a corrupt range may extend beyond it.
    const isBuffered =
      mayBuffer && file.size() >= this.#writing.written && this.#writeBehind.ensureCapacity(file, this.#queue.bytes);
    if (!isBuffered && isFileBusy(this.#machine)) return false;
    if (!isBuffered && !this.#writeBehind.writeHeld(file)) return this.#waitForDiskSpace();
    const write = this.#queue.takeWrite(Math.min(maxBytes, WRITE_MAX_BYTES));
    assert(write?.segment === this.#writing, "the queue writes to one segment at a time");
    this.#attempt(write, () => {
      indexes.spill(write.segment);
      if (isBuffered) return this.#writeBehind.hold(write);
      if (!compacted.isWritten) this.files.markIfGapless(this.state);
      // The compaction mark must be written before batches that were copied from a compacted log.
      compacted.write();
      file.writeAt(write.position, write.parts);
    });
    this.#on({ kind: "wrote", bytes: write.bytes });
    diskSpace.written(write.bytes);
    diskSpace.measureIfStale();
    if (write.next === null) return true;
    this.state.markWritten(write.next, write.segment, write.end);
    this.copies.release(write.next);
    this.#hasProgress = true;
    return true;
  }

  /** Creates the next segment. @returns false if the current one has to be synced first */
  #tryRoll(): boolean {
    if (needsSync(this.#machine, this.#facts())) return false;
    const roll = this.#queue.takeRoll();
    this.#attempt(roll, () => writeRoll(this, roll));
    roll.sealed.file.close();
    this.#writing = roll.segment;
    this.#on({ kind: "rolled" });
    // Compaction and retention must not touch the sealed segment while the journal could replay bytes into it.
    const checkpoint = this.services.journal.waitForCheckpoint(this);
    this.#latest.roll = Promise.all([this.#latest.roll, checkpoint]).then(() => finishRoll(this, roll));
    this.services.world.own(this.#latest.roll, "writing the index of a sealed segment");
    return true;
  }

  /**
   * Runs a write. A lack of disk space or descriptors requeues the write. Any other error takes the log directory
   * offline: the batches already have offsets, so the log cannot continue without them.
   */
  #attempt(taken: NextWrite | QueuedRoll, write: () => void): void {
    try {
      write();
    } catch (error) {
      if (isExhausted(error)) this.#queue.putBack(taken);
      else this.services.world.halt(`the log ${this.state.key} could not be written`, error);
      throw error;
    }
  }

  #waitForDiskSpace(): false {
    this.#retry = this.services.world.clock.after(FULL_RETRY_MS, () => {
      this.#retry = null;
      this.wake();
    });
    return false;
  }

  #cancelRetry(): void {
    this.#retry?.cancel();
    this.#retry = null;
  }

  // The journal and the sync scheduler call the next five methods.

  unsynced(): UnsyncedRange | null {
    const facts = this.#facts();
    if (!this.#hasSyncToStart(facts) || !mayJournal(this.#machine, facts)) return null;
    const { base, file, written } = this.#writing;
    if (!file.isOpen) return null; // only a direct sync can wait for a descriptor
    const position = this.#machine.syncPosition;
    return { directory: this.state.key, base, file, position, bytes: written - position };
  }

  beginJournaledSync(sync: Promise<void>): void {
    this.#on({ kind: "journal-sync-started", end: this.state.writtenEnd, position: this.#writing.written });
    this.#writeBehind.dirtyVersion++;
    this.#latest.sync = sync.then(this.#onSynced);
    if (isFlushDue(this.#machine)) this.services.world.own(this.syncSegment(), "syncing a segment behind the journal");
  }

  syncDirectly(): void {
    this.#on({ kind: "queued" });
    this.services.syncs.request(this);
  }

  beginSync(): Promise<void> | null {
    this.#on({ kind: "dequeued" });
    const before = this.#machine;
    if (!this.#hasSyncToStart(this.#facts()) || isFileBusy(before)) return null;
    this.#on({ kind: "segment-sync-started", end: this.state.writtenEnd, position: this.#writing.written });
    const sync = syncSegmentFiles(this, this.#writeBehind, before).then(this.#onSynced);
    return (this.#latest.sync = this.#latest.fileSync = sync);
  }

  /** Syncs buffered or journaled bytes to the segment. Also works on a closed log, whose files may be kept. */
  async syncSegment(dirtyVersion = this.dirtyVersion): Promise<void> {
    while (this.#writeBehind.syncedVersion < dirtyVersion) {
      if (!isFileBusy(this.#machine)) this.#latest.fileSync = this.#flush();
      await this.#latest.fileSync;
    }
  }

  async #flush(): Promise<void> {
    this.#on({ kind: "flush-started" });
    await syncSegmentFiles(this, this.#writeBehind);
    this.#on({ kind: "flush-finished" });
    this.wake();
  }

  #hasSyncToStart(facts: LogFacts): boolean {
    return !this.state.closed && mayStartSync(this.#machine) && needsSync(this.#machine, facts);
  }

  readonly #onSynced = (): void => {
    this.#on({ kind: "sync-finished" });
    this.state.markDurable(this.#machine.syncEnd);
    this.notify();
    this.services.checkpoints.changed(this.log);
  };

  /**
   * Resolves when everything accepted is written and synced, and none of it is in the journal.
   * @throws DiskFault "full" if batches wait for disk space. Everything written is synced in that case.
   * @throws LogError "closed" if the log was abandoned meanwhile
   */
  async settle(): Promise<void> {
    let isSettled = this.#isSettled();
    if (!isSettled && !this.state.abandoned) {
      isSettled = await new Promise<boolean>((resolve) => {
        this.#settleWaiters.push(resolve);
        this.#cancelRetry();
        this.wake();
      });
    }
    await this.services.journal.leave(this);
    await this.#latest.roll;
    if (this.state.abandoned) throw new LogError("closed", `${this.state.key} was closed while waiting for a sync`);
    if (!isSettled)
      throw new DiskFault(
        "full",
        this.#writing.file.path,
        "queued batches cannot be written until disk space is freed",
      );
  }

  #isSettled(): boolean {
    return this.isFree && this.state.durableEnd === this.state.end && !this.#machine.isNewSegment;
  }

  #trySettle(): void {
    const isSettled = this.#isSettled();
    const isStuck = this.#retry !== null && mayStartSync(this.#machine) && !needsSync(this.#machine, this.#facts());
    if (isSettled || isStuck) for (const resolve of this.#settleWaiters.splice(0)) resolve(isSettled);
  }

  /** Continues with this segment after a truncation. */
  restart(segment: Segment): void {
    assert(this.#queue.isEmpty, "a truncation waits until everything is written");
    assert(!this.#writeBehind.isDirty, "a log leaves the journal before it is truncated");
    this.#writing = segment;
    this.#on({ kind: "truncated", position: segment.written });
    this.#writeThroughEnd = this.bulkEnd = 0;
    this.notify();
  }

  /** Resolves when no I/O is running on the files. New batches stay in the queue until `resume`. */
  async pause(): Promise<void> {
    this.#on({ kind: "pause-requested" });
    await this.services.journal.leave(this);
    while (isSyncing(this.#machine) || this.#machine.isFlushing)
      await (this.#machine.isFlushing ? this.#latest.fileSync : this.#latest.sync);
    this.#on({ kind: "paused" });
    await this.#latest.roll;
  }

  /**
   * Ends a pause. The log may have moved to another log directory, so the write step is registered again: work that was
   * scheduled in the former directory may never run.
   */
  resume(): void {
    this.#on({ kind: "resumed" });
    this.#tickSoon = this.services.world.pass.step("write", () => this.#tick());
    this.#cancelRetry();
    this.notify();
  }

  /** Discards queued batches and waits for running I/O. The files stay as a crash would leave them. */
  async abandon(): Promise<void> {
    this.services.diskSpace.written(this.#queue.bytes);
    this.#queue.clear();
    this.copies.release(Infinity);
    this.#cancelRetry();
    await this.services.journal.leave(this);
    await this.#latest.sync;
    await this.#latest.roll;
    for (const resolve of this.#settleWaiters.splice(0)) resolve(false);
  }
}
