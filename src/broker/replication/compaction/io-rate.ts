/**
 * Enforces log.cleaner.io.max.bytes.per.second by computing how long compaction must pause after each read or write.
 */

/** Unused bandwidth accumulates for at most this long. */
const BURST_MS = 100;

export class IoRate {
  #freeAtMs = -Infinity;

  /** @param rate bytes per second; `Number.MAX_SAFE_INTEGER` or more means unlimited */
  waitMs(bytes: number, rate: number, nowMs: number): number {
    if (rate >= Number.MAX_SAFE_INTEGER) return 0;
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs - BURST_MS) + (bytes / Math.max(1, rate)) * 1000;
    return Math.max(0, this.#freeAtMs - nowMs);
  }
}
