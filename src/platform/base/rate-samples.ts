/**
 * Remembers counter values from a minute ago, for computing rates. It samples on read, so counting costs nothing extra.
 */
const WINDOW_MS = 60_000;
const APART_MS = 1_000;

export interface Seen<T> {
  readonly atMs: number;
  readonly totals: T;
}

export class RateSamples<T> {
  readonly #seen: Seen<T>[];

  /** @param first a copy of the totals now */
  constructor(nowMs: number, first: T) {
    this.#seen = [{ atMs: nowMs, totals: first }];
  }

  /** The totals from a minute ago, or from the previous call if that was earlier. `take` copies the current totals. */
  before(nowMs: number, take: () => T): Seen<T> {
    const seen = this.#seen;
    while (seen.length > 1 && (seen[1]?.atMs ?? Infinity) <= nowMs - WINDOW_MS) seen.shift();
    if (nowMs - (seen.at(-1)?.atMs ?? 0) >= APART_MS) seen.push({ atMs: nowMs, totals: take() });
    return seen[0] as Seen<T>; // the list is never empty
  }
}
