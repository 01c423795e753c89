/** Retries of what may be repeated: leaders, coordinators and controllers move. */
import type { Clock } from "../../platform/world/clock.js";
import { Retriable } from "./errors.js";

export interface RetryPolicy {
  readonly forMs: number;
  readonly everyMs: number;
  /** `forMs` counts from the first failure: a transfer that was interrupted late is retried like any other. */
  readonly isTransfer?: boolean;
}

/** For work that runs for hours: longer than a node takes to restart, or a quorum to elect a leader. */
export const LONG: RetryPolicy = { forMs: 120_000, everyMs: 200 };
/** For a person who waits: a coordinator moves in that time, and the first one of a cluster gets its topic. */
export const SHORT: RetryPolicy = { forMs: 5_000, everyMs: 100 };

/** @throws the error of the last attempt once the time is over, or at once if it is not Retriable */
export async function retryFor<T>(
  clock: Clock,
  { forMs, everyMs, isTransfer = false }: RetryPolicy,
  attempt: () => Promise<T>,
  shouldStop: () => boolean = () => false,
): Promise<T> {
  let untilMs = isTransfer ? null : clock.nowMs() + forMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      untilMs ??= clock.nowMs() + forMs;
      if (!(error instanceof Retriable) || shouldStop() || clock.nowMs() >= untilMs) throw error;
      await clock.sleep(everyMs);
    }
  }
}

/** @deprecated Use `RetryPolicy`. */
export type Patience = RetryPolicy;
