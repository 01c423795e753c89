/**
 * Prepares the resume points of followers that must skip records. That may read a whole segment, so it runs in the
 * background, one log at a time, and delays no other partition of a fetch. The follower asks again meanwhile.
 */
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import { AwaitsRepair, LogError } from "../../log/partition-log.js";
import { encodeResumePoint } from "../../log/resume-point.js";
import type { LogDirectories } from "../log-directories.js";
import type { Replica, Role } from "../replica.js";

/** No further point is prepared while this many bytes wait for their followers. */
const READY_MAX_BYTES = 16 * 1024 * 1024;
/** A point is discarded if no follower has asked for it in this time. */
const READY_MAX_MS = 10_000;

interface Wanted {
  /** The replica's role at the time of the request. A different object means that the leader epoch changed. */
  readonly role: Role;
  readonly offset: number;
  readonly mayReplay: boolean;
}

interface Ready extends Wanted {
  readonly bytes: Uint8Array;
  readonly expiry: Timer;
}

export class ResumePointQueue {
  /** In order of arrival. The first is being prepared. */
  readonly #wanted = new Map<Replica, Wanted>();
  readonly #ready = new Map<Replica, Ready>();
  #readyBytes = 0;
  #isRunning = false;

  constructor(
    readonly world: World,
    readonly directories: Pick<LogDirectories, "attend">,
  ) {}

  /**
   * @param oldest the lowest offset that is good enough, because `offset` may advance between any two fetches
   * @returns the encoded point, or null if it is not ready yet
   */
  take(replica: Replica, offset: number, oldest = offset): Uint8Array | null {
    const { role } = replica;
    const ready = this.#ready.get(replica);
    const isOwn = ready?.role === role;
    const bytes = isOwn && oldest <= ready.offset && ready.offset <= offset ? ready.bytes : null;
    // If the log start has passed the last point, it might also pass each further replay.
    if (bytes === null && !this.#wanted.has(replica)) this.#wanted.set(replica, { role, offset, mayReplay: !isOwn });
    this.#discard(replica);
    return bytes;
  }

  #discard(replica: Replica): void {
    const ready = this.#ready.get(replica);
    ready?.expiry.cancel();
    this.#ready.delete(replica);
    this.#readyBytes -= ready?.bytes.length ?? 0;
    if (!this.#isRunning && this.#wanted.size > 0) this.world.own(this.#run(), "preparing resume points");
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    for (const [replica, wanted] of this.#wanted) {
      if (this.#readyBytes >= READY_MAX_BYTES) break;
      if (replica.role === wanted.role) await this.#prepare(replica, wanted);
      this.#wanted.delete(replica);
    }
    this.#isRunning = false;
  }

  async #prepare(replica: Replica, wanted: Wanted): Promise<void> {
    try {
      const point = await this.directories.attend(replica.log, replica.log.resumePoint(wanted.offset, wanted));
      if (point === null) return;
      const bytes = encodeResumePoint(point);
      const expiry = this.world.clock.after(READY_MAX_MS, () => this.#discard(replica));
      this.#ready.set(replica, { ...wanted, bytes, expiry });
      this.#readyBytes += bytes.length;
    } catch (error) {
      if (!(error instanceof AwaitsRepair || (error instanceof LogError && error.code === "closed"))) throw error;
    }
  }
}
