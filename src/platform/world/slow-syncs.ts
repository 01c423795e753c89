/** Measures syncs, and notes those that took long: the reason why a replica falls behind, which its leader cannot see. */
import type { EventRing } from "./event-ring.js";

export const SLOW_SYNC_MS = 1_000;

/**
 * The mean fsync time, weighted by duration, since a write is more likely to arrive during a long fsync. In a plain
 * mean, a thousand fast fsyncs would hide that the disk spent half of its time in one.
 */
export class SyncTimes {
  #sumMs = 0;
  #squares = 0;
  #count = 0;

  add(tookMs: number): void {
    this.#sumMs += tookMs;
    this.#squares += tookMs * tookMs;
    this.#count++;
  }

  /** The mean since the previous call; null if no fsync has ended. */
  take(): number | null {
    const meanMs = this.#count === 0 ? null : this.#sumMs > 0 ? this.#squares / this.#sumMs : 0;
    this.#sumMs = this.#squares = this.#count = 0;
    return meanMs;
  }
}

export class SlowSyncs {
  #notedMs = -Infinity;
  #longestMs = 0;

  constructor(readonly events: Pick<EventRing, "note">) {}

  /** Of syncs that ran at the same time, only one is noted, unless another took much longer. */
  onSync(beganMs: number, endedMs: number): void {
    const tookMs = endedMs - beganMs;
    if (tookMs < SLOW_SYNC_MS || (beganMs < this.#notedMs && tookMs < 2 * this.#longestMs)) return;
    this.#notedMs = endedMs;
    this.#longestMs = tookMs;
    this.events.note({ kind: "disk-slow", tookMs: Math.round(tookMs) });
  }
}
