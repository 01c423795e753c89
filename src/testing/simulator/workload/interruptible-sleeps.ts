/** Interruptible sleeps for a client's loops, which are woken when there is work. */
import type { Clock } from "../../../platform/world/clock.js";

export class InterruptibleSleeps {
  #wakers: (() => void)[] = [];

  constructor(private readonly clock: Clock) {}

  take(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.clock.after(ms, resolve);
      this.#wakers.push(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  wake(): void {
    for (const wake of this.#wakers.splice(0)) wake();
  }
}
