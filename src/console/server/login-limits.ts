/** Limits the guessing of passwords. An attempt counts from when it begins, so that many at once gain nothing, and is taken back unless the password was wrong. */
const WINDOW_MS = 60_000;
/** In a window. The limit of a user is the highest, so that one address alone cannot lock that user out. */
export const FAILURES_MAX = { pair: 5, address: 20, user: 50 };
const COUNTERS_MAX = 30_000;

export class LoginLimits {
  #failures = new Map<string, number>();
  #windowMs = -Infinity;

  /** @param user null for a token. @returns what takes the attempt back, or how long to wait */
  begin(address: string, user: string | null, nowMs: number): (() => void) | { readonly waitMs: number } {
    if (nowMs - this.#windowMs >= WINDOW_MS) [this.#failures, this.#windowMs] = [new Map<string, number>(), nowMs];
    const failures = this.#failures;
    const limits = new Map([[`address ${address}`, FAILURES_MAX.address]]);
    if (user !== null) limits.set(`pair ${address} ${user}`, FAILURES_MAX.pair).set(`user ${user}`, FAILURES_MAX.user);
    if (failures.size >= COUNTERS_MAX || [...limits].some(([key, max]) => (failures.get(key) ?? 0) >= max))
      return { waitMs: this.#windowMs + WINDOW_MS - nowMs };
    const add = (count: number) => limits.forEach((_, key) => failures.set(key, (failures.get(key) ?? 0) + count));
    add(1);
    return () => add(-1);
  }
}
