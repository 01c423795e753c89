/**
 * Estimates which records the kernel's page cache still holds. Only those are read or sent on the event loop.
 *
 * All logs of a node compete for that cache, so age is measured in bytes that the node has written or read cold. These
 * are divided into generations, and records of the current and the previous generation count as cached.
 */
import type { MemoryBudget } from "../../../platform/world/memory-budget.js";

const GENERATION = { ofMemory: 1 / 8, maxBytes: 2 ** 30 } as const;

/** Counts the bytes that a node has moved through the page cache. */
export class CacheTraffic {
  bytes = 0;
  readonly #generationBytes: number;

  constructor({ limits }: MemoryBudget) {
    this.#generationBytes = Math.min(limits.processBytes * GENERATION.ofMemory, GENERATION.maxBytes);
  }

  get generation(): number {
    return Math.floor(this.bytes / this.#generationBytes);
  }
}

/** Tracks which offsets of one log are probably still in the page cache. */
export class RecentWrites {
  /** The generation of the last append. The next two fields are its first offset and the previous generation's. */
  #generation = -Infinity;
  #from = Infinity;
  #previousFrom = Infinity;

  constructor(readonly traffic: CacheTraffic) {}

  /** The first offset that counts as cached. */
  get from(): number {
    const age = this.traffic.generation - this.#generation;
    return age === 0 ? Math.min(this.#previousFrom, this.#from) : age === 1 ? this.#from : Infinity;
  }

  onAppend(base: number, bytes: number): void {
    if (this.traffic.generation !== this.#generation) {
      this.#previousFrom = this.from;
      this.#generation = this.traffic.generation;
      this.#from = base;
    } else if (base < this.#from) this.#from = base; // after a truncation
    this.traffic.bytes += bytes;
  }
}
