/** A task that runs after a delay when requested. It has no timer until then, so an idle broker does no work. */
import { boundedDelayMs } from "../../platform/base/clamp-timer-delay.js";
import type { Clock, Timer } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";

/** The minimum delay between two runs, regardless of the configured delay. */
const REST_MS = 10;

export class DeferredTask {
  #timer: Timer | null = null;
  #running: Promise<void> | null = null;
  /** Whether another run was requested during the current run. */
  #rerun = false;
  #closed = false;

  constructor(
    readonly world: World,
    readonly what: string,
    readonly delayMs: () => number,
    readonly work: () => Promise<void>,
    readonly clock: Pick<Clock, "after"> = world.clock,
  ) {}

  /** Schedules a run. Cheap if a run is already scheduled. */
  ask(): void {
    if (this.#timer !== null || this.#rerun || this.#closed) return;
    if (this.#running === null)
      this.#timer = this.clock.after(boundedDelayMs(this.delayMs(), REST_MS), () => this.#begin());
    else this.#rerun = true;
  }

  /** Runs the task immediately. If it is already running, schedules another run with the normal delay. */
  hurry(): void {
    if (this.#running !== null || this.#closed) return this.ask();
    this.#timer?.cancel();
    this.#begin();
  }

  /** Cancels the scheduled run and waits for the current run to finish. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    await this.#running;
  }

  #begin(): void {
    this.#timer = null;
    this.#running = this.work().then(() => {
      this.#running = null;
      const rerun = this.#rerun;
      this.#rerun = false;
      if (rerun) this.ask();
    });
    this.world.own(this.#running, this.what);
  }
}
