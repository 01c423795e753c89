/**
 * Decides what a follower does with one partition of a Fetch response. Truncation goes by leader epoch, never by the high watermark (KIP-101, KIP-279,
 * KIP-595), and a response that reports a divergence only truncates (KAFKA-14704).
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";

export interface FollowerLog {
  readonly start: number;
  /** The end of the intact part, which is the fetch offset. */
  readonly end: number;
  /** There are records behind a corrupt range, which begins at `end`. */
  readonly isCorrupt: boolean;
  /** The newest leader epoch in the log. */
  readonly lastEpoch: number;
  /** The partition's latest leader epoch; Infinity while the metadata may be out of date. */
  readonly newestLeaderEpoch: number;
  /** In the ISR or ELR: it could be elected for the records that it is believed to have, so none behind a corrupt range are given up. */
  readonly isElectable: boolean;
  /** End of the largest epoch <= `epoch`; -1 and -1 where unknown. */
  endOfEpoch(epoch: number): { readonly epoch: number; readonly end: number };
}

export interface LeaderReply {
  readonly error: ErrorName;
  readonly diverging: { readonly epoch: number; readonly end: number } | null;
  /** The leader's log start, also with OFFSET_OUT_OF_RANGE; -1 if it was not sent. */
  readonly logStart: number;
  /** The base offset of the first batch; null without records. */
  readonly first: number | null;
  /** Its leader epoch. */
  readonly firstEpoch?: number | null;
  readonly highWatermark: number;
}

export type FollowerStep =
  /** Remove everything from `to` on, with the epochs that begin there; then fetch again. */
  | { readonly do: "truncate"; readonly to: number }
  /** The leader has the corrupt records, or none of them are committed: everything from `from` on is quarantined and fetched again. */
  | { readonly do: "set-aside"; readonly from: number }
  /** The logs have no offsets in common: start again at the leader's log start. */
  | { readonly do: "reset"; readonly start: number }
  /** Our log is empty and its start lies within the leader's first batch: append that batch, and keep the start. */
  | { readonly do: "start-within-batch" }
  /** Append the records, if any, then take the leader's high watermark and log start. */
  | { readonly do: "append" }
  /** Another broker leads, or the metadata of one of the two is out of date: retry later. */
  | { readonly do: "delay" };

export function onReply(log: FollowerLog, reply: LeaderReply): FollowerStep {
  if (reply.error === "OFFSET_OUT_OF_RANGE" && reply.logStart >= 0) {
    // Either we end below the leader's start, or our log is empty and starts beyond the leader's end. In any other case nothing is deleted.
    if (log.end < reply.logStart || (log.start === log.end && !log.isCorrupt))
      return { do: "reset", start: reply.logStart };
    return { do: "delay" };
  }
  // An epoch that no leader has had comes from a corrupt epoch checkpoint. All its entries from there on are wrong.
  if (reply.error === "UNKNOWN_LEADER_EPOCH" && log.lastEpoch > log.newestLeaderEpoch)
    return setAside(log, Math.max(log.start, log.endOfEpoch(log.newestLeaderEpoch).end));
  if (reply.error !== "NONE") return { do: "delay" };
  if (reply.diverging !== null)
    return log.isCorrupt && log.isElectable
      ? { do: "delay" }
      : { do: "truncate", to: truncationPoint(log, reply.diverging) };
  // The leader has not reached our last epoch at this offset, so a flipped bit has raised it.
  const { firstEpoch = null } = reply;
  if (firstEpoch !== null && firstEpoch >= 0 && firstEpoch < log.lastEpoch)
    return setAside(log, Math.max(log.start, Math.min(log.end, log.endOfEpoch(firstEpoch).end)));
  // DeleteRecords may move a start into a batch, and batches come whole (KAFKA-6975).
  if (log.start === log.end && reply.first !== null && reply.first < log.start) return { do: "start-within-batch" };
  // A response may be empty because it was full: then it does not show that the leader can read these records.
  return log.isCorrupt && (reply.first !== null || reply.highWatermark <= log.end)
    ? setAside(log, log.end)
    : { do: "append" };
}

function setAside(log: FollowerLog, from: number): FollowerStep {
  return log.isElectable ? { do: "delay" } : { do: "set-aside", from };
}

/**
 * Where the two logs diverge, as far as one response shows: at the smaller end of the common epoch. If our log does not have the leader's epoch, our largest one
 * below it is used, and the next fetch names that (KIP-279).
 */
export function truncationPoint(log: FollowerLog, diverging: { readonly epoch: number; readonly end: number }): number {
  const ours = diverging.epoch < 0 ? { epoch: -1, end: -1 } : log.endOfEpoch(diverging.epoch);
  const to = ours.end < 0 ? diverging.end : Math.min(ours.end, diverging.end);
  return Math.max(log.start, Math.min(to, log.end));
}
