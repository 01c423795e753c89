/**
 * Runs each partition's tasks in a serial queue. Queues are keyed by topic id but partition directories by topic name,
 * so this also tracks which directories are still being vacated.
 */
import type { World } from "../../platform/world/world.js";

/** The estimated cost, in time slice steps, of starting to open or delete a log. */
const LOG_STEPS = 200;
/** Up to this many partitions open without pacing: if only some are ready, kafkajs resends its whole request. */
const UNPACED_MAX = 50;

export interface TaskQueue {
  /** Resolves when the last task has finished. */
  readonly last: Promise<void>;
  /** When the queue ceased to be empty. */
  readonly sinceMs: number;
}

export class PartitionTaskQueues {
  #paced: Promise<void> = Promise.resolve();
  /** The queues that have tasks, by `topic id/partition`. */
  readonly #queues = new Map<string, TaskQueue>();
  /** By partition directory name: resolves when the previous replica has vacated the directory. */
  readonly #leaving = new Map<string, Promise<void>>();

  constructor(readonly world: World) {}

  has(key: string): boolean {
    return this.#queues.has(key);
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  queueOf(key: string): TaskQueue | undefined {
    return this.#queues.get(key);
  }

  /** Spreads the tasks over time slices, because one metadata change can start thousands of them. */
  pace(): Promise<void> {
    if (this.#queues.size <= UNPACED_MAX) return Promise.resolve();
    const slice = this.world.slices.task("opening and deleting logs");
    return (this.#paced = this.#paced.then(() => (slice.isOver(LOG_STEPS) ? slice.next() : undefined)));
  }

  async settled(): Promise<void> {
    await Promise.all([...this.#queues.values()].map(({ last }) => last));
  }

  run(key: string, work: () => Promise<void>): Promise<void> {
    const { last, sinceMs } = this.#queues.get(key) ?? { last: Promise.resolve(), sinceMs: this.world.clock.nowMs() };
    const next = last.then(work).then(() => {
      if (this.#queues.get(key)?.last === next) this.#queues.delete(key);
    });
    this.#queues.set(key, { last: next, sinceMs });
    this.world.own(next, `partition ${key}`);
    return next;
  }

  /** Queues a task that vacates the replica's partition directory. */
  leave(key: string, topic: string, work: () => Promise<void>): void {
    const name = `${topic}-${key.slice(key.lastIndexOf("/") + 1)}`;
    // An earlier topic with this name may still be vacating the directory, if this topic never opened it.
    const gone: Promise<void> = Promise.all([this.#leaving.get(name), this.run(key, work)]).then(() => {
      if (this.#leaving.get(name) === gone) this.#leaving.delete(name);
    });
    this.#leaving.set(name, gone);
    this.world.own(gone, `leaving ${name}`);
  }

  /** Resolves when the partition directory is free. A deleted topic with the same name may still be using it. */
  async left(topic: string, partition: number): Promise<void> {
    await this.#leaving.get(`${topic}-${partition}`);
  }
}
