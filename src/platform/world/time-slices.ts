/**
 * Splits work that grows with stored state into slices, so that requests and heartbeats are served in between.
 *
 *     const slice = world.slices.task("retention");
 *     for (const log of logs) {
 *       if (slice.isOver()) await slice.next();
 *       check(log);
 *     }
 *
 * All tasks of a thread share one slice per turn of the event loop. Otherwise fifty coordinators that load concurrently
 * would hold the loop for fifty slices. Slices rotate among the names of waiting tasks, so the number of tasks with one
 * name does not delay a task with another.
 */
import type { Clock } from "./clock.js";
import { WorkTimes } from "./work-times.js";

const SLICE_MS = 5;
/** Steps end a slice too, because work takes no time in a simulation. */
export const SLICE_STEPS = 10_000;

export interface Slice {
  /** Counts the steps that the caller is about to take. A step is about a microsecond of work, or one small entry. */
  isOver(steps?: number): boolean;
  /** Waits for a slice in a later turn. State that was read before may be stale afterwards. */
  next(): Promise<void>;
}

interface Waiter {
  /** The number of the slice in which the task began to wait. */
  readonly slice: number;
  readonly steps: number;
  readonly resume: () => void;
}

export class TimeSlices {
  readonly times = new WorkTimes();
  /** The task whose synchronous run is being timed. */
  #running: string | null = null;
  /** Start of the current turn's slice; null while no task runs or waits. */
  #startMs: number | null = null;
  #steps = 0;
  #number = 0;
  /** By name, in the order in which the names get a slice. No set is empty. */
  readonly #waiting = new Map<string, Set<Waiter>>();

  constructor(
    private readonly clock: Pick<Clock, "nowMs" | "yield">,
    private readonly own: (promise: Promise<void>) => void,
    readonly stepsMax = SLICE_STEPS,
  ) {}

  /** @param name what an operator would call the work, such as "group expiry" */
  task(name: string): Slice {
    let lastSteps = 0;
    return {
      isOver: (steps = 1) => {
        this.#open();
        this.#time(name);
        this.#steps += lastSteps = steps;
        return this.#isOver();
      },
      next: () => {
        this.#open();
        const waiters = this.#waiting.get(name) ?? new Set();
        this.#waiting.set(name, waiters);
        return new Promise((resume) => waiters.add({ slice: this.#number, steps: lastSteps, resume }));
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

  #isOver(): boolean {
    return this.#startMs === null || this.#steps >= this.stepsMax || this.clock.nowMs() - this.#startMs >= SLICE_MS;
  }

  #open(): void {
    if (this.#startMs !== null) return;
    this.#number++;
    this.#steps = 0;
    this.#startMs = this.clock.nowMs();
    this.own(this.clock.yield().then(() => this.#nextTurn()));
  }

  /** Resumes tasks until the new slice is over. Most need only microseconds of it. */
  async #nextTurn(): Promise<void> {
    this.#startMs = null;
    if (this.#waiting.size === 0) return;
    this.#open();
    for (const [name, waiters] of [...this.#waiting]) {
      for (const waiter of waiters) {
        if (waiter.slice === this.#number) break;
        waiters.delete(waiter);
        this.#waiting.delete(name);
        if (waiters.size > 0) this.#waiting.set(name, waiters);
        this.#steps += waiter.steps;
        waiter.resume();
        this.#time(name);
        await Promise.resolve(); // the task runs until its next `await`
        if (this.#isOver()) return;
      }
    }
  }
}
