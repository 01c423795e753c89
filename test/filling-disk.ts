/**
 * A disk that is full from a chosen call onward. It models the worst case, as on a copy-on-write file system: even
 * renames, removals and in-place writes fail.
 */
import { override } from "../src/platform/base/method-override-proxy.js";
import { DiskFault, type DiskFile } from "../src/platform/world/disk.js";
import { retryWhileExhausted } from "../src/platform/world/full-disk.js";
import type { World } from "../src/platform/world/world.js";

export class FillingDisk {
  /** The number of calls so far that may need disk space. */
  calls = 0;
  isFull = false;
  /** The first call that found the disk full, for failure messages. */
  struck: string | null = null;

  constructor(readonly fullAt = Infinity) {}

  /** @param options.removes whether removals succeed while the disk is full */
  around(world: World, { removes } = { removes: true }): World {
    const { disk } = world;
    const checked = async (what: string, path: string, call: () => Promise<void>) => {
      this.#admit(what, path);
      await call();
    };
    return override(world, {
      disk: override(disk, {
        open: (path, options) => {
          if (options?.create === true) this.#admit("create", path);
          return this.#file(disk.open(path, options));
        },
        makeDirectory: (path) => checked("make", path, () => disk.makeDirectory(path)),
        rename: (from, to) => checked("rename", from, () => disk.rename(from, to)),
        unlink: (path) => (removes ? disk.unlink(path) : checked("unlink", path, () => disk.unlink(path))),
        freeBytes: async (path) => (this.isFull ? 0 : disk.freeBytes(path)),
        space: async (path) => ({ freeBytes: this.isFull ? 0 : await disk.freeBytes(path), totalBytes: 2 ** 30 }),
      }),
    });
  }

  #file(file: DiskFile): DiskFile {
    return override(file, {
      writeAt: (position, parts) => {
        const bytes = Buffer.concat(parts);
        const isLastOfIt = this.calls + 1 === this.fullAt && position >= file.size();
        if (isLastOfIt) file.writeAt(position, [bytes.subarray(0, Math.floor(bytes.length * 0.6))]);
        this.#admit("write", file.path);
        file.writeAt(position, [bytes]);
      },
    });
  }

  #admit(what: string, path: string): void {
    if (++this.calls === this.fullAt) {
      this.isFull = true;
      this.struck = `call ${this.calls}, ${what} ${path}`;
    }
    if (this.isFull) throw new DiskFault("full", path, "ENOSPC");
  }
}

/**
 * A process that runs out of file descriptors from a chosen `open` onward. As on a real node, asynchronous calls wait
 * for a free descriptor.
 */
export class CrowdedDisk extends FillingDisk {
  override around(world: World): World {
    const { disk, clock } = world;
    const retryCrowded = <T>(step: () => Promise<T>) => retryWhileExhausted(clock, step, () => true);
    const admit = (path: string) => {
      if (++this.calls === this.fullAt) {
        this.isFull = true;
        this.struck = `call ${this.calls}, open ${path}`;
      }
      if (this.isFull) throw new DiskFault("crowded", path, "EMFILE");
    };
    return override(world, {
      disk: override(disk, {
        openFilesMax: 2, // A low limit forces files to be reopened often.
        retryCrowded,
        open: (path, options) => (admit(path), disk.open(path, options)),
        syncDirectory: (path) => retryCrowded(() => (admit(path), disk.syncDirectory(path))),
      }),
    });
  }
}

/**
 * The calls at which a test injects the fault: all of them with FULL_DISK=all, otherwise every `step`th call starting
 * at `first`.
 */
export function strikes(calls: number, first: number, step: number): readonly number[] {
  const all = Array.from({ length: calls }, (_, i) => i + 1);
  return process.env["FULL_DISK"] === "all" ? all : all.filter((at) => at % step === first % step);
}
