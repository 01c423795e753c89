/**
 * Schedules one Disk's asynchronous I/O in the thread pool. Concurrency is limited except for the Raft log, and a
 * halted World starts no work. Operations are counted, so that the directory lock is released only after all have
 * finished.
 */
import { diskFault } from "./file-error-mapping.js";
import { never } from "../../world/halt-guard.js";
import { PendingCalls } from "../../world/disk.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { loopTime } from "../process/loop-time.js";
import { dataGate, type PoolWork } from "../threads/thread-pool-limiter.js";

export type SyncClass = "raft" | "data";

/**
 * "space" queries do not reach the device, so their completion does not prove that the disk works. "bounded" work, like
 * an fsync, is quick on a healthy disk. "other" work, such as removing a tree, may take arbitrarily long.
 */
export type DiskWork = PoolWork | "space" | "bounded";

export class IoScheduler {
  readonly silence = new PendingCalls(() => loopTime.responsiveMs());
  /** Number of syncs. */
  syncs = 0;
  #running = 0;
  #onIdle: (() => void)[] = [];

  constructor(
    private readonly life: HostLifetime,
    private readonly syncClass: SyncClass,
  ) {}

  /** @param after runs when the work has ended, even if the World has halted meanwhile */
  run<T>(kind: DiskWork, path: string, work: () => Promise<T>, after: () => void = () => undefined): Promise<T> {
    if (this.life.halted) return never();
    this.#running++;
    if (kind === "sync") this.syncs++;
    const silence = kind === "space" ? null : this.silence;
    silence?.asked();
    const gate = this.syncClass === "raft" ? null : dataGate;
    const pooled = kind === "sync" ? kind : "other";
    let unwatch: (() => void) | null = null;
    // One promise, and no async function: each produce request waits for this three times.
    return new Promise((resolve, reject) => {
      const end = <Value>(settle: (value: Value) => void, value: Value) => {
        gate?.leave(pooled);
        this.#running--;
        unwatch?.();
        silence?.completed();
        try {
          after();
          this.#settle();
          if (!this.life.halted) settle(value);
        } catch (error) {
          if (!this.life.halted) reject(diskFault(error, path));
        }
      };
      const begin = () => {
        if (kind === "sync" || kind === "bounded") unwatch = this.silence.watch();
        void this.#whileAlive(work).then(
          (value) => end(resolve, value),
          (error: unknown) => end(reject, diskFault(error, path)),
        );
      };
      if (gate === null) begin();
      else gate.enter(pooled, begin);
    });
  }

  /** Checked again after waiting for a thread. This rejection is never seen, since a halted World settles nothing. */
  #whileAlive<T>(work: () => Promise<T>): Promise<T> {
    try {
      this.life.check();
      return work();
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  /** Calls back immediately if idle, or else when all work in flight has ended. */
  whenIdle(fn: () => void): void {
    this.#onIdle.push(fn);
    this.#settle();
  }

  #settle(): void {
    if (this.#running > 0 || this.#onIdle.length === 0) return;
    const waiting = this.#onIdle;
    this.#onIdle = [];
    for (const fn of waiting) fn();
  }
}
