/** Measures a client's quota usage, either as a sampled rate or with a token bucket. */

/** `quota.window.num` and `quota.window.size.seconds`. */
export interface SampleWindow {
  readonly samples: number;
  readonly sampleMs: number;
}

interface Sample {
  readonly sinceMs: number;
  lastMs: number;
  amount: number;
  events: number;
}

/** The maximum of throttle_time_ms, and of a timer. */
export const THROTTLE_MAX_MS = 2 ** 31 - 1;

/**
 * A rate as Kafka measures it, over the last eleven samples of one second. A client above its quota is throttled
 * until the rate over these samples has come down to it (KIP-13, KIP-219).
 */
export class Rate {
  /** The samples of the window, oldest first, and at most one that is partly outside. */
  #kept: Sample[] = [];
  /** Sum of all samples but the last, so that recording takes constant time. */
  #before = 0;

  constructor(readonly window: SampleWindow) {}

  /** A negative amount undoes a recorded one. */
  record(amount: number, nowMs: number): void {
    const last = this.#kept.at(-1);
    if (last === undefined || nowMs - last.sinceMs >= this.window.sampleMs) {
      this.#forget(nowMs);
      if (this.#kept.length > this.window.samples) this.#kept.shift();
      this.#before = sumOf(this.#kept);
      this.#kept.push({ sinceMs: nowMs, lastMs: nowMs, amount, events: 1 });
      return;
    }
    last.lastMs = nowMs;
    last.amount += amount;
    last.events++;
  }

  /** The rate over the samples in the window. */
  perSecond(nowMs: number): number {
    this.#forget(nowMs);
    return (this.#total() / this.#spanMs(nowMs)) * 1_000;
  }

  /** The amount per event in the window; 0 if there was none. */
  average(nowMs: number): number {
    this.#forget(nowMs);
    const events = this.#kept.reduce((sum, sample) => sum + sample.events, 0);
    return events === 0 ? 0 : this.#total() / events;
  }

  /** How long to pause until the rate has come down to `perSecond`. */
  throttleMs(perSecond: number, nowMs: number): number {
    const rate = this.perSecond(nowMs);
    if (rate <= perSecond) return 0;
    return Math.min(THROTTLE_MAX_MS, Math.round(((rate - perSecond) / perSecond) * this.#spanMs(nowMs)));
  }

  #total(): number {
    return this.#before + (this.#kept.at(-1)?.amount ?? 0);
  }

  /** Pads a new window to full length. Otherwise a client's first request would look like a burst. */
  #spanMs(nowMs: number): number {
    const { samples, sampleMs } = this.window;
    const elapsedMs = nowMs - (this.#kept[0]?.sinceMs ?? nowMs);
    const missing = samples - 1 - Math.floor(elapsedMs / sampleMs);
    return Math.max(1, elapsedMs + Math.max(0, missing) * sampleMs);
  }

  #forget(nowMs: number): void {
    const ageMs = this.window.samples * this.window.sampleMs;
    const [oldest] = this.#kept;
    if (oldest === undefined || nowMs - oldest.lastMs < ageMs) return;
    this.#kept = this.#kept.filter((sample) => nowMs - sample.lastMs < ageMs);
    this.#before = sumOf(this.#kept.slice(0, -1));
  }
}

function sumOf(samples: readonly Sample[]): number {
  return samples.reduce((sum, { amount }) => sum + amount, 0);
}

/**
 * Limits the rate of metadata changes (KIP-599). They come in bursts, and a sampled rate would throttle a client for
 * minutes after one large request. The bucket refills at the quota's rate and holds one window's worth of tokens. A
 * request may overdraw the bucket, and the client is then throttled until the balance is positive again.
 */
export class TokenBucket {
  /** Null means that the bucket is full. */
  #tokens: number | null = null;
  #seenMs = 0;

  constructor(readonly window: SampleWindow) {}

  /** Returns the token balance, which is negative if the bucket is overdrawn. */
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
