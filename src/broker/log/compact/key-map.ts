/**
 * A size-limited map from each key to its latest offset. A slot takes 24 bytes, regardless of the key's length. The
 * table has 64 parts that grow individually, so resizing never needs a second copy of the whole table.
 */
import { assert } from "../../../platform/base/assert.js";
import type { KeyHash } from "./key-hash.js";

const PARTS = 64;
const WORDS = 6; // per slot: the hash (4), the offset's low word, and its high word plus one
const SLOT_BYTES = WORDS * 4;
const FIRST_SLOTS = 32;
/** The maximum load factor. Above it, lookups need too many probes. */
const FILLED_MAX = 0.8;

interface Part {
  words: Int32Array;
  slots: number;
  used: number;
}

export class KeyMap {
  readonly #parts: Part[] = Array.from({ length: PARTS }, () => partOf(FIRST_SLOTS));
  #slots = PARTS * FIRST_SLOTS;
  #count = 0;

  constructor(readonly maxBytes: number) {}

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#slots * SLOT_BYTES;
  }

  /** Sets the key's latest offset. @returns false if the key is new and the map is full */
  put(key: KeyHash, offset: number): boolean {
    const part = this.#partOf(key);
    let at = find(part, key.a, key.b, key.c, key.d);
    if (part.words[at + 5] === 0) {
      if (part.used + 1 > part.slots * FILLED_MAX) {
        if (!this.#grow(part)) return false;
        at = find(part, key.a, key.b, key.c, key.d);
      }
      part.words[at] = key.a;
      part.words[at + 1] = key.b;
      part.words[at + 2] = key.c;
      part.words[at + 3] = key.d;
      part.used++;
      this.#count++;
    }
    part.words[at + 4] = offset | 0;
    part.words[at + 5] = Math.floor(offset / 2 ** 32) + 1;
    return true;
  }

  /** Returns the key's latest offset, or -1 if the key is unknown. */
  get(key: KeyHash): number {
    const { words } = this.#partOf(key);
    const at = find(this.#partOf(key), key.a, key.b, key.c, key.d);
    const high = words[at + 5] as number;
    return high === 0 ? -1 : (high - 1) * 2 ** 32 + ((words[at + 4] as number) >>> 0);
  }

  #partOf(key: KeyHash): Part {
    return this.#parts[key.d & (PARTS - 1)] as Part;
  }

  #grow(part: Part): boolean {
    const slots = Math.ceil(part.slots * 1.5);
    // The old and new arrays briefly coexist, so both count against the limit.
    if ((this.#slots + slots) * SLOT_BYTES > this.maxBytes) return false;
    const { words } = part;
    const grown = partOf(slots);
    for (let from = 0; from < words.length; from += WORDS) {
      if (words[from + 5] === 0) continue;
      const [a, b, c, d] = [words[from], words[from + 1], words[from + 2], words[from + 3]] as [
        number,
        number,
        number,
        number,
      ];
      grown.words.set(words.subarray(from, from + WORDS), find(grown, a, b, c, d));
    }
    this.#slots += slots - part.slots;
    part.words = grown.words;
    part.slots = slots;
    assert(this.bytes <= this.maxBytes, "the map stays within its bytes");
    return true;
  }
}

function partOf(slots: number): Part {
  return { words: new Int32Array(slots * WORDS), slots, used: 0 };
}

/** The key's slot, or the free one where it belongs. */
function find({ words, slots }: Part, a: number, b: number, c: number, d: number): number {
  let at = ((a >>> 0) % slots) * WORDS;
  while (
    words[at + 5] !== 0 &&
    (words[at] !== a || words[at + 1] !== b || words[at + 2] !== c || words[at + 3] !== d)
  ) {
    at += WORDS;
    if (at === words.length) at = 0;
  }
  return at;
}
