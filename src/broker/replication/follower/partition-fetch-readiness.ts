/**
 * Decides whether a followed partition is included in the next fetch. The leader treats a follower's fetch offset as
 * its synced end offset, so a partition that is not fully synced is omitted and does not delay the others. A replica
 * that is catching up is the exception: it fetches without waiting for syncs, and those fetches do not count as
 * acknowledgements.
 */

/** A partition's position in a fetch request. */
export interface FetchPosition {
  readonly offset: number;
  /** The leader epoch, or UNCOUNTED. */
  readonly epoch: number;
  /** Epoch of the record before the offset. */
  readonly lastEpoch: number;
  readonly logStart: number;
  /** The log is not synced up to the offset, so the request carries UNCOUNTED instead of the epoch. */
  readonly isUnsynced?: true;
}

/**
 * The leader epoch that marks a fetch as not counting toward the high watermark or the ISR. A replica with a corrupt
 * range uses it, because it keeps the records after the range until the leader responds, so its synced end is still
 * undecided.
 */
export const UNCOUNTED = -1;

export interface FollowedState {
  readonly nowMs: number;
  /** The partition is omitted until this time, because the leader rejected it or an append failed. */
  readonly delayedUntilMs: number;
  /** The next position; null while the log is not synced to its end, or is being truncated. */
  readonly position: FetchPosition | null;
  /** When `position` became null. */
  readonly unreadySinceMs: number;
  /** The position that was last sent in this session, or null if the partition is not in the session. */
  readonly sent: FetchPosition | null;
  /** The bytes that the throttle allows, or Infinity if unthrottled. If zero, `throttledForMs` is the time to wait. */
  readonly throttledBytes: number;
  readonly throttledForMs: number;
}

export type NextFetch =
  /** List the partition in the request, with a limit of `maxBytes`. */
  | { readonly do: "list"; readonly at: FetchPosition; readonly maxBytes: number }
  /** The session already has the partition's position. */
  | { readonly do: "nothing" }
  /** The partition is not ready: check again within `forMs`. It is not removed from the session. */
  | { readonly do: "sit-out"; readonly forMs: number }
  /** Like "sit-out", but remove the partition from the session so that the leader stops sending its records. */
  | { readonly do: "leave"; readonly forMs: number };

/**
 * While a partition is not ready, a fetch waits at the leader for at most this time or `UNREADY_SHARE` of the time that
 * the partition has been unready, whichever is longer. A slow disk then costs only a few empty fetches, and the
 * partition's new offset reaches the leader soon after its sync.
 */
export const UNREADY_WAIT_MS = 20;
const UNREADY_SHARE = 0.25;

const NOTHING: NextFetch = { do: "nothing" };

export function nextFetch(one: FollowedState): NextFetch {
  const { nowMs, position, sent } = one;
  if (one.delayedUntilMs > nowMs) return { do: "sit-out", forMs: Math.ceil(one.delayedUntilMs - nowMs) };
  if (position === null) return { do: "sit-out", forMs: atLeast((nowMs - one.unreadySinceMs) * UNREADY_SHARE) };
  if (one.throttledBytes <= 0) return { do: sent === null ? "sit-out" : "leave", forMs: atLeast(one.throttledForMs) };
  if (sent !== null && isSame(sent, position)) return NOTHING;
  return { do: "list", at: position, maxBytes: one.throttledBytes };
}

function atLeast(ms: number): number {
  return Math.max(UNREADY_WAIT_MS, Math.ceil(ms));
}

function isSame(a: FetchPosition, b: FetchPosition): boolean {
  if (a.isUnsynced !== b.isUnsynced) return false;
  return a.offset === b.offset && a.epoch === b.epoch && a.lastEpoch === b.lastEpoch && a.logStart === b.logStart;
}
