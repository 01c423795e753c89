/** Of a replica's moves, most change nothing that a follower is sent: the leader's own sync, or the other follower's fetch. A waiting fetch need not look then. */
import type { Replica, Role } from "../replica.js";

export class FollowerNews {
  #role: Role | null = null;
  #start = -1;
  #writtenEnd = -1;
  #highWatermark = -1;

  /** Whether there is anything since the last call. Each move counts while the ISR is not complete: a look at the waiting fetch may let its follower join. */
  has({ role, log, highWatermark }: Replica): boolean {
    const { start, writtenEnd } = log;
    const isSame =
      role.name === "leader" &&
      role === this.#role &&
      start === this.#start &&
      writtenEnd === this.#writtenEnd &&
      highWatermark === this.#highWatermark &&
      role.view.proposed === null &&
      role.view.isr.length === role.view.replicas.length;
    this.#role = role;
    this.#start = start;
    this.#writtenEnd = writtenEnd;
    this.#highWatermark = highWatermark;
    return !isSame;
  }
}
