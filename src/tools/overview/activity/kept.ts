/** A result that was expensive, kept for so long that getting it again and again takes a small share of a core. In a small cluster nothing is kept. */

/** Of a core, for each kind of result. An open view needs three kinds at most. */
const SHARE = 0.001;
/** A shorter rest is none. */
const REST_MIN_MS = 1_000;

export interface Loaded<T> {
  readonly value: T;
  /** CPU time of brokers and client. Estimated from the numbers of things, since measured times vary with the machine's load. */
  readonly costMs: number;
  /** A broker has failed to answer: it is not kept. */
  readonly isPartial?: boolean;
}

export class Kept<T> {
  #last: { readonly key: string; readonly value: T; readonly atMs: number } | null = null;
  /** When all loads so far have had their rest. */
  #restedMs = -Infinity;
  #longestRestMs = 0;

  /** `minMs`: the least time between two loads. `burst`: so many may follow the first without a rest. */
  constructor(readonly options: { readonly minMs?: number; readonly burst?: number } = {}) {}

  /** However old. */
  get last(): T | null {
    return this.#last?.value ?? null;
  }

  /** @param key another one than before loads it at once */
  async get(
    nowMs: number,
    key: string,
    load: (before: T | null) => Promise<Loaded<T>>,
  ): Promise<{ readonly value: T; readonly ageMs: number }> {
    const { minMs = 0, burst = 0 } = this.options;
    const last = this.#last;
    const isResting = this.#restedMs - nowMs > Math.max(REST_MIN_MS, burst * this.#longestRestMs);
    if (last?.key === key && (isResting || nowMs - last.atMs < minMs))
      return { value: last.value, ageMs: nowMs - last.atMs };
    const { value, costMs, isPartial = false } = await load(last?.value ?? null);
    const restMs = costMs / SHARE;
    this.#longestRestMs = Math.max(this.#longestRestMs, restMs);
    this.#restedMs = Math.min(Math.max(this.#restedMs, nowMs), nowMs + burst * this.#longestRestMs) + restMs;
    this.#last = isPartial ? null : { key, value, atMs: nowMs };
    return { value, ageMs: 0 };
  }
}
