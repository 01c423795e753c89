/**
 * How long a broker may be silent before others lead in its place. Its lease would keep its leaders for seconds; an overdue heartbeat shows sooner that its
 * process is frozen or cut off. The broker goes by less than that, by its own clock: once it cannot be sure any more that it leads, it asks before it reads out
 * what another leader may know better.
 */

/** A heartbeat is overdue by so much of the time between two, and by so many ms at least. */
const OVERDUE = { share: 0.4, leastMs: 200 };
/** Of that patience: what is left is for clocks that do not run alike. */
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
