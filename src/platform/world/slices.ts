/**
 * Splits work that grows with stored state into slices, so that requests and heartbeats are served in between.
 *
 *     const slice = world.slices.task("retention");
 *     for (const log of logs) {
 *       if (slice.isOver()) await slice.next();
 *       check(log);
 *     }
 *
 * All tasks of a thread share one slice per turn of the event loop, and take turns. Otherwise fifty coordinators that
 * load concurrently would hold the loop for fifty slices.
 */
import type { Clock } from "./clock.js";
import { WorkTimes } from "./work-times.js";

const SLICE_MS = 5;
/** Steps end a slice too, because work takes no time in a simulation. */
export const SLICE_STEPS = 10_000;

export interface Slice {
  /** Counts the steps that the caller is about to take. A step is about a microsecond of work, or one small entry. */
  isOver(steps?: number): boolean;
  /** Waits for this task's next slice. State that was read before may be stale afterwards. */
  next(): Promise<void>;
}

export class Slices {
  readonly times = new WorkTimes();
  /** The task whose synchronous run is being timed. */
  #running: string | null = null;
  /** Start of the current turn's slice; null while no task runs or waits. */
  #startMs: number | null = null;
  #steps = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(
    private readonly clock: Pick<Clock, "nowMs" | "yield">,
    private readonly own: (promise: Promise<void>) => void,
    private readonly stepsMax = SLICE_STEPS,
  ) {}

  /** @param name what an operator would call the work, such as "group expiry" */
  task(name: string): Slice {
    return {
      isOver: (steps = 1) => {
        const startMs = this.#open();
        this.#time(name);
        this.#steps += steps;
        return this.#steps >= this.stepsMax || this.clock.nowMs() - startMs >= SLICE_MS;
      },
      next: () => {
        this.#open();
        return new Promise((resolve) =>
          this.#waiting.push(() => {
            resolve();
            this.#time(name);
          }),
        );
      },
    };
  }

  /** Visits every item. A Map or Set may change meanwhile: its iterator skips deleted entries and includes new ones. */
  async forEach<Item>(name: string, items: Iterable<Item>, visit: (item: Item) => void): Promise<void> {
    const slice = this.task(name);
    for (const item of items) {
      visit(item);
      if (slice.isOver()) await slice.next();
    }
  }

  /** A microtask runs when the task reaches its next `await`, so that other work is not attributed to it. */
  #time(name: string): void {
    if (this.#running !== null) return;
    this.#running = name;
    const beganMs = this.clock.nowMs();
    this.own(
      Promise.resolve().then(() => {
        this.#running = null;
        this.times.record(name, this.clock.nowMs() - beganMs);
      }),
    );
  }

  #open(): number {
    if (this.#startMs !== null) return this.#startMs;
    this.#steps = 0;
    this.own(this.clock.yield().then(() => this.#close()));
    return (this.#startMs = this.clock.nowMs());
  }

  #close(): void {
    this.#startMs = null;
    const resume = this.#waiting.shift();
    if (resume === undefined) return;
    this.#open();
    resume();
  }
}
