/**
 * Room on the disk for the bytes that logs hold back from their segments. These may be acknowledged, and the journal cannot end before they are written, so they must
 * fit even after another program has filled the disk: a file keeps as much room as may be held.
 */
import { unlinkDurably } from "../../../platform/world/atomic-file.js";
import { Ballast } from "../../../platform/world/ballast.js";
import { JOURNAL_ROOM } from "../files/file-names.js";
import type { JournalServices } from "./journal-file.js";

/** A file system gives out whole blocks. */
const BLOCK_BYTES = 4096;

export class SpaceReservation {
  readonly #ballast: Ballast;
  #usedBytes = 0;

  /** If the disk has not so many bytes, nothing can be held. */
  constructor(
    readonly services: JournalServices,
    bytes: number,
  ) {
    const { world, diskSpace } = services;
    this.#ballast = new Ballast(world.disk, diskSpace.path, { name: JOURNAL_ROOM, bytes });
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

  /** Whether a file that holds `from` bytes may hold `to`. */
  fits(from: number, to: number): boolean {
    return this.#usedBytes + diskBytesFor(to) - diskBytesFor(from) <= this.#ballast.bytes && this.#ballast.isWhole;
  }

  count(from: number, to: number): void {
    this.#usedBytes += diskBytesFor(to) - diskBytesFor(from);
  }

  /** For a write that has found no room. @returns false if nothing is left */
  releaseChunk(): boolean {
    return this.#ballast.givePiece();
  }

  remove(): Promise<void> {
    return unlinkDurably(this.services.disk, `${this.services.diskSpace.path}/${JOURNAL_ROOM}`);
  }
}

const diskBytesFor = (bytes: number): number => (bytes === 0 ? 0 : bytes + BLOCK_BYTES);

/** @deprecated Use `SpaceReservation`. */
export { SpaceReservation as HeldRoom };
