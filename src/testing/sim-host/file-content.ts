/**
 * One file on a disk: its content in the page cache, and the content that would survive a power loss. A sync copies
 * pages from the cache to the durable content.
 *
 *     cache    ▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒▒     size
 *     dirty         ^^^^      ^^^^^     written since the last sync that covered them
 *     durable  ▒▒▒▒▒▒▒▒▒▒▒▒             durableSize
 *
 * On power loss, each dirty page is kept, lost, or torn at a sector boundary. The file keeps its old length, its new
 * length, or a length in between.
 *
 * Most files are only appended to. Until another kind of write happens, the durable content is a prefix of the cache
 * and shares its buffer, as do pending syncs.
 */
import { bytesTotal } from "../../platform/base/bytes.js";
import type { SeededRandom } from "./seeded-random.js";
import type { Volume } from "./volume.js";

export const PAGE_BYTES = 4096;
const SECTOR_BYTES = 512;
const FIRST_CAPACITY_BYTES = 256;

/** The data that a pending sync will make durable. */
export interface SyncSnapshot {
  readonly version: number;
  readonly size: number;
  /** The indexes of the dirty pages. */
  readonly pages: readonly number[];
  /** A copy of the dirty pages, or null while the page cache still has the same content. */
  bytes: readonly Uint8Array[] | null;
}

/** How much of the unsynced data survives a power loss. */
export type Survival = "none" | "all" | "mixed";

export class FileContent {
  readonly kind = "file";
  size = 0;
  /** The modification time, according to the machine's wall clock. */
  modifiedMs = 0;
  /** The World that last wrote to the file. */
  writer: { readonly halted: boolean } | null = null;
  durableSize = 0;
  /** Directory entries and open handles; the space is freed when both are 0. */
  links = 0;
  handles = 0;
  /** The number of handles that are not closed. `handles` also counts closed handles with a pending read or sync. */
  open = 0;
  /** Whether a sync has failed. If so, pages may be missing on disk even after a later sync succeeds. */
  hasHoles = false;
  /** Whether the last power loss dropped unsynced bytes, but kept later ones. */
  isTorn = false;
  /** Byte ranges on bad sectors. A range becomes readable again when it is overwritten or truncated away. */
  #unreadable: readonly { readonly from: number; readonly end: number }[] = [];
  #cache = Buffer.alloc(FIRST_CAPACITY_BYTES);
  /** The content on disk, or null while that content is a prefix of the cache. */
  #durable: Buffer<ArrayBuffer> | null = null;
  /** Pending syncs that share the cache's buffer, and the highest offset that they cover. */
  #shared: SyncSnapshot[] = [];
  #sharedEnd = 0;
  /** Page → version of its last write. */
  readonly #dirty = new Map<number, number>();
  /** The end of the bytes passed to `announce`. They are in the cache's buffer, but not yet part of the file. */
  #announcedEnd = 0;
  #version = 0;
  #syncedVersion = 0;

  constructor(readonly volume: Volume) {}

  /** Increases with each change; a sync covers all changes up to the version at which it began. */
  get version(): number {
    return this.#version;
  }

  get dirtyPages(): number {
    return this.#dirty.size;
  }

  write(position: number, parts: readonly Uint8Array[]): void {
    const total = bytesTotal(parts);
    if (total === 0) return;
    const end = position + total;
    if (position < this.#sharedEnd) this.#detach();
    this.#cache = withCapacity(this.#cache, end);
    let at = position;
    for (const part of parts) {
      this.#cache.set(part, at);
      at += part.length;
    }
    if (this.#unreadable.length > 0) this.#rewriteSectors(position, end);
    this.size = Math.max(this.size, end);
    this.#markDirty(position, end);
  }

  /**
   * A disk reads and writes whole sectors, so an append also rewrites the earlier bytes of its first sector. Otherwise
   * it would be acknowledged into a sector that cannot be read, and this copy would be lost without a fault.
   */
  #rewriteSectors(position: number, end: number): void {
    const limit = end > this.size ? position - (position % SECTOR_BYTES) : Infinity;
    this.#unreadable = this.#unreadable
      .filter((bad) => bad.from < position || bad.end > end)
      .flatMap((bad) => (bad.end > position ? bad : bad.from < limit ? { ...bad, end: Math.min(bad.end, limit) } : []));
  }

  /** Records bytes that a process has buffered in memory and will write later. Only `peek` returns them. */
  announce(position: number, parts: readonly Uint8Array[]): void {
    const bytes = Buffer.concat(parts).subarray(Math.max(0, this.size - position));
    const from = Math.max(position, this.size);
    this.#announcedEnd = from + bytes.length;
    this.#cache = withCapacity(this.#cache, this.#announcedEnd);
    this.#cache.set(bytes, from);
  }

  /**
   * Whether this write only repeats bytes that were passed to `announce`, so that the result of `peek` stays the same.
   */
  isAnnounced(position: number, parts: readonly Uint8Array[]): boolean {
    const end = position + bytesTotal(parts);
    return (
      end > this.size && end <= this.#announcedEnd && this.#cache.subarray(position, end).equals(Buffer.concat(parts))
    );
  }

  /** Discards bytes that were announced but never written. @returns whether there were any */
  dropAnnounced(): boolean {
    const end = this.#announcedEnd;
    this.#announcedEnd = 0;
    if (end > this.size) this.#cache.fill(0, this.size, end);
    return end > this.size;
  }

  /** @returns the number of bytes read, fewer only at the end of the file */
  read(position: number, into: Uint8Array): number {
    const end = Math.min(this.size, position + into.length);
    if (end <= position) return 0;
    into.set(this.#cache.subarray(position, end));
    return end - position;
  }

  truncate(size: number): void {
    this.dropAnnounced();
    if (size > this.size) {
      this.#cache = withCapacity(this.#cache, size);
      this.#version++; // the length is dirty; the new pages are holes
    } else if (size < this.size) {
      if (size < this.#sharedEnd) this.#detach();
      this.#cache.fill(0, size, this.size);
      this.#markDirty(size, this.size);
      this.#unreadable = this.#unreadable.flatMap(({ from, end }) =>
        from < size ? { from, end: Math.min(end, size) } : [],
      );
    }
    this.size = size;
  }

  /** Makes a byte range unreadable, as a bad sector does. */
  makeUnreadable(from: number, end: number): void {
    this.#unreadable = [...this.#unreadable, { from, end }];
  }

  /** Whether a read of this byte range succeeds. By default, the range is the whole file. */
  isReadable(from = 0, end = this.size): boolean {
    return this.#unreadable.every((bad) => bad.end <= from || bad.from >= Math.min(end, this.size));
  }

  /** A copy of the content. */
  bytes(): Uint8Array {
    return new Uint8Array(this.#cache.subarray(0, this.size));
  }

  /** A read-only view of the page cache, including bytes passed to `announce`. Valid until the next change. */
  peek(): Buffer {
    return this.#cache.subarray(0, Math.max(this.size, this.#announcedEnd));
  }

  /** A read-only view of the content that would survive a power loss. Valid until the next change. */
  peekDurable(): Buffer {
    return (this.#durable ?? this.#cache).subarray(0, this.durableSize);
  }

  beginSync(): SyncSnapshot {
    const pages = [...this.#dirty.keys()].filter((index) => index * PAGE_BYTES < this.size);
    const snapshot: SyncSnapshot = { version: this.#version, size: this.size, pages, bytes: null };
    if (this.#durable === null) {
      this.#shared.push(snapshot);
      this.#sharedEnd = Math.max(this.#sharedEnd, this.size);
    } else snapshot.bytes = this.#copied(snapshot);
    return snapshot;
  }

  /** Makes the data that was written before the sync began durable, unless a later sync completed first. */
  completeSync(snapshot: SyncSnapshot): void {
    this.#markClean(snapshot);
    this.#unshare(snapshot);
    if (snapshot.version < this.#syncedVersion) return;
    this.#syncedVersion = snapshot.version;
    if (snapshot.bytes !== null) {
      const durable = withCapacity(this.#owned(), snapshot.size);
      this.#durable = durable;
      snapshot.bytes.forEach((bytes, i) => {
        const from = (snapshot.pages[i] ?? 0) * PAGE_BYTES;
        durable.set(bytes, from);
        durable.fill(0, from + bytes.length, Math.min(durable.length, from + PAGE_BYTES));
      });
      if (snapshot.size < this.durableSize) durable.fill(0, snapshot.size);
    }
    this.durableSize = snapshot.size;
  }

  /** As on Linux, the pages are marked clean although they are not on disk, so that the next sync succeeds. */
  failSync(snapshot: SyncSnapshot): void {
    this.hasHoles = true;
    this.#detach();
    this.#markClean(snapshot);
  }

  /**
   * Flips one bit on disk, and in the page cache if that page is clean.
   * @returns false if there is no such byte on disk
   */
  flip(position: number, bit: number): boolean {
    if (position >= this.durableSize) return false;
    const mask = 1 << bit;
    const durable = this.#owned();
    durable[position] = (durable[position] ?? 0) ^ mask;
    if (!this.#dirty.has(Math.floor(position / PAGE_BYTES)) && position < this.size)
      this.#cache[position] = (this.#cache[position] ?? 0) ^ mask;
    return true;
  }

  /** @returns the number of lost or torn pages */
  losePower(seeded: SeededRandom, survival: Survival): number {
    this.dropAnnounced();
    let lost = 0;
    let holeEnd = Infinity; // the first kept page after a lost one
    const reach = Math.max(this.size, this.durableSize);
    const after = withCapacity(this.#owned(), reach);
    for (const index of [...this.#dirty.keys()].sort((a, b) => a - b)) {
      const from = index * PAGE_BYTES;
      const to = Math.min(reach, from + PAGE_BYTES);
      const kept = keptOfPage(seeded, survival);
      if (kept > 0 && lost > 0) holeEnd = Math.min(holeEnd, from);
      if (kept < PAGE_BYTES) lost++;
      const cut = Math.min(to, from + kept);
      if (cut > from) after.set(this.#cache.subarray(from, cut), from); // zeros where the cached file is shorter
    }
    const size = this.#sizeAfter(seeded, survival);
    this.isTorn = holeEnd < size;
    after.fill(0, size);
    this.durableSize = size;
    this.size = size;
    this.#cache = after;
    this.#durable = null;
    this.#shared = [];
    this.#sharedEnd = size;
    this.#dirty.clear();
    this.#version++;
    this.#syncedVersion = this.#version;
    this.handles = 0;
    this.open = 0;
    return lost;
  }

  #sizeAfter(seeded: SeededRandom, survival: Survival): number {
    if (this.size === this.durableSize || survival === "none") return this.durableSize;
    if (survival === "all") return this.size;
    const [minSize, maxSize] = [Math.min(this.size, this.durableSize), Math.max(this.size, this.durableSize)];
    const choice = seeded.below(3);
    if (choice === 0) return this.durableSize;
    if (choice === 1) return this.size;
    const pages = Math.floor(maxSize / PAGE_BYTES) - Math.floor(minSize / PAGE_BYTES);
    return pages === 0 ? this.size : (Math.floor(minSize / PAGE_BYTES) + 1 + seeded.below(pages)) * PAGE_BYTES;
  }

  /** Copies the durable content and the pages of pending syncs, so that they no longer share the cache's buffer. */
  #detach(): void {
    if (this.#durable !== null) return;
    this.#durable = Buffer.from(this.#cache.subarray(0, this.durableSize));
    for (const snapshot of this.#shared) snapshot.bytes = this.#copied(snapshot);
    this.#shared = [];
    this.#sharedEnd = 0;
  }

  #owned(): Buffer<ArrayBuffer> {
    this.#detach();
    return this.#durable ?? Buffer.alloc(0);
  }

  #copied({ pages, size }: SyncSnapshot): readonly Uint8Array[] {
    return pages.map(
      (index) => new Uint8Array(this.#cache.subarray(index * PAGE_BYTES, Math.min(size, (index + 1) * PAGE_BYTES))),
    );
  }

  #unshare(snapshot: SyncSnapshot): void {
    const at = this.#shared.indexOf(snapshot);
    if (at >= 0) this.#shared.splice(at, 1);
  }

  #markClean(snapshot: SyncSnapshot): void {
    for (const [index, version] of this.#dirty) if (version <= snapshot.version) this.#dirty.delete(index);
  }

  #markDirty(from: number, end: number): void {
    const version = ++this.#version;
    for (let index = Math.floor(from / PAGE_BYTES); index * PAGE_BYTES < end; index++) this.#dirty.set(index, version);
  }
}

function keptOfPage(seeded: SeededRandom, survival: Survival): number {
  if (survival === "none") return 0;
  if (survival === "all") return PAGE_BYTES;
  const draw = seeded.below(10);
  if (draw < 4) return 0;
  return draw < 8 ? PAGE_BYTES : seeded.below(PAGE_BYTES / SECTOR_BYTES) * SECTOR_BYTES;
}

/** Grows the buffer to at least `bytes`, padding it with zeros. */
function withCapacity(buffer: Buffer<ArrayBuffer>, bytes: number): Buffer<ArrayBuffer> {
  if (buffer.length >= bytes) return buffer;
  const grown = Buffer.alloc(Math.max(bytes, buffer.length * 2, FIRST_CAPACITY_BYTES));
  grown.set(buffer);
  return grown;
}
