/**
 * Limits the rate of metadata changes. They come in bursts, and a rate over samples would throttle a client for minutes after one large request. So each change takes tokens from a
 * bucket that fills at the quota's rate and holds those of a whole window. A request may take more than there is, and is then throttled until the bucket is positive again (KIP-599).
 */
import { THROTTLE_MAX_MS, type SampleWindow } from "./rate.js";

export class TokenBucket {
  /** Null: full. */
  #tokens: number | null = null;
  #seenMs = 0;

  constructor(readonly window: SampleWindow) {}

  /** Negative if more was taken than there was. */
  left(perSecond: number, nowMs: number): number {
    const full = (this.window.samples * this.window.sampleMs * perSecond) / 1_000;
    const filled = (this.#tokens ?? full) + ((nowMs - this.#seenMs) / 1_000) * perSecond;
    this.#tokens = Math.min(full, filled);
    this.#seenMs = nowMs;
    return this.#tokens;
  }

  /** A negative number returns tokens. */
  take(tokens: number, perSecond: number, nowMs: number): void {
    this.#tokens = this.left(perSecond, nowMs) - tokens;
  }

  /** How long until the bucket is positive again. */
  throttleMs(perSecond: number, nowMs: number): number {
    const left = this.left(perSecond, nowMs);
    return left >= 0 ? 0 : Math.min(THROTTLE_MAX_MS, Math.round((-left / perSecond) * 1_000));
  }
}
