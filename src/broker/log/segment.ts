/**
 * One segment: a `.log` file with its offset and time index. Sizes and indexes include accepted batches; `written` is what can be read. The
 * active segment keeps its indexes in memory and saves them at intervals; those of sealed segments come from the index cache.
 */
import { assert } from "../../platform/base/assert.js";
import type { BatchHeader } from "../../protocol/records/batch.js";
import type { Expiry } from "../../platform/world/expiry.js";
import type { PooledFile } from "./files/file-pool.js";
import { OffsetIndex } from "./read/offset-index.js";
import { TimeIndex, type TimeEntry } from "./read/time-index.js";

export interface Indexes {
  readonly offsets: OffsetIndex;
  readonly times: TimeIndex;
}

export class Segment {
  readonly base: number;
  readonly file: PooledFile;
  /** Offset after the last accepted batch. */
  next: number;
  /** Accepted bytes. */
  bytes: number;
  /** Bytes of complete batches in the file, or held in memory for it. */
  written: number;
  /** Takes no more batches. */
  sealed = false;
  /** In memory while it takes batches, and until they are saved. */
  pinned: Indexes | null = null;
  /** Entries in the index files. */
  saved = { offsets: 0, times: 0 };
  /** False while the indexes of a sealed segment are not durable: the recovery point must not pass it. */
  indexed = true;
  #sinceEntry = 0;
  /** Largest timestamp of the first batch: `segment.ms` counts from it. */
  firstTimestampMs = -1;
  #max: TimeEntry | null = null;
  #maxKnown: boolean;
  /** When this process appended the first batch. */
  firstAppendMs: number | null = null;
  /** When the last batch was appended; by an earlier process, when its file was last written. -1 without any. */
  lastAppendMs = -1;

  /** @param state.bytes size of the file; a new segment has 0 and is indexed from its first batch */
  constructor(base: number, file: PooledFile, state: { readonly next: number; readonly bytes: number }) {
    this.base = base;
    this.file = file;
    this.next = state.next;
    this.bytes = state.bytes;
    this.written = state.bytes;
    this.#maxKnown = state.bytes === 0;
    if (state.bytes === 0) this.pinned = { offsets: new OffsetIndex(base), times: new TimeIndex(base) };
  }

  /** Largest timestamp and the last offset of its batch; undefined until it is known, null if no batch has one. */
  get max(): TimeEntry | null | undefined {
    return this.#maxKnown ? this.#max : undefined;
  }

  set max(entry: TimeEntry | null) {
    this.#max = entry;
    this.#maxKnown = true;
  }

  /** From when it ages: by its largest timestamp, or without one by its last append. */
  timeMs(max: TimeEntry | null, expiry: Expiry): number {
    return max === null ? this.lastAppendMs : expiry.recordTimeMs(max.timestampMs, this.lastAppendMs);
  }

  /** Continues from indexes that cover the file up to the batch at `position`, which is indexed (or is the first). */
  resume(indexes: Indexes, at: { readonly position: number; readonly next: number }): void {
    this.pinned = indexes;
    this.saved = { offsets: indexes.offsets.count, times: indexes.times.count };
    this.bytes = at.position;
    this.written = at.position;
    this.next = at.next;
    this.max = indexes.times.last;
    this.#sinceEntry = 0;
  }

  /** Adds a batch at the end: sizes, timestamps and, every `indexIntervalBytes`, an index entry, exactly as Kafka does. */
  accept(header: BatchHeader, indexIntervalBytes: number): void {
    const indexes = this.pinned;
    assert(indexes !== null && !this.sealed, "only the active segment takes batches");
    if (this.bytes === 0) this.firstTimestampMs = header.maxTimestamp;
    if (header.maxTimestamp > (this.#max?.timestampMs ?? -1))
      this.#max = { timestampMs: header.maxTimestamp, offset: header.lastOffset };
    if (this.#sinceEntry > indexIntervalBytes) {
      indexes.offsets.append(header.lastOffset, this.bytes);
      this.noteMaxTimestamp();
      this.#sinceEntry = 0;
    }
    this.#sinceEntry += header.bytes;
    this.bytes += header.bytes;
    this.next = header.lastOffset + 1;
  }

  seal(): Indexes {
    const indexes = this.pinned;
    assert(indexes !== null, "the active segment has its indexes");
    this.noteMaxTimestamp();
    this.sealed = true;
    this.indexed = false;
    return indexes;
  }

  /** A clean stop and a roll add the largest timestamp to the time index, wherever it is. */
  noteMaxTimestamp(): void {
    if (this.#max !== null) this.pinned?.times.append(this.#max.timestampMs, this.#max.offset);
  }

  /** Whether both indexes stay below `maxBytes` with another entry. The first entry always fits, otherwise each batch would get a segment of its own. */
  indexHasRoom(maxBytes: number): boolean {
    const indexes = this.pinned;
    return (
      indexes === null ||
      indexes.offsets.count === 0 ||
      (indexes.offsets.bytes + 8 <= maxBytes && indexes.times.bytes + 24 <= maxBytes)
    );
  }
}
