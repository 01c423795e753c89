/** Loads and saves the indexes of segments, with a bounded cache for those of sealed segments. */
import { parentFolder } from "../../../platform/world/atomic-file.js";
import { isFull, type Disk } from "../../../platform/world/disk.js";
import { segmentName } from "../files/file-names.js";
import { readSmallFile, syncFile, writeTail } from "../files/small-files.js";
import { OFFSET_ENTRY_BYTES, OffsetIndex } from "./offset-index.js";
import type { HeaderWalk } from "./header-walk.js";
import { OrderedWalk } from "./ordered-walk.js";
import { Segment, type Indexes } from "../segment.js";
import { LogError } from "../types.js";
import { TIME_ENTRY_BYTES, TimeIndex, type TimeEntry } from "./time-index.js";

const CACHE_MAX_BYTES = 16 * 1024 * 1024;

export class IndexFiles {
  readonly #cache = new Map<Segment, Indexes>(); // the longest unused first
  #cachedBytes = 0;
  readonly #confirmed = new WeakSet<TimeEntry>();

  constructor(
    readonly disk: Disk,
    readonly walk: HeaderWalk,
  ) {}

  /** Of any segment, synchronously. A missing or corrupt file is rebuilt from the batch headers. */
  of(segment: Segment, indexIntervalBytes: number): Indexes {
    if (segment.pinned !== null) return segment.pinned;
    const cached = this.#cache.get(segment);
    if (cached !== undefined) {
      this.#cache.delete(segment);
      this.#cache.set(segment, cached);
      return cached;
    }
    const indexes = this.load(segment) ?? this.#rebuild(segment, indexIntervalBytes);
    this.#cache.set(segment, indexes);
    this.#cachedBytes += sizeOf(indexes);
    for (const [oldest, its] of this.#cache) {
      if (this.#cachedBytes <= CACHE_MAX_BYTES || oldest === segment) break;
      this.#cache.delete(oldest);
      this.#cachedBytes -= sizeOf(its);
    }
    return indexes;
  }

  /** Moves the indexes from the cache to their segment, which will take batches. */
  pin(segment: Segment, indexIntervalBytes: number): void {
    if (segment.pinned !== null) return;
    const indexes = this.of(segment, indexIntervalBytes);
    this.forget(segment);
    segment.pinned = indexes;
    segment.saved = { offsets: 0, times: 0 }; // they may have been rebuilt, and not saved
  }

  forget(segment: Segment): void {
    const cached = this.#cache.get(segment);
    if (cached === undefined) return;
    this.#cache.delete(segment);
    this.#cachedBytes -= sizeOf(cached);
  }

  /** Largest timestamp of a segment: the last entry of a sealed segment's time index. */
  maxOf(segment: Segment, indexIntervalBytes: number): TimeEntry | null {
    if (segment.max === undefined) segment.max = this.of(segment, indexIntervalBytes).times.last;
    return segment.max ?? null;
  }

  /**
   * Verifies the largest timestamp with the batch that has it, and rebuilds the indexes if that disagrees: index files have no checksum, and retention must not delete by a
   * flipped bit, nor a search skip a segment.
   */
  confirmMax(segment: Segment, indexIntervalBytes: number): void {
    const max = this.maxOf(segment, indexIntervalBytes);
    try {
      if (max === null || segment.pinned !== null || this.#confirmed.has(max)) return;
      const { offsets } = this.of(segment, indexIntervalBytes);
      if (new OrderedWalk(this.walk, segment).hasTime(offsets, max)) return void this.#confirmed.add(max);
      this.forget(segment);
      segment.pinned = this.#rebuild(segment, indexIntervalBytes);
    } catch (error) {
      if (error instanceof LogError) return; // a damaged batch cannot confirm it
      throw error;
    }
    segment.saved = { offsets: 0, times: 0 };
    segment.max = segment.pinned.times.last;
    if (this.writeIfRoom(segment)) segment.pinned = null;
  }

  /** Null if a file is missing or inconsistent. */
  load(segment: Segment): Indexes | null {
    const offsetBytes = readSmallFile(this.disk, pathOf(segment, "index"));
    const timeBytes = readSmallFile(this.disk, pathOf(segment, "timeindex"));
    if (offsetBytes === null || timeBytes === null) return null;
    const offsets = OffsetIndex.decode(segment.base, offsetBytes);
    const times = TimeIndex.decode(segment.base, timeBytes);
    if (offsets.bytes !== offsetBytes.length || times.bytes !== timeBytes.length) return null;
    if (offsets.count > 0 && offsets.entry(offsets.count - 1).position >= segment.bytes) return null;
    return { offsets, times };
  }

  /** Appends new entries to the files, in the page cache, and truncates surplus ones. */
  write(segment: Segment): void {
    const indexes = segment.pinned;
    if (indexes === null) return;
    const offsetsFrom = Math.min(segment.saved.offsets, indexes.offsets.count);
    const timesFrom = Math.min(segment.saved.times, indexes.times.count);
    const { disk } = this;
    // Times first: if the disk fills up in between they must not lag behind, since a start takes the largest from them.
    writeTail(disk, pathOf(segment, "timeindex"), timesFrom * TIME_ENTRY_BYTES, indexes.times.encode(timesFrom));
    writeTail(disk, pathOf(segment, "index"), offsetsFrom * OFFSET_ENTRY_BYTES, indexes.offsets.encode(offsetsFrom));
    segment.saved = { offsets: indexes.offsets.count, times: indexes.times.count };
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

  async sync(segment: Segment): Promise<void> {
    await syncFile(this.disk, pathOf(segment, "index"));
    await syncFile(this.disk, pathOf(segment, "timeindex"));
  }

  /** By the batch headers, as a segment that takes them now would index them. A damaged one ends it: reads find that, and the rest may be as young as the file. */
  #rebuild(segment: Segment, indexIntervalBytes: number): Indexes {
    const rebuilt = new Segment(segment.base, segment.file, { next: segment.base, bytes: 0 });
    const walk = new OrderedWalk(this.walk, segment);
    try {
      for (let more = walk.begin(null); more; more = walk.next()) {
        walk.confirm();
        rebuilt.accept(this.walk.header, indexIntervalBytes);
      }
    } catch (error) {
      if (!(error instanceof LogError)) throw error;
      rebuilt.max = {
        timestampMs: Math.max(rebuilt.max?.timestampMs ?? 0, segment.lastAppendMs),
        offset: rebuilt.next,
      };
    }
    return rebuilt.seal();
  }
}

function sizeOf(indexes: Indexes): number {
  return indexes.offsets.bytes + indexes.times.bytes + 256;
}

function pathOf({ base, file }: Segment, kind: "index" | "timeindex"): string {
  return `${parentFolder(file.path)}/${segmentName(base, kind)}`;
}
