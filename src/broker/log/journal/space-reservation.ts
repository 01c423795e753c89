/**
 * Reserves disk space for the bytes in the logs' write-behind buffers. Those bytes may already be acknowledged, and the
 * journal cannot be removed until they are in their segments. They must therefore fit even after another program has
 * filled the disk, so a ballast file occupies as much space as the logs may buffer.
 */
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import { BallastFile } from "../../../platform/world/ballast-file.js";
import { JOURNAL_SPACE } from "../files/file-names.js";
import type { JournalServices } from "./journal-file.js";

/** File systems allocate whole blocks, so each buffer may require one extra block. */
const BLOCK_BYTES = 4096;

export class SpaceReservation {
  /** The file that occupies the reserved space. */
  readonly #ballast: BallastFile;
  /** The disk space that the currently buffered bytes will require. */
  #usedBytes = 0;

  /** Reserves `bytes` of disk space. If that much is not free, no log can buffer writes. */
  constructor(
    readonly services: JournalServices,
    bytes: number,
  ) {
    const { world, diskSpace } = services;
    this.#ballast = new BallastFile(world.disk, diskSpace.path, { name: JOURNAL_SPACE, bytes });
    this.#ballast.refill(diskSpace.freeBytes);
    diskSpace.take(this.#ballast.bytes);
    diskSpace.written(this.#ballast.bytes);
  }

  /** Reserves more disk space, if there is enough. */
  grow(bytes: number): void {
    const { diskSpace } = this.services;
    if (!this.#ballast.grow(bytes, diskSpace.freeBytes)) return;
    diskSpace.take(bytes);
    diskSpace.written(bytes);
  }

  /** Whether the reservation allows a file's buffer to grow from `from` bytes to `to` bytes. */
  fits(from: number, to: number): boolean {
    return this.#usedBytes + diskBytesFor(to) - diskBytesFor(from) <= this.#ballast.bytes && this.#ballast.isWhole;
  }

  count(from: number, to: number): void {
    this.#usedBytes += diskBytesFor(to) - diskBytesFor(from);
  }

  /** Frees part of the reserved space for a write that found the disk full. @returns false if no space is left */
  releaseChunk(): boolean {
    return this.#ballast.givePiece();
  }

  remove(): Promise<void> {
    return unlinkDurably(this.services.disk, `${this.services.diskSpace.path}/${JOURNAL_SPACE}`);
  }
}

const diskBytesFor = (bytes: number): number => (bytes === 0 ? 0 : bytes + BLOCK_BYTES);
