/**
 * Deletes files `file.delete.delay.ms` after their removal from a log, because reads may be in progress. The delay is
 * skipped when disk space is low or the log directory closes.
 */
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { DiskSpaceReclaimer } from "../pace/disk-space-reclaimer.js";
import type { DiskSpaceState } from "./free-space-levels.js";

/** The limit on concurrent removals. Unlinking a large file ties up a pool thread that reads and syncs need. */
const RUNNING_MAX = 2;
/** The delay for large leftovers found at startup. By then, the node serves clients and the removal is paced. */
const LEFTOVER_DELAY_MS = 60_000;

export class DelayedRemovals {
  readonly #turns = new Semaphore(RUNNING_MAX);
  readonly #waiting = new Map<() => Promise<void>, Timer>();
  readonly #running = new Set<Promise<void>>();

  constructor(
    readonly world: World,
    readonly space: DiskSpaceState,
    readonly reclaimer: DiskSpaceReclaimer,
  ) {
    space.onChange(() => {
      if (space.level !== "ample") for (const remove of [...this.#waiting.keys()]) this.#begin(remove);
    });
  }

  get size(): number {
    return this.#waiting.size;
  }

  add(remove: () => Promise<void>, delayMs: number): void {
    const timer = this.world.clock.after(this.space.level === "ample" ? delayMs : 0, () => this.#begin(remove));
    this.#waiting.set(remove, timer);
  }

  /** @param path a `-delete` directory */
  addDirectory(path: string, delayMs: number): void {
    this.add(() => this.reclaimer.removeDeleted(path), delayMs);
  }

  /**
   * Removes a `-delete` directory found at startup. A large one is removed later, so that it does not delay startup.
   */
  async removeLeftover(path: string): Promise<void> {
    const mayWait = this.space.level === "ample" && (await this.reclaimer.largeFiles(path)).length > 0;
    if (mayWait) this.addDirectory(path, LEFTOVER_DELAY_MS);
    else await this.reclaimer.removeDeleted(path);
  }

  /** Removes all waiting files now. */
  async finish(): Promise<void> {
    for (const remove of this.#waiting.keys()) await this.#run(remove);
    await Promise.all(this.#running);
    await this.reclaimer.drained();
  }

  #begin(remove: () => Promise<void>): void {
    this.world.own(this.#run(remove), "removing files");
  }

  #run(remove: () => Promise<void>): Promise<void> {
    this.#waiting.get(remove)?.cancel();
    this.#waiting.delete(remove);
    const running = this.#turns.run(remove).finally(() => this.#running.delete(running));
    this.#running.add(running);
    return running;
  }
}
