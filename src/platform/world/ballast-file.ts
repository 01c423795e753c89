/**
 * Reserves disk space for essential writes, because any process may fill the disk. The ballast is a filler file that is
 * truncated when a small write runs out of space, and refilled when space is available again.
 */
import { DiskFault, isFull, type Disk, type DiskFile } from "./disk.js";

export const BALLAST = ".ballast";
/** Space is released in small pieces, because the process that filled the disk would consume any surplus. */
const PIECES = 64;
const BLOCK_BYTES = 4096;

export class BallastFile {
  wantedBytes: number;
  readonly #path: string;
  #bytes = 0;

  constructor(
    readonly disk: Disk,
    directory: string,
    { name, bytes } = { name: BALLAST, bytes: disk.ballastBytes ?? 0 },
  ) {
    this.wantedBytes = bytes;
    this.#path = `${directory}/${name}`;
    if (this.wantedBytes > 0) this.#try(() => this.#use(this.#path, false, (file) => (this.#bytes = file.size())));
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isWhole(): boolean {
    return this.#bytes >= this.wantedBytes;
  }

  /** Releases one piece. @returns false if nothing is left, or the file cannot be truncated now */
  givePiece(): boolean {
    if (this.#bytes === 0) return false;
    const rest = Math.max(0, this.#bytes - Math.ceil(this.wantedBytes / PIECES));
    const isGiven = this.#try(() => this.#use(this.#path, false, (file) => file.truncate(rest)));
    if (isGiven) this.#bytes = rest;
    return isGiven;
  }

  /**
   * Refills completely or not at all, and only if spare space remains, so that it does not consume a piece that another
   * ballast has just released.
   * @returns whether the ballast is full
   */
  refill(freeBytes: number): boolean {
    const missing = this.wantedBytes - this.#bytes;
    if (missing <= 0 || freeBytes < missing + this.#spareBytes) return this.isWhole;
    const grow = (file: DiskFile) => {
      const from = Math.min(this.#bytes, file.size());
      try {
        file.writeAt(from, [noise(this.wantedBytes - from, this.wantedBytes)]);
        this.#bytes = this.wantedBytes;
      } finally {
        if (!this.isWhole) file.truncate(from);
      }
    };
    return this.#try(() => this.#use(this.#path, true, grow));
  }

  /** Enlarges a full ballast. @returns false if its size is unchanged */
  grow(bytes: number, freeBytes: number): boolean {
    if (!this.isWhole) return false;
    this.wantedBytes += bytes;
    if (this.refill(freeBytes)) return true;
    this.wantedBytes -= bytes;
    return false;
  }

  /** Tests whether a new file can be written in this directory. The free byte count ignores quotas and inodes. */
  async probe(freeBytes: number): Promise<boolean> {
    if (freeBytes < this.#spareBytes) return false;
    const path = `${this.#path}.tmp`;
    const fits = this.#try(() => this.#use(path, true, (file) => file.writeAt(0, [noise(this.#spareBytes / 2)])));
    await this.disk.unlink(path).catch((error: unknown) => {
      if (!isFull(error)) throw error;
    });
    return fits;
  }

  get #spareBytes(): number {
    return Math.max(BLOCK_BYTES, this.wantedBytes / 2);
  }

  #use(path: string, create: boolean, act: (file: DiskFile) => unknown): void {
    const file = this.disk.open(path, { create });
    try {
      act(file);
    } finally {
      file.close();
    }
  }

  /** Tolerates a missing file, which an operator may have deleted to free space. */
  #try(act: () => void): boolean {
    try {
      act();
      return true;
    } catch (error) {
      if (!(error instanceof DiskFault) || error.code === "failed") throw error;
      if (error.code === "missing" && error.path === this.#path) this.#bytes = 0;
      return false;
    }
  }
}

/** Pseudorandom data, because zeros would reserve no space on a compressing file system. */
function noise(bytes: number, seed = bytes): Uint8Array {
  const words = new Int32Array(Math.ceil(bytes / 4));
  for (let i = 0, x = seed | 1; i < words.length; i++) {
    x ^= x << 13;
    x ^= x >>> 17;
    words[i] = x ^= x << 5;
  }
  return new Uint8Array(words.buffer, 0, Math.floor(bytes));
}
