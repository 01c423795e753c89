/**
 * An immutable map, sorted by string key. `with` and `without` return a new map that shares all but one chunk with the
 * original. Two levels suffice: with 100,000 keys, a change copies only hundreds of pointers.
 */
import { assert } from "../../platform/base/assert.js";

const CHUNK_MAX = 128;

interface Chunk<Value> {
  readonly keys: readonly string[];
  readonly values: readonly Value[];
}

export class SortedMap<Value> {
  readonly #chunks: readonly Chunk<Value>[];
  readonly size: number;

  private constructor(chunks: readonly Chunk<Value>[], size: number) {
    this.#chunks = chunks;
    this.size = size;
  }

  static empty<Value>(): SortedMap<Value> {
    return new SortedMap<Value>([], 0);
  }

  get(key: string): Value | undefined {
    const chunk = this.#chunks[this.#chunkOf(key)];
    if (chunk === undefined) return undefined;
    const at = firstNotBelow(chunk.keys, key);
    return chunk.keys[at] === key ? chunk.values[at] : undefined;
  }

  with(key: string, value: Value): SortedMap<Value> {
    const index = this.#chunkOf(key);
    const chunk = this.#chunks[index];
    if (chunk === undefined) return new SortedMap([{ keys: [key], values: [value] }], 1);

    const at = firstNotBelow(chunk.keys, key);
    const found = chunk.keys[at] === key;
    const values = chunk.values.slice();
    if (found) {
      values[at] = value;
      return new SortedMap(replaced(this.#chunks, index, [{ keys: chunk.keys, values }]), this.size);
    }
    const keys = chunk.keys.slice();
    keys.splice(at, 0, key);
    values.splice(at, 0, value);
    // Split at the end when appending, so that ascending inserts produce full chunks. Otherwise split in the middle.
    const half = at === CHUNK_MAX ? CHUNK_MAX : keys.length >> 1;
    const halves =
      keys.length <= CHUNK_MAX
        ? [{ keys, values }]
        : [
            { keys: keys.slice(0, half), values: values.slice(0, half) },
            { keys: keys.slice(half), values: values.slice(half) },
          ];
    return new SortedMap(replaced(this.#chunks, index, halves), this.size + 1);
  }

  without(key: string): SortedMap<Value> {
    const index = this.#chunkOf(key);
    const chunk = this.#chunks[index];
    if (chunk === undefined) return this;
    const at = firstNotBelow(chunk.keys, key);
    if (chunk.keys[at] !== key) return this;
    const keys = chunk.keys.slice();
    const values = chunk.values.slice();
    keys.splice(at, 1);
    values.splice(at, 1);
    return new SortedMap(replaced(this.#chunks, index, keys.length === 0 ? [] : [{ keys, values }]), this.size - 1);
  }

  /** Iterates over the entries whose key begins with `prefix`, in key order. */
  *entries(prefix = ""): IterableIterator<readonly [string, Value]> {
    for (let index = this.#chunkOf(prefix); index < this.#chunks.length; index++) {
      const { keys, values } = this.#chunks[index] as Chunk<Value>; // index is in range
      for (let at = firstNotBelow(keys, prefix); at < keys.length; at++) {
        const key = keys[at] as string; // `at` is in range for both arrays
        if (!key.startsWith(prefix)) return;
        yield [key, values[at] as Value];
      }
    }
  }

  *values(): IterableIterator<Value> {
    for (const chunk of this.#chunks) yield* chunk.values;
  }

  /** Iterates over the values in key order, starting at `key`. */
  *from(key: string): IterableIterator<Value> {
    for (let index = this.#chunkOf(key); index < this.#chunks.length; index++) {
      const chunk = this.#chunks[index] as Chunk<Value>; // index is in range
      for (let at = firstNotBelow(chunk.keys, key); at < chunk.keys.length; at++) yield chunk.values[at] as Value;
    }
  }

  /** Returns the index of the last chunk whose first key is at most `key`, or 0 if there is none. */
  #chunkOf(key: string): number {
    let low = 0;
    let high = this.#chunks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      const first = this.#chunks[middle]?.keys[0];
      assert(first !== undefined, "no chunk is empty");
      if (first <= key) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

function firstNotBelow(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((keys[middle] as string) < key)
      low = middle + 1; // middle is in range
    else high = middle;
  }
  return low;
}

function replaced<Item>(items: readonly Item[], index: number, by: readonly Item[]): Item[] {
  const copy = items.slice();
  copy.splice(index, 1, ...by);
  return copy;
}
