/** Orders the fdatasyncs of a log directory. Requests of one log merge while they wait; at most one sync of a log is in flight, and at most `parallel` in all. */
import { SlowSyncs } from "../../../platform/world/slow-syncs.js";
import type { World } from "../../../platform/world/world.js";
import type { Pacer } from "../pace/pacer.js";

export interface SyncTarget {
  /** Starts a sync of all that is written; null if nothing is left to sync. Never rejects: a failed sync halts the process. */
  beginSync(): Promise<void> | null;
}

export class SyncScheduler {
  readonly #waiting = new Set<SyncTarget>(); // in order of arrival
  readonly #running = new Set<SyncTarget>();
  readonly #bulk = new WeakSet<SyncTarget>();
  readonly #slow: SlowSyncs;

  constructor(
    readonly world: Pick<World, "own" | "events"> & { readonly clock: Pick<World["clock"], "nowMs"> },
    readonly parallel: number,
    readonly pacer: Pacer | null = null,
  ) {
    this.#slow = new SlowSyncs(world.events);
  }

  get inFlight(): number {
    return this.#running.size;
  }

  /** Syncs `target` once there is room. A request while one waits already adds nothing. */
  request(target: SyncTarget): void {
    this.#waiting.add(target);
    this.#start();
  }

  /** The target's next sync is background I/O: no acknowledgement waits for it. */
  markBulk(target: SyncTarget): void {
    this.#bulk.add(target);
  }

  #start(): void {
    for (const target of this.#waiting) {
      if (this.#running.size >= this.parallel) return;
      if (this.#running.has(target)) continue; // its next sync waits for this one
      this.#waiting.delete(target);
      const work = target.beginSync();
      if (work === null) continue;
      this.#running.add(target);
      this.world.own(this.#finish(target, work), "a log's sync");
    }
  }

  async #finish(target: SyncTarget, work: Promise<void>): Promise<void> {
    const beganMs = this.world.clock.nowMs();
    const isBulk = this.#bulk.delete(target);
    await (isBulk && this.pacer !== null ? this.pacer.during(work) : work);
    const endedMs = this.world.clock.nowMs();
    this.#slow.onSync(beganMs, endedMs);
    if (!isBulk) this.pacer?.onSync(beganMs, endedMs);
    this.#running.delete(target);
    this.#start();
  }
}
