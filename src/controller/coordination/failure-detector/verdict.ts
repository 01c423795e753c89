/**
 * Is a broker alive? By its last heartbeat, and by the last response of the voter on the same node, which has a thread
 * of its own and responds while the broker is busy.
 *
 *              heartbeat   overdue, and so is the voter  lease over, or its port refuses
 *   alive      alive       suspect: others lead          fenced
 *   suspect    alive       suspect                       fenced
 *   fenced     it registers, and is unfenced once it has caught up (broker-heartbeats.ts)
 *
 * A mistake about a suspect costs some leaders, one about a fenced broker its place in every ISR.
 */
import type { BrokerState } from "../../metadata/cluster-image.js";

export type Liveness = "alive" | "suspect" | "fenced";

/** What this controller knows of a broker that is not fenced. */
export interface Signs {
  /** Its last heartbeat to this controller, or when this one became active. */
  readonly heardMs: number;
  /** It has sent this controller nothing yet, and may still rely on a response of the last one. */
  readonly isUnheard: boolean;
  /** While it is unheard and keeps its coordinators: until then an earlier controller may renew its lease. Else Infinity. */
  readonly renewedUntilMs: number;
  /** It was a suspect and came back, so it is slow: until then only the end of its lease counts. */
  readonly slowUntilMs: number;
  /** A heartbeat came late, so its machine or this one is crowded: until then its silence means less. */
  readonly crowdedUntilMs: number;
}

export interface Facts {
  readonly nowMs: number;
  /** This controller was held up until then: no broker was silent before. */
  readonly awakeMs: number;
  readonly leaseMs: number;
  /** How long a vote may take. */
  readonly voteMs: number;
  /** For how long the voter on the broker's node has not responded; null where it has none. */
  readonly voteSilentMs: () => number | null;
}

/** A new controller waits for at least so long for a first heartbeat. */
const FIRST_HEARTBEAT_MS = 200;
/** A broker without a voter on its node has so many times as long. */
const NO_VOTER_FACTOR = 1.6;
/** A heartbeat is late once this share of the broker's patience has passed since the last one. */
const LATE_SHARE = 0.9;

/** How long a broker on a crowded machine may be silent. It is still a suspect before it is fenced. */
const crowdedPatienceMs = ({ voteMs, leaseMs }: Facts): number => Math.min(4 * voteMs, (2 / 3) * leaseMs);

/** Whether the time between two heartbeats shows a crowded machine. One that outlasts the lease was an outage. */
export function isLate(gapMs: number, patienceMs: number, leaseMs: number): boolean {
  return gapMs > LATE_SHARE * patienceMs && gapMs < leaseMs;
}

/** @returns `nextMs`: when it may become worse, if nothing is heard until then */
export function judge(
  broker: Pick<BrokerState, "patienceMs" | "stopping">,
  signs: Signs,
  facts: Facts,
): { readonly verdict: Liveness; readonly nextMs: number } {
  const expiresMs = signs.heardMs + facts.leaseMs;
  if (facts.nowMs >= expiresMs) return { verdict: "fenced", nextMs: facts.nowMs + facts.leaseMs };
  // Only the lease counts if the broker's build relies on its whole lease.
  if (broker.patienceMs === undefined) return { verdict: "alive", nextMs: expiresMs };
  // Once others lead in its place, only its coordinators may be left to move.
  const leastMs = broker.stopping ? coordinatesUntilMs(broker.patienceMs, signs) : signs.slowUntilMs;
  const suspectMs = Math.max(facts.nowMs + silentForMs(broker.patienceMs, signs, facts), leastMs);
  if (suspectMs > facts.nowMs) return { verdict: "alive", nextMs: Math.min(suspectMs, expiresMs) };
  return { verdict: "suspect", nextMs: Math.min(facts.nowMs + (signs.isUnheard ? 0 : broker.patienceMs), expiresMs) };
}

/** Until then an unheard broker may rely on a response of an earlier controller, and so keeps its coordinators. */
export function coordinatesUntilMs(patienceMs: number, { renewedUntilMs }: Signs): number {
  return renewedUntilMs + patienceMs;
}

/** How much longer it may be silent before it is a suspect; 0 or less: it is one. */
export function silentForMs(patienceMs: number, signs: Signs, facts: Facts): number {
  const silentMs = facts.nowMs - Math.max(signs.heardMs, facts.awakeMs);
  const { voteMs } = facts;
  if (signs.isUnheard) {
    // Its voter has to stand for both signs, and its silence before the election counts.
    const neededMs = Math.min(2 * voteMs, Math.max(voteMs, patienceMs));
    return Math.max(FIRST_HEARTBEAT_MS - silentMs, neededMs - (facts.voteSilentMs() ?? -Infinity));
  }
  const crowdedMs = facts.nowMs < signs.crowdedUntilMs ? crowdedPatienceMs(facts) : 0;
  const leftMs = Math.max(patienceMs, crowdedMs) - silentMs;
  if (leftMs > 0) return leftMs;
  const voteSilentMs = facts.voteSilentMs();
  return voteSilentMs === null ? patienceMs * NO_VOTER_FACTOR - silentMs : voteMs - Math.min(voteSilentMs, silentMs);
}

// A broker may be silent for a while before others lead in its place. Its lease would keep its leaders for seconds; an
// overdue heartbeat shows sooner that its process is frozen or cut off. The broker assumes a shorter time, by its own
// clock: once it cannot be sure that it leads, it asks before it returns what another leader may know better.

/** A heartbeat is overdue by so much of the time between two, and by so many ms at least. */
const OVERDUE = { share: 0.4, leastMs: 200 };
/** The share of that time on which the broker relies. The rest is for clocks that drift apart. */
const SURE = 0.85;

/** What a broker registers with; null where its lease ends before it would count. */
export function patienceMs({
  heartbeatMs,
  leaseMs,
}: {
  readonly heartbeatMs: number;
  readonly leaseMs: number;
}): number | null {
  const ms = Math.round(heartbeatMs + Math.max(OVERDUE.leastMs, OVERDUE.share * heartbeatMs));
  return ms < leaseMs ? ms : null;
}

/** For so long after it has sent a heartbeat that got a response, no other broker leads what it leads. */
export function undisputedMs(patience: number | null, leaseMs: number): number {
  return patience === null ? leaseMs : patience * SURE;
}
