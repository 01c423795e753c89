/**
 * The in-memory state of a log: segments, offsets, leader epochs and producers. All parts of the log read it, and only
 * its own methods change it. Each transition is synchronous, so no reader sees half of a change.
 *
 *   append ──▶ end      markWritten ──▶ writtenEnd      markDurable ──▶ durableEnd
 *   raiseStart ──▶ start      markStartDurable ──▶ durableStart
 *
 * Only `truncate` and `reset` lower these offsets. The assertions detect bugs: callers validate whatever comes from a
 * client, a peer or a file. Transitions that run for every batch check inline, to save the call of `assert`.
 */
import { assert, InvariantError } from "../../platform/base/assert.js";
import type { BatchHeader } from "../../protocol/records/batch.js";
import { DiskFault } from "../../platform/world/disk.js";
import type { CompactionCheckpoint } from "./compact/compaction-checkpoint.js";
import type { PooledFile } from "./files/file-pool.js";
import { CorruptionState } from "./repair/corruption-state.js";
import type { RecoveredLog } from "./recover/recovered-log.js";
import type { LeaderEpochCache } from "./leader-epoch-cache.js";
import { LogError, type LogSettings, type TieredRange } from "./types.js";
import type { QueuedBatch } from "./append/write-queue.js";
import { readMarker, type Marker } from "./producers/aborted-transaction-index-format.js";
import type { ProducerStateManager } from "./producers/producer-state-manager.js";
import { BatchPositionCache } from "./read/batch-position-cache.js";
import type { DirectoryServices } from "./directory/directory-services.js";
import type { Segment } from "./segment.js";
import { RecentWrites } from "./read/page-cache-residency-estimate.js";
import { StaleSearch, type Search } from "./read/sync-or-async-search.js";
import { ReadPositionCache } from "./read/read-position-cache.js";

export type RunSearch = <T>(search: Search<T>) => Promise<T>;

type OpenFile = Pick<PooledFile, "retire">;

class MutableLogState {
  /** Ordered by base offset, and never empty. The last one is the active segment. Transitions change it in place. */
  readonly segments: readonly Segment[];
  readonly epochs: Pick<LeaderEpochCache, "entries" | "last" | "endOf" | "epochAt" | "encode">;
  /** The positions of the newest batches. Cleared whenever positions change. */
  readonly tail: Pick<BatchPositionCache, "find" | "at">;
  readonly bookmarks = new ReadPositionCache();
  /** Reflects the batches below `end`, except during a truncation. */
  producers: ProducerStateManager;

  /** The log start offset. Invariant: start <= end. It may exceed durableEnd and writtenEnd after DeleteRecords. */
  start: number;
  /** Null for an untiered log. Leader epochs are kept back to its start, so that followers can find a divergence. */
  tiered: TieredRange | null;
  /** The log start offset that survives a crash. Invariant: durableStart <= start. */
  durableStart: number;
  /** The log end offset, including batches in the write queue. */
  end: number;
  /** Batches below this offset can be read. Invariant: writtenEnd <= end. */
  writtenEnd: number;
  /** Batches below this offset survive a power loss. Invariant: durableEnd <= writtenEnd. */
  durableEnd: number;
  /** This process has recently verified the checksums of all batches from this offset on. */
  checkedFrom: number;
  /** Compaction may have removed values below this offset. It only rises, until the log is reset. */
  compactedTo: number;
  readonly corruption: CorruptionState;

  // These counters only rise. A reader remembers a value, and compares it later to detect a change.

  /** Counts truncations and moves, after which a file position may refer to other records. */
  cuts = 0;
  /** Counts the segment replacements that have begun. */
  swaps = 0;
  /** Rises whenever a segment is truncated, replaced, moved or removed. Searches in progress then restart. */
  layout = 0;
  /** Rises whenever `epochs` changes. Version 0 is the checkpoint file that recovery found. */
  epochsVersion: number;
  /** Bytes appended since the log was opened. */
  appendedBytes = 0;

  /** The log has changed since it was opened, so a clean shutdown has files to write. Never reset. */
  touched: boolean;
  /** Never reset: reopening a log creates a new state. */
  closed = false;
  /** Closed without saving, so the directory may belong to another log by now. Invariant: implies `closed`. */
  abandoned = false;

  readonly #segments: Segment[];
  readonly #epochs: LeaderEpochCache;
  readonly #tail = new BatchPositionCache();
  readonly #recent: RecentWrites;
  /** Open files outside `segments`: removed segments that may still be read, and the output of compaction. */
  readonly #otherFiles = new Set<OpenFile>();
  /** Invariant: nothing is appended while this is true, and offsets fall only while it is true. */
  #isTruncating = false;

  constructor(
    readonly key: string,
    readonly services: DirectoryServices,
    public settings: LogSettings,
    recovered: RecoveredLog,
  ) {
    assert(recovered.start <= recovered.end, "start <= end");
    this.tail = this.#tail;
    this.segments = this.#segments = recovered.segments;
    this.#recent = new RecentWrites(services.cacheTraffic);
    this.active.estimateFirstAppend();
    this.epochs = this.#epochs = recovered.epochs;
    this.producers = recovered.producers;
    this.start = this.durableStart = recovered.start;
    this.end = this.writtenEnd = this.durableEnd = recovered.end;
    this.checkedFrom = recovered.checkedFrom;
    this.corruption = new CorruptionState(recovered);
    this.compactedTo = recovered.compactedTo;
    this.epochsVersion = recovered.epochsChanged ? 1 : 0;
    this.touched = !recovered.report.clean || recovered.epochsChanged;
    this.tiered = settings.mayBeTiered === true ? { start: 0, end: 0 } : null;
    this.#trimEpochs();
  }

  get active(): Segment {
    const last = this.segments.at(-1);
    assert(last !== undefined, "a log has a segment");
    return last;
  }

  get bytes(): number {
    return this.segments.reduce((sum, segment) => sum + segment.bytes, 0);
  }

  get indexIntervalBytes(): number {
    return this.settings.indexIntervalBytes;
  }

  /** Whether the records from this offset on can be read without waiting for the disk. */
  isHot(from: number): boolean {
    return from >= this.checkedFrom && from >= this.#recent.from;
  }

  /** The end offset and last epoch of the part of the log that precedes the first corrupt range. */
  get intact(): { readonly end: number; readonly lastEpoch: number } {
    const range = this.corruption.ranges.find((one) => one.next > this.start);
    if (range === undefined) return { end: this.end, lastEpoch: this.epochs.last };
    return { end: Math.max(range.base, this.start), lastEpoch: this.epochs.epochAt(range.base - 1) };
  }

  /** @throws LogError "closed" */
  checkOpen(): void {
    if (this.closed) throw new LogError("closed", `${this.key} is closed`);
  }

  /** Runs an asynchronous search, and restarts it if the segments change meanwhile. @throws LogError "closed" */
  async search<T>(read: (run: RunSearch) => Promise<T>): Promise<T> {
    for (;;) {
      this.checkOpen();
      const { layout } = this;
      const isCurrent = () => !this.closed && this.layout === layout;
      try {
        return await read((search) => this.services.searches.later(search, isCurrent));
      } catch (error) {
        const isRemoved = error instanceof DiskFault && (error.code === "closed" || error.code === "missing");
        if (!(error instanceof StaleSearch) && (!isRemoved || isCurrent())) throw error;
      }
    }
  }

  configure(settings: LogSettings): void {
    this.settings = settings;
  }

  // ---- appends

  /** @throws LogError "closed" */
  checkAppendable(): void {
    this.checkOpen();
    assert(!this.#isTruncating, "no appends during a truncation");
  }

  /**
   * Adds a batch to the active segment. Batches from a compacted leader may leave a gap after `end`.
   * @param isHistory the batch is below the leader's high watermark
   * @returns the entry for the write queue
   */
  append(
    header: BatchHeader,
    bytes: Uint8Array,
    nowMs: number,
    knownMarker: Marker | null,
    isHistory = false,
  ): QueuedBatch {
    const { bytes: size, baseOffset: base, lastOffset: last, leaderEpoch } = header;
    if (base < this.end) throw new InvariantError("a batch begins at or after the log end offset");
    const segment = this.active;
    const position = segment.bytes;
    this.#recent.onAppend(base, size);
    segment.firstAppendMs ??= nowMs;
    segment.lastAppendMs = nowMs;
    segment.accept(header, this.settings.indexIntervalBytes);
    if (leaderEpoch > this.epochs.last) this.beginEpoch(leaderEpoch, base);
    if (header.producerId >= 0n) {
      const marker = knownMarker ?? (header.control ? readMarker(bytes, 0, bytes.length) : null);
      const aborted = this.producers.apply(header, marker, nowMs, isHistory ? this.settings : null);
      if (aborted !== null) this.services.indexes.addAborted(segment, aborted);
    }
    this.#tail.push({ segment, position, bytes: size, base, last, isEmpty: header.recordCount === 0 });
    this.end = last + 1;
    this.appendedBytes += size;
    this.touched = true;
    return { kind: "batch", segment, position, bytes, next: this.end };
  }

  /** The batches below `end`, which reach up to `position` of `segment`, have become readable. */
  markWritten(end: number, segment: Segment, position: number): void {
    if (end < this.writtenEnd || end > this.end) throw new InvariantError("writtenEnd rises, at most to end");
    segment.written = position;
    this.writtenEnd = end;
  }

  /** @param end the value of `writtenEnd` when the finished sync started */
  markDurable(end: number): void {
    if (end < this.durableEnd || end > this.writtenEnd)
      throw new InvariantError("durableEnd rises, at most to writtenEnd");
    this.durableEnd = end;
  }

  /** Seals the active segment, and makes `next` the active one. */
  roll(next: Segment): void {
    assert(next.base === this.end && next.bytes === 0, "a new segment is empty and begins at the log end offset");
    this.active.seal();
    this.#segments.push(next);
    this.touched = true;
  }

  /** @returns false if `epoch` is already the latest leader epoch */
  beginEpoch(epoch: number, start: number): boolean {
    if (!this.#epochs.assign(epoch, start)) return false;
    this.epochsVersion++;
    this.touched = true;
    return true;
  }

  // ---- the log start offset

  raiseStart(to: number): void {
    assert(to >= this.start && to <= this.end, "start rises, at most to end");
    this.start = to;
    this.corruption.raiseStart(to);
    this.#trimEpochs();
    this.touched = true;
  }

  setTiered(range: TieredRange | null): void {
    this.tiered = range;
    this.#trimEpochs();
  }

  #trimEpochs(): void {
    if (this.#epochs.truncateFromStart(Math.min(this.start, this.tiered?.start ?? Infinity))) this.epochsVersion++;
  }

  markStartDurable(start: number): void {
    assert(start >= this.durableStart && start <= this.start, "durableStart rises, at most to start");
    this.durableStart = start;
  }

  /** Removes and returns the oldest segments. Their files stay tracked until `untrackFile`. */
  dropOldest(count: number): readonly Segment[] {
    if (count === 0) return [];
    const first = this.segments[count];
    assert(first !== undefined, "the active segment is never dropped");
    assert(first.base <= this.start, "dropped segments are below the log start offset");
    const dropped = this.#segments.splice(0, count);
    for (const { file } of dropped) this.trackFile(file);
    this.corruption.replace({ base: 0, next: first.base }, []);
    this.layout++;
    return dropped;
  }

  // ---- truncation

  /** Forbids appends until `finishTruncation`, which a failed truncation never reaches. @throws LogError "closed" */
  beginTruncation(): void {
    this.checkOpen();
    this.#isTruncating = true;
  }

  /**
   * Shortens `segment` to its prefix `kept`, and makes it the active segment. `replaceProducers` must follow.
   * @returns the later segments, which have left the log
   */
  truncate(segment: Segment, kept: Segment): readonly Segment[] {
    this.#checkTruncatable();
    const at = this.segments.indexOf(segment);
    assert(at >= 0, "the truncated segment is in the log");
    assert(kept.next > this.start, "a truncation that leaves nothing resets the log instead");
    segment.resume(kept);
    segment.replaceAborted(kept.aborted);
    segment.sealed = segment.mayEndEarly = false;
    segment.indexed = true;
    const removed = this.#segments.splice(at + 1);
    this.#endAt(segment.next);
    return removed;
  }

  /** Restarts the log with one empty segment, whose base is already saved as the start. @returns the old segments */
  reset(empty: Segment): readonly Segment[] {
    this.#checkTruncatable();
    assert(empty.bytes === 0, "a log restarts with an empty segment");
    const removed = this.#segments.splice(0, Infinity, empty);
    this.start = this.durableStart = empty.base;
    this.#endAt(empty.base);
    this.corruption.truncate(0);
    this.producers.clear();
    this.touched = true;
    return removed;
  }

  /** Removes the leader epochs that begin at or above `end`. */
  truncateEpochs(end: number): void {
    if (!this.#epochs.truncateFromEnd(end)) return;
    this.epochsVersion++;
    this.touched = true;
  }

  clearEpochs(): void {
    this.#epochs.clear();
    this.epochsVersion++;
  }

  replaceProducers(rebuilt: ProducerStateManager): void {
    this.#checkTruncatable();
    this.producers.release();
    this.producers = rebuilt;
    this.touched = true;
  }

  /** Follows `reset`, once the compacted segments and the compaction mark are deleted from the disk. */
  forgetCompaction(): void {
    assert(this.start === this.end, "only an empty log forgets that it was compacted");
    this.compactedTo = 0;
  }

  finishTruncation(): void {
    assert(this.#isTruncating, "a truncation finishes after it has begun");
    this.#isTruncating = false;
  }

  #checkTruncatable(): void {
    assert(this.#isTruncating, "appends are stopped before a truncation");
    // A write or sync that finished later would restore an offset from before the truncation.
    assert(this.durableEnd === this.end, "a truncation waits until everything is synced");
  }

  #endAt(end: number): void {
    this.cuts++;
    this.layout++;
    this.checkedFrom = Math.min(this.checkedFrom, end);
    this.active.estimateFirstAppend();
    this.corruption.truncate(end);
    this.end = this.writtenEnd = this.durableEnd = end;
    this.#tail.clear();
  }

  // ---- compaction

  /** Raises the compaction mark in memory. The writer saves it before the next batch. */
  noteCompacted(to: number, mark: CompactionCheckpoint): void {
    if (to <= this.compactedTo) return;
    mark.raise(to);
    this.compactedTo = to;
  }

  /** @returns a number that identifies this swap */
  beginSwap(): number {
    return ++this.swaps;
  }

  /** Replaces consecutive sealed segments with their compacted or repaired copy. */
  swap(old: readonly Segment[], copy: Segment): void {
    const at = this.segments.indexOf(old[0] as Segment);
    assert(at >= 0 && this.segments[at + old.length - 1] === old.at(-1), "the replaced segments are in the log");
    assert(old.at(-1) !== this.active, "the active segment is never replaced");
    assert(copy.base === old[0]?.base && copy.next === old.at(-1)?.next, "a swap preserves the offset range");
    this.#segments.splice(at, old.length, copy);
    this.layout++;
    this.#tail.clear();
    this.touched = true;
  }

  /** The copy's files have their final names. The old segments' files stay tracked until `untrackFile`. */
  finishSwap(old: readonly Segment[]): void {
    this.layout++;
    for (const { file } of old) this.trackFile(file);
  }

  // ---- corruption

  /** Makes reads below this offset verify checksums again. */
  expireChecksBelow(end: number): void {
    this.checkedFrom = Math.max(this.checkedFrom, end);
  }

  /**
   * Marks a single offset, until a scan of its segment determines the extent. The disk may have altered more, so all
   * later reads verify checksums.
   * @returns false if the offset was already marked
   */
  markCorrupt(at: number): boolean {
    if (!this.corruption.mark(at)) return false;
    this.expireChecksBelow(this.end);
    return true;
  }

  /** Makes a segment without a file take over the end of `segment`, or all of it. Its offsets count as corrupt. */
  insertMissing(segment: Segment, missing: Segment): void {
    const [at, replaces] = [this.segments.indexOf(segment), missing.base <= segment.base];
    assert(at >= 0 && segment.sealed && missing.next === segment.next, "the missing offsets end with a sealed segment");
    assert(at === 0 || !replaces, "only the oldest segment may change its base offset");
    this.corruption.markMissing(missing);
    this.#segments.splice(replaces ? at : at + 1, replaces ? 1 : 0, missing);
    if (!replaces) segment.next = missing.base;
    this.layout++;
  }

  /** @param producers the complete state, or null if the replay has failed or did not concern the producers */
  finishReplay(producers: ProducerStateManager | null): void {
    this.corruption.finishReplay(producers !== null);
    this.layout++;
    if (producers === null) return;
    this.producers.release();
    this.producers = producers;
    this.touched = true;
  }

  /** Adds a leader epoch that began in a corrupt range. */
  insertEpoch(epoch: number, start: number): void {
    this.#epochs.insert(epoch, start);
    this.epochsVersion++;
    this.touched = true;
  }

  // ---- moving and closing

  /** Closes this file when the log is moved or closed: Windows cannot rename a directory that has an open file. */
  trackFile(file: OpenFile): void {
    this.#otherFiles.add(file);
  }

  untrackFile(file: OpenFile): void {
    this.#otherFiles.delete(file);
  }

  /** Closes all files, and ends a compaction pass, whose output is in the old directory. The move may still fail. */
  prepareMove(): void {
    this.cuts++;
    for (const { file } of this.segments) file.close();
    for (const file of this.#otherFiles) file.retire();
  }

  /** The log has switched to another log directory, whose checkpoint has the current log start offset. */
  finishMove(): void {
    this.markStartDurable(this.start);
    this.layout++;
    this.#otherFiles.clear();
  }

  /** Stops reads and appends without saving. `close` follows when running I/O has finished. */
  abandon(): void {
    this.closed = this.abandoned = true;
  }

  /** Releases the log's memory and file descriptors. May be repeated. */
  close(): void {
    this.closed = true;
    this.producers.release();
    for (const segment of this.segments) {
      segment.file.retire();
      this.services.indexes.forget(segment);
    }
    for (const file of this.#otherFiles) file.retire();
    this.#otherFiles.clear();
  }
}

/** Other files see every field as read-only. Getters would do the same, but add dozens of calls per record. */
export type LogState = Readonly<MutableLogState>;
export const LogState: new (...args: ConstructorParameters<typeof MutableLogState>) => LogState = MutableLogState;
