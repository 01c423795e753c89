/**
 * The World of one log directory among several. What would halt the broker cuts this directory off instead: its files are closed, its timers no longer fire, and each call of
 * its Disk throws a DiskFault. So a disk can be unmounted, and nothing is written to the one that takes its place.
 */
import { errorMessage } from "../../../platform/base/realm.js";
import {
  DiskFault,
  spaceOf,
  type Disk,
  type DiskFile,
  type DiskLock,
  type PinnedFile,
} from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";

export class DiskGuard {
  readonly world: World;
  /** Why it was cut off; null while it works. */
  failure: string | null = null;
  readonly #files = new Set<DiskFile>();
  readonly #locks = new Set<DiskLock>();

  /** @param shares how many directories share the limit of open files @param onFailure called once, from within the call that has failed */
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
    for (const lock of this.#locks) lock.release().catch(() => undefined); // it may fail like all else there
    this.onFailure(cause);
  }

  /** Is this error the failure of the disk, or a consequence of it? The directory is cut off then, and the caller goes on without it. */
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

  #call<T>(call: () => T): T {
    if (this.failure !== null) throw new DiskFault("failed", this.path, "the directory is offline");
    try {
      return call();
    } catch (error) {
      if (hasFailed(error)) this.fail(error);
      throw error;
    }
  }

  /** It is cut off at the end of the tick: after a failed sync the log first leaves a marker for the next start, if it still can. */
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

  /** The owner releases a file that does not shrink, so a failed disk can be unmounted. */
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
      readAt: (position, into) => this.#call(() => file.readAt(position, into)),
      read: (position, into) => this.#await(() => file.read(position, into)),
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

/** Of an error that no caller has handled: a file that has vanished, or a sync without room, is the disk's fault too. */
function isBroken(error: unknown): boolean {
  return error instanceof DiskFault && error.code !== "closed" && error.code !== "crowded";
}
