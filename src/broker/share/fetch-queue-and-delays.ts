/** A share partition's queue of waiting fetches, and its timers for delayed redelivery. */
import type { Timer } from "../../platform/world/clock.js";
import { expiryOf } from "../../platform/world/expiry-clocks.js";
import type { World } from "../../platform/world/world.js";
import type { Delay, InFlight } from "./in-flight/ranges.js";

/**
 * Waiting fetches are identified by their wake-up callbacks. Only the first in the queue may acquire, so members take
 * turns and do not read the same records. A fetch that needs more bytes passes its turn, and is requeued when the
 * partition changes.
 */
type Wake = () => void;

export class FetchQueue {
  /** The fetches, oldest first. */
  readonly #waiting = new Set<Wake>();
  readonly #passed = new Set<Wake>();

  get isEmpty(): boolean {
    return this.#waiting.size + this.#passed.size === 0;
  }

  get first(): Wake | undefined {
    return this.#waiting.values().next().value;
  }

  get all(): readonly Wake[] {
    return [...this.#waiting, ...this.#passed];
  }

  add(wake: Wake): void {
    this.#waiting.add(wake);
  }

  delete(wake: Wake): void {
    this.#waiting.delete(wake);
    this.#passed.delete(wake);
  }

  /**
   * If all fetches have passed their turn, any of them may acquire, because its wait may have expired or its other
   * partitions may supply the missing bytes.
   */
  hasTurn(wake: Wake): boolean {
    return this.#waiting.size === 0 ? this.#passed.has(wake) : this.first === wake;
  }

  pass(wake: Wake): void {
    if (this.#waiting.delete(wake)) this.#passed.add(wake);
  }

  requeuePassed(): void {
    if (this.#passed.size === 0) return;
    for (const wake of this.#passed) this.#waiting.add(wake);
    this.#passed.clear();
  }
}

/** The timers of the delayed releases of one share partition. */
export class Delays {
  readonly #timers = new Map<Delay, readonly Timer[]>();

  constructor(
    private readonly world: World,
    private readonly onOver: (delay: Delay) => void,
  ) {}

  get isEmpty(): boolean {
    return this.#timers.size === 0;
  }

  /**
   * Starts timers for new delays. In the test kit, either of two clocks ends a delay, so that a frozen test clock does
   * not block redelivery and `advance` skips the wait.
   */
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
