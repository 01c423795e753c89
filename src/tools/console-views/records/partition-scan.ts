/**
 * Scans one partition: decides what to fetch next and processes the response. Performs no I/O.
 *
 * Kafka can only read forward. A backward scan therefore fetches a window of earlier offsets, and uses the response
 * only if it reaches the current position. The window adapts to the record size.
 */
import { AbortedRecords, type AbortedTransaction } from "../../../protocol/records/aborted-records.js";
import { type BatchHeader, isIntact, readBatchHeader, splitBatches } from "../../../protocol/records/batch.js";
import { CodecError } from "../../../protocol/records/compression-codecs.js";
import { eachRecord, RecordFault, recordsSection } from "../../../protocol/records/record-reader.js";
import type { Direction } from "../../../protocol/reports/record-view-types.js";
import { sizeText } from "../../../platform/format/sizes.js";
import type { CursorPosition } from "./cursor.js";
import { beyond, type Hit, scanBatch, type ScanFilter } from "./scan-batch.js";
import type { BoundedSchemaDecoder } from "./schema-decoder.js";

/** The maximum decompressed size of one batch. */
export const BATCH_MAX_BYTES = 32 << 20;
const MARKER_MAX_BYTES = 1 << 10;
const SEARCH_WINDOW = 1_024;
const WINDOW_GROWTH = 8;
/** The target fraction of the fetch size limit that a window fills. */
const FILL = 0.75;

/** The state shared by all partition scans of one step. */
export interface Step {
  readonly direction: Direction;
  readonly matches: ScanFilter | null;
  /** The schema decoder that `matches` uses. Null without a registry. */
  readonly schemas: Pick<BoundedSchemaDecoder, "isWaiting" | "isSpent"> | null;
  /** The number of records that the step still needs. */
  maxRecords: number;
  /** Bytes that may still be fetched and decompressed. */
  leftBytes: number;
  /** Reports that the offsets from `from` up to, but excluding, `end` were skipped. */
  leaveOut(partition: number, from: number, end: number, why: string): void;
}

export interface PartitionResponse {
  readonly bytes: Uint8Array;
  readonly aborted: readonly AbortedTransaction[];
  /** The fetch's size limit for this partition. */
  readonly maxBytes: number;
  /**
   * Whether the partition was first in the fetch, which guarantees at least one whole batch (KIP-74). Later partitions
   * may be empty because of the size limits.
   */
  readonly isFirst: boolean;
}

interface Batch {
  readonly header: BatchHeader;
  readonly bytes: Uint8Array;
  readonly kind: "data" | "hidden" | "damaged";
}

export class PartitionScan {
  /** The position up to which the partition has been scanned. */
  #read: CursorPosition;
  /** Matches that `take` has not returned yet, in reverse order. */
  #hits: Hit[] = [];
  #window: number;

  /** @param stop the offset at which the scan ends: the lowest offset for a backward scan, otherwise the end offset */
  constructor(
    readonly step: Step,
    readonly partition: number,
    readonly begin: CursorPosition,
    readonly stop: number,
  ) {
    this.#read = begin;
    this.#window = step.matches === null ? step.maxRecords : SEARCH_WINDOW;
  }

  /** The position at which the next step resumes. */
  get position(): CursorPosition {
    const next = this.#hits.at(-1);
    if (next === undefined) return this.#read;
    return { at: this.step.direction === "older" ? next.offset + 1 : next.offset, bound: next.rank };
  }

  get rank(): number {
    return this.#hits.at(-1)?.rank ?? this.#read.bound;
  }

  get hasHit(): boolean {
    return this.#hits.length > 0;
  }

  get isDone(): boolean {
    return !this.hasHit && this.#read.at === this.stop;
  }

  get fetchOffset(): number {
    const { at } = this.#read;
    return this.step.direction === "older" ? Math.max(this.stop, at - this.#window) : at;
  }

  take(): Hit | undefined {
    return this.#hits.pop();
  }

  /** Processes the response for `fetchOffset`. At least one batch is scanned, even if the byte budget is exhausted. */
  onResponse(response: PartitionResponse): void {
    const { step } = this;
    const [from, { at }] = [this.fetchOffset, this.#read];
    const batches = batchesOf(response);
    const last = batches.at(-1)?.header;
    if (last === undefined && !response.isFirst) return;
    const next = last === undefined ? Infinity : Math.max(from, last.lastOffset) + 1;
    if (step.direction === "newer") {
      const wanted = batches.filter(({ header }) => header.baseOffset < this.stop);
      return this.#readAll(wanted, Math.min(next, this.stop));
    }
    if (next < at) return void (this.#window = Math.max(1, Math.floor(Math.min(at - next, (next - from) * FILL))));
    const wanted = batches.filter(({ header }) => header.baseOffset < at).reverse();
    const low = Math.max(this.stop, Math.min(from, wanted.at(-1)?.header.baseOffset ?? from));
    const bytes = wanted.reduce((sum, one) => sum + one.bytes.length, 0);
    this.#window = Math.ceil((at - low) * Math.min(WINDOW_GROWTH, (response.maxBytes * FILL) / bytes));
    this.#readAll(wanted, low);
  }

  /**
   * Handles a corruption error at `fetchOffset` by halving the window.
   * @returns whether the corrupt offset is the next one to scan. If not, the intervening offsets are fetched first.
   */
  onCorruption(): boolean {
    const window = this.#read.at - this.fetchOffset;
    this.#window = Math.max(1, Math.floor(window / 2));
    return window <= 1;
  }

  /** Skips corrupt offsets, and resumes at `at`. */
  skipCorruption(at: number): void {
    this.#leaveOut(at, "corrupt on disk");
  }

  #readAll(batches: readonly Batch[], end: number): void {
    const { step } = this;
    const hits: Hit[] = [];
    const isRead = batches.every((batch, i) => {
      if (i > 0 && step.leftBytes <= 0) return false;
      hits.push(...this.#readBatch(batch, step.maxRecords - hits.length));
      if (step.schemas?.isSpent === true || step.matches?.isSpent?.() === true) step.leftBytes = 0;
      return hits.length < step.maxRecords && step.schemas?.isWaiting !== true;
    });
    if (isRead) this.#read = { at: end, bound: this.#read.bound };
    this.#hits = hits.reverse();
  }

  #readBatch({ header, bytes, kind }: Batch, maxRecords: number): readonly Hit[] {
    const { direction, matches } = this.step;
    const scan = { at: this.#read.at, bound: this.#read.bound, stop: this.stop, direction, matches, maxRecords };
    if (kind === "damaged") this.#leaveOut(beyond(header, scan), "the batch has a wrong checksum");
    if (kind === "hidden") this.#read = { at: beyond(header, scan), bound: scan.bound };
    if (kind !== "data") return [];
    try {
      const section = recordsSection(bytes, header, BATCH_MAX_BYTES);
      if (header.codec !== 0) this.step.leftBytes -= section.length;
      const { hits, at, bound } = scanBatch(header, section, scan, this.partition);
      if (this.step.schemas?.isWaiting === true) return []; // the batch is rescanned once its schemas are loaded
      this.#read = { at, bound };
      return hits;
    } catch (error) {
      if (!(error instanceof CodecError || error instanceof RecordFault)) throw error;
      const isLarge = error.code === "too-large";
      if (isLarge) this.step.leftBytes -= BATCH_MAX_BYTES;
      const why = isLarge
        ? `the batch has more than ${sizeText(BATCH_MAX_BYTES)} when decompressed; "kontiki consume" reads larger ones`
        : `the batch cannot be read: ${error.message}`;
      this.#leaveOut(beyond(header, scan), why);
      return [];
    }
  }

  #leaveOut(to: number, why: string): void {
    const { at, bound } = this.#read;
    if (to !== at) this.step.leaveOut(this.partition, Math.min(at, to), Math.max(at, to), why);
    this.#read = { at: to, bound };
  }
}

/** Splits a response into complete batches. Control batches, aborted batches and empty batches are marked as hidden. */
function batchesOf({ bytes: all, aborted }: PartitionResponse): readonly Batch[] {
  const transactions = new AbortedRecords(aborted);
  return splitBatches(all).spans.map(({ position, bytes: size }): Batch => {
    const bytes = all.subarray(position, position + size);
    const header = readBatchHeader(bytes);
    if (!isIntact(bytes, 0, size)) return { header, bytes, kind: "damaged" };
    if (header.control)
      for (const marker of eachRecord(bytes, { maxBytes: MARKER_MAX_BYTES })) transactions.onMarker(header, marker);
    const isHidden = header.control || transactions.hides(header) || header.recordCount === 0;
    return { header, bytes, kind: isHidden ? "hidden" : "data" };
  });
}
