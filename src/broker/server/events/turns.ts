/**
 * Reading full rings takes tens of milliseconds, any client may ask for it, and the node has heartbeats to answer. So readers take turns, with a rest after each.
 */
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { Clock } from "../../../platform/world/clock.js";

/** A node has so long to answer. Whoever has waited longer is no longer waited for. */
export const ANSWER_MS = 1_000;
/** In relation to what a read took: a third of the thread at most. The limit is for a node that was frozen meanwhile. */
const REST = { times: 2, maxMs: 200 };

export class Turns {
  readonly #one = new Semaphore(1);
  #restedMs = -Infinity;

  constructor(readonly clock: Pick<Clock, "nowMs" | "sleep" | "yield">) {}

  /** @returns null if its turn has come too late */
  take<T>(read: () => T): Promise<T | null> {
    const { clock } = this;
    const askedMs = clock.nowMs();
    return this.#one.run(async () => {
      if (clock.nowMs() - askedMs > ANSWER_MS) return null;
      const restMs = this.#restedMs - clock.nowMs();
      await (restMs > 0 ? clock.sleep(restMs) : clock.yield());
      const beganMs = clock.nowMs();
      const result = read();
      const endedMs = clock.nowMs();
      this.#restedMs = endedMs + Math.min(REST.times * (endedMs - beganMs), REST.maxMs);
      return result;
    });
  }
}
