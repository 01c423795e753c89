/**
 * The time by which records, transactions and members of groups expire. In a process it is the World's clock. A test moves it by days, or holds it still, while the nodes'
 * own heartbeats, retries and deadlines go on by the World's clock.
 */
import type { Clock } from "./clock.js";

export interface Expiry {
  /** Sessions of group members, and rebalances. */
  readonly sessions: Pick<Clock, "nowMs" | "after">;
  /** Intervals between two checks for what has expired. They may end early. */
  readonly checks: Pick<Clock, "after" | "sleep">;
  /** The wall time from which a record ages that has this timestamp, and was appended then. */
  recordTimeMs(timestampMs: number, appendedMs: number): number;
}

const asStamped = (timestampMs: number): number => timestampMs;

export function expiryOf({ clock, expiry }: { readonly clock: Clock; readonly expiry?: Expiry }): Expiry {
  return expiry ?? { sessions: clock, checks: clock, recordTimeMs: asStamped };
}
