/** Lookup results for the partitions of a fetch, and the rule for when to respond. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ReadPlan } from "../../log/partition-log.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Replica } from "../replica.js";
import type { FetchedPartition, FetchOptions, Lookup } from "../request-types.js";

/** Whether a cached lookup is still valid for the same fetch item. */
export function stillHolds({ replica, atEnd }: Lookup, options: FetchOptions): boolean {
  if (atEnd === null || replica?.role !== atEnd.role || options.isolation !== atEnd.isolation) return false;
  const { highWatermark, logStart } = atEnd.found;
  return options.rack == null && replica.highWatermark === highWatermark && replica.log.visibleStart === logStart;
}

/**
 * Whether the fetch can complete now. A full response is always enough: batches are served whole, so a `minBytes` equal
 * to the size limit might never be reached. Empty batches do not count. They are sent when the wait expires, so that
 * clients can skip them. As in Kafka, even a `minBytes` of 0 waits for a download if there is nothing else to send.
 */
export function isEnough(lookups: readonly Lookup[], options: FetchOptions): boolean {
  let bytes = 0;
  let isDownloading = false;
  for (const lookup of lookups) {
    if (lookup.error !== "NONE" || lookup.diverging !== null || lookup.plan?.full === true) return true;
    // A follower redirects only after the wait, because the leader might send the consumer straight back.
    if (lookup.preferred !== null && lookup.replica?.role.name === "leader") return true;
    if (lookup.plan?.isEmpty === false) bytes += lookup.plan.bytes;
    else if (lookup.plan?.loaded !== undefined && lookup.plan.bytes === 0) isDownloading = true;
  }
  return bytes >= options.minBytes && (bytes > 0 || !isDownloading);
}

// `failed` and `served` list every property in the same order. An object spread would be slower, and they run for each
// partition of each fetch.
export function failed(
  error: ErrorName,
  currentLeader: Lookup["currentLeader"],
  { replica = null, unconfirmed = false }: { readonly replica?: Replica | null; readonly unconfirmed?: boolean } = {},
): Lookup {
  return {
    error,
    replica,
    plan: null,
    diverging: null,
    currentLeader,
    highWatermark: -1,
    lastStable: -1,
    unconfirmed,
    throttled: "no",
    preferred: null,
    atEnd: null,
  };
}

export function served(
  replica: Replica,
  { highWatermark, lastStable }: Pick<Lookup, "highWatermark" | "lastStable">,
  plan: ReadPlan | null,
  diverging: Lookup["diverging"] = null,
  throttled: Lookup["throttled"] = "no",
): Lookup {
  return {
    error: "NONE",
    replica,
    plan,
    diverging,
    currentLeader: null,
    highWatermark,
    lastStable,
    unconfirmed: false,
    throttled,
    preferred: null,
    atEnd: null,
  };
}

/** A result without records that redirects the consumer to its preferred read replica. */
export function redirected(replica: Replica, preferred: NodeId): Lookup {
  return { ...served(replica, replica, null), preferred };
}

/** A cacheable result for a consumer at or beyond the high watermark, with no open transaction below it. */
export function atEnd(replica: Replica, highWatermark: number, { isolation }: FetchOptions): Lookup {
  const ends = { highWatermark, lastStable: highWatermark };
  const lookup = served(replica, ends, null);
  const found = fetched(lookup, null, isolation === "read-committed" ? [] : null, null);
  return { ...lookup, atEnd: { role: replica.role, isolation, found } };
}

/** @param follower null unless the reader is a follower; provides the time for which a throttle withholds records */
export function fetched(
  lookup: Lookup,
  records: FetchedPartition["records"],
  aborted: FetchedPartition["aborted"],
  follower: { waitMs(): number } | null,
): FetchedPartition {
  const { error, replica } = lookup;
  const ok = error === "NONE";
  let bytes = 0;
  if (records !== null) for (const part of records.parts) bytes += part.length;
  return {
    error,
    highWatermark: ok ? lookup.highWatermark : -1,
    lastStable: ok ? lookup.lastStable : -1,
    // A follower needs the log start offset even with OFFSET_OUT_OF_RANGE.
    logStart: replica === null || (!ok && follower === null) ? -1 : replica.log.visibleStart,
    writtenEnd: ok && follower !== null ? (replica?.log.writtenEnd ?? -1) : -1,
    expiredBelow: ok && follower !== null && bytes > 0 ? (replica?.log.producers.expiredBelow ?? null) : null,
    purgedTo: ok && follower !== null && bytes > 0 ? (replica?.log.compaction.purgedTo ?? 0) : 0,
    diverging: lookup.diverging,
    currentLeader: lookup.currentLeader,
    aborted: ok ? aborted : null,
    records,
    bytes,
    heldMs: lookup.throttled === "held" ? (follower?.waitMs() ?? 0) : 0,
    preferred: lookup.preferred,
  };
}
