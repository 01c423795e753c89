/** Rate-limits log lines about failed authentication, per address and in total, and counts the suppressed lines. */
const WINDOW_MS = 60_000;
const PER_ADDRESS = 10;
const IN_ALL = 100;

export class FailedAttemptLog {
  readonly #lines = new Map<string, number>();
  #windowMs = -Infinity;
  #inAll = 0;
  #leftOut = 0;

  /** @returns the number of lines suppressed since the last logged line, or null to suppress this line too */
  due(address: string, nowMs: number): number | null {
    if (nowMs - this.#windowMs >= WINDOW_MS) {
      this.#windowMs = nowMs;
      this.#inAll = 0;
      this.#lines.clear();
    }
    const lines = this.#lines.get(address) ?? 0;
    if (lines >= PER_ADDRESS || this.#inAll >= IN_ALL) {
      this.#leftOut++;
      return null;
    }
    this.#lines.set(address, lines + 1);
    this.#inAll++;
    const leftOut = this.#leftOut;
    this.#leftOut = 0;
    return leftOut;
  }
}
