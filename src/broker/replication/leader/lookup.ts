/** The outcome of looking up one partition of a fetch, and when a response is due. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { ReadPlan } from "../../log/partition-log.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Replica } from "../replica.js";
import type { FetchedPartition, FetchOptions, Lookup } from "../replicas.js";

/** Would the same item find the same now? */
export function stillHolds({ replica, atEnd }: Lookup, options: FetchOptions): boolean {
  if (atEnd === null || replica?.role !== atEnd.role || options.isolation !== atEnd.isolation) return false;
  const { highWatermark, logStart } = atEnd.found;
  return options.rack == null && replica.highWatermark === highWatermark && replica.log.start === logStart;
}

/**
 * Is there enough to respond now? Batches are served whole, so a reader whose `minBytes` equals a limit would never get that much: a full response is enough. Batches
 * without records do not count. They are sent when the wait is over, so that clients can move past them.
 */
export function isEnough(lookups: readonly Lookup[], options: FetchOptions): boolean {
  let bytes = 0;
  for (const lookup of lookups) {
    if (lookup.error !== "NONE" || lookup.diverging !== null || lookup.plan?.full === true) return true;
    // A follower sends a consumer back only after the wait: the leader may not know yet that it should keep it.
    if (lookup.preferred !== null && lookup.replica?.role.name === "leader") return true;
    if (lookup.plan?.isEmpty === false) bytes += lookup.plan.bytes;
  }
  return bytes >= options.minBytes;
}

// Both list every member in the same order. Spreading another object would be slower, and this runs for each partition of each fetch.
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

/** No records: the consumer should read at another broker. */
export function redirected(replica: Replica, preferred: NodeId): Lookup {
  return { ...served(replica, replica, null), preferred };
}

/** The consumer is at the high watermark or beyond, and no transaction is open below it. */
export function atEnd(replica: Replica, highWatermark: number, { isolation }: FetchOptions): Lookup {
  const ends = { highWatermark, lastStable: highWatermark };
  const lookup = served(replica, ends, null);
  const found = fetched(lookup, null, isolation === "read-committed" ? [] : null, null);
  return { ...lookup, atEnd: { role: replica.role, isolation, found } };
}

/** @param follower set if the reader is one, with how long a throttle withholds records */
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
    logStart: replica === null || (!ok && follower === null) ? -1 : replica.log.start, // a follower that is out of range needs it
    writtenEnd: ok && follower !== null ? (replica?.log.writtenEnd ?? -1) : -1,
    diverging: lookup.diverging,
    currentLeader: lookup.currentLeader,
    aborted: ok ? aborted : null,
    records,
    bytes,
    heldMs: lookup.throttled === "held" ? (follower?.waitMs() ?? 0) : 0,
    preferred: lookup.preferred,
  };
}
