/**
 * The aborted transactions whose markers are in one segment. Saved entries stay in the `.txnindex` file, and memory
 * holds only a summary of each block of entries. Entries cannot be cross-checked against a batch, so each block's
 * checksum is verified when it is read.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import type { PooledFile } from "../files/file-pool.js";
import {
  abortedIn,
  decodeAborted,
  encodeAborted,
  ENTRY_BYTES,
  type AbortedTransaction,
} from "../producers/aborted-transaction-index-format.js";
import { LogError } from "../types.js";
import type { IndexPageCache, PageTable } from "./index-page-cache.js";
import { unlessCorrupt, type Search } from "./sync-or-async-search.js";

/** The estimated heap size of one decoded entry. */
const HEAP_BYTES = 128;
const LOAD_BYTES = 4096 * ENTRY_BYTES;

interface Block {
  readonly count: number;
  /** The lowest first offset of the block's entries. */
  readonly firstOffset: number;
  /** The highest marker offset of the block's entries. */
  readonly lastOffset: number;
  readonly lastStable: number;
  /** The CRC of the file from its start to the end of this block. */
  readonly crc: number;
}

export class AbortedIndex {
  /** The file lacks entries, has surplus ones, or is not synced. */
  isDirty = true;
  /** A block did not match its checksum, so the index must be rebuilt (repair/replay-repaired.ts). */
  isCorrupt = false;
  /** The handle to read from, instead of the path, while compaction renames the file. */
  renamedFile: PooledFile | null = null;
  /** All but the last have `cache.pageEntries` entries. */
  #blocks: Block[] = [];
  #unsaved: AbortedTransaction[] = [];
  #isReleased = false;
  readonly #pages: PageTable<readonly AbortedTransaction[]> = new Map();

  constructor(readonly cache: IndexPageCache) {}

  /** Summarizes a file up to its first invalid entry. */
  static *load(cache: IndexPageCache, file: string, bytes: number): Search<AbortedIndex> {
    const index = new AbortedIndex(cache);
    for (let position = 0; position < bytes && position === index.savedBytes; position += LOAD_BYTES) {
      const read = yield { file, position, bytes: Math.min(LOAD_BYTES, bytes - position) };
      index.#summarize(decodeAborted(read), read);
    }
    index.isDirty = false;
    return index;
  }

  get savedBytes(): number {
    const last = this.#blocks.at(-1);
    return last === undefined ? 0 : ((this.#blocks.length - 1) * this.cache.pageEntries + last.count) * ENTRY_BYTES;
  }

  /** The content of the `.txnsum` file for the saved entries. A corrupt index gets a wrong one, for recovery. */
  get checksum(): Buffer {
    const sum = Buffer.alloc(4);
    const crc = this.#blocks.at(-1)?.crc ?? 0;
    sum.writeUInt32BE(this.isCorrupt ? ~crc >>> 0 : crc);
    return sum;
  }

  /** The unsaved entries should be written now, to bound their memory. */
  get isDue(): boolean {
    return this.#unsaved.length >= (this.cache.isTight ? 4 : this.cache.pageEntries);
  }

  append(entry: AbortedTransaction): void {
    this.#unsaved.push(entry);
    if (!this.#isReleased) this.cache.addUnsaved(HEAP_BYTES);
    this.isDirty = true;
  }

  /** Nothing changes if `write` throws. */
  save(write: (position: number, bytes: Uint8Array) => void): void {
    const bytes = encodeAborted(this.#unsaved);
    write(this.savedBytes, bytes);
    this.#summarize(this.#unsaved, bytes);
    if (!this.#isReleased) this.cache.addUnsaved(-HEAP_BYTES * this.#unsaved.length);
    this.#unsaved = [];
  }

  release(): void {
    if (!this.#isReleased) this.cache.addUnsaved(-HEAP_BYTES * this.#unsaved.length);
    this.#isReleased = true;
    this.cache.clear(this.#pages);
  }

  /** Adds the transactions that overlap [from, upTo) to `found`. @returns whether later segments may have more */
  *collect(path: string, from: number, upTo: number, found: AbortedTransaction[]): Search<boolean> {
    // Capture the current split between saved and unsaved entries, because a save may happen between two reads.
    const unsaved = this.#unsaved;
    const last = this.#blocks.at(-1);
    const count = this.#blocks.length;
    for (let i = this.#firstBlockFrom(from); i < count; i++) {
      const block = (i === count - 1 ? last : this.#blocks[i]) as Block;
      if (block.firstOffset < upTo) found.push(...abortedIn(yield* this.#read(path, i, block), from, upTo));
      if (block.lastStable >= upTo) return false;
    }
    for (const entry of abortedIn(unsaved, from, upTo)) found.push(entry);
    return (unsaved.at(-1)?.lastStable ?? -1) < upTo;
  }

  /**
   * Returns an index of the same file with only the markers below `end`, or `this` if none are excluded. Corruption is
   * passed on instead of thrown, because the rebuild may need this truncation to remove corrupt batches first.
   */
  *below(path: string, end: number): Search<AbortedIndex> {
    if (((this.#unsaved.at(-1) ?? this.#blocks.at(-1))?.lastOffset ?? -1) < end) return this;
    const kept = new AbortedIndex(this.cache);
    const i = this.#firstBlockFrom(end);
    const block = this.#blocks[i];
    kept.#blocks = this.#blocks.slice(0, i);
    const rest = block === undefined ? this.#unsaved : yield* unlessCorrupt(this.#read(path, i, block));
    kept.isCorrupt = this.isCorrupt;
    for (const entry of rest ?? []) if (entry.lastOffset < end) kept.append(entry);
    return kept;
  }

  #firstBlockFrom(offset: number): number {
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#blocks[middle] as Block).lastOffset < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  *#read(path: string, i: number, { count, crc }: Block): Search<readonly AbortedTransaction[]> {
    const cached = this.cache.get(this.#pages, i);
    if (cached?.length === count) return cached;
    const position = i * this.cache.pageEntries * ENTRY_BYTES;
    const bytes = yield { file: this.renamedFile ?? path, position, bytes: count * ENTRY_BYTES };
    if (crc32c(bytes, this.#blocks[i - 1]?.crc ?? 0) !== crc) {
      this.isCorrupt = true;
      throw new LogError("corrupt-batch", `${path} is corrupt`);
    }
    const entries = decodeAborted(bytes);
    if (!this.#isReleased) this.cache.put(this.#pages, i, entries, count * HEAP_BYTES);
    return entries;
  }

  #summarize(entries: readonly AbortedTransaction[], bytes: Uint8Array): void {
    const { pageEntries } = this.cache;
    for (let at = 0; at < entries.length;) {
      const last = this.#blocks.at(-1);
      const partial = last !== undefined && last.count < pageEntries ? this.#blocks.pop() : undefined;
      const added = entries.slice(at, at + pageEntries - (partial?.count ?? 0));
      const { lastOffset, lastStable } = added.at(-1) as AbortedTransaction;
      this.#blocks.push({
        count: (partial?.count ?? 0) + added.length,
        firstOffset: added.reduce((min, one) => Math.min(min, one.firstOffset), partial?.firstOffset ?? Infinity),
        lastOffset,
        lastStable,
        crc: crc32c(bytes.subarray(at * ENTRY_BYTES, (at + added.length) * ENTRY_BYTES), last?.crc ?? 0),
      });
      at += added.length;
    }
  }
}
