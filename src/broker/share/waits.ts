/** What waits at one share partition: fetches, and records whose release is delayed. */
import type { Timer } from "../../platform/world/clock.js";
import { expiryOf } from "../../platform/world/expiry.js";
import type { World } from "../../platform/world/world.js";
import type { Delay, InFlight } from "./in-flight/ranges.js";

/**
 * The fetches that wait at one share partition, by their wake-up calls. Only the first may acquire: so members take
 * turns, and do not read the same records. A fetch for which there are too few bytes passes its turn, and has another
 * once the partition has changed.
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
   * What all have passed over is for any of them: its time may be over, or its other partitions may make up the bytes.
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
   * Starts those that are new. In a test a delay ends by either clock: one that stands still holds no job back, and
   * `advance` skips the wait.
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
