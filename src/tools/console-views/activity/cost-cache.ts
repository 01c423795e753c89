/**
 * Caches a result long enough that repeated loads use only a small fraction of a CPU core. Each load is followed by a
 * pause proportional to its cost, so nothing is cached in a small cluster.
 */

/** The fraction of a core that one cache's loads may use. An open view uses at most three caches. */
const CORE_SHARE = 0.001;
/** Pauses shorter than this are ignored, and the value is reloaded. */
const PAUSE_MIN_MS = 1_000;

export interface Loaded<T> {
  readonly value: T;
  /**
   * The combined CPU time of the brokers and the client. It is estimated from counts, because measured times vary with
   * system load.
   */
  readonly costMs: number;
  /** Set if a broker did not respond. A partial value is not cached. */
  readonly isPartial?: boolean;
}

export interface CacheOptions {
  /** The minimum time between loads. */
  readonly minMs?: number;
  /** The number of additional loads allowed without a pause. */
  readonly burst?: number;
}

export class CostCache<T> {
  #last: { readonly key: string; readonly value: T; readonly atMs: number } | null = null;
  /** The time at which the accumulated pauses end. */
  #pausedUntilMs = -Infinity;
  #longestPauseMs = 0;

  constructor(readonly options: CacheOptions = {}) {}

  /** The last value, however old it is. */
  get last(): T | null {
    return this.#last?.value ?? null;
  }

  /** @param key a changed key forces an immediate reload */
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
