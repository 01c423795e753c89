/**
 * Sessions are opened, resumed on another connection and closed by entries of the log, the same on each server. The
 * leader decides when one has expired.
 */

export interface Session {
  readonly id: bigint;
  readonly timeoutMs: number;
  /** A client that knows it may resume the session. */
  readonly password: Uint8Array;
  /**
   * The current connection. Requests of earlier ones are refused, so that none of them takes effect after a reconnect.
   */
  readonly connection: ConnectionKey;
}

/** 53 random bits, drawn by the server that has the connection. */
export type ConnectionKey = number;

/** ZooKeeper grants 2 to 20 ticks, whatever the client asks for. */
export function negotiated(askedMs: number, tickMs: number): number {
  return Math.min(20 * tickMs, Math.max(2 * tickMs, askedMs));
}

interface Lease {
  readonly ticks: number;
  /** The tick at which it expires. */
  expiresAt: number;
}

/**
 * Decides on the leader which sessions have expired. Time is counted in ticks of the running leader, as in ZooKeeper:
 * a session ends one tick after its timeout at the latest, and
 * a leader that was frozen does not expire the sessions of its clients.
 */
export class Expiry {
  readonly #leases = new Map<bigint, Lease>();
  #tick = 0;

  /** @param sessions each gets its full timeout: when it was last active is not known */
  constructor(
    readonly tickMs: number,
    sessions: Iterable<Session>,
  ) {
    for (const session of sessions) this.opened(session);
  }

  /** A new session, or one that resumes, possibly with another timeout. */
  opened({ id, timeoutMs }: Session): void {
    const ticks = Math.ceil(timeoutMs / this.tickMs) + 1; // the current one does not count
    this.#leases.set(id, { ticks, expiresAt: this.#tick + ticks });
  }

  closed(id: bigint): void {
    this.#leases.delete(id);
  }

  touch(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.expiresAt = this.#tick + lease.ticks;
  }

  /** Advances the clock. @returns all expired sessions that are not closed yet */
  tick(): readonly bigint[] {
    this.#tick++;
    const expired: bigint[] = [];
    for (const [id, lease] of this.#leases) if (lease.expiresAt <= this.#tick) expired.push(id);
    return expired;
  }
}
