/**
 * Computes how many jobs to fetch. A worker acquires only jobs that it will start soon, because other workers cannot
 * receive a prefetched job.
 */

/** The amount of work to prefetch, as processing time. */
const AHEAD_MS = 100;
/** The moving average's weight for a job that was faster than the estimate. */
const QUICKER_WEIGHT = 0.25;

export interface Demand {
  /** Jobs that could begin now. */
  readonly needed: number;
  /** The number of jobs to fetch, including prefetched jobs. */
  readonly wanted: number;
}

export interface Load {
  /** The free concurrency slots, or 0 if the application is not waiting for a job. */
  readonly free: number;
  /** The jobs that were fetched but not yet passed to the application. */
  readonly waiting: number;
  /** The target number of prefetched jobs. */
  readonly ahead: number;
}

export function demandOf({ free, waiting, ahead }: Load): Demand {
  const needed = Math.max(0, free - waiting);
  const isLow = needed > 0 || waiting - free <= ahead / 2; // Refill only when half empty, to avoid a fetch per job.
  return { needed, wanted: isLow ? Math.max(0, free + ahead - waiting) : 0 };
}

/**
 * Estimates the duration of a job. Throughput would be a poor measure, because with a distant broker it stays low until
 * more jobs are prefetched.
 */
export class ProcessingRate {
  #jobMs = 0;
  #jobs = 0;

  /** A slower job raises the estimate immediately, while faster jobs lower it gradually. */
  add(tookMs: number): void {
    this.#jobMs = Math.max(tookMs, this.#jobMs + (tookMs - this.#jobMs) * QUICKER_WEIGHT);
    this.#jobs++;
  }

  /**
   * Returns the prefetch target. It is at most half the number of finished jobs, because the first may be unusually
   * fast.
   */
  ahead({ concurrency, prefetch }: { readonly concurrency: number; readonly prefetch: number }): number {
    return Math.floor(Math.min(prefetch, this.#jobs / 2, (concurrency * AHEAD_MS) / this.#jobMs));
  }
}
