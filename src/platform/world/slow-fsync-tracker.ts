/** Measures fsyncs and records slow ones as events. They explain follower lag, whose cause the leader cannot see. */
import type { EventRing } from "./event-ring.js";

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

/** An fsync says nothing about the disk's current speed after this long. */
export const CURRENT_MS = 3_000;
const PEAK_HALF_LIFE_MS = 2_000;

/** Consecutive fsyncs that each took at least `SLOW_SYNC_MS`. */
export interface SlowRun {
  /** When the first fsync began, and when it ended. */
  readonly fromMs: number;
  readonly firstEndMs: number;
  /** When the latest fsync began, and when it ended. */
  readonly lastFromMs: number;
  readonly endMs: number;
}

/** The fsyncs of the last few seconds. */
export class RecentSyncs {
  #endMs = -Infinity;
  #lastMs = 0;
  #peak = { tookMs: 0, endMs: 0 };
  #run: SlowRun | null = null;

  /** @param isOwnDelay the broker's background I/O delayed the fsync, which is then no evidence against the disk */
  add(beganMs: number, endMs: number, isOwnDelay: boolean): void {
    const tookMs = endMs - beganMs;
    this.#endMs = endMs;
    this.#lastMs = tookMs;
    if (tookMs < SLOW_SYNC_MS) {
      this.#run = null;
      return;
    }
    this.#peak = { tookMs, endMs };
    if (isOwnDelay) return;
    const first = this.slowRun(beganMs) ?? { fromMs: beganMs, firstEndMs: endMs };
    this.#run = { ...first, lastFromMs: beganMs, endMs };
  }

  slowRun(nowMs: number): SlowRun | null {
    return this.#run !== null && nowMs - this.#run.endMs <= CURRENT_MS ? this.#run : null;
  }

  /**
   * The time of the latest fsync, or null if there is no current one. A slow fsync fades over several seconds, so that
   * the first disk to leave a shared stall does not make the others look slow.
   */
  current(nowMs: number): { readonly syncMs: number; readonly agoMs: number } | null {
    const agoMs = nowMs - this.#endMs;
    const peakMs = this.#peak.tookMs / 2 ** ((nowMs - this.#peak.endMs) / PEAK_HALF_LIFE_MS);
    return agoMs > CURRENT_MS ? null : { syncMs: Math.max(this.#lastMs, peakMs), agoMs };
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
