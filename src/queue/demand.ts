/** How many jobs to fetch. A worker holds only what it is about to begin, since no other worker can have a job that waits here. Pure. */

/** Jobs are fetched ahead for half of this time. */
const WINDOW_MS = 200;

export interface Demand {
  /** Jobs that could begin now. */
  readonly needed: number;
  /** With those that are fetched ahead. */
  readonly wanted: number;
}

export interface Load {
  /** Room for jobs that the loop is asking for. */
  readonly free: number;
  /** Fetched, and not handed out. */
  readonly waiting: number;
  /** Answered in the last window. */
  readonly recent: number;
  readonly prefetch: number;
}

export function demandOf({ free, waiting, recent, prefetch }: Load): Demand {
  const ahead = Math.min(prefetch, Math.floor(recent / 2));
  const needed = Math.max(0, free - waiting);
  const isLow = needed > 0 || waiting - free <= ahead / 2; // or each job would cost a fetch
  return { needed, wanted: isLow ? Math.max(0, free + ahead - waiting) : 0 };
}

/** Counts events in a window that slides. */
export class Pace {
  #window = 0;
  #count = 0;
  #before = 0;

  add(nowMs: number): void {
    this.#slide(nowMs);
    this.#count++;
  }

  recent(nowMs: number): number {
    this.#slide(nowMs);
    return this.#count + this.#before * (this.#window + 1 - nowMs / WINDOW_MS);
  }

  #slide(nowMs: number): void {
    const window = Math.floor(nowMs / WINDOW_MS);
    if (window === this.#window) return;
    [this.#before, this.#count] = [window === this.#window + 1 ? this.#count : 0, 0];
    this.#window = window;
  }
}
