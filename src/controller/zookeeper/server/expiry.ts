/**
 * Decides on the leader which sessions have expired. Time is counted in ticks of the running leader, as in ZooKeeper: a session ends one tick after its timeout at the latest, and
 * a leader that was frozen does not expire the sessions of its clients.
 */
import type { Session } from "./sessions.js";

interface Lease {
  readonly ticks: number;
  /** The tick at which it expires. */
  expiresAt: number;
}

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
