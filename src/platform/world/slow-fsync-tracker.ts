/** Measures fsyncs and records slow ones as events. They explain follower lag, whose cause the leader cannot see. */
import type { EventRing } from "./recent-events-buffer.js";

export const SLOW_SYNC_MS = 1_000;

/**
 * How long a write waits for a disk: the larger of two measures. The typical fsync time is a geometric mean, which one
 * outlier among a few fsyncs hardly changes. The other is the length of the fsync that is running at a random moment.
 * Without it, a thousand fast fsyncs would hide that the disk spent half of its time in one.
 */
export class SyncTimes {
  #count = 0;
  #sumMs = 0;
  #logarithms = 0;
  #squares = 0;

  add(tookMs: number): void {
    this.#count++;
    this.#sumMs += tookMs;
    this.#logarithms += Math.log1p(tookMs);
    this.#squares += tookMs * tookMs;
  }

  /** The result for the `windowMs` since the previous call; null if no fsync has ended. */
  take(windowMs: number): number | null {
    if (this.#count === 0) return null;
    const typicalMs = Math.expm1(this.#logarithms / this.#count);
    const runningMs = this.#squares / Math.max(this.#sumMs, windowMs);
    this.#count = this.#sumMs = this.#logarithms = this.#squares = 0;
    return Math.max(typicalMs, runningMs);
  }
}

export class SlowSyncs {
  #notedMs = -Infinity;
  #longestMs = 0;

  constructor(readonly events: Pick<EventRing, "note">) {}

  /** Records only one of several concurrent slow fsyncs, unless another took much longer. */
  onSync(beganMs: number, endedMs: number): void {
    const tookMs = endedMs - beganMs;
    if (tookMs < SLOW_SYNC_MS || (beganMs < this.#notedMs && tookMs < 2 * this.#longestMs)) return;
    this.#notedMs = endedMs;
    this.#longestMs = tookMs;
    this.events.note({ kind: "disk-slow", tookMs: Math.round(tookMs) });
  }
}
