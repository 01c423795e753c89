/**
 * The write-behind buffer of a log's active segment. While the journal makes new bytes durable, the segment's own write
 * and fsync can be deferred. The newest bytes are buffered ("held") in memory, where the journal and all readers can
 * access them, and are later written to the file in one call.
 *
 *   segment   ▒▒▒▒▒▒▒▒▒░░░░░░░░░░░·····      ▒ synced   ░ in the page cache   · held
 */
import { isFull } from "../../../platform/world/disk.js";
import { FULL_RETRY_MS } from "../../../platform/world/full-disk.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { PooledFile } from "../files/file-pool.js";
import type { JournalMember } from "../journal/journal.js";
import type { NextWrite } from "./write-queue.js";

/**
 * The buffer is written out when it reaches the `idle` size. During an fsync of the file, which could block a write,
 * the buffer may grow to the `syncing` size.
 */
const BUFFER_MAX_BYTES = { idle: 256 * 1024, syncing: 1024 * 1024 } as const;

export class WriteBehind {
  /** True while the segment's fsync is running or waiting for disk space. */
  isSyncing = false;
  /** Incremented whenever the log buffers or journals bytes, which the segment then has to sync later. */
  dirtyVersion = 0;
  /** The value of `dirtyVersion` at the start of the segment's last completed fsync. */
  syncedVersion = 0;

  constructor(
    readonly services: DirectoryServices,
    readonly log: JournalMember,
  ) {}

  get isDirty(): boolean {
    return this.syncedVersion < this.dirtyVersion;
  }

  /**
   * Writes out the buffer if it has no capacity for `bytes` more.
   * @returns whether the new bytes can be buffered now
   * @throws DiskFault
   */
  ensureCapacity(file: PooledFile, bytes: number): boolean {
    const reservation = this.services.journal.reservationFor(this.log, bytes);
    if (reservation === null) return false;
    const { heldBytes } = file;
    const maxBytes = BUFFER_MAX_BYTES[this.isSyncing ? "syncing" : "idle"];
    if (heldBytes + bytes <= maxBytes && reservation.fits(heldBytes, heldBytes + bytes)) return true;
    return !this.isSyncing && this.writeHeld(file) && reservation.fits(0, bytes);
  }

  /** Adds a write to the buffer. `ensureCapacity` must have returned true for the write. */
  hold({ segment: { file }, position, parts, bytes }: NextWrite): void {
    const { heldBytes } = file;
    file.hold(position, parts, this.services.buffers);
    this.services.journal.onHeld(this.log, heldBytes, heldBytes + bytes);
    this.services.world.memoryBudget.shares["record-cache"].add(bytes);
    this.dirtyVersion++;
  }

  /**
   * Writes the buffer to the file. A failure other than a full disk takes the log directory offline.
   * @returns false if the disk is full
   */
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

  /**
   * Writes out the buffer and syncs the file. Calls must not overlap, because Linux reports a write error to only one
   * of two concurrent fsyncs.
   */
  async sync(file: PooledFile): Promise<void> {
    this.isSyncing = true;
    while (!this.writeHeld(file)) await this.services.world.clock.sleep(FULL_RETRY_MS);
    const { dirtyVersion } = this;
    await file.sync();
    this.syncedVersion = dirtyVersion;
    this.isSyncing = false;
  }
}
