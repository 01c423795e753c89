/**
 * Room of its own for what a node cannot do without, on a disk that anybody may fill to the last byte: a file of no meaning, which is shortened
 * when a small write finds no room, and made whole when there is room again.
 */
import { DiskFault, isFull, type Disk, type DiskFile } from "./disk.js";

export const BALLAST = ".ballast";
/** It is given up piece by piece, since whoever has filled the disk takes what is left over. */
const PIECES = 64;
const BLOCK_BYTES = 4096;

export class Ballast {
  wantedBytes: number;
  readonly #path: string;
  #bytes = 0;

  constructor(
    readonly disk: Disk,
    folder: string,
    { name, bytes } = { name: BALLAST, bytes: disk.ballastBytes ?? 0 },
  ) {
    this.wantedBytes = bytes;
    this.#path = `${folder}/${name}`;
    if (this.wantedBytes > 0) this.#try(() => this.#use(this.#path, false, (file) => (this.#bytes = file.size())));
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isWhole(): boolean {
    return this.#bytes >= this.wantedBytes;
  }

  /** @returns false if nothing is left, or it cannot be shortened now */
  givePiece(): boolean {
    if (this.#bytes === 0) return false;
    const rest = Math.max(0, this.#bytes - Math.ceil(this.wantedBytes / PIECES));
    const isGiven = this.#try(() => this.#use(this.#path, false, (file) => file.truncate(rest)));
    if (isGiven) this.#bytes = rest;
    return isGiven;
  }

  /** All or nothing, and only if room remains: it must not take the piece that another ballast has just given. @returns whether it is whole */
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

  /** Raises the size of a whole ballast. @returns false if its size is unchanged */
  grow(bytes: number, freeBytes: number): boolean {
    if (!this.isWhole) return false;
    this.wantedBytes += bytes;
    if (this.refill(freeBytes)) return true;
    this.wantedBytes -= bytes;
    return false;
  }

  /** Whether a new file can be written beside it. Only trying tells: free bytes say nothing of quotas and inodes. */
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

  /** An operator in need of room may well have removed the file. */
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

/** Zeros would take no room on a file system that compresses. */
function noise(bytes: number, seed = bytes): Uint8Array {
  const words = new Int32Array(Math.ceil(bytes / 4));
  for (let i = 0, x = seed | 1; i < words.length; i++) {
    x ^= x << 13;
    x ^= x >>> 17;
    words[i] = x ^= x << 5;
  }
  return new Uint8Array(words.buffer, 0, Math.floor(bytes));
}
