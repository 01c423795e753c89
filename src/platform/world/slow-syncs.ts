/** Notes syncs that took long: the reason why a replica falls behind, which its leader cannot see. */
import type { EventRing } from "./event-ring.js";

export const SLOW_SYNC_MS = 1_000;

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
