/**
 * What a log's newest segment lacks because the journal has it: a sync, and for the newest bytes also the write. Those are held in memory, where the journal and all
 * readers find them, and go to the file in one piece.
 *
 *   segment   ▒▒▒▒▒▒▒▒▒░░░░░░░░░░░·····      ▒ synced   ░ in the page cache   · held
 */
import { isFull } from "../../../platform/world/disk.js";
import { FULL_RETRY_MS } from "../../../platform/world/full-disk.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { PooledFile } from "../files/file-pool.js";
import type { JournalMember } from "../journal/journal.js";
import type { NextWrite } from "./write-queue.js";

/** Held bytes are written in pieces of this size. While the file is synced, so that a write might have to wait, they may grow to the second. */
const BUFFER_MAX_BYTES = { idle: 256 * 1024, syncing: 1024 * 1024 } as const;

export class WriteBehind {
  /** The file's own sync is in flight, or waits for room. */
  isSyncing = false;
  /** Counts up whenever the log relies on the journal. */
  dirtyVersion = 0;
  /** What `owed` was when the last complete sync of the file began. */
  syncedVersion = 0;

  constructor(
    readonly services: DirectoryServices,
    readonly log: JournalMember,
  ) {}

  get isDirty(): boolean {
    return this.syncedVersion < this.dirtyVersion;
  }

  /** Writes what is held if so many more bytes would not fit. @returns whether they can be held now. @throws DiskFault */
  ensureCapacity(file: PooledFile, bytes: number): boolean {
    const reservation = this.services.journal.reservationFor(this.log, bytes);
    if (reservation === null) return false;
    const { heldBytes } = file;
    const maxBytes = BUFFER_MAX_BYTES[this.isSyncing ? "syncing" : "idle"];
    if (heldBytes + bytes <= maxBytes && reservation.fits(heldBytes, heldBytes + bytes)) return true;
    return !this.isSyncing && this.writeHeld(file) && reservation.fits(0, bytes);
  }

  /** After `makeRoom`. */
  hold({ segment: { file }, position, parts, bytes }: NextWrite): void {
    const { heldBytes } = file;
    file.hold(position, parts, this.services.buffers);
    this.services.journal.onHeld(this.log, heldBytes, heldBytes + bytes);
    this.services.world.memoryBudget.shares["record-cache"].add(bytes);
    this.dirtyVersion++;
  }

  /** @returns false if the disk has no room. Any other failure halts the directory's World. */
  writeHeld(file: PooledFile): boolean {
    const { journal, world } = this.services;
    const { heldBytes } = file;
    while (file.heldBytes > 0) {
      try {
        file.writeHeld();
        journal.onHeldWritten(heldBytes);
        world.memoryBudget.shares["record-cache"].add(-heldBytes);
      } catch (error) {
        if (!isFull(error)) {
          world.halt(`${file.path} could not be written`, error);
          throw error;
        }
        if (!journal.releaseReservedSpace()) return false;
      }
    }
    return true;
  }

  /** One at a time: of two syncs in flight, only one would learn of a failure. */
  async sync(file: PooledFile): Promise<void> {
    this.isSyncing = true;
    while (!this.writeHeld(file)) await this.services.world.clock.sleep(FULL_RETRY_MS);
    const { dirtyVersion } = this;
    await file.sync();
    this.syncedVersion = dirtyVersion;
    this.isSyncing = false;
  }
}
