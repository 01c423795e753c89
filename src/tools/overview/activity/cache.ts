/**
 * Caches a result for so long that loading it again and again takes a small share of a core. After each load comes a
 * pause in proportion to its cost, so in a small cluster nothing is cached.
 */

/** The share of a core that loading one kind of result may use. An open view needs three kinds at most. */
const CORE_SHARE = 0.001;
/** Do not cache for less than this. */
const PAUSE_MIN_MS = 1_000;

export interface Loaded<T> {
  readonly value: T;
  /** The CPU time of brokers and client. It is estimated from counts, since measured times vary with the load. */
  readonly costMs: number;
  /** A broker has failed to answer, so the value is not cached. */
  readonly isPartial?: boolean;
}

export interface CacheOptions {
  /** The least time between two loads. */
  readonly minMs?: number;
  /** So many loads may follow the first without a pause. */
  readonly burst?: number;
}

export class CostCache<T> {
  #last: { readonly key: string; readonly value: T; readonly atMs: number } | null = null;
  /** The pauses of all loads so far are over at this time. */
  #pausedUntilMs = -Infinity;
  #longestPauseMs = 0;

  constructor(readonly options: CacheOptions = {}) {}

  /** The last value, however old it is. */
  get last(): T | null {
    return this.#last?.value ?? null;
  }

  /** @param key if it differs from the last one, the value is loaded at once */
  async get(
    nowMs: number,
    key: string,
    load: (before: T | null) => Promise<Loaded<T>>,
  ): Promise<{ readonly value: T; readonly ageMs: number }> {
    const { minMs = 0, burst = 0 } = this.options;
    const last = this.#last;
    const isPaused = this.#pausedUntilMs - nowMs > Math.max(PAUSE_MIN_MS, burst * this.#longestPauseMs);
    if (last?.key === key && (isPaused || nowMs - last.atMs < minMs))
      return { value: last.value, ageMs: nowMs - last.atMs };
    const { value, costMs, isPartial = false } = await load(last?.value ?? null);
    const pauseMs = costMs / CORE_SHARE;
    this.#longestPauseMs = Math.max(this.#longestPauseMs, pauseMs);
    this.#pausedUntilMs =
      Math.min(Math.max(this.#pausedUntilMs, nowMs), nowMs + burst * this.#longestPauseMs) + pauseMs;
    this.#last = isPartial ? null : { key, value, atMs: nowMs };
    return { value, ageMs: 0 };
  }
}
