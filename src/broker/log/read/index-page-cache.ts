/** An LRU cache of index pages, shared by all log directories of a node. */
import type { MemoryShare } from "../../../platform/world/memory-budget.js";

/** The heap overhead of one cached page. */
const OVERHEAD_BYTES = 640;
/** 4 KiB of an offset index. */
const PAGE_ENTRIES_MAX = 512;

/** The cached pages of one index, by page number. Only the cache changes it. */
export type PageTable<Page> = Map<number, Page>;

interface Slot {
  readonly table: PageTable<object>;
  readonly number: number;
  readonly bytes: number;
}

export class IndexPageCache {
  /** Pages shrink with the cache, so that the short logs of a simulation span many. */
  readonly pageEntries: number;
  readonly #slots = new Map<object, Slot>();
  #unsavedBytes = 0;

  constructor(readonly share: MemoryShare) {
    this.pageEntries = Math.max(2, Math.min(PAGE_ENTRIES_MAX, Math.floor(share.limitBytes / 4096)));
  }

  /** Whether unsaved entries, which cannot be evicted, use more than half of the memory budget. */
  get isTight(): boolean {
    return this.#unsavedBytes > this.share.limitBytes / 2;
  }

  get<Page extends object>(table: PageTable<Page>, number: number): Page | undefined {
    const page = table.get(number);
    if (page === undefined) return undefined;
    const slot = this.#slots.get(page) as Slot;
    this.#slots.delete(page);
    this.#slots.set(page, slot);
    return page;
  }

  /** Caches a page if it fits. Skipping it is safe, because a search keeps its own reference to the page. */
  put<Page extends object>(table: PageTable<Page>, number: number, page: Page, entryBytes: number): void {
    const replaced = table.get(number);
    if (replaced !== undefined) this.#evict(replaced);
    const bytes = entryBytes + OVERHEAD_BYTES;
    if (!this.#free(bytes)) return;
    table.set(number, page);
    this.#slots.set(page, { table, number, bytes });
    this.share.add(bytes);
  }

  clear(table: PageTable<object>): void {
    for (const page of table.values()) this.#evict(page);
  }

  /** Accounts for index entries that have not been written yet. A negative size releases them. */
  addUnsaved(bytes: number): void {
    this.#free(bytes);
    this.#unsavedBytes += bytes;
    this.share.add(bytes);
  }

  #free(bytes: number): boolean {
    if (bytes <= this.share.freeBytes) return true;
    for (const page of this.#slots.keys()) {
      this.#evict(page);
      if (bytes <= this.share.freeBytes) return true;
    }
    return false;
  }

  #evict(page: object): void {
    const { table, number, bytes } = this.#slots.get(page) as Slot;
    this.#slots.delete(page);
    table.delete(number);
    this.share.add(-bytes);
  }
}
