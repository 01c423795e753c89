/** Runs the work on each partition in order, one piece at a time. Lanes go by topic id and folders by topic name, so it also tracks which folders are being left. */
import type { World } from "../../platform/world/world.js";

/** What it takes to begin opening or deleting a log. */
const LOG_STEPS = 200;
/** The partitions of a small topic open together: if only some are ready, kafkajs sends its whole request again. */
const UNPACED_MAX = 50;

export class Lanes {
  #paced: Promise<void> = Promise.resolve();
  /** By `topic id/partition`. */
  readonly #lanes = new Map<string, Promise<void>>();
  /** By folder: resolves when the replica that used it last has left it. */
  readonly #leaving = new Map<string, Promise<void>>();

  constructor(readonly world: World) {}

  has(key: string): boolean {
    return this.#lanes.has(key);
  }

  /** Lets lanes continue in slices, since one change of the metadata can start thousands. */
  pace(): Promise<void> {
    if (this.#lanes.size <= UNPACED_MAX) return Promise.resolve();
    const slice = this.world.slices.task("opening and deleting logs");
    return (this.#paced = this.#paced.then(() => (slice.isOver(LOG_STEPS) ? slice.next() : undefined)));
  }

  async settled(): Promise<void> {
    await Promise.all(this.#lanes.values());
  }

  run(key: string, work: () => Promise<void>): Promise<void> {
    const next = (this.#lanes.get(key) ?? Promise.resolve()).then(work).then(() => {
      if (this.#lanes.get(key) === next) this.#lanes.delete(key);
    });
    this.#lanes.set(key, next);
    this.world.own(next, `partition ${key}`);
    return next;
  }

  /** Runs work after which the replica has left its folder. */
  leave(key: string, topic: string, work: () => Promise<void>): void {
    const name = `${topic}-${key.slice(key.lastIndexOf("/") + 1)}`;
    // An earlier topic of this name may still be leaving, if this one never got to open the directory.
    const gone: Promise<void> = Promise.all([this.#leaving.get(name), this.run(key, work)]).then(() => {
      if (this.#leaving.get(name) === gone) this.#leaving.delete(name);
    });
    this.#leaving.set(name, gone);
    this.world.own(gone, `leaving ${name}`);
  }

  /** Resolves when the folder is free: a deleted topic of the same name may still use it. */
  async left(topic: string, partition: number): Promise<void> {
    await this.#leaving.get(`${topic}-${partition}`);
  }
}
