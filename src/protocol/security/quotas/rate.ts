/**
 * A rate as Kafka measures it, over the last eleven samples of one second. A client above its quota is throttled
 * until the rate over these samples has come down to it (KIP-13, KIP-219).
 */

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

export class Rate {
  /** Oldest first; at most those of the window, and one that is partly outside. */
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

  /** Over the samples in the window. */
  perSecond(nowMs: number): number {
    this.#forget(nowMs);
    return (this.#total() / this.#spanMs(nowMs)) * 1_000;
  }

  /** Per event in the window; 0 if there was none. */
  average(nowMs: number): number {
    this.#forget(nowMs);
    const events = this.#kept.reduce((sum, one) => sum + one.events, 0);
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

  /** A new window counts as a full one, or the first request of a client would look like a burst. */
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
    this.#kept = this.#kept.filter((one) => nowMs - one.lastMs < ageMs);
    this.#before = sumOf(this.#kept.slice(0, -1));
  }
}

function sumOf(samples: readonly Sample[]): number {
  return samples.reduce((sum, { amount }) => sum + amount, 0);
}
