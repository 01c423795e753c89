/** Searches and saves the offset and time indexes of a log directory's segments. */
import { Semaphore } from "../../../platform/base/semaphore.js";
import { parentFolder } from "../../../platform/world/atomic-file.js";
import { DiskFault, isFull, type Disk } from "../../../platform/world/disk.js";
import { segmentName } from "../files/file-names.js";
import { syncFile, writeTail } from "../files/small-files.js";
import type { Segment } from "../segment.js";
import type { PageCache } from "./page-cache.js";
import type { IndexSource, PagedIndex } from "./paged-index.js";

/** A segment's unsaved entries are written at this size; at the smaller one while the node's share is tight. */
const UNSAVED_MAX_BYTES = { usual: 32 * 1024, tight: 128 } as const;

export class IndexFiles {
  /** A rebuild holds the whole indexes of a segment in memory. */
  readonly rebuilds = new Semaphore(1);
  /** A search by timestamp holds a scan buffer and a decompressed batch. */
  readonly timeSearches = new Semaphore(4);

  constructor(
    readonly disk: Disk,
    readonly cache: PageCache,
  ) {}

  source(segment: Pick<Segment, "file">, index: PagedIndex<unknown>): IndexSource {
    return { cache: this.cache, path: () => pathOf(segment, index) };
  }

  /** Frees the memory of indexes that are no longer used. */
  forget({ offsets, times }: Segment): void {
    offsets.release(this.cache);
    times.release(this.cache);
  }

  /** Appends new entries to the files, in the page cache, and truncates surplus ones. */
  write(segment: Segment): void {
    // Times first: if the disk fills up in between they must not lag behind, since a start takes the largest from them.
    for (const index of [segment.times, segment.offsets]) {
      writeTail(this.disk, pathOf(segment, index), index.bytes - index.unsavedBytes, index.encode());
      index.markSaved(this.cache);
    }
  }

  /** As `write`. @returns false if the disk is full: the files then have fewer entries, or are rebuilt */
  writeIfRoom(segment: Segment): boolean {
    try {
      this.write(segment);
      return true;
    } catch (error) {
      if (isFull(error)) return false;
      throw error;
    }
  }

  /** Called after appends, to bound the unsaved entries. Truncates nothing, because a recovery may be interrupted. */
  spill(segment: Segment): void {
    const { offsets, times } = segment;
    if (offsets.unsavedBytes + times.unsavedBytes >= UNSAVED_MAX_BYTES[this.cache.isTight ? "tight" : "usual"]) {
      try {
        for (const index of [times, offsets]) this.#append(segment, index);
      } catch (error) {
        const isTemporary = error instanceof DiskFault && (error.code === "full" || error.code === "crowded");
        if (!isTemporary) throw error;
      }
    }
    this.account(segment);
  }

  account({ offsets, times }: Segment): void {
    offsets.account(this.cache);
    times.account(this.cache);
  }

  async sync(segment: Segment): Promise<void> {
    await syncFile(this.disk, pathOf(segment, segment.offsets));
    await syncFile(this.disk, pathOf(segment, segment.times));
  }

  #append(segment: Segment, index: PagedIndex<unknown>): void {
    const file = this.disk.open(pathOf(segment, index), { create: true });
    try {
      if (index.unsavedBytes > 0) file.writeAt(index.bytes - index.unsavedBytes, [index.encode()]);
    } finally {
      file.close();
    }
    index.markSaved(this.cache);
  }
}

function pathOf({ file }: Pick<Segment, "file">, { base, format }: PagedIndex<unknown>): string {
  return `${parentFolder(file.path)}/${segmentName(base, format.suffix)}`;
}
