/** Limits log lines about refused clients, which retry the same at once. */
import type { Clock } from "../../platform/world/clock.js";

/** Each client is logged once in this time for each reason. */
const QUIET_MS = 3_600_000;
const REMEMBERED_MAX = 1_000;
/** A full map is cleared no more often, or with more clients than it holds every retry would be logged. */
const CLEAR_INTERVAL_MS = 600_000;

export class RefusalLog {
  /** When each client and reason was logged last, on the monotonic clock. */
  readonly #loggedMs = new Map<string, number>();
  #clearedMs = -Infinity;

  constructor(readonly clock: Pick<Clock, "nowMs">) {}

  /** True if this refusal should be logged; the same ones after it are not, for a while. */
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
