/**
 * Frees the disk space of deleted files in paced steps. Unlinking a large file frees all its blocks in one call, and
 * fsyncs wait while the device discards them.
 *
 *   pin (open) the file ─▶ unlink it ─▶ sync its directory ─▶ queue ─▶ shrink, pause, shrink … ─▶ release
 *
 * Files are unlinked in the same order as without pacing, and only unlinked files are shrunk. Recovery therefore never
 * sees a shortened segment: after a crash, the file system frees the remaining blocks.
 */
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import { DiskFault, type PinnedFile } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { DiskSpaceMonitor } from "../directory/disk-space-monitor.js";
import { STEP_MIN_BYTES } from "./background-io-pacing-rules.js";
import { PacedJob, type Pacer } from "./background-io-pacer.js";

/** Each pinned file takes a descriptor. Beyond this limit, files are unlinked without pacing. */
export const PINNED_MAX = 16;
/** Keeps one file queued while another shrinks, so that a backlog is paced as one continuous job. */
const READY_BELOW = 2;

export class DiskSpaceReclaimer {
  /** The unlinked files whose space is not yet free. The first one is being shrunk. */
  readonly #queue: PinnedFile[] = [];
  #pinned = 0;
  #isInterrupted = false;
  /** Resolves when the first file has left the queue. */
  #freeing = Promise.resolve();

  constructor(
    readonly world: Pick<World, "own">,
    readonly space: Pick<DiskSpaceMonitor, "disk" | "writtenBytes">,
    readonly pacer: Pacer,
  ) {}

  /** Waits for queue capacity. Callers that remove many files await this before each one, without holding a lock. */
  async ready(): Promise<void> {
    while (this.#queue.length >= READY_BELOW) await this.#freeing;
  }

  /** Resolves when the space of all removed files is free. */
  async drained(): Promise<void> {
    while (this.#queue.length > 0) await this.#freeing;
  }

  /** Unlinks a file without waiting for pacing. @param unlink performs the removal, and is called synchronously */
  remove(path: string, unlink = () => this.space.disk.unlink(path)): Promise<void> {
    const file = this.#pin(path);
    return file === null ? unlink() : this.#removePinned(path, file, unlink);
  }

  /** Removes a `-delete` directory. If a shutdown finds a backlog, the rest is left to the next start. */
  async removeDeleted(directory: string): Promise<void> {
    const { disk } = this.space;
    for (const path of this.pacer.isPacing ? await this.largeFiles(directory) : []) {
      await this.ready();
      const file = this.#pin(path);
      if (file !== null) await this.#removePinned(path, file, () => disk.unlink(path));
    }
    if (!this.#isInterrupted) await disk.removeTree(directory);
  }

  /** Returns the paths of the segments that are too large to free in one step. */
  async largeFiles(directory: string): Promise<readonly string[]> {
    const entries = await this.space.disk.list(directory, (name) => name.includes(".log"));
    return entries.filter(({ bytes }) => bytes > STEP_MIN_BYTES).map(({ name }) => `${directory}/${name}`);
  }

  /** The node is shutting down: all pacing ends. */
  stop(): void {
    this.#isInterrupted ||= this.#pinned > 0;
    this.pacer.stop();
  }

  #pin(path: string): PinnedFile | null {
    const mayPin = this.pacer.isPacing && this.#pinned < PINNED_MAX;
    return mayPin ? (this.space.disk.pin?.(path, STEP_MIN_BYTES) ?? null) : null;
  }

  async #removePinned(path: string, file: PinnedFile, unlink: () => Promise<void>): Promise<void> {
    this.#pinned++;
    try {
      await unlink();
      await this.space.disk.syncDirectory(parentDirectory(path));
    } catch (error) {
      await this.#release(file);
      if (error instanceof DiskFault && error.code === "missing") return; // the log was deleted or moved meanwhile
      throw error;
    }
    if (this.#queue.push(file) === 1) this.world.own(this.#drain(), "freeing the space of deleted files");
  }

  async #drain(): Promise<void> {
    const job = new PacedJob(this.pacer, "deletion", () => this.space.writtenBytes);
    for (let file = this.#queue[0]; file !== undefined; file = this.#queue[0]) {
      let done = (): void => undefined;
      this.#freeing = new Promise((resolve) => (done = resolve));
      await this.#free(file, job);
      this.#queue.shift();
      done();
    }
  }

  async #free(file: PinnedFile, job: PacedJob): Promise<void> {
    let { bytes } = file;
    while (this.pacer.isPacing && bytes > job.stepBytes) {
      // Align the new size, because the file system would otherwise rewrite the partial block.
      const rest = Math.ceil((bytes - job.stepBytes) / STEP_MIN_BYTES) * STEP_MIN_BYTES;
      if (!(await job.step(bytes - rest, () => file.shrink(rest)))) break;
      bytes = rest;
    }
    await job.step(bytes, () => this.#release(file));
  }

  #release(file: PinnedFile): Promise<void> {
    this.#pinned--;
    return file.release();
  }
}
