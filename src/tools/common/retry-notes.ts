/** Limits the notes about a retried operation, whose error may name another partition or broker at every attempt. */
const INTERVAL_MS = 10_000;

export class RetryNotes {
  #last = "";
  #nextMs = -Infinity;

  /** Whether to print this error now. A repeated error is printed once, and a different one only after an interval. */
  admit(error: string, nowMs: number): boolean {
    if (error === this.#last || nowMs < this.#nextMs) return false;
    this.#last = error;
    this.#nextMs = nowMs + INTERVAL_MS;
    return true;
  }

  /** Call after a success, so that the next outage is reported too. */
  reset(): void {
    this.#last = "";
  }
}
