/**
 * The scan of one partition: what to fetch next, and what to make of the answer. Pure.
 *
 * Kafka only reads forward. So towards older records a window of offsets is fetched, which counts only if the answer reaches the place of the scan. The window follows the size of
 * the records.
 */
import { AbortedRecords, type AbortedTransaction } from "../../../protocol/records/aborted.js";
import { type BatchHeader, isIntact, readBatchHeader, splitBatches } from "../../../protocol/records/batch.js";
import { CodecError } from "../../../protocol/records/codecs.js";
import { eachRecord, RecordFault, recordsSection } from "../../../protocol/records/record.js";
import type { Direction } from "../../../protocol/reports/records.js";
import { sizeText } from "../../../platform/format/sizes.js";
import type { Place } from "./cursor.js";
import { beyond, type Hit, scanBatch } from "./scan-batch.js";
import type { Matches } from "./search.js";
import type { ThroughSchemas } from "./through-schemas.js";

/** Of one batch, decompressed. */
export const BATCH_MAX_BYTES = 32 << 20;
const MARKER_MAX_BYTES = 1 << 10;
const SEARCH_WINDOW = 1_024;
const WINDOW_GROWTH = 8;
/** A window is meant to fill this share of an answer. */
const FILL = 0.75;

/** What the scans of a step share. */
export interface Step {
  readonly direction: Direction;
  readonly matches: Matches | null;
  /** What `matches` reads through; null without a registry. */
  readonly schemas: Pick<ThroughSchemas, "isWaiting" | "isSpent"> | null;
  /** Records that are still wanted. */
  most: number;
  /** Bytes that may still be fetched and decompressed. */
  leftBytes: number;
  /** Offsets `from` up to `end` are not shown. */
  leaveOut(partition: number, from: number, end: number, why: string): void;
}

export interface Answer {
  readonly bytes: Uint8Array;
  readonly aborted: readonly AbortedTransaction[];
  /** What was asked for. */
  readonly maxBytes: number;
  /** It has a whole batch if there is any (KIP-74). Otherwise it may be empty for lack of room. */
  readonly isFirst: boolean;
}

interface Batch {
  readonly header: BatchHeader;
  readonly bytes: Uint8Array;
  readonly kind: "data" | "hidden" | "damaged";
}

export class PartitionScan {
  /** How far it has been read. */
  #read: Place;
  /** Read and not taken yet; the next one last. */
  #hits: Hit[] = [];
  #window: number;

  /** @param stop where it ends: the lowest offset towards older records, otherwise the end */
  constructor(
    readonly step: Step,
    readonly partition: number,
    readonly begin: Place,
    readonly stop: number,
  ) {
    this.#read = begin;
    this.#window = step.matches === null ? step.most : SEARCH_WINDOW;
  }

  /** Where the next step goes on. */
  get place(): Place {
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

  /** The answer for `fetchOffset`. At least one batch is read, whatever bytes are left. */
  onAnswer(answer: Answer): void {
    const { step } = this;
    const [from, { at }] = [this.fetchOffset, this.#read];
    const batches = batchesOf(answer);
    const last = batches.at(-1)?.header;
    if (last === undefined && !answer.isFirst) return;
    const next = last === undefined ? Infinity : Math.max(from, last.lastOffset) + 1;
    if (step.direction === "newer") {
      const wanted = batches.filter(({ header }) => header.baseOffset < this.stop);
      return this.#readAll(wanted, Math.min(next, this.stop));
    }
    if (next < at) return void (this.#window = Math.max(1, Math.floor(Math.min(at - next, (next - from) * FILL))));
    const wanted = batches.filter(({ header }) => header.baseOffset < at).reverse();
    const low = Math.max(this.stop, Math.min(from, wanted.at(-1)?.header.baseOffset ?? from));
    const bytes = wanted.reduce((sum, one) => sum + one.bytes.length, 0);
    this.#window = Math.ceil((at - low) * Math.min(WINDOW_GROWTH, (answer.maxBytes * FILL) / bytes));
    this.#readAll(wanted, low);
  }

  /** The broker refuses `fetchOffset` as damaged. @returns whether that is the very next offset; otherwise what lies before it is fetched first */
  onDamage(): boolean {
    const window = this.#read.at - this.fetchOffset;
    this.#window = Math.max(1, Math.floor(window / 2));
    return window <= 1;
  }

  /** Goes on at `at`, past damaged offsets. */
  skipDamage(at: number): void {
    this.#leaveOut(at, "corrupt on disk");
  }

  #readAll(batches: readonly Batch[], end: number): void {
    const { step } = this;
    const hits: Hit[] = [];
    const isRead = batches.every((batch, i) => {
      if (i > 0 && step.leftBytes <= 0) return false;
      hits.push(...this.#readBatch(batch, step.most - hits.length));
      if (step.schemas?.isSpent === true) step.leftBytes = 0;
      return hits.length < step.most && step.schemas?.isWaiting !== true;
    });
    if (isRead) this.#read = { at: end, bound: this.#read.bound };
    this.#hits = hits.reverse();
  }

  #readBatch({ header, bytes, kind }: Batch, most: number): readonly Hit[] {
    const { direction, matches } = this.step;
    const scan = { at: this.#read.at, bound: this.#read.bound, stop: this.stop, direction, matches, most };
    if (kind === "damaged") this.#leaveOut(beyond(header, scan), "the batch has a wrong checksum");
    if (kind === "hidden") this.#read = { at: beyond(header, scan), bound: scan.bound };
    if (kind !== "data") return [];
    try {
      const section = recordsSection(bytes, header, BATCH_MAX_BYTES);
      if (header.codec !== 0) this.step.leftBytes -= section.length;
      const { hits, at, bound } = scanBatch(header, section, scan);
      if (this.step.schemas?.isWaiting === true) return []; // it is read again, with its schemas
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

/** Its whole batches. Markers, aborted records and batches without records are hidden. */
function batchesOf({ bytes: all, aborted }: Answer): readonly Batch[] {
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
