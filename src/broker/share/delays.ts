/** The timers of the delayed releases of one share partition. */
import type { Timer } from "../../platform/world/clock.js";
import { expiryOf } from "../../platform/world/expiry.js";
import type { World } from "../../platform/world/world.js";
import type { Delay, InFlight } from "./in-flight/ranges.js";

export class Delays {
  readonly #timers = new Map<Delay, readonly Timer[]>();

  constructor(
    private readonly world: World,
    private readonly onOver: (delay: Delay) => void,
  ) {}

  get isEmpty(): boolean {
    return this.#timers.size === 0;
  }

  /** Starts those that are new. In a test a delay ends by either clock: one that stands still holds no job back, and `advance` skips the wait. */
  start({ ranges }: InFlight): void {
    const clocks = [...new Set([this.world.clock, expiryOf(this.world).sessions])];
    for (const { delay } of ranges) {
      if (delay === null || delay === "over" || this.#timers.has(delay)) continue;
      const end = () => {
        this.#cancel(delay);
        this.onOver(delay);
      };
      this.#timers.set(
        delay,
        clocks.map((clock) => clock.after(delay.ms, end)),
      );
    }
  }

  close(): void {
    for (const delay of this.#timers.keys()) this.#cancel(delay);
  }

  #cancel(delay: Delay): void {
    for (const timer of this.#timers.get(delay) ?? []) timer.cancel();
    this.#timers.delete(delay);
  }
}
