/**
 * Decides what a followed partition does in the next fetch from its leader. The leader takes a follower's fetch offset as its synced end. So a partition that
 * is not synced to the end of its log is left out of the request, and delays no other. The exception is a replica that is catching up: it fetches ahead
 * of its syncs, and those fetches do not count.
 */

/** A partition's position, as a fetch names it. */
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
 * The epoch in a fetch that does not count for the high watermark and the ISR. A replica with a corrupt range uses it: it keeps the records behind the range until
 * the leader's response, so its synced end is not decided yet.
 */
export const UNCOUNTED = -1;

export interface FollowedState {
  readonly nowMs: number;
  /** Left out until then: the leader has rejected it, or its records could not be appended. */
  readonly delayedUntilMs: number;
  /** The next position; null while the log is not synced to its end, or is being truncated. */
  readonly position: FetchPosition | null;
  /** Since when `position` is null. */
  readonly unreadySinceMs: number;
  /** The position that this session's last fetch named; null if the partition is not in the session. */
  readonly sent: FetchPosition | null;
  /** What a throttle allows, and for how long it allows nothing. Infinity without a throttle. */
  readonly throttledBytes: number;
  readonly throttledForMs: number;
}

export type NextFetch =
  /** List it in the request, with at most so many bytes. */
  | { readonly do: "list"; readonly at: FetchPosition; readonly maxBytes: number }
  /** The session has its position already. */
  | { readonly do: "nothing" }
  /** Not ready: checked again after `forMs` at most. It stays in the session, if it is there. */
  | { readonly do: "sit-out"; readonly forMs: number }
  /** The same, but it leaves the session, or the leader would go on sending its records. */
  | { readonly do: "leave"; readonly forMs: number };

/**
 * Limits how long a fetch waits at the leader while another partition is not ready: so long, or this share of the time for which it has not been ready. A slow disk
 * then costs a few empty fetches, and the partition's new offset reaches the leader soon after its sync.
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
