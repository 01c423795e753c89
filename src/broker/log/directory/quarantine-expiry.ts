/**
 * Deletes old quarantined files and journals that could not be replayed. They may be last copies, so an operator gets
 * time to inspect them, but they must neither accumulate nor preserve deleted records forever.
 */
import type { Disk } from "../../../platform/world/disk.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import type { World } from "../../../platform/world/world.js";
import { listPartitionDirectories } from "./unrecovered-logs.js";

const DAY_MS = 24 * 60 * 60 * 1000;
const KEPT_MS = 7 * DAY_MS;

const isQuarantined = (name: string): boolean => /\.(damaged|unreplayed)(\.\d+)?$/.test(name);

export class QuarantineExpiry {
  /** The first pass waits too, because a file that recovery has just renamed keeps its modification time. */
  #dueMs: number;
  #running = Promise.resolve();
  #isStopped = false;

  constructor(
    readonly world: World,
    readonly disk: Disk,
    readonly path: string,
  ) {
    this.#dueMs = world.clock.nowMs() + DAY_MS;
  }

  /** Called by the periodic maintenance of every log. Starts at most one pass per day. */
  runIfDue(): void {
    const nowMs = this.world.clock.nowMs();
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + DAY_MS;
    this.#running = this.#running.then(() => unlessExhausted(() => this.#run())).then(() => undefined);
    this.world.own(this.#running, "deleting quarantined files");
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  async #run(): Promise<void> {
    const { disk, world } = this;
    const partitions = await listPartitionDirectories(disk, this.path);
    for (const directory of [this.path, ...partitions.map((name) => `${this.path}/${name}`)]) {
      if (this.#isStopped) return;
      for (const { kind, name, bytes, modifiedMs } of await disk.list(directory, isQuarantined)) {
        if (kind !== "file" || world.clock.wallMs() - modifiedMs < KEPT_MS) continue;
        await disk.unlink(`${directory}/${name}`);
        world.logger.info({ path: `${directory}/${name}`, bytes }, "deleted a quarantined file after seven days");
      }
    }
  }
}
