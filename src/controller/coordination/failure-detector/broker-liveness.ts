/**
 * Determines a broker's liveness from its last heartbeat, and from the last response of the Raft voter on the same
 * node. The voter runs on a separate thread, so it responds even while the broker is busy.
 *
 *   state      heartbeat   heartbeat and voter overdue   lease expired, or connection refused
 *   alive      alive       suspect: leadership moves     fenced
 *   suspect    alive       suspect                       fenced
 *   fenced     the broker registers, and is unfenced once it has caught up (broker-heartbeats.ts)
 *
 * A false suspicion costs some leader changes, whereas a false fencing removes the broker from every ISR.
 */
import type { BrokerState } from "../../metadata/image-implementation.js";

export type Liveness = "alive" | "suspect" | "fenced";

/** This controller's observations of an unfenced broker. */
export interface Signs {
  /** The time of the broker's last heartbeat, or initially the time at which this controller became active. */
  readonly heardMs: number;
  /** The broker has not contacted this controller yet, and may still hold a lease from the previous controller. */
  readonly isUnheard: boolean;
  /**
   * The time until which a previous controller may renew the broker's lease. Infinity once the broker has contacted
   * this controller or its coordinators have moved.
   */
  readonly renewedUntilMs: number;
  /** Set when a suspect broker turns out to be merely slow. Until this time, only lease expiry counts as a failure. */
  readonly slowUntilMs: number;
  /** Set when a late heartbeat indicates an overloaded machine. Until this time, a longer heartbeat timeout applies. */
  readonly crowdedUntilMs: number;
}

export interface Facts {
  readonly nowMs: number;
  /** When this controller's last process pause ended. Earlier time does not count toward heartbeat timeouts. */
  readonly awakeMs: number;
  readonly leaseMs: number;
  /** How long a Raft voter may take to respond. */
  readonly voteMs: number;
  /** The time since the voter on the broker's node last responded, or null if the node has no voter. */
  readonly voteSilentMs: () => number | null;
}

/** The minimum time that a new controller waits for a broker's first heartbeat. */
const FIRST_HEARTBEAT_MS = 200;
/** Multiplies the heartbeat timeout of a broker that has no voter on its node. */
const NO_VOTER_FACTOR = 1.6;
/** A heartbeat is late if it arrives after this fraction of the heartbeat timeout. */
const LATE_SHARE = 0.9;

/** The heartbeat timeout on an overloaded machine. It is shorter than the lease, so suspicion precedes fencing. */
const overloadedTimeoutMs = ({ voteMs, leaseMs }: Facts): number => Math.min(4 * voteMs, (2 / 3) * leaseMs);

/** Whether a gap between heartbeats indicates an overloaded machine. A gap longer than the lease is an outage. */
export function isLate(gapMs: number, timeoutMs: number, leaseMs: number): boolean {
  return gapMs > LATE_SHARE * timeoutMs && gapMs < leaseMs;
}

/** @returns the broker's liveness, and in `nextMs` the time at which it may worsen if no heartbeat arrives */
export function checkLiveness(
  broker: Pick<BrokerState, "patienceMs" | "stopping">,
  signs: Signs,
  facts: Facts,
): { readonly liveness: Liveness; readonly nextMs: number } {
  const expiresMs = signs.heardMs + facts.leaseMs;
  if (facts.nowMs >= expiresMs) return { liveness: "fenced", nextMs: facts.nowMs + facts.leaseMs };
  // A broker that registered without a heartbeat timeout relies on its full lease.
  if (broker.patienceMs === undefined) return { liveness: "alive", nextMs: expiresMs };
  // If leadership has already moved off the broker, only its coordinators can remain to be moved.
  const earliestMs = broker.stopping ? coordinatesUntilMs(broker.patienceMs, signs) : signs.slowUntilMs;
  const suspectMs = Math.max(facts.nowMs + silentForMs(broker.patienceMs, signs, facts), earliestMs);
  if (suspectMs > facts.nowMs) return { liveness: "alive", nextMs: Math.min(suspectMs, expiresMs) };
  return { liveness: "suspect", nextMs: Math.min(facts.nowMs + (signs.isUnheard ? 0 : broker.patienceMs), expiresMs) };
}

/** The time until which a broker keeps its coordinators, because it may hold a lease from a previous controller. */
export function coordinatesUntilMs(timeoutMs: number, { renewedUntilMs }: Signs): number {
  return renewedUntilMs + timeoutMs;
}

/** Returns the time left until the broker becomes suspect, which is 0 or less if it already is. */
export function silentForMs(timeoutMs: number, signs: Signs, facts: Facts): number {
  const silentMs = facts.nowMs - Math.max(signs.heardMs, facts.awakeMs);
  const { voteMs } = facts;
  if (signs.isUnheard) {
    // Without heartbeats, the voter is the only evidence. Its unresponsive time before the election counts too.
    const neededMs = Math.max(voteMs, timeoutMs);
    return Math.max(FIRST_HEARTBEAT_MS - silentMs, neededMs - (facts.voteSilentMs() ?? -Infinity));
  }
  const crowdedMs = facts.nowMs < signs.crowdedUntilMs ? overloadedTimeoutMs(facts) : 0;
  const leftMs = Math.max(timeoutMs, crowdedMs) - silentMs;
  if (leftMs > 0) return leftMs;
  const voteSilentMs = facts.voteSilentMs();
  return voteSilentMs === null ? timeoutMs * NO_VOTER_FACTOR - silentMs : voteMs - Math.min(voteSilentMs, silentMs);
}

// The heartbeat timeout detects a frozen or isolated broker seconds before its lease expires. The broker applies a
// shorter timeout on its own clock. After that, it confirms its leadership before returning data that may be stale.

/** A heartbeat's grace period, as a fraction of the heartbeat interval and as a minimum. */
const OVERDUE = { share: 0.4, minMs: 200 };
/** The fraction of the heartbeat timeout that the broker relies on. The rest is a margin for clock drift. */
const SURE = 0.85;

/** Kafka's default `broker.session.timeout.ms`. An operator who sets at least this much wants leaders to stay. */
const PATIENT_LEASE_MS = 9_000;

/** Returns the heartbeat timeout that a broker registers with, or null if only its lease counts. */
export function heartbeatTimeoutMs({
  heartbeatMs,
  leaseMs,
}: {
  readonly heartbeatMs: number;
  readonly leaseMs: number;
}): number | null {
  const ms = Math.round(heartbeatMs + Math.max(OVERDUE.minMs, OVERDUE.share * heartbeatMs));
  return ms < leaseMs && leaseMs < PATIENT_LEASE_MS ? ms : null;
}

/** How long after sending an acknowledged heartbeat a broker can be sure that it has not lost leadership. */
export function undisputedMs(timeoutMs: number | null, leaseMs: number): number {
  return timeoutMs === null ? leaseMs : timeoutMs * SURE;
}
