/**
 * The clocks that expire records, transactions and group members. In production they are the World's clock. A test can
 * advance them by days or freeze them, while node heartbeats, retries and timeouts follow the World's clock.
 */
import type { Clock } from "./clock.js";

export interface Expiry {
  /** Sessions of group members, and rebalances. */
  readonly sessions: Pick<Clock, "nowMs" | "after">;
  /** Timers between expiration checks. They may fire early. */
  readonly checks: Pick<Clock, "after" | "sleep">;
  /** The wall clock time from which a record's age is measured, given its timestamp and append time. */
  recordTimeMs(timestampMs: number, appendedMs: number): number;
}

const asStamped = (timestampMs: number): number => timestampMs;

export function expiryOf({ clock, expiry }: { readonly clock: Clock; readonly expiry?: Expiry }): Expiry {
  return expiry ?? { sessions: clock, checks: clock, recordTimeMs: asStamped };
}
