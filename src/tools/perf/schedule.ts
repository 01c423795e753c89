/**
 * Which records of a phase are to be sent now, and since when each has waited. Pure.
 *
 * At a fixed rate record n is due at n / rate, for partition n % partitions, whatever became of the records before it. Its latency counts from then. So a pause of the
 * cluster shows in every record that it has delayed, and not just in the few that were in flight ("coordinated omission").
 */
import type { Histogram } from "./histogram.js";
import { BATCH_OVERHEAD_BYTES, countOf, type Phase } from "./plan.js";
import type { Ending } from "./tally.js";

/** Timers fire up to a millisecond late, which is not the cluster's latency: records leave a little early instead, and then count from when they left. */
const EARLY_MS = 2;
/** How long records that are due may still be sent after the time is over. */
const GRACE_MS = 5_000;

/** The records of one batch. */
export interface Slice {
  readonly partition: number;
  readonly count: number;
  readonly takenMs: number;
  /** Of the first; each next one is due `gapMs` later. */
  readonly dueMs: number;
  readonly gapMs: number;
}

export class Schedule {
  /** Records that were taken, by partition and in all. */
  readonly #taken: number[];
  #all = 0;
  #leftBytes: number;
  readonly #total: number;
  /** Between two records; 0 at full speed. */
  readonly #gapMs: number;

  /** @param shape.recordBytes in the log. @param shape.batchRecords at most */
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

  /** Why nothing more is to be taken; null while something is. */
  ending(nowMs: number): Ending | null {
    if (this.#all >= this.#total) return this.#total === this.phase.records ? "records" : "time";
    if (this.#room() < 1) return "bytes";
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
    const count = Math.min(due, batchRecords, this.#room());
    if (count < 1) return null;
    const dueMs = isPaced ? this.beganMs + (taken * partitions + partition) * this.#gapMs : nowMs;
    this.#taken[partition] = taken + count;
    this.#all += count;
    this.#leftBytes -= BATCH_OVERHEAD_BYTES + count * recordBytes;
    return { partition, count, takenMs: nowMs, dueMs, gapMs: this.#gapMs * partitions };
  }

  /** When one more record can be taken than now. */
  nextMs(nowMs: number): number {
    const next = this.#gapMs > 0 ? this.#dueBy(nowMs + EARLY_MS) : Infinity;
    return next < this.#total ? this.beganMs + next * this.#gapMs - EARLY_MS : Infinity;
  }

  /** Records that are due and were not taken. */
  overdue(nowMs: number): number {
    return this.#gapMs > 0 ? Math.max(0, this.#dueBy(nowMs) - this.#all) : 0;
  }

  #dueBy(ms: number): number {
    return Math.min(this.#total, Math.floor((ms - this.beganMs) / this.#gapMs) + 1);
  }

  #room(): number {
    return Math.floor((this.#leftBytes - BATCH_OVERHEAD_BYTES) / this.shape.recordBytes);
  }
}

/** Adds the latency of each record of a batch that has arrived now. */
export function addLatencies(latency: Histogram, { count, takenMs, dueMs, gapMs }: Slice, nowMs: number): void {
  let late = 0;
  for (; late < count && dueMs + late * gapMs < takenMs; late++) latency.add(nowMs - dueMs - late * gapMs);
  if (late < count) latency.add(nowMs - takenMs, count - late);
}
