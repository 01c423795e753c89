/** A condition variable: `notify` wakes all waiting callers, and each checks its condition again. */
import type { World } from "./world.js";

export class Signal {
  #waiting: (() => void)[] = [];

  constructor(readonly world: World) {}

  get waiting(): number {
    return this.#waiting.length;
  }

  /** Resolves at the next `notify`, or after `deadlineMs`. */
  wait(deadlineMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        resolve();
      };
      const timer = this.world.clock.after(deadlineMs, () => {
        this.#waiting = this.#waiting.filter((one) => one !== wake);
        resolve();
      });
      this.#waiting.push(wake);
    });
  }

  notify(): void {
    const woken = this.#waiting;
    this.#waiting = [];
    for (const wake of woken) wake();
  }
}
