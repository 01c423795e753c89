/** A backup holds back commits for a moment, so that no transaction is half written while it notes where the partitions end. A hold ends by itself. */
import type { Clock } from "../world/clock.js";
import { within } from "../world/within.js";

/** Below the request timeout of clients. */
export const HOLD_MAX_MS = 10_000;
const HOLDS_MAX = 16;

export class CommitHolds {
  /** What cancels the timer and the watch of each. */
  readonly #holds = new Map<object, () => void>();
  readonly #waiting: (() => void)[] = [];

  constructor(readonly clock: Clock) {}

  get isHeld(): boolean {
    return this.#holds.size > 0;
  }

  /**
   * @param watch calls back if the holder is gone, and returns how to unsubscribe
   * @returns false if there are too many, or the holder has one
   */
  begin(holder: object, forMs: number, watch: (end: () => void) => () => void): boolean {
    if (this.#holds.size >= HOLDS_MAX || this.#holds.has(holder)) return false;
    const timer = this.clock.after(Math.max(0, Math.min(forMs, HOLD_MAX_MS)), () => this.end(holder));
    const forget = watch(() => this.end(holder));
    this.#holds.set(holder, () => {
      timer.cancel();
      forget();
    });
    return true;
  }

  /** @returns false if it had ended before */
  end(holder: object): boolean {
    this.#holds.get(holder)?.();
    const wasHeld = this.#holds.delete(holder);
    if (!this.isHeld) for (const resolve of this.#waiting.splice(0)) resolve();
    return wasHeld;
  }

  /** Returns once there is no hold, or after the longest time of one. */
  async wait(): Promise<void> {
    const { clock } = this;
    for (const untilMs = clock.nowMs() + HOLD_MAX_MS; this.isHeld && clock.nowMs() < untilMs;)
      await within(clock, untilMs - clock.nowMs(), new Promise<void>((resolve) => this.#waiting.push(resolve)), null);
  }

  close(): void {
    for (const holder of [...this.#holds.keys()]) this.end(holder);
  }
}
