/** Rate-limits log lines about rejected clients, which tend to retry immediately. */
import type { Clock } from "../../platform/world/clock.js";

/** Each client and reason is logged at most once in this interval. */
const QUIET_MS = 3_600_000;
const REMEMBERED_MAX = 1_000;
/** The minimum time between clears of a full map. Without it, too many clients would cause every retry to be logged. */
const CLEAR_INTERVAL_MS = 600_000;

export class RejectionLog {
  /** When each client and reason was logged last, on the monotonic clock. */
  readonly #loggedMs = new Map<string, number>();
  #clearedMs = -Infinity;

  constructor(readonly clock: Pick<Clock, "nowMs">) {}

  /** Whether to log this rejection. If so, repeats are suppressed for `QUIET_MS`. */
  isDue(client: string, reason: string): boolean {
    const nowMs = this.clock.nowMs();
    const key = `${client} ${reason}`;
    if (nowMs - (this.#loggedMs.get(key) ?? -Infinity) < QUIET_MS) return false;
    if (this.#loggedMs.size >= REMEMBERED_MAX) {
      if (nowMs - this.#clearedMs < CLEAR_INTERVAL_MS) return false;
      this.#clearedMs = nowMs;
      this.#loggedMs.clear();
    }
    this.#loggedMs.set(key, nowMs);
    return true;
  }
}
