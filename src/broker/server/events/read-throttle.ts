/**
 * Serializes reads of the event ring buffers, with a pause after each. A full read takes tens of milliseconds and any
 * client can request it, so unthrottled reads would delay heartbeats.
 */
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { Clock } from "../../../platform/world/clock.js";

/** The response timeout. Reads that were queued for longer are skipped, because the requester has timed out. */
export const RESPONSE_TIMEOUT_MS = 1_000;
/** Pausing for twice the read time limits reads to a third of the thread. The cap covers a process freeze mid-read. */
const REST = { times: 2, maxMs: 200 };

export class ReadThrottle {
  readonly #one = new Semaphore(1);
  #restedMs = -Infinity;

  constructor(readonly clock: Pick<Clock, "nowMs" | "sleep" | "yield">) {}

  /** @returns null if the read timed out in the queue */
  take<T>(read: () => T): Promise<T | null> {
    const { clock } = this;
    const askedMs = clock.nowMs();
    return this.#one.run(async () => {
      if (clock.nowMs() - askedMs > RESPONSE_TIMEOUT_MS) return null;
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
