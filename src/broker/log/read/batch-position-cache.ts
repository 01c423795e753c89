/** Caches the positions of a log's newest batches, which most reads request. */
import type { Segment } from "../segment.js";

export interface RecentBatch {
  readonly segment: Segment;
  readonly position: number;
  readonly bytes: number;
  readonly base: number;
  readonly last: number;
  /** Whether the batch has no records. */
  readonly isEmpty: boolean;
}

const TAIL_BATCHES_MAX = 64;

/** Positions of the newest batches, so that reads at the end cost one pread and no search. */
export class BatchPositionCache {
  #batches: RecentBatch[] = [];

  push(batch: RecentBatch): void {
    if (this.#batches.length === TAIL_BATCHES_MAX) this.#batches = this.#batches.slice(TAIL_BATCHES_MAX / 2);
    this.#batches.push(batch);
  }

  /** Index of the batch that holds `from`; -1 if it is too old. */
  find(from: number): number {
    const batches = this.#batches;
    if (batches.length === 0 || from < (batches[0] as RecentBatch).base) return -1;
    let low = 0;
    let high = batches.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((batches[middle] as RecentBatch).last < from) low = middle + 1;
      else high = middle;
    }
    return low < batches.length ? low : -1;
  }

  at(i: number): RecentBatch | undefined {
    return this.#batches[i];
  }

  clear(): void {
    this.#batches = [];
  }
}
