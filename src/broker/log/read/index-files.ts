/** Searches and saves the offset, time and transaction indexes of a log directory's segments. */
import { Semaphore } from "../../../platform/base/semaphore.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import { isExhausted, type Disk } from "../../../platform/world/disk.js";
import { segmentName } from "../files/file-names.js";
import { syncDerivedFile, writeTail } from "../files/small-files.js";
import type { Segment } from "../segment.js";
import type { IndexPageCache } from "./index-page-cache.js";
import type { IndexSource, PagedIndex } from "./paged-index.js";
import { AbortedIndex } from "./aborted-index.js";
import type { AbortedTransaction } from "../producers/aborted-transaction-index-format.js";

/**
 * A segment's unsaved index entries are written at this size. `tight` applies while the index cache is low on memory.
 */
const UNSAVED_MAX_BYTES = { usual: 32 * 1024, tight: 128 } as const;

export class IndexFiles {
  /** Limits concurrent rebuilds, because each holds a segment's complete indexes in memory. */
  readonly rebuilds = new Semaphore(1);
  /** Limits concurrent timestamp searches, because each holds a scan buffer and a decompressed batch. */
  readonly timeSearches = new Semaphore(4);

  constructor(
    readonly disk: Disk,
    readonly cache: IndexPageCache,
  ) {}

  source(segment: Pick<Segment, "base" | "file">, index: PagedIndex<unknown>): IndexSource {
    return { cache: this.cache, path: () => pathOf(segment, index) };
  }

  /** Frees the memory of a segment that is no longer used. */
  forget(segment: Segment): void {
    this.releaseSparse(segment);
    segment.aborted?.release();
  }

  /** Frees the memory of a segment's offset and time indexes. Call before replacing them. */
  releaseSparse({ offsets, times }: Segment): void {
    offsets.release(this.cache);
    times.release(this.cache);
  }

  /** Appends new entries to the index files and truncates stale ones, without syncing. */
  write(segment: Segment): void {
    // Write the time index first. Startup reads the largest timestamp from it, so it must not lag behind the offset
    // index if the disk fills up.
    for (const index of [segment.times, segment.offsets]) {
      writeTail(this.disk, pathOf(segment, index), index.bytes - index.unsavedBytes, index.encode());
      index.markSaved(this.cache);
    }
  }

  /** Like `write`. @returns false if the disk is full, which leaves the files incomplete or in need of a rebuild */
  tryWrite(segment: Segment): boolean {
    try {
      this.write(segment);
      return true;
    } catch (error) {
      if (isExhausted(error)) return false;
      throw error;
    }
  }

  /**
   * Writes index entries after appends to bound their memory. Recovery may be interrupted, so during recovery this
   * truncates nothing, and writes no checksum that would validate an incomplete transaction index.
   */
  spill(segment: Segment, during: "appends" | "recovery" = "appends"): void {
    const { offsets, times, aborted } = segment;
    try {
      if (offsets.unsavedBytes + times.unsavedBytes >= UNSAVED_MAX_BYTES[this.cache.isTight ? "tight" : "usual"])
        for (const index of [times, offsets]) {
          this.#overwrite(pathOf(segment, index), index.bytes - index.unsavedBytes, index.encode());
          index.markSaved(this.cache);
        }
      if (aborted?.isDue === true && during === "appends") this.#writeAborted(segment, aborted);
      else if (aborted?.isDue === true)
        aborted.save((at, bytes) => this.#overwrite(siblingPath(segment, "txnindex"), at, bytes));
    } catch (error) {
      if (!isExhausted(error)) throw error;
    }
    this.account(segment);
  }

  addAborted(segment: Segment, entry: AbortedTransaction): void {
    (segment.aborted ??= new AbortedIndex(this.cache)).append(entry);
  }

  /** Writes and syncs the transaction index. The caller must sync the directory if the file is new. */
  async syncAborted(segment: Segment): Promise<void> {
    const { aborted } = segment;
    if (aborted === null) return;
    this.#writeAborted(segment, aborted);
    aborted.isDirty = false;
    // A stale or zeroed checksum would match an index that has since been shortened or removed.
    await Promise.all(["txnindex", "txnsum"].map((suffix) => syncDerivedFile(this.disk, siblingPath(segment, suffix))));
  }

  account({ offsets, times }: Segment): void {
    offsets.account(this.cache);
    times.account(this.cache);
  }

  async sync(segment: Segment): Promise<void> {
    await syncDerivedFile(this.disk, pathOf(segment, segment.offsets));
    await syncDerivedFile(this.disk, pathOf(segment, segment.times));
  }

  /** On a mismatch of the checksum, the next startup rebuilds the index from the batches. */
  #writeAborted(segment: Segment, aborted: AbortedIndex): void {
    aborted.save((position, bytes) => writeTail(this.disk, siblingPath(segment, "txnindex"), position, bytes));
    writeTail(this.disk, siblingPath(segment, "txnsum"), 0, aborted.checksum);
  }

  #overwrite(path: string, position: number, bytes: Uint8Array): void {
    const file = this.disk.open(path, { create: true });
    try {
      if (bytes.length > 0) file.writeAt(position, [bytes]);
    } finally {
      file.close();
    }
  }
}

export function siblingPath({ base, file }: Pick<Segment, "base" | "file">, suffix: string): string {
  return `${parentDirectory(file.path)}/${segmentName(base, suffix)}`;
}

function pathOf(segment: Pick<Segment, "base" | "file">, { format }: PagedIndex<unknown>): string {
  return siblingPath(segment, format.suffix);
}
