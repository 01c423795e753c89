/**
 * Writes a compacted segment and its indexes to `.cleaned` files, which recovery deletes. It writes in small pieces and
 * yields after each, because the same thread serves clients.
 */
import { readBatchHeader } from "../../../protocol/records/batch.js";
import { DiskFault, isFull, type DiskFile } from "../../../platform/world/disk.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import type { DiskSpaceMonitor } from "../directory/disk-space-monitor.js";
import type { DerivedFiles } from "../files/derived-files.js";
import { SEGMENT_KINDS, segmentName, SWAP_END } from "../files/file-names.js";
import { writeSmallFile, writeTail } from "../files/small-files.js";
import { PacedJob } from "../pace/background-io-pacer.js";
import type { AbortedTransaction } from "../producers/aborted-transaction-index-format.js";
import { Segment } from "../segment.js";
import { hasSpaceToCompact } from "./compaction-disk-space.js";
import { PassEnded } from "./types.js";

const WRITE_BYTES = 256 * 1024;
/** The segment is synced in steps of at most this size, because one large fsync would delay producers' fsyncs. */
const UNSYNCED_MAX_BYTES = 16 * 1024 * 1024;
const POSITION_MAX = 0x7fffffff;

/**
 * Checks that there is enough disk space to continue.
 * @param bytes the size of the new segment so far
 * @throws PassEnded
 */
export async function checkSpace(space: DiskSpaceMonitor, bytes: number): Promise<void> {
  const hasSpace = () => !space.isFull && hasSpaceToCompact(space, bytes);
  // A write during the last measurement may have been counted twice, and a failed pass is not retried for minutes.
  if (!hasSpace()) await space.measure();
  if (!hasSpace()) throw new PassEnded("full", "not enough disk space to write the compacted segment");
}

export class CleanedSegment {
  /** Collects the indexes. The log later gets a separate `Segment` that uses the final file name. */
  readonly segment: Segment;
  /** The suffixes of the index files that `finish` has written. */
  readonly indexKinds: string[] = [];
  readonly #file: DiskFile;
  readonly #job: PacedJob;
  #unsynced = 0;
  #closed = false;

  constructor(
    readonly services: DirectoryServices,
    readonly files: DerivedFiles,
    readonly base: number,
    readonly indexIntervalBytes: number,
  ) {
    const { pacer } = services;
    this.#job = new PacedJob(pacer, "compaction", () => pacer.appendedBytes);
    const path = this.#path("log");
    this.#file = services.disk.open(path, { create: true });
    if (this.#file.size() > 0) this.#file.truncate(0);
    this.segment = new Segment(base, services.files.existing(path, 0), { next: base, bytes: 0 });
  }

  async write(batches: Uint8Array): Promise<void> {
    for (let from = 0; from < batches.length;) {
      let to = from;
      while (to < batches.length && to - from < WRITE_BYTES) {
        const header = readBatchHeader(batches, to);
        this.segment.accept(header, this.indexIntervalBytes);
        to += header.bytes;
      }
      if (this.segment.bytes > POSITION_MAX)
        throw new PassEnded(
          "large batch",
          `the compacted segment with base offset ${this.base} would exceed 2 GiB`,
          this.base,
        );
      await this.#append(batches.subarray(from, to));
      from = to;
    }
  }

  async #append(batches: Uint8Array): Promise<void> {
    const end = this.segment.bytes;
    for (let at = 0; at < batches.length; at += WRITE_BYTES) {
      const piece = batches.subarray(at, at + WRITE_BYTES);
      const { diskSpace } = this.services;
      const position = end - batches.length + at;
      await checkSpace(diskSpace, position);
      this.#file.writeAt(position, [piece]);
      diskSpace.take(piece.length);
      diskSpace.written(piece.length);
      await this.services.world.clock.yield();
    }
    this.#unsynced += batches.length;
    if (this.#unsynced >= Math.min(UNSYNCED_MAX_BYTES, this.#job.stepBytes))
      await this.#job.step(this.#unsynced, () => this.#sync(this.#file.path, this.#file.sync()));
  }

  /** Makes the segment and its indexes durable, still under their `.cleaned` names. */
  async finish(): Promise<void> {
    const indexes = this.segment.seal();
    await this.#sync(this.#file.path, this.#file.sync());
    await this.#writeSynced("index", indexes.offsets.encode());
    await this.#writeSynced("timeindex", indexes.times.encode());
    await this.#writeSynced(SWAP_END, Buffer.from(String(this.segment.next)));
    this.indexKinds.push("index", "timeindex");
    const { aborted } = this.segment;
    if (aborted === null) return;
    this.indexKinds.push("txnindex", "txnsum");
    await this.#syncFile("txnindex");
    await this.#writeSynced("txnsum", aborted.checksum);
    aborted.isDirty = false;
  }

  /** Adds entries to the transaction index, in the order of their markers. */
  addAborted(entries: readonly AbortedTransaction[]): void {
    if (entries.length === 0) return;
    const { disk, indexes } = this.services;
    for (const entry of entries) indexes.addAborted(this.segment, entry);
    try {
      this.segment.aborted?.save((position, bytes) => writeTail(disk, this.#path("txnindex"), position, bytes));
    } catch (error) {
      indexes.forget(this.segment);
      throw error;
    }
  }

  async #writeSynced(kind: string, bytes: Uint8Array): Promise<void> {
    writeSmallFile(this.services.disk, this.#path(kind), bytes);
    await this.#syncFile(kind);
  }

  async #syncFile(kind: string): Promise<void> {
    const { disk } = this.services;
    // Opened outside `#sync`: the file is missing if the directory was just renamed, which is not a sync failure.
    const file = disk.open(this.#path(kind));
    const synced = file.sync();
    file.close(); // immediately, because Windows cannot rename a directory with open files
    await this.#sync(file.path, synced);
  }

  /** A full disk ends the pass. Any other sync failure takes the log directory offline. */
  async #sync(path: string, synced: Promise<void>): Promise<void> {
    this.#unsynced = 0;
    try {
      await synced;
    } catch (error) {
      // This is safe because the file will be deleted, so nothing depends on the sync.
      if (error instanceof DiskFault && isFull(error.cause)) throw error.cause;
      if (error instanceof DiskFault && error.code === "closed") throw error;
      this.services.syncFailed(path, error);
      await new Promise<never>(() => undefined);
    }
  }

  close(): void {
    if (!this.#closed) this.#file.close();
    this.#closed = true;
  }

  async discard(): Promise<void> {
    this.close();
    await this.services.reclaimer.remove(this.#path("log"), async () => {
      for (const kind of [...SEGMENT_KINDS, SWAP_END]) await this.services.disk.unlink(this.#path(kind));
    });
  }

  #path(kind: string): string {
    return this.files.path(`${segmentName(this.base, kind)}.cleaned`);
  }
}
