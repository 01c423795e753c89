/** Metric counters for a broker's share partitions. */
import { type GivenUp, NONE_GIVEN_UP } from "../../protocol/wire/internal/undeliverable-share-record-counts.js";
import type { DeadRecords } from "./dead-letters/dead-letters.js";
import type { Acknowledgement, AcknowledgeType } from "./in-flight/acknowledge.js";
import { sizeOf } from "./in-flight/ranges.js";

const FAILURE_LOG_INTERVAL_MS = 10_000;

/** Each partition in a request counts separately. */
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
    for (const acknowledgement of acknowledgements) this.acknowledged[acknowledgement.type] += sizeOf(acknowledgement);
  }

  onLoaded(ms: number): void {
    this.loads++;
    this.loadMs += ms;
  }

  /**
   * @returns whether to log the failure. Logging is rate-limited, because all partitions of a coordinator fail
   *   together.
   */
  onWriteFailed(nowMs: number): boolean {
    this.failedWrites++;
    if (nowMs - this.#failureLoggedMs < FAILURE_LOG_INTERVAL_MS) return false;
    this.#failureLoggedMs = nowMs;
    return true;
  }
}

/** Adds dead-lettered or dropped records to a share partition's counters. @param records in ascending offset order */
export function withGivenUp(
  before: GivenUp = NONE_GIVEN_UP,
  records: readonly DeadRecords[],
  { kind, wallMs }: { readonly kind: "lettered" | "dropped"; readonly wallMs: number },
): GivenUp {
  const count = records.reduce((sum, range) => sum + range.lastOffset - range.firstOffset + 1, 0);
  const droppedOffset = Math.max(before.droppedOffset, kind === "dropped" ? (records.at(-1)?.lastOffset ?? -1) : -1);
  return { ...before, [kind]: before[kind] + count, droppedOffset, lastMs: Math.floor(wallMs) };
}
