/** Keeps compaction within log.cleaner.io.max.bytes.per.second: after each read and write it returns how long to wait before the next. */

/** Unused bandwidth is saved up for this long at most. */
const BURST_MS = 100;

export class IoRate {
  #freeAtMs = -Infinity;

  /** @param rate bytes a second; from the largest safe integer on there is no limit */
  waitMs(bytes: number, rate: number, nowMs: number): number {
    if (rate >= Number.MAX_SAFE_INTEGER) return 0;
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs - BURST_MS) + (bytes / Math.max(1, rate)) * 1000;
    return Math.max(0, this.#freeAtMs - nowMs);
  }
}
