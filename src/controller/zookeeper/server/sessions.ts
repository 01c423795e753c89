/** Sessions are opened, resumed on another connection and closed by entries of the log, the same on each server. The leader decides when one has expired (expiry.ts). */

export interface Session {
  readonly id: bigint;
  readonly timeoutMs: number;
  /** A client that knows it may resume the session. */
  readonly password: Uint8Array;
  /** The current connection. Requests of earlier ones are refused, so that none of them takes effect after a reconnect. */
  readonly connection: ConnectionKey;
}

/** 53 random bits, drawn by the server that has the connection. */
export type ConnectionKey = number;

/** ZooKeeper grants 2 to 20 ticks, whatever the client asks for. */
export function negotiated(askedMs: number, tickMs: number): number {
  return Math.min(20 * tickMs, Math.max(2 * tickMs, askedMs));
}
