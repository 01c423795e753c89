/**
 * Writes a log's batches to its disk. A tick writes queued batches, requests a sync if one is wanted, and calls the listener.
 *
 *   push ──▶ queue ──tick──┬─▶ file (writtenEnd) ──▶ fdatasync ────────────────┬─▶ (durableEnd) ──▶ tick …
 *                few bytes └─▶ memory (write-behind.ts) ──▶ the directory's journal ┘
 *
 * A write that finds no room stays in the queue and is repeated. Any other failure, and any failed sync, halts the directory's World: the node, unless it has other disks.
 * Nothing goes to the file while its own sync is in flight, since the kernel might make the write wait. During the journal's, followers need not wait.
 * Once the journal is replayed, a power loss has torn only what was never acknowledged, at the end of the newest segment.
 */
import { assert } from "../../../platform/base/assert.js";
import type { Timer } from "../../../platform/world/clock.js";
import { DiskFault, isFull } from "../../../platform/world/disk.js";
import { FULL_RETRY_MS } from "../../../platform/world/full-disk.js";
import { never } from "../../../platform/world/lifetime.js";
import { finishRoll, writeRoll } from "./segment-roll.js";
import { WriteBehind } from "./write-behind.js";
import { WriteQueue, QUEUE_MAX_BYTES, WRITE_MAX_BYTES } from "./write-queue.js";
import type { NextWrite, QueuedBatch, QueuedRoll } from "./write-queue.js";
import type { DerivedFiles } from "../files/derived-files.js";
import type { UnsyncedRange } from "../journal/journal-file.js";
import type { JournalMember } from "../journal/journal.js";
import type { LogState } from "../log-state.js";
import { LOST } from "../files/file-names.js";
import { LogError } from "../types.js";
import type { Segment } from "../segment.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { CheckpointedLog } from "../directory/checkpoints.js";
import type { SyncTarget } from "./sync-scheduler.js";

/** Unsynced bytes that trigger a sync, on topics that never request one too. Writes wait during a sync: with eight times as much they waited 40 to 65 ms. */
const UNSYNCED_MAX_BYTES = 2 * 1024 * 1024;
/** A group commit waits for so much while the queue is not empty. */
const GROUP_MAX_BYTES = 1024 * 1024;

export class LogWriter implements SyncTarget, JournalMember {
  /** No producer waits for the batches below this offset, so a whole queue of them shares one sync. */
  bulkEnd = 0;
  readonly #queue = new WriteQueue();
  /** The segment that is written to: the newest, unless rolls wait in the queue. */
  #writing: Segment;
  #listener: (() => void) | null = null;
  #tickSoon: () => void;
  #moved = false;
  #syncing = false;
  /** The sync in flight is the journal's. */
  #isInFrame = false;
  #syncQueued = false;
  #syncWanted = 0;
  #folderDirty = false;
  #unsyncedBytes = 0;
  #groupBytes = 0;
  /** Position in the segment up to which the last sync goes. */
  #syncedTo: number;
  readonly #behind: WriteBehind;
  #inPlace: Promise<void> | null = null; // the sync of the segment itself, for the log or behind the journal
  #holdFrom = 0; // batches below this offset go to the file at once
  #isPaused = false;
  /** Set while the queue waits for room. */
  #retry: Timer | null = null;
  #settledWaits: ((isSettled: boolean) => void)[] = [];
  #sealing: Promise<void> = Promise.resolve();
  #inFlight: Promise<void> = Promise.resolve();

  /** @param lostMarker the folder has the marker LOST */
  constructor(
    readonly services: DirectoryServices,
    readonly state: LogState,
    readonly files: DerivedFiles,
    readonly log: CheckpointedLog,
    private lostMarker: boolean,
  ) {
    this.#tickSoon = this.services.world.pass.step("write", () => this.#tick());
    this.#behind = new WriteBehind(services, this);
    this.#writing = state.active;
    this.#syncedTo = state.active.written;
  }

  get queuedBytes(): number {
    return this.#queue.bytes;
  }

  get isQueueFull(): boolean {
    return this.#queue.bytes >= QUEUE_MAX_BYTES;
  }

  get writing(): Segment {
    return this.#writing;
  }

  /** A batch pushed now could be written in the same turn. */
  get isFree(): boolean {
    return this.#queue.isEmpty && !this.#syncing;
  }

  /** While a journal hangs, the queue has to fill, so that senders are held back. */
  get #mayWrite(): boolean {
    return !this.#syncing || (this.#isInFrame && this.#groupBytes < GROUP_MAX_BYTES);
  }

  /** More of the queue will be written, unless a sync begins. */
  get #isGrowing(): boolean {
    return !this.#queue.isEmpty && this.#queue.roll === null && this.#retry === null && this.#inPlace === null;
  }

  onProgress(listener: () => void): void {
    assert(this.#listener === null, "one replica owns a log");
    this.#listener = listener;
  }

  push(item: QueuedBatch | QueuedRoll): void {
    this.#queue.push(item);
    if (item.kind === "batch") this.services.room.take(item.bytes.length);
  }

  /** Writes the queue at once, and copies batches that have to wait: the caller reuses its buffer. */
  writeNow(): void {
    this.#write(Infinity);
    this.#queue.copyBytes();
  }

  /** What is accepted so far has to outlive the process once it counts as written. */
  holdNothing(): void {
    this.#holdFrom = this.state.end;
  }

  /** Requests a sync of everything accepted so far. */
  requestSync(): void {
    this.#syncWanted = this.state.end;
    if (this.state.durableEnd < this.state.end || this.#folderDirty) this.wake();
  }

  /** Schedules a call of the listener. */
  notify(): void {
    this.#moved = true;
    this.wake();
  }

  wake(): void {
    this.#tickSoon();
  }

  /** Continues with this segment after a truncation. */
  restart(segment: Segment): void {
    assert(this.#isSettled() || this.#queue.isEmpty, "a truncation waits until everything is written");
    assert(!this.#behind.isOwing, "a log leaves the journal before it is truncated");
    this.#writing = segment;
    this.#syncedTo = segment.written;
    this.#holdFrom = this.bulkEnd = 0;
    this.notify();
  }

  /** Nothing is written or synced until `resume`: batches wait in the queue, as during a sync. Resolves when the files are at rest. */
  async pause(): Promise<void> {
    this.#isPaused = true;
    await this.services.journal.leave(this);
    while (this.#syncing) await this.#inFlight;
    this.#syncing = true;
    await this.#sealing;
  }

  /** The log may be in another directory by now, and what was scheduled in the former one may never run. */
  resume(): void {
    this.#syncing = this.#syncQueued = this.#isPaused = false;
    this.#tickSoon = this.services.world.pass.step("write", () => this.#tick());
    this.#endWait();
    this.notify();
  }

  #tick(): void {
    if (this.state.closed) return;
    this.#write(WRITE_MAX_BYTES);
    this.#requestSyncIfDue();
    if (this.#isGrowing && this.#mayWrite) this.wake();
    if (this.#moved) {
      this.#moved = false;
      this.state.check();
      this.#listener?.();
    }
    this.#resolveSettled();
  }

  /** Writes queued batches; nothing while the file's sync is in flight. */
  #write(maxBytes: number): void {
    if (this.#retry !== null || this.#queue.isEmpty) return;
    try {
      this.#writeQueued(maxBytes);
    } catch (error) {
      if (!isFull(error)) throw error;
      this.#waitForRoom();
    }
  }

  #writeQueued(maxBytes: number): void {
    let room = maxBytes;
    while (this.#mayWrite && room > 0 && !this.#queue.isEmpty) {
      if (this.#queue.roll !== null) {
        if (!this.#isSynced()) return;
        this.#performRoll(this.#queue.takeRoll());
        continue;
      }
      if (this.services.room.isFull) return this.#waitForRoom();
      const { file } = this.#writing;
      const mayHold = this.state.writtenEnd >= this.#holdFrom && this.files.compacted.isWritten && this.#mayJournal();
      const holds = mayHold && this.#behind.makeRoom(file, this.#queue.bytes);
      if (!holds && this.#inPlace !== null) return;
      if (!holds && !this.#behind.writeHeld(file)) return this.#waitForRoom();
      const write = this.#queue.takeWrite(Math.min(room, WRITE_MAX_BYTES));
      if (write === null) return;
      assert(write.segment === this.#writing, "the queue writes to one segment at a time");
      this.#attempt(write, () => {
        this.services.indexes.spill(write.segment);
        if (holds) return this.#behind.hold(write);
        this.files.compacted.write(); // before batches that were copied from a compacted log
        file.writeAt(write.position, write.parts);
      });
      this.services.room.written(write.bytes);
      this.services.room.measureIfStale();
      room -= write.bytes;
      this.#unsyncedBytes += write.bytes;
      this.#groupBytes += write.bytes;
      if (write.next === null) continue;
      write.segment.written = write.end;
      this.state.writtenEnd = write.next;
      this.#moved = true;
    }
  }

  #waitForRoom(): void {
    this.#retry = this.services.world.clock.after(FULL_RETRY_MS, () => {
      this.#retry = null;
      this.wake();
    });
  }

  #endWait(): void {
    this.#retry?.cancel();
    this.#retry = null;
  }

  /** These batches have their offsets already: if they cannot be written, now or later, this node cannot continue. */
  #attempt(taken: NextWrite | QueuedRoll, write: () => void): void {
    try {
      write();
    } catch (error) {
      if (isFull(error)) this.#queue.putBack(taken);
      else this.services.world.halt(`the log ${this.state.key} could not be written`, error);
      throw error;
    }
  }

  #performRoll(roll: QueuedRoll): void {
    this.#attempt(roll, () => writeRoll(this, roll));
    roll.sealed.file.close();
    this.#writing = roll.segment;
    this.#syncedTo = 0;
    this.#folderDirty = true;
    const left = this.services.journal.waitForCheckpoint(this); // before compaction or retention may touch the sealed one
    this.#sealing = Promise.all([this.#sealing, left]).then(() => finishRoll(this, roll));
    this.services.world.own(this.#sealing, "writing the index of a sealed segment");
  }

  #requestSyncIfDue(): void {
    const wanted =
      this.#queue.roll !== null ||
      this.#syncWanted > this.state.durableEnd ||
      this.#unsyncedBytes >= UNSYNCED_MAX_BYTES ||
      this.#settledWaits.length > 0;
    if (!wanted || this.#isSynced() || this.#syncing || this.#syncQueued) return;
    const groupMaxBytes = this.state.writtenEnd < this.bulkEnd ? QUEUE_MAX_BYTES : GROUP_MAX_BYTES;
    if (this.#isGrowing && this.#groupBytes < groupMaxBytes) return;
    if (this.#mayJournal() && this.services.journal.request(this, this.#writing.written - this.#syncedTo)) return;
    this.syncAlone();
  }

  syncAlone(): void {
    this.#syncQueued = true;
    this.services.syncs.request(this);
  }

  beginSync(): Promise<void> | null {
    this.#syncQueued = false;
    if (this.#syncing || this.#inPlace !== null || this.state.closed || this.#isSynced()) return null;
    const folder = this.#folderDirty || this.lostMarker;
    this.#folderDirty = false;
    return (this.#inFlight = this.#inPlace = this.#syncInPlace(folder, this.#beginSync()));
  }

  /** Whether the next sync concerns nothing but new bytes of the segment. */
  #mayJournal(): boolean {
    const isPlain = !this.#folderDirty && !this.lostMarker && this.files.compacted.isDurable;
    const isLeaving = this.#queue.roll !== null || this.#settledWaits.length > 0 || this.#isPaused;
    return isPlain && !isLeaving && this.#unsyncedBytes < UNSYNCED_MAX_BYTES;
  }

  unsynced(): UnsyncedRange | null {
    if (this.#syncing || this.state.closed || this.#isSynced() || !this.#mayJournal()) return null;
    const { base, file, written } = this.#writing;
    return { folder: this.state.key, base, file, position: this.#syncedTo, bytes: written - this.#syncedTo };
  }

  beginJournaledSync(sync: Promise<void>): void {
    const target = this.#beginSync();
    this.#isInFrame = true;
    this.#behind.owed++;
    this.#inFlight = sync.then(() => this.#onSynced(target));
    if (this.#unsyncedBytes >= UNSYNCED_MAX_BYTES / 2)
      this.services.world.own(this.syncSegment(), "syncing a segment behind the journal");
  }

  /** Also once the log is closed: its folder may be kept. */
  async syncSegment(): Promise<void> {
    const { owed } = this.#behind;
    while (this.#behind.paid < owed) await (this.#inPlace ??= this.#syncInPlace(false, null));
  }

  /** @returns the offset that it makes durable */
  #beginSync(): number {
    this.#syncing = true;
    this.#groupBytes = 0;
    this.#syncedTo = this.#writing.written;
    return this.state.writtenEnd;
  }

  /** @param target null behind the journal, which goes on taking the log's syncs meanwhile */
  async #syncInPlace(folder: boolean, target: number | null): Promise<void> {
    const { file } = this.#writing;
    const { disk } = this.services;
    this.#unsyncedBytes = 0;
    try {
      if (!this.files.compacted.isDurable) await this.files.compacted.sync(); // before batches copied from a compacted log are acknowledged
      // A new segment's name and data may become durable in either order, so a roll waits for both at the same time.
      const data = this.#behind.sync(file);
      await (folder && !this.lostMarker ? Promise.all([data, disk.syncDirectory(this.files.folder)]) : data);
      if (folder && this.lostMarker) await disk.unlink(this.files.path(LOST)); // the controller has registered this replica anew: the loss is known
      if (folder && this.lostMarker) await disk.syncDirectory(this.files.folder);
    } catch (error) {
      this.services.syncFailed(file.path, error);
      await never();
    }
    this.#inPlace = null;
    this.lostMarker &&= !folder;
    if (target === null) this.wake();
    else this.#onSynced(target);
  }

  #onSynced(target: number): void {
    this.#syncing = this.#isInFrame = false;
    this.state.durableEnd = target;
    this.#moved = true;
    this.wake();
    this.services.checkpoints.changed(this.log);
  }

  /**
   * Everything accepted is written and synced, and none of it is in the journal.
   * @throws DiskFault "full" if the queue waits for room: what is written is synced then. LogError "closed" when the log was abandoned meanwhile
   */
  async settle(): Promise<void> {
    let isSettled = this.#isSettled();
    if (!isSettled && !this.state.abandoned) {
      isSettled = await new Promise<boolean>((resolve) => {
        this.#settledWaits.push(resolve);
        this.#endWait();
        this.wake();
      });
    }
    await this.services.journal.leave(this);
    await this.#sealing;
    if (this.state.abandoned) throw new LogError("closed", `${this.state.key} was moved away`);
    if (!isSettled) throw new DiskFault("full", this.#writing.file.path, "batches wait for room");
  }

  #isSynced(): boolean {
    const isSealing = this.#behind.isOwing && this.#queue.roll !== null; // the segment is synced in place before the next begins
    return this.state.durableEnd === this.state.writtenEnd && !this.#folderDirty && !isSealing;
  }

  #isSettled(): boolean {
    return this.#queue.isEmpty && !this.#syncing && this.state.durableEnd === this.state.end && !this.#folderDirty;
  }

  #resolveSettled(): void {
    if (this.#settledWaits.length === 0) return;
    const isSettled = this.#isSettled();
    const isStuck = this.#retry !== null && !this.#syncing && this.#isSynced();
    if (isSettled || isStuck) for (const resolve of this.#settledWaits.splice(0)) resolve(isSettled);
  }

  /** Drops queued batches and waits for the sync in flight. The folder is about to be moved, or stays as after a crash. */
  async abandon(): Promise<void> {
    this.services.room.written(this.#queue.bytes);
    this.#queue.clear();
    this.#endWait();
    await this.services.journal.leave(this);
    await this.#inFlight;
    await this.#sealing;
    for (const resolve of this.#settledWaits.splice(0)) resolve(false);
  }
}
