/**
 * An offset index or time index that is searched in place: its first `saved` entries are in the file, and the rest in
 * memory. Index files have no checksum, so an entry is only a hint until its batch confirms it
 * (verified-header-walk.ts).
 *
 * Entries are only appended. A truncation or a rebuild makes a new PagedIndex, so no cached page becomes stale.
 */
import { OFFSET_ENTRY_BYTES, OffsetIndex } from "./offset-index.js";
import type { IndexPageCache, PageTable } from "./index-page-cache.js";
import type { Search } from "./sync-or-async-search.js";
import { TIME_ENTRY_BYTES, TimeIndex, type TimeEntry } from "./time-index.js";

/** The last offset of a batch, and where the batch begins. */
export type OffsetEntry = ReturnType<OffsetIndex["entry"]>;

/** Consecutive entries in memory. */
interface Entries<Entry> {
  readonly count: number;
  entry(i: number): Entry;
  append(key: number, value: number): void;
  encode(): Buffer;
}

interface IndexFormat<Entry> {
  readonly suffix: string;
  readonly entryBytes: number;
  /** Stops at the first entry that is out of order. */
  decode(base: number, bytes: Uint8Array, isFileStart: boolean): Entries<Entry>;
}

export const OFFSETS: IndexFormat<OffsetEntry> = {
  suffix: "index",
  entryBytes: OFFSET_ENTRY_BYTES,
  decode: (base, bytes) => OffsetIndex.decode(base, bytes),
};

export const TIMES: IndexFormat<TimeEntry> = {
  suffix: "timeindex",
  entryBytes: TIME_ENTRY_BYTES,
  decode: (base, bytes, isFileStart) => TimeIndex.decode(base, bytes, isFileStart),
};

export interface IndexHit<Entry> {
  readonly entry: Entry;
  /** The entry's zero-based position in the index. */
  readonly rank: number;
}

export interface IndexSource {
  readonly cache: IndexPageCache;
  path(): string;
}

const NO_BYTES = Buffer.alloc(0);

export class PagedIndex<Entry> {
  saved: number;
  /** The file is missing, torn, preallocated or out of order. Searches stay correct, but may be slow. */
  needsRebuild: boolean;
  /** True once the segment has been removed from the log, or this index has been replaced. */
  isReleased = false;
  #unsaved: Entries<Entry> | null = null;
  #countedBytes = 0;
  #pages: PageTable<Entries<Entry>> | null = null;
  /** Where the next search starts. Most readers continue near the last result. */
  #lastPage = Infinity;

  /** @param fileBytes null if the file is missing */
  constructor(
    readonly format: IndexFormat<Entry>,
    readonly base: number,
    fileBytes: number | null = 0,
  ) {
    this.saved = Math.floor((fileBytes ?? 0) / format.entryBytes);
    this.needsRebuild = this.saved * format.entryBytes !== fileBytes;
  }

  get count(): number {
    return this.saved + (this.#unsaved?.count ?? 0);
  }

  get bytes(): number {
    return this.count * this.format.entryBytes;
  }

  get unsavedBytes(): number {
    return (this.#unsaved?.count ?? 0) * this.format.entryBytes;
  }

  append(key: number, value: number): void {
    (this.#unsaved ??= this.format.decode(this.base, NO_BYTES, false)).append(key, value);
  }

  /** Encodes the unsaved entries in the file format. */
  encode(): Buffer {
    return this.#unsaved?.encode() ?? NO_BYTES;
  }

  markSaved(cache: IndexPageCache): void {
    this.saved = this.count;
    this.#unsaved = null;
    this.account(cache);
  }

  /** Updates the memory share. Arrays grow by doubling, so an unsaved entry counts twice. */
  account(cache: IndexPageCache): void {
    const bytes = this.isReleased ? 0 : 2 * this.unsavedBytes;
    if (bytes !== this.#countedBytes) cache.addUnsaved(bytes - this.#countedBytes);
    this.#countedBytes = bytes;
  }

  release(cache: IndexPageCache): void {
    this.isReleased = true;
    this.account(cache);
    if (this.#pages !== null) cache.clear(this.#pages);
  }

  /** An index of the same file with the first `count` entries. */
  prefix(count: number): PagedIndex<Entry> {
    const { format, base, saved } = this;
    const prefix = new PagedIndex(format, base, Math.min(count, saved) * format.entryBytes);
    if (count > saved)
      prefix.#unsaved = format.decode(base, this.encode().subarray(0, (count - saved) * format.entryBytes), true);
    return prefix;
  }

  /** Starts the next search at the end, so that a search for a recent entry touches only recent pages. */
  seekEnd(): void {
    this.#lastPage = Infinity;
  }

  /**
   * Finds the last matching entry among the first `limit`. In a corrupt file, it may return an earlier match.
   * @param matches must be true for a prefix of the entries and false for the rest
   */
  *findLast(source: IndexSource, matches: (entry: Entry) => boolean, limit = Infinity): Search<IndexHit<Entry> | null> {
    let best = this.#unsaved === null ? null : lastIn(this.#unsaved, this.saved, limit, matches);
    if (best !== null) return best;
    const { pageEntries } = source.cache;
    const end = Math.min(limit, this.saved);
    let low = 0;
    let high = Math.ceil(end / pageEntries) - 1;
    // Exponential search until the entry is bracketed, then binary search over the remaining pages.
    for (let page = Math.min(this.#lastPage, high), step = 1; low <= high; step *= 4) {
      const hit = lastIn(yield* this.#page(source, page), page * pageEntries, end, matches);
      if (hit === null) {
        high = page - 1;
        page = Math.max(page - step, (low + high) >> 1);
        continue;
      }
      best = hit;
      this.#lastPage = page;
      low = page + 1;
      if (hit.rank < low * pageEntries - 1) break;
      page = Math.min(page + step, (low + high) >> 1);
    }
    return best;
  }

  /** The file's last entry, without loading a page. */
  *lastSaved(source: IndexSource): Search<Entry | null> {
    if (this.saved === 0) return null;
    const first = Math.max(0, this.saved - 2);
    const entries = yield* this.#read(source, first, this.saved - first);
    return entries.count === 0 ? null : entries.entry(entries.count - 1);
  }

  *#page(source: IndexSource, number: number): Search<Entries<Entry>> {
    const { cache } = source;
    const first = number * cache.pageEntries;
    const count = Math.min(cache.pageEntries, this.saved - first);
    const pages = (this.#pages ??= new Map<number, Entries<Entry>>());
    const cached = cache.get(pages, number);
    if (cached?.count === count) return cached; // the last page may have grown since it was cached
    const page = yield* this.#read(source, first, count);
    if (!this.isReleased) cache.put(pages, number, page, count * this.format.entryBytes);
    return page;
  }

  *#read(source: IndexSource, first: number, count: number): Search<Entries<Entry>> {
    const { entryBytes } = this.format;
    const bytes = yield { file: source.path(), position: first * entryBytes, bytes: count * entryBytes };
    const entries = this.format.decode(this.base, bytes, first === 0);
    if (entries.count < count) this.needsRebuild = true;
    return entries;
  }
}

function lastIn<Entry>(
  entries: Entries<Entry>,
  firstRank: number,
  endRank: number,
  matches: (entry: Entry) => boolean,
): IndexHit<Entry> | null {
  let low = 0;
  let high = Math.min(entries.count, endRank - firstRank);
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (matches(entries.entry(middle))) low = middle + 1;
    else high = middle;
  }
  return low === 0 ? null : { entry: entries.entry(low - 1), rank: firstRank + low - 1 };
}
