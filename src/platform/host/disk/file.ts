/**
 * One open file. Appends and tail reads are synchronous calls into the page cache; calls that may wait for a device use
 * the thread pool.
 */
import * as fs from "node:fs";
import { DiskFault, type DiskFile, type FileRegion } from "../../world/disk.js";
import { diskFault } from "./file-error-mapping.js";
import { resetReaders } from "../network/zero-copy-sendfile.js";
import type { IoScheduler } from "./io-scheduler.js";
import { never } from "../../world/halt-guard.js";
import type { HostLifetime } from "../process/host-lifetime.js";
import { loopTime } from "../process/loop-time.js";

const WRITE_MAX_PARTS = 1000; // IOV_MAX is 1024

export class HostFile implements DiskFile {
  readonly #forget: () => void;
  /** Null until needed. */
  #inode: number | null = null;
  #pending = 0; // reads and syncs in flight: they need the descriptor
  #wasPooled = false;
  #state: "open" | "closing" | "closed" = "open";

  constructor(
    private readonly life: HostLifetime,
    private readonly traffic: IoScheduler,
    readonly path: string,
    private readonly fd: number,
  ) {
    this.#forget = life.keep(() => this.#close());
  }

  /** Read from the file each time, since another handle may have appended to it. */
  size(): number {
    this.#check();
    return this.#try(() => fs.fstatSync(this.fd).size);
  }

  writeAt(position: number, parts: readonly Uint8Array[]): void {
    this.#check();
    this.#try(() => {
      let at = position;
      for (let first = 0; first < parts.length; first += WRITE_MAX_PARTS) {
        at += this.#writeSome(
          at,
          parts.length <= WRITE_MAX_PARTS ? parts : parts.slice(first, first + WRITE_MAX_PARTS),
        );
      }
    });
  }

  /**
   * The kernel may write only a part, after a signal or on a nearly full disk: the rest is retried until it succeeds or
   * fails.
   */
  #writeSome(position: number, parts: readonly Uint8Array[]): number {
    const total = parts.reduce((sum, part) => sum + part.length, 0);
    let rest = parts;
    let written = 0;
    while (written < total) {
      const [only] = rest;
      const count =
        rest.length === 1 && only !== undefined
          ? fs.writeSync(this.fd, only, 0, only.length, position + written)
          : fs.writevSync(this.fd, rest, position + written);
      if (count <= 0) throw new Error("the disk accepted no bytes");
      written += count;
      if (written < total) rest = withoutFirst(rest, count);
    }
    return total;
  }

  readAt(position: number, into: Uint8Array): number {
    this.#check();
    return this.#try(() => {
      let filled = 0;
      while (filled < into.length) {
        const count = fs.readSync(this.fd, into, filled, into.length - filled, position + filled);
        if (count === 0) break;
        filled += count;
      }
      return filled;
    });
  }

  read(position: number, into: Uint8Array): Promise<number> {
    return this.#pooled("bounded", async () => {
      let filled = 0;
      while (filled < into.length && !this.life.halted) {
        const count = await readOnce(this.fd, into, filled, position + filled);
        if (count === 0) break;
        filled += count;
      }
      return filled;
    });
  }

  region(position: number, length: number): FileRegion {
    this.#check();
    return { fd: this.fd, inode: this.#inode ?? this.#try(() => this.#inodeNumber()), position, length };
  }

  sync(): Promise<void> {
    return this.#pooled(
      "sync",
      () =>
        new Promise<void>((resolve, reject) =>
          fs.fdatasync(this.fd, (error) => (error === null ? resolve() : reject(error))),
        ),
    );
  }

  truncate(bytes: number): void {
    this.#check();
    this.#try(() => {
      resetReaders(this.#inodeNumber(), bytes);
      fs.ftruncateSync(this.fd, bytes);
    });
  }

  #inodeNumber(): number {
    return (this.#inode ??= fs.fstatSync(this.fd).ino);
  }

  close(): void {
    this.life.check();
    this.#close();
  }

  #close(): void {
    if (this.#state !== "open") return;
    this.#state = "closing";
    this.#forget();
    this.#closeIfIdle();
  }

  #closeIfIdle(): void {
    if (this.#state !== "closing" || this.#pending > 0) return;
    this.#state = "closed";
    // The last close of an unlinked file frees its blocks, which may take seconds. No data depends on the result.
    if (this.#wasPooled && isLargeOrphan(this.fd)) fs.close(this.fd, () => undefined);
    else fs.closeSync(this.fd);
  }

  #pooled<T>(kind: "sync" | "bounded", work: () => Promise<T>): Promise<T> {
    if (this.life.halted) return never();
    if (this.#state !== "open") return Promise.reject(this.#closedFault());
    this.#pending++;
    this.#wasPooled = true;
    return this.traffic.run(kind, this.path, work, () => {
      this.#pending--;
      this.#closeIfIdle();
    });
  }

  #try<T>(act: () => T): T {
    try {
      return loopTime.inDiskCall(act);
    } catch (error) {
      throw diskFault(error, this.path);
    }
  }

  #check(): void {
    this.life.check();
    if (this.#state !== "open") throw this.#closedFault();
  }

  #closedFault(): DiskFault {
    return new DiskFault("closed", this.path, "the file is closed");
  }
}

function isLargeOrphan(fd: number): boolean {
  try {
    const { nlink, size } = fs.fstatSync(fd);
    return nlink === 0 && size > 1024 * 1024;
  } catch {
    return false; // the descriptor of a failed disk still has to be closed
  }
}

function readOnce(fd: number, into: Uint8Array, at: number, position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.read(fd, into, at, into.length - at, position, (error, count) =>
      error === null ? resolve(count) : reject(error),
    );
  });
}

function withoutFirst(parts: readonly Uint8Array[], bytes: number): readonly Uint8Array[] {
  let skip = bytes;
  for (const [i, part] of parts.entries()) {
    if (skip < part.length) return [part.subarray(skip), ...parts.slice(i + 1)];
    skip -= part.length;
  }
  return [];
}
