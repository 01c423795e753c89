/**
 * Wraps the `World` for one of several log directories. A disk error that would halt the broker takes only this
 * directory offline: its files are closed, its timers stop firing, and every `Disk` call throws a `DiskFault`. The disk
 * can then be unmounted, and no stale write reaches its replacement.
 */
import { errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import {
  DiskFault,
  spaceOf,
  type Disk,
  type DiskFile,
  type DiskLock,
  type PinnedFile,
} from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";

export class DiskFailureGuard {
  readonly world: World;
  /** The reason that the directory went offline, or null while it is online. */
  failure: string | null = null;
  readonly #files = new Set<DiskFile>();
  readonly #locks = new Set<DiskLock>();

  /**
   * @param shares the number of directories that share the open file limit
   * @param onFailure called once, synchronously from the failed disk operation
   */
  constructor(
    readonly parent: World,
    readonly path: string,
    shares: number,
    readonly onFailure: (cause: unknown) => void,
  ) {
    const { clock } = parent;
    const guarded = (fn: () => void) => () => this.#run(fn);
    this.world = {
      clock: {
        nowMs: () => clock.nowMs(),
        wallMs: () => clock.wallMs(),
        after: (delayMs, fn) => clock.after(delayMs, guarded(fn)),
        soon: (fn) => clock.soon(guarded(fn)),
        sleep: (delayMs) => clock.sleep(delayMs),
        yield: () => clock.yield(),
      },
      pass: { step: (stage, run) => parent.pass.step(stage, guarded(run)) },
      ...(parent.expiry === undefined ? {} : { expiry: parent.expiry }),
      random: parent.random,
      disk: this.#disk(shares),
      network: parent.network,
      rpc: parent.rpc,
      logger: parent.logger,
      events: parent.events,
      meter: parent.meter,
      memoryBudget: parent.memoryBudget,
      slices: parent.slices,
      offload: (...job) => parent.offload(...job),
      worker: (limits) => parent.worker(limits),
      own: (promise, what) =>
        parent.own(
          promise.catch((error: unknown) => this.#rethrowUnlessOurs(error)),
          what,
        ),
      halt: (reason, cause) => (isBroken(cause) ? this.fail(cause) : parent.halt(reason, cause)),
      get halted() {
        return parent.halted;
      },
    };
  }

  fail(cause: unknown): void {
    if (this.failure !== null) return;
    this.failure = errorMessage(cause);
    for (const file of this.#files) file.close();
    this.#files.clear();
    for (const lock of this.#locks) lock.release().catch(() => undefined); // may fail on a failed disk
    this.onFailure(cause);
  }

  /**
   * Whether the error is a failure of this disk or a consequence of one. If so, the directory is now offline and the
   * caller continues without it.
   */
  absorbs(error: unknown): boolean {
    if (isBroken(error)) this.fail(error);
    return this.failure !== null;
  }

  #rethrowUnlessOurs(error: unknown): void {
    if (!this.absorbs(error)) throw error;
  }

  #run(fn: () => void): void {
    try {
      if (this.failure === null) fn();
    } catch (error) {
      this.#rethrowUnlessOurs(error);
    }
  }

  #ifOnline<T>(used: T): T {
    if (this.failure !== null) throw new DiskFault("failed", this.path, "the directory is offline");
    return used;
  }

  #call<T>(call: () => T): T {
    try {
      return this.#ifOnline(call)();
    } catch (error) {
      if (hasFailed(error)) this.fail(error);
      throw error;
    }
  }

  /**
   * Guards an asynchronous disk call. On failure, the directory goes offline only at the end of the tick, so that the
   * log can first try to write the marker that reports a failed fsync to the next startup.
   */
  async #await<T>(call: () => Promise<T>): Promise<T> {
    try {
      return await this.#call(call);
    } catch (error) {
      if (hasFailed(error)) this.parent.clock.soon(() => this.fail(error));
      throw error;
    }
  }

  #disk(shares: number): Disk {
    const { disk } = this.parent;
    return {
      get silentMs() {
        return disk.silentMs;
      },
      ignoresCase: disk.ignoresCase === true,
      openFilesMax: Math.floor((disk.openFilesMax ?? Infinity) / shares),
      ballastBytes: disk.ballastBytes ?? 0,
      onCrowded: (closeSome) => disk.onCrowded?.(closeSome),
      retryCrowded: (step) => disk.retryCrowded?.(step) ?? step(),
      open: (path, options) => this.#file(this.#call(() => disk.open(path, options))),
      readFile: (path) => this.#await(() => disk.readFile(path)),
      exists: (path) => this.#await(() => disk.exists(path)),
      list: (path, isWanted) => this.#await(() => disk.list(path, isWanted)),
      makeDirectory: (path) => this.#await(() => disk.makeDirectory(path)),
      rename: (from, to) => this.#await(() => disk.rename(from, to)),
      link: (from, to) => this.#await(async () => (await disk.link?.(from, to)) ?? false),
      setModified: (path, modifiedMs) => this.#await(async () => disk.setModified?.(path, modifiedMs)),
      unlink: (path) => this.#await(() => disk.unlink(path)),
      pin: (path, aboveBytes) => (this.failure === null ? this.#pinned(disk.pin?.(path, aboveBytes) ?? null) : null),
      removeTree: (path) => this.#await(() => disk.removeTree(path)),
      syncDirectory: (path) => this.#await(() => disk.syncDirectory(path)),
      lock: async (path) => this.#lock(await this.#await(() => disk.lock(path))),
      freeBytes: (path) => this.#await(() => disk.freeBytes(path)),
      space: (path) => this.#await(() => spaceOf(disk, path)),
      bootId: () => disk.bootId(),
    };
  }

  /** After a disk failure, `shrink` returns false. The owner then closes the file, so the disk can be unmounted. */
  #pinned(file: PinnedFile | null): PinnedFile | null {
    return file && { ...file, shrink: async (bytes) => this.failure === null && file.shrink(bytes) };
  }

  #lock(lock: DiskLock | null): DiskLock | null {
    if (lock === null) return null;
    this.#locks.add(lock);
    return { release: async () => (this.failure === null && this.#locks.delete(lock) ? lock.release() : undefined) };
  }

  #file(file: DiskFile): DiskFile {
    this.#files.add(file);
    return {
      path: file.path,
      size: () => this.#call(() => file.size()),
      writeAt: (position, parts) => this.#call(() => file.writeAt(position, parts)),
      announce: (position, parts) => this.#call(() => file.announce?.(position, parts)),
      // A read error may be a single bad sector (log/files/file-pool.ts). It fails the directory if nothing handles it.
      readAt: (position, into) => this.#ifOnline(file).readAt(position, into),
      read: async (position, into) => this.#ifOnline(file).read(position, into),
      region: (position, length) => this.#call(() => file.region?.(position, length) ?? null),
      sync: () => this.#await(() => file.sync()),
      truncate: (bytes) => this.#call(() => file.truncate(bytes)),
      close: () => void (this.#files.delete(file) && file.close()),
    };
  }
}

function hasFailed(error: unknown): boolean {
  return error instanceof DiskFault && error.code === "failed";
}

/** Whether an unhandled error counts as a disk failure. This includes a missing file and an fsync on a full disk. */
function isBroken(error: unknown): boolean {
  return error instanceof DiskFault && error.code !== "closed" && error.code !== "crowded";
}
