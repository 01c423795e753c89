/** Estimates the heap usage of group state incrementally, so that no request has to measure a whole group. */
import { stringBytes } from "../shards/coordinator-memory-accounting.js";

export const MAP_BYTES = 184;
/** The average size of a Map entry, given that a hash table is between 50 % and 100 % full. */
export const MAP_ENTRY_BYTES = 48;
const TYPED_ARRAY_BYTES = 200;

/** Heap bytes of plain data without cycles. Shared parts are counted each time. */
export function heapBytes(value: unknown): number {
  if (typeof value === "string") return stringBytes(value);
  if (typeof value !== "object" || value === null) return 0;
  if (ArrayBuffer.isView(value)) return TYPED_ARRAY_BYTES + value.byteLength;
  if (Array.isArray(value)) return value.reduce((sum: number, item) => sum + 10 + heapBytes(item), 64);
  if (!(Symbol.iterator in value))
    return Object.values(value).reduce((sum: number, field) => sum + 8 + heapBytes(field), 24);
  let bytes = MAP_BYTES;
  (value as ReadonlyMap<unknown, unknown>).forEach((item, key) => {
    bytes += MAP_ENTRY_BYTES + heapBytes(key) + (item === key ? 0 : heapBytes(item)); // a Set passes its item twice
  });
  return bytes;
}

function entryBytes(value: unknown, key: unknown): number {
  return heapBytes(key) + heapBytes(value);
}

/** The size of a member's session, timers and activity history, for any protocol. */
export const SESSION_BYTES = 1_000;

/** A copy with its own memory. A small `Buffer.from` would keep a whole slab of Node's buffer pool alive. */
export function ownCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.alloc(bytes.length);
  copy.set(bytes);
  return copy;
}

const EMPTY: ReadonlyMap<never, never> = new Map<never, never>();

/** A map that knows its size in bytes. While empty it has no hash table, since most groups have no members. */
export class SizedMap<Key, Value> implements Map<Key, Value> {
  #map: Map<Key, Value> | null = null;
  #bytes = 0;
  readonly #weigh: (value: Value, key: Key) => number;

  /**
   * @param weigh returns an entry's size, which must not change while the entry is in the map, except within `mutate`
   */
  constructor(weigh: NoInfer<(value: Value, key: Key) => number> = entryBytes) {
    this.#weigh = weigh;
  }

  get bytes(): number {
    return this.#map === null ? 0 : MAP_BYTES + this.#map.size * MAP_ENTRY_BYTES + this.#bytes;
  }

  get size(): number {
    return this.#map?.size ?? 0;
  }

  get(key: Key): Value | undefined {
    return this.#map?.get(key);
  }

  has(key: Key): boolean {
    return this.#map?.has(key) ?? false;
  }

  bytesOf(key: Key): number {
    const value = this.get(key);
    return value === undefined ? 0 : this.#weigh(value, key);
  }

  set(key: Key, value: Value): this {
    this.#bytes += this.#weigh(value, key) - this.bytesOf(key);
    (this.#map ??= new Map()).set(key, value);
    return this;
  }

  /** Runs a function that changes the value of `key` in place. */
  mutate(key: Key, change: () => void): void {
    this.#bytes -= this.bytesOf(key);
    change();
    this.#bytes += this.bytesOf(key);
  }

  /** A copy in which another entry takes the position of `oldKey`. Only these two are weighed. */
  replacing(oldKey: Key, key: Key, value: Value): SizedMap<Key, Value> {
    const copy = new SizedMap<Key, Value>(this.#weigh);
    copy.#map = new Map(Array.from(this, (entry) => (entry[0] === oldKey ? [key, value] : entry)));
    copy.#bytes = this.#bytes + (this.has(oldKey) ? this.#weigh(value, key) - this.bytesOf(oldKey) : 0);
    return copy;
  }

  delete(key: Key): boolean {
    this.#bytes -= this.bytesOf(key);
    const existed = this.#map?.delete(key) ?? false;
    if (this.size === 0) this.#map = null;
    return existed;
  }

  getOrInsert(key: Key, value: Value): Value {
    return this.getOrInsertComputed(key, () => value);
  }

  getOrInsertComputed(key: Key, create: (key: Key) => Value): Value {
    if (!this.has(key)) this.set(key, create(key));
    return this.get(key) as Value; // the key exists
  }

  clear(): void {
    this.#map = null;
    this.#bytes = 0;
  }

  forEach(visit: (value: Value, key: Key, map: Map<Key, Value>) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }

  keys(): MapIterator<Key> {
    return (this.#map ?? EMPTY).keys();
  }

  values(): MapIterator<Value> {
    return (this.#map ?? EMPTY).values();
  }

  entries(): MapIterator<[Key, Value]> {
    return (this.#map ?? EMPTY).entries();
  }

  [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.entries();
  }

  get [Symbol.toStringTag](): string {
    return "Map";
  }
}

/** The weight of entries whose memory is counted elsewhere. */
export function weightless(): number {
  return 0;
}
