/** What the share partitions of a broker count for metrics. */
import type { Acknowledgement, AcknowledgeType } from "./in-flight/acknowledge.js";
import { sizeOf } from "./in-flight/ranges.js";

const FAILURE_LOG_INTERVAL_MS = 10_000;

/** Partitions in requests,. */
export interface RequestCounts {
  fetches: number;
  failedFetches: number;
  acknowledges: number;
  failedAcknowledges: number;
}

export class ShareCounts {
  readonly acknowledged: { [type in AcknowledgeType]: number } = { gap: 0, accept: 0, release: 0, reject: 0, renew: 0 };
  readonly requests: RequestCounts = { fetches: 0, failedFetches: 0, acknowledges: 0, failedAcknowledges: 0 };
  failedWrites = 0;
  loads = 0;
  loadMs = 0;
  #failureLoggedMs = -Infinity;

  onAcknowledged(acknowledgements: readonly Acknowledgement[]): void {
    for (const one of acknowledgements) this.acknowledged[one.type] += sizeOf(one);
  }

  onLoaded(ms: number): void {
    this.loads++;
    this.loadMs += ms;
  }

  /** @returns whether to log it: all partitions of a coordinator fail together */
  onWriteFailed(nowMs: number): boolean {
    this.failedWrites++;
    if (nowMs - this.#failureLoggedMs < FAILURE_LOG_INTERVAL_MS) return false;
    this.#failureLoggedMs = nowMs;
    return true;
  }
}
