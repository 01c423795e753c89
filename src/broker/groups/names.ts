/** A cache of decoded strings: each record of the offsets topic has the names of its group and topic. */

const SLOTS = 1 << 12;
const KEPT_MAX_BYTES = 256;

interface Kept {
  readonly bytes: Uint8Array;
  readonly text: string;
}

export class Names {
  readonly #slots: (Kept | undefined)[] = new Array<Kept | undefined>(SLOTS).fill(undefined);

  /** @param make decodes bytes that are not in the cache */
  constructor(readonly make: (bytes: Buffer) => string) {}

  at(from: Uint8Array, start: number, count: number): string {
    const end = start + count;
    let hash = count;
    for (let i = start; i < end; i++) hash = (Math.imul(hash, 31) + (from[i] as number)) | 0; // the caller has checked the bounds
    const slot = (hash ^ (hash >>> 15)) & (SLOTS - 1);
    const kept = this.#slots[slot];
    if (kept !== undefined && isSame(kept.bytes, from, start, count)) return kept.text;
    const bytes = Buffer.from(from.subarray(start, end)); // a copy, since the buffer is reused
    const text = this.make(bytes);
    if (count <= KEPT_MAX_BYTES) this.#slots[slot] = { bytes, text };
    return text;
  }
}

function isSame(kept: Uint8Array, from: Uint8Array, start: number, count: number): boolean {
  if (kept.length !== count) return false;
  for (let i = 0; i < count; i++) if (kept[i] !== from[start + i]) return false;
  return true;
}
