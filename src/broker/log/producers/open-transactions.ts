/**
 * Tracks a partition's open transactions, and ended ones whose marker is not committed yet: together they limit what a
 * read-committed reader may see.
 */
import type { AbortedTransaction } from "./aborted-transaction-index-format.js";

/** A transaction whose marker is not committed yet, and could be lost if the leader fails. */
export interface EndedTransaction {
  readonly first: number;
  readonly marker: number;
}

interface Opened {
  readonly producerId: bigint;
  readonly first: number;
}

/** Slack for stale entries of closed transactions in `#order` before it is rebuilt. */
const CLOSED_MAX = 64;

/** Lookups take amortized constant time, because they run for every fetch and every high watermark change. */
export class OpenTransactions {
  /** First offset of each producer's open transaction. */
  readonly #since = new Map<bigint, number>();
  /** The open transactions ordered by first offset, plus stale closed ones. Null if the order must be rebuilt. */
  #order: Fifo<Opened> | null = new Fifo([]);
  /**
   * Ended transactions in marker order. A new entry replaces those that began after it, so first offsets also increase.
   */
  readonly #ended = new Fifo<EndedTransaction>([]);

  get size(): number {
    return this.#since.size;
  }

  get producerIds(): Iterable<bigint> {
    return this.#since.keys();
  }

  get first(): number | null {
    const order = (this.#order ??= new Fifo(
      [...this.#since].map(([producerId, first]) => ({ producerId, first })).sort((a, b) => a.first - b.first),
    ));
    for (let next = order.first; next !== undefined; next = order.first) {
      if (this.#since.get(next.producerId) === next.first) return next.first;
      order.shift();
    }
    return null;
  }

  /**
   * First offset that a read-committed reader may not see yet. Drops transactions whose marker lies below the high
   * watermark.
   */
  unstableFrom(highWatermark: number): number | null {
    while ((this.#ended.first?.marker ?? Infinity) < highWatermark) this.#ended.shift();
    const ended = this.#ended.first;
    const open = this.first;
    return ended === undefined ? open : Math.min(ended.first, open ?? Infinity);
  }

  open(producerId: bigint, first: number): void {
    this.#since.set(producerId, first);
    const inOrder = first > (this.#order?.last?.first ?? -1);
    if (inOrder && this.#order !== null && this.#order.length < 2 * this.#since.size + CLOSED_MAX)
      this.#order.push({ producerId, first });
    else this.#order = null;
  }

  /** @returns the entry for the index of aborted transactions, if it was aborted and had data */
  close(
    producerId: bigint,
    first: number | null,
    end: { readonly marker: number; readonly commit: boolean },
  ): AbortedTransaction | null {
    if (first === null) return null;
    this.#since.delete(producerId);
    this.restoreEnded({ first, marker: end.marker });
    if (end.commit) return null;
    return { producerId, firstOffset: first, lastOffset: end.marker, lastStable: this.first ?? end.marker + 1 };
  }

  /** The ended transactions, which a snapshot must store because recovery does not read the log before the snapshot. */
  get ended(): readonly EndedTransaction[] {
    return this.#ended.items;
  }

  restoreEnded(one: EndedTransaction): void {
    while ((this.#ended.last?.first ?? -1) >= one.first) this.#ended.pop();
    this.#ended.push(one);
  }

  clear(): void {
    this.#since.clear();
    this.#order = new Fifo([]);
    this.#ended.clear();
  }
}

class Fifo<Item> {
  #items: Item[];
  #head = 0;

  constructor(items: Item[]) {
    this.#items = items;
  }

  get length(): number {
    return this.#items.length - this.#head;
  }

  get first(): Item | undefined {
    return this.#items[this.#head];
  }

  get last(): Item | undefined {
    return this.length === 0 ? undefined : this.#items.at(-1);
  }

  get items(): readonly Item[] {
    return this.#items.slice(this.#head);
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  pop(): void {
    if (this.length > 0) this.#items.pop();
  }

  shift(): void {
    if (this.length > 0) this.#head++;
    if (this.#head * 2 < this.#items.length) return;
    this.#items = this.#items.slice(this.#head);
    this.#head = 0;
  }

  clear(): void {
    this.#items = [];
    this.#head = 0;
  }
}
