/**
 * Decides how a follower handles one partition of a Fetch response. Truncation is based on leader epochs, never on the
 * high watermark (KIP-101, KIP-279, KIP-595), and a response that reports a divergence only truncates (KAFKA-14704).
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";

export interface FollowerLog {
  readonly start: number;
  /** The end of the intact part, which is the fetch offset. */
  readonly end: number;
  /** Whether a corrupt range begins at `end`, with more records after it. */
  readonly isCorrupt: boolean;
  /** The newest leader epoch in the log. */
  readonly lastEpoch: number;
  /** The partition's latest leader epoch; Infinity while the metadata may be out of date. */
  readonly newestLeaderEpoch: number;
  /**
   * Whether the replica is in the ISR or ELR. It could then be elected on the assumption that it has all committed
   * records, so it must keep the records after a corrupt range.
   */
  readonly isElectable: boolean;
  /** The purge offset. The log has no record that was deleted by a tombstone which it lacks below this offset. */
  readonly purgedTo: number;
  /** The largest epoch <= `epoch` and its end offset. Both are -1 if unknown. */
  endOfEpoch(epoch: number): { readonly epoch: number; readonly end: number };
}

export interface LeaderReply {
  readonly error: ErrorName;
  readonly diverging: { readonly epoch: number; readonly end: number } | null;
  /** The leader's log start offset, which is also sent with OFFSET_OUT_OF_RANGE; -1 if absent. */
  readonly logStart: number;
  /** The base offset of the first batch; null without records. */
  readonly first: number | null;
  /** The leader epoch of the first batch. */
  readonly firstEpoch?: number | null;
  readonly highWatermark: number;
  /** The leader may have removed tombstones and markers below this offset. Sent with records, and not by 0.6.0. */
  readonly purgedTo?: number;
}

export type FollowerStep =
  /** Remove all records and epoch entries starting at `to`, then fetch again. */
  | { readonly do: "truncate"; readonly to: number }
  /**
   * Discard the log starting at `from` and fetch it again. Either the leader can supply the affected records, or
   * none of them are committed.
   */
  | { readonly do: "set-aside"; readonly from: number }
  /** The logs have no offsets in common: start again at the leader's log start, with its producer state. */
  | { readonly do: "reset"; readonly start: number }
  /** The next records are in tiered storage: restart the log with the state that the leader has sent. */
  | { readonly do: "restart-at-tier" }
  /** Our log is empty and its start lies within the leader's first batch: append that batch, and keep the start. */
  | { readonly do: "start-within-batch" }
  /** The leader has removed tombstones or markers that this log never received: have the repair replace the log. */
  | { readonly do: "replace-stale" }
  /** Our log is empty, and is about to copy the leader's: save its purge offset, then fetch again. */
  | { readonly do: "adopt-purged"; readonly to: number }
  /** Append any records, then adopt the leader's high watermark and log start offset. */
  | { readonly do: "append" }
  /** Retry later: another broker is the leader, or the leader's or follower's metadata is stale. */
  | { readonly do: "delay" };

/**
 * An electable replica discards only records that the leader has deleted or never committed. A response says nothing
 * about the records after a corrupt range, so such a log is unchanged until the replica has left the ISR and the ELR.
 */
export function onReply(log: FollowerLog, reply: LeaderReply): FollowerStep {
  const step = stepFor(log, reply);
  const mayDiscardCommitted = step.do === "set-aside" || (step.do !== "append" && log.isCorrupt);
  return mayDiscardCommitted && log.isElectable ? { do: "delay" } : step;
}

function stepFor(log: FollowerLog, reply: LeaderReply): FollowerStep {
  if (reply.error === "OFFSET_OUT_OF_RANGE" && reply.logStart >= 0) {
    // Reset only if the leader has deleted all our records, or our log is empty and starts beyond the leader's log end.
    const isDeleted = log.end < reply.logStart || (log.end === reply.logStart && !log.isElectable);
    if (isDeleted || (log.start === log.end && !log.isCorrupt)) return { do: "reset", start: reply.logStart };
    return { do: "delay" };
  }
  if (reply.error === "OFFSET_MOVED_TO_TIERED_STORAGE") return { do: "restart-at-tier" };
  // An epoch that no leader has had comes from a corrupt epoch checkpoint. All its entries from there on are wrong.
  if (reply.error === "UNKNOWN_LEADER_EPOCH" && log.lastEpoch > log.newestLeaderEpoch)
    return { do: "set-aside", from: Math.max(log.start, log.endOfEpoch(log.newestLeaderEpoch).end) };
  if (reply.error !== "NONE") return { do: "delay" };
  if (reply.diverging !== null) return { do: "truncate", to: truncationPoint(log, reply.diverging) };
  // The leader has not reached our last epoch at this offset, so a flipped bit has raised it.
  const { firstEpoch = null } = reply;
  if (firstEpoch !== null && firstEpoch >= 0 && firstEpoch < log.lastEpoch)
    return { do: "set-aside", from: Math.max(log.start, Math.min(log.end, log.endOfEpoch(firstEpoch).end)) };
  const purge = reply.first === null || log.isCorrupt ? null : stepForPurge(log, reply.purgedTo ?? 0);
  if (purge !== null) return purge;
  // DeleteRecords may move the log start offset into a batch, but batches are sent whole (KAFKA-6975).
  // A corrupt log is emptied first, because only then can its repair restore the producer state that this step needs.
  const isEmpty = log.start === log.end && !log.isCorrupt;
  if (isEmpty && reply.first !== null && reply.first < log.start) return { do: "start-within-batch" };
  // Other partitions may have filled the response, so an empty result does not prove that the leader can read the
  // records.
  return log.isCorrupt && (reply.first !== null || reply.highWatermark <= log.end)
    ? { do: "set-aside", from: log.end }
    : { do: "append" };
}

/**
 * Tombstones are removed only after every replica has received them, so a log that ends below the leader's purge offset
 * is either a copy in progress, or has gone back in time, as an old copy of a disk has. It would then keep the deleted
 * keys, and the open transactions, forever. A copy in progress has the purge offset of its source.
 */
function stepForPurge({ start, end, purgedTo: own }: FollowerLog, leaders: number): FollowerStep | null {
  if (start < end) return Math.max(end, own) < leaders ? { do: "replace-stale" } : null;
  return own !== leaders && Math.max(own, leaders) > end ? { do: "adopt-purged", to: leaders } : null;
}

/**
 * Returns the offset at which the logs diverge according to one response: the smaller end offset of the common epoch.
 * If our log lacks the leader's epoch, our largest earlier epoch is used and is sent in the next fetch (KIP-279).
 */
export function truncationPoint(log: FollowerLog, diverging: { readonly epoch: number; readonly end: number }): number {
  const ours = diverging.epoch < 0 ? { epoch: -1, end: -1 } : log.endOfEpoch(diverging.epoch);
  const to = ours.end < 0 ? diverging.end : Math.min(ours.end, diverging.end);
  return Math.max(log.start, Math.min(to, log.end));
}
