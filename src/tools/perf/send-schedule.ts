/**
 * Decides which records of a phase are due, and from when their latency is measured. Performs no I/O.
 *
 * At a fixed rate, record n is due at n / rate in partition n % partitions, regardless of earlier records. Its latency
 * is measured from that time. A cluster pause therefore affects every delayed record, not only those in flight, which
 * avoids coordinated omission.
 */
import type { Histogram } from "./histogram.js";
import { BATCH_OVERHEAD_BYTES, countOf, type Phase } from "./test-durations-and-rates.js";
import type { Ending } from "./counters.js";

/**
 * Timers fire up to 1 ms late, which must not count as cluster latency. Records are therefore sent slightly early, and
 * are then measured from their actual send time.
 */
const EARLY_MS = 2;
/** How long overdue records may still be sent after the phase's duration has elapsed. */
const GRACE_MS = 5_000;

/** The records of one batch. */
export interface Slice {
  readonly partition: number;
  readonly count: number;
  readonly takenMs: number;
  /** The first record's due time. Each subsequent record is due `gapMs` later. */
  readonly dueMs: number;
  readonly gapMs: number;
}

export class SendSchedule {
  /** The number of records that `take` has returned per partition. `#all` is the total. */
  readonly #taken: number[];
  #all = 0;
  #leftBytes: number;
  readonly #total: number;
  /** The interval between records, or 0 if unthrottled. */
  readonly #gapMs: number;

  /**
   * @param shape.recordBytes a record's size in the log
   * @param shape.batchRecords the maximum number of records per batch
   */
  constructor(
    readonly phase: Phase,
    readonly shape: { readonly partitions: number; readonly recordBytes: number; readonly batchRecords: number },
    readonly beganMs: number,
  ) {
    this.#taken = new Array<number>(shape.partitions).fill(0);
    this.#leftBytes = phase.bytes;
    this.#total = phase.records === 0 ? 0 : countOf(phase);
    this.#gapMs = 1_000 / phase.perSecond;
  }

  /** Returns why the phase has ended, or null if records remain to be sent. */
  ending(nowMs: number): Ending | null {
    if (this.#all >= this.#total) return this.#total === this.phase.records ? "records" : "time";
    if (this.#recordCapacity() < 1) return "bytes";
    return nowMs >= this.beganMs + this.phase.forMs + (this.#gapMs > 0 ? GRACE_MS : 0) ? "time" : null;
  }

  /** The next batch of a partition, if one is due. */
  take(partition: number, nowMs: number): Slice | null {
    const taken = this.#taken[partition];
    if (taken === undefined || this.ending(nowMs) !== null) return null;
    const { partitions, recordBytes, batchRecords } = this.shape;
    const isPaced = this.#gapMs > 0;
    const due = isPaced
      ? Math.ceil((this.#dueBy(nowMs + EARLY_MS) - partition) / partitions) - taken
      : this.#total - this.#all;
    const count = Math.min(due, batchRecords, this.#recordCapacity());
    if (count < 1) return null;
    const dueMs = isPaced ? this.beganMs + (taken * partitions + partition) * this.#gapMs : nowMs;
    this.#taken[partition] = taken + count;
    this.#all += count;
    this.#leftBytes -= BATCH_OVERHEAD_BYTES + count * recordBytes;
    return { partition, count, takenMs: nowMs, dueMs, gapMs: this.#gapMs * partitions };
  }

  /** Returns the time at which the next record becomes available to `take`. */
  nextMs(nowMs: number): number {
    const next = this.#gapMs > 0 ? this.#dueBy(nowMs + EARLY_MS) : Infinity;
    return next < this.#total ? this.beganMs + next * this.#gapMs - EARLY_MS : Infinity;
  }

  /** The number of records that are due but not yet sent. */
  overdue(nowMs: number): number {
    return this.#gapMs > 0 ? Math.max(0, this.#dueBy(nowMs) - this.#all) : 0;
  }

  #dueBy(ms: number): number {
    return Math.min(this.#total, Math.floor((ms - this.beganMs) / this.#gapMs) + 1);
  }

  #recordCapacity(): number {
    return Math.floor((this.#leftBytes - BATCH_OVERHEAD_BYTES) / this.shape.recordBytes);
  }
}

/** Adds the latency of each record of a batch that has arrived now. */
export function addLatencies(latency: Histogram, { count, takenMs, dueMs, gapMs }: Slice, nowMs: number): void {
  let late = 0;
  for (; late < count && dueMs + late * gapMs < takenMs; late++) latency.add(nowMs - dueMs - late * gapMs);
  if (late < count) latency.add(nowMs - takenMs, count - late);
}
