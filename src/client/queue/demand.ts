/** How many jobs to fetch. A worker holds only what it is about to begin, since no other worker can have a job that waits here. Pure. */

/** Jobs are fetched ahead for so much work. */
const AHEAD_MS = 100;
/** The weight of a job that was quicker than the estimate. */
const QUICKER_WEIGHT = 0.25;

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
  /** How many are worth fetching ahead. */
  readonly ahead: number;
}

export function demandOf({ free, waiting, ahead }: Load): Demand {
  const needed = Math.max(0, free - waiting);
  const isLow = needed > 0 || waiting - free <= ahead / 2; // or each job would cost a fetch
  return { needed, wanted: isLow ? Math.max(0, free + ahead - waiting) : 0 };
}

/** How long jobs take. Not how many are done in a second: with a distant broker that stays low until more are fetched ahead. */
export class Pace {
  #jobMs = 0;
  #jobs = 0;

  /** One slow job counts in full. */
  add(tookMs: number): void {
    this.#jobMs = Math.max(tookMs, this.#jobMs + (tookMs - this.#jobMs) * QUICKER_WEIGHT);
    this.#jobs++;
  }

  /** At most half as many as it has seen: the first may be the only quick one. */
  ahead({ concurrency, prefetch }: { readonly concurrency: number; readonly prefetch: number }): number {
    return Math.floor(Math.min(prefetch, this.#jobs / 2, (concurrency * AHEAD_MS) / this.#jobMs));
  }
}
