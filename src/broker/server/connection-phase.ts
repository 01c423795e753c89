/** The phases of a connection. It can skip phases, but never returns to an earlier one. */
export const PHASES = {
  open: 0,
  /** A framing error occurred. Earlier requests still run and get their responses, and then the connection closes. */
  unreadable: 1,
  /** A request was rejected, or the broker closes. No later request starts, but earlier ones get their responses. */
  rejecting: 2,
  /** The connection waits briefly for its responses to be sent. */
  lingering: 3,
  closed: 4,
} as const;
export type ConnectionPhase = keyof typeof PHASES;

/**
 * The client's side of the connection. A half-closed client still gets its responses. After a reset, the connection
 * closes once the acks=0 requests that had arrived have begun.
 */
export type ClientSide = "sending" | "half-closed" | "reset";

export function laterPhase(a: ConnectionPhase, b: ConnectionPhase): ConnectionPhase {
  return PHASES[a] > PHASES[b] ? a : b;
}
