/** Retries idempotent requests, which can fail while a leader, coordinator or controller changes. */
import type { Clock } from "../../platform/world/clock.js";
import { Retriable } from "./errors.js";

export interface RetryPolicy {
  /** The total time for which attempts are retried. */
  readonly forMs: number;
  /** The backoff between attempts. */
  readonly everyMs: number;
  /** Measures `forMs` from the first failure, so that a long transfer is still retried if it fails late. */
  readonly isTransfer?: boolean;
}

/** The policy for long-running jobs. It outlasts a node restart or a controller election. */
export const LONG: RetryPolicy = { forMs: 120_000, everyMs: 200 };
/** The policy for interactive commands. It outlasts a coordinator change or the creation of the offsets topic. */
export const SHORT: RetryPolicy = { forMs: 5_000, everyMs: 100 };

/** @throws the last attempt's error when the timeout expires, or immediately if the error is not Retriable */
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
