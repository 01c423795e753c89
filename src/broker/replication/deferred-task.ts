/** A task that runs a while after it was requested. Without a request it has no timer, so an idle broker does nothing. */
import { boundedDelayMs } from "../../platform/base/bounded-delay.js";
import type { Clock, Timer } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";

/** The least delay between two runs, whatever the setting says. */
const REST_MS = 10;

export class DeferredTask {
  #timer: Timer | null = null;
  #running: Promise<void> | null = null;
  /** Requested while it was running: it runs once more. */
  #rerun = false;
  #closed = false;

  constructor(
    readonly world: World,
    readonly what: string,
    readonly delayMs: () => number,
    readonly work: () => Promise<void>,
    readonly clock: Pick<Clock, "after"> = world.clock,
  ) {}

  /** Cheap if it is requested already. */
  ask(): void {
    if (this.#timer !== null || this.#rerun || this.#closed) return;
    if (this.#running === null)
      this.#timer = this.clock.after(boundedDelayMs(this.delayMs(), REST_MS), () => this.#begin());
    else this.#rerun = true;
  }

  /** Without the delay. While it runs, it is only asked again. */
  hurry(): void {
    if (this.#running !== null || this.#closed) return this.ask();
    this.#timer?.cancel();
    this.#begin();
  }

  /** Resolves when it is not running. */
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
