/**
 * Schedules the fdatasyncs of a log directory. Queued requests for the same log are merged. At most one sync per log is
 * in flight, and at most `parallel` in total.
 */
import { SlowSyncs } from "../../../platform/world/slow-fsync-tracker.js";
import type { World } from "../../../platform/world/world.js";
import type { Pacer } from "../pace/background-io-pacer.js";

export interface SyncTarget {
  /**
   * Starts a sync of all written data, or returns null if there is nothing to sync. Never rejects: a failed sync takes
   * the log directory offline or halts the node.
   */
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

  /** Queues a sync of `target`. Does nothing if one is already queued. */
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
      if (this.#running.has(target)) continue; // wait for the target's running sync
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
