/** Items sorted by a load that changes by one at a time. A change costs a binary search and a swap. */
import { assert } from "../../../platform/base/assert.js";

export class ByLoad<Item> {
  readonly #sorted: { readonly item: Item; load: number }[];
  readonly #positions = new Map<Item, number>();

  constructor(items: readonly Item[], loadOf: (item: Item) => number) {
    this.#sorted = items.map((item) => ({ item, load: loadOf(item) })).sort((a, b) => a.load - b.load);
    this.#sorted.forEach(({ item }, position) => this.#positions.set(item, position));
  }

  /** The least loaded item that passes the test and has a load of at most `loadMax`. */
  least(test: (item: Item) => boolean, loadMax = Infinity): Item | null {
    for (const { item, load } of this.#sorted) {
      if (load > loadMax) break;
      if (test(item)) return item;
    }
    return null;
  }

  add(item: Item, by: 1 | -1): void {
    const from = this.#positions.get(item) ?? -1;
    const entry = this.#at(from);
    // It changes places with the last, or the first, of those with the same load.
    const to = by === 1 ? this.#firstFrom(entry.load + 1) - 1 : this.#firstFrom(entry.load);
    const other = this.#at(to);
    [this.#sorted[from], this.#sorted[to]] = [other, entry];
    this.#positions.set(other.item, from).set(item, to);
    entry.load += by;
  }

  #firstFrom(load: number): number {
    let [low, high] = [0, this.#sorted.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#at(middle).load < load) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #at(position: number) {
    const entry = this.#sorted[position];
    assert(entry !== undefined, "the item is one of these");
    return entry;
  }
}
