/**
 * One segment: a `.log` file with its offset and time indexes. Sizes and indexes include queued batches, and only the
 * first `written` bytes are readable.
 */
import { assert } from "../../platform/base/assert.js";
import type { BatchHeader } from "../../protocol/records/batch.js";
import type { Expiry } from "../../platform/world/expiry-clocks.js";
import type { PooledFile } from "./files/file-pool.js";
import { OFFSETS, PagedIndex, TIMES, type OffsetEntry } from "./read/paged-index.js";
import type { TimeEntry } from "./read/time-index.js";
import type { AbortedIndex } from "./read/aborted-index.js";

export interface Indexes {
  readonly offsets: PagedIndex<OffsetEntry>;
  readonly times: PagedIndex<TimeEntry>;
}

/**
 * How thoroughly the largest timestamp was verified (read/max-timestamp-check.ts). "partial": it matches its batch, and
 * neither the following nor the final batches have a larger one. "unreadable": a corrupt batch prevented the check.
 */
export type MaxCheck = "complete" | "partial" | "unreadable";

export class Segment {
  readonly base: number;
  readonly file: PooledFile;
  /** Offset after the last accepted batch. */
  next: number;
  /** The segment's size, including batches in the write queue. */
  bytes: number;
  /** The bytes of complete batches in the file or its write-behind buffer. */
  written: number;
  /** True once the segment has been rolled and accepts no more batches. */
  sealed = false;
  offsets: PagedIndex<OffsetEntry>;
  times: PagedIndex<TimeEntry>;
  /** Null if the segment has no `.txnindex` file, and needs none. */
  aborted: AbortedIndex | null = null;
  /** This process has rebuilt the indexes, so another rebuild would not make them denser. */
  wasReindexed = false;
  /** False while the indexes of a sealed segment are not durable: the recovery point must not pass it. */
  indexed = true;
  /** A gap that Kafka's compaction has left may follow this segment (recover/segment-gaps.ts). */
  mayEndEarly = false;
  /** This process has seen that no records are missing between this segment and the next. */
  isEndChecked = false;
  /** The transaction index may lack markers of records that were missing (repair/replay-repaired.ts). */
  lacksAborted = false;
  #sinceEntry = 0;
  /** Largest timestamp of the first batch that has one, unlike a gap's filler. `segment.ms` counts from it. */
  firstTimestampMs = -1;
  #max: TimeEntry | null = null;
  #maxKnown: boolean;
  maxCheck: MaxCheck = "complete";
  /** The timestamp of the last time index entry. */
  #indexedMs = -1;
  /** When this process appended the first batch; an estimate if an earlier process did. */
  firstAppendMs: number | null = null;
  /** The time of the last append, or the file's modification time after a restart. -1 if nothing was appended. */
  lastAppendMs = -1;

  /** @param state.bytes size of the file; a new segment has 0 and is indexed from its first batch */
  constructor(base: number, file: PooledFile, state: { readonly next: number; readonly bytes: number }) {
    this.base = base;
    this.file = file;
    this.next = state.next;
    this.bytes = state.bytes;
    this.written = state.bytes;
    this.#maxKnown = state.bytes === 0;
    this.offsets = new PagedIndex(OFFSETS, base);
    this.times = new PagedIndex(TIMES, base);
  }

  /** Stands for offsets whose segment files are missing, until a repair replaces it. */
  static missing(file: PooledFile, range: { readonly base: number; readonly next: number }, modifiedMs: number) {
    const segment = new Segment(range.base, file, { next: range.next, bytes: 0 });
    file.isMissing = segment.sealed = segment.lacksAborted = true;
    segment.lastAppendMs = modifiedMs;
    return segment;
  }

  /** Largest timestamp and the last offset of its batch; undefined until it is known, null if no batch has one. */
  get max(): TimeEntry | null | undefined {
    return this.#maxKnown ? this.#max : undefined;
  }

  set max(entry: TimeEntry | null) {
    this.#max = entry;
    this.#maxKnown = true;
  }

  /** The time from which the segment's age is measured: its largest timestamp, or else its last append. */
  timeMs(max: TimeEntry | null, expiry: Expiry): number {
    const timeMs = max === null ? this.lastAppendMs : expiry.recordTimeMs(max.timestampMs, this.lastAppendMs);
    return this.maxCheck === "unreadable" ? Math.max(timeMs, this.lastAppendMs) : timeMs;
  }

  /** @param last the last entry of the time index */
  setIndexes({ offsets, times }: Indexes, last: TimeEntry | null): void {
    this.offsets = offsets;
    this.times = times;
    this.max = last;
    this.#indexedMs = last?.timestampMs ?? -1;
  }

  /** Continues after `prefix`, which describes the first batches of the same file. */
  resume(prefix: Segment): void {
    this.setIndexes(prefix, prefix.#max);
    this.#indexedMs = prefix.#indexedMs;
    this.#sinceEntry = prefix.#sinceEntry;
    this.maxCheck = prefix.maxCheck;
    this.bytes = this.written = prefix.bytes;
    this.next = prefix.next;
    this.firstTimestampMs = prefix.firstTimestampMs;
  }

  replaceAborted(index: AbortedIndex | null): void {
    if (index !== this.aborted) this.aborted?.release();
    this.aborted = index;
  }

  /** Estimates the first append time, which is not persisted, as the first timestamp capped at the last write time. */
  estimateFirstAppend(): void {
    const stampedMs = this.firstTimestampMs < 0 ? Infinity : this.firstTimestampMs;
    this.firstAppendMs = this.bytes === 0 ? null : (this.firstAppendMs ?? Math.min(stampedMs, this.lastAppendMs));
  }

  /**
   * Adds a batch at the end: sizes, timestamps and, every `indexIntervalBytes`, an index entry, exactly as Kafka does.
   */
  accept(header: BatchHeader, indexIntervalBytes: number): void {
    assert(!this.sealed, "only the active segment takes batches");
    if (this.firstTimestampMs < 0) this.firstTimestampMs = header.maxTimestamp;
    if (header.maxTimestamp > (this.#max?.timestampMs ?? -1))
      this.#max = { timestampMs: header.maxTimestamp, offset: header.lastOffset };
    if (this.#sinceEntry > indexIntervalBytes) {
      this.offsets.append(header.lastOffset, this.bytes);
      this.noteMaxTimestamp();
      this.#sinceEntry = 0;
    }
    this.#sinceEntry += header.bytes;
    this.bytes += header.bytes;
    this.next = header.lastOffset + 1;
  }

  seal(): Indexes {
    this.noteMaxTimestamp();
    this.sealed = this.isEndChecked = true;
    this.indexed = false;
    return this;
  }

  /** Adds the largest timestamp to the time index if it is missing. Rolls and clean shutdowns rely on this. */
  noteMaxTimestamp(): void {
    if (this.#max === null || this.#max.timestampMs <= this.#indexedMs) return;
    this.times.append(this.#max.timestampMs, this.#max.offset);
    this.#indexedMs = this.#max.timestampMs;
  }

  /**
   * Whether both indexes stay below `maxBytes` with another entry. The first entry always fits, otherwise each batch
   * would get a segment of its own.
   */
  indexHasCapacity(maxBytes: number): boolean {
    const { offsets, times } = this;
    return offsets.count === 0 || (offsets.bytes + 8 <= maxBytes && times.bytes + 24 <= maxBytes);
  }
}
