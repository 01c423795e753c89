/** Deletes files `file.delete.delay.ms` after they left their log, since reads may be in progress; at once while room is short, and at the latest when the directory closes. */
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { Reclaimer } from "../pace/reclaimer.js";
import type { Room } from "./room.js";

/** Unlinking a large file occupies a thread for long, and reads and syncs need the others. */
const RUNNING_MAX = 2;
/** By then the node serves clients, and the removal is paced. */
const LEFTOVER_DELAY_MS = 60_000;

export class DelayedRemovals {
  readonly #turns = new Semaphore(RUNNING_MAX);
  readonly #waiting = new Map<() => Promise<void>, Timer>();
  readonly #running = new Set<Promise<void>>();

  constructor(
    readonly world: World,
    readonly room: Room,
    readonly reclaimer: Reclaimer,
  ) {
    room.onChange(() => {
      if (room.level !== "ample") for (const remove of [...this.#waiting.keys()]) this.#begin(remove);
    });
  }

  get size(): number {
    return this.#waiting.size;
  }

  add(remove: () => Promise<void>, delayMs: number): void {
    const timer = this.world.clock.after(this.room.level === "ample" ? delayMs : 0, () => this.#begin(remove));
    this.#waiting.set(remove, timer);
  }

  /** @param path a `-delete` directory */
  addDirectory(path: string, delayMs: number): void {
    this.add(() => this.reclaimer.removeDeleted(path), delayMs);
  }

  /** Removes a `-delete` directory that the start has found. A large one does not delay the start. */
  async removeLeftover(path: string): Promise<void> {
    const mayWait = this.room.level === "ample" && (await this.reclaimer.largeFiles(path)).length > 0;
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
