/** Repeats a warning while its cause lasts: after 3 s, then at growing intervals of up to 10 minutes. */
import type { Clock, Timer } from "./clock.js";

const FIRST_MS = 3_000;
const TIMES = 4;
const MAX_MS = 600_000;

export class RepeatingWarning {
  #timer: Timer | null = null;

  constructor(
    readonly clock: Clock,
    readonly remind: () => void,
  ) {}

  /** No effect if it has begun already. */
  begin(): void {
    if (this.#timer === null) this.#arm(FIRST_MS);
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #arm(afterMs: number): void {
    this.#timer = this.clock.after(afterMs, () => {
      this.#arm(Math.min(MAX_MS, afterMs * TIMES));
      this.remind();
    });
  }
}
