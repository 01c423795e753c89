/**
 * Handles a full metadata disk. Log and vote writes may use the space reserved by a ballast file, while snapshots are
 * skipped. Once the ballast is used up, writes wait. Raft treats that as a stalled disk, so the member does not lead,
 * vote or acknowledge until space is freed.
 */
import { override } from "../../../platform/base/method-override-proxy.js";
import { BallastFile } from "../../../platform/world/ballast-file.js";
import type { Timer } from "../../../platform/world/clock.js";
import { isExhausted, type DiskFile } from "../../../platform/world/disk.js";
import { retryWhileExhausted, withBallast } from "../../../platform/world/full-disk.js";
import type { World } from "../../../platform/world/world.js";

const REFILL_MS = 1000;
const WAITS_FOR_SPACE = "metadata log disk is full: this controller is waiting for disk space";
const WAITS_FOR_DESCRIPTOR = "too many open files: this controller is waiting for a file descriptor";
const BULK = /\.(snapshot|damaged)\.tmp$/;

/** Both methods retry a step until disk space is available. @throws DiskFault "full" if the node stops first */
export interface FullDiskRetry {
  retryWhileFull<T>(step: () => T | Promise<T>): Promise<T>;
  /** Also closes the files that the step opened before retrying it. No other code may open files concurrently. */
  afresh<T>(step: () => Promise<T>): Promise<T>;
}

/** Never retries. Used by commands that work on the disk of a stopped node. */
export const NO_RETRY: FullDiskRetry = { retryWhileFull: async (step) => step(), afresh: (step) => step() };

export class QuorumDiskSpace implements FullDiskRetry {
  /** A `World` whose disk can use the ballast. All of the quorum's writes go through it. */
  readonly world: World;
  #ballast: BallastFile | null = null;
  #opened: DiskFile[] | null = null;
  #refilling: Timer | null = null;
  #closed = false;

  constructor(
    readonly host: World,
    readonly directory: string,
  ) {
    const disk = withBallast(host.disk, host.clock, {
      ballast: { givePiece: () => this.#ballast?.givePiece() ?? false },
      isBulk: (path) => BULK.test(path),
      onFull: () => this.#refillLater(),
    });
    const open: typeof disk.open = (path, options) => {
      const file = disk.open(path, options);
      this.#opened?.push(file);
      return file;
    };
    this.world = override(host, { disk: override(disk, { open }) });
  }

  /** Creates or refills the ballast file. The directory must already be locked. */
  async keepBallast(): Promise<void> {
    const ballast = (this.#ballast ??= new BallastFile(this.host.disk, this.directory));
    if (ballast.isWhole) return;
    const freeBytes = await this.host.disk.freeBytes(this.directory);
    if (!this.#closed && !ballast.refill(freeBytes)) this.#refillLater();
  }

  async retryWhileFull<T>(step: () => T | Promise<T>): Promise<T> {
    const { clock, logger } = this.host;
    let hasWaited = false;
    const result = await retryWhileExhausted(clock, step, ({ code, message }, first) => {
      if (first) logger.error({ detail: message }, code === "full" ? WAITS_FOR_SPACE : WAITS_FOR_DESCRIPTOR);
      hasWaited ||= code === "full";
      return !this.#closed;
    });
    if (hasWaited) logger.info({ directory: this.directory }, "metadata log disk has free space again");
    return result;
  }

  afresh<T>(step: () => Promise<T>): Promise<T> {
    return this.retryWhileFull(async () => {
      const opened: DiskFile[] = (this.#opened = []);
      try {
        return await step();
      } catch (error) {
        if (isExhausted(error)) for (const file of opened) file.close();
        throw error;
      } finally {
        this.#opened = null;
      }
    });
  }

  /** Stops all waiting for disk space. */
  close(): void {
    this.#closed = true;
    this.#refilling?.cancel();
  }

  #refillLater(): void {
    if (this.#closed || this.#ballast === null) return;
    this.#refilling ??= this.host.clock.after(REFILL_MS, () => {
      this.#refilling = null;
      this.host.own(this.keepBallast(), "making the ballast of the metadata log");
    });
  }
}
