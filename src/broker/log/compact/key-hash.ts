/**
 * Hashes a key to 16 bytes for compaction, using MD5 (RFC 1321) with a random initial state for each pass. Colliding
 * keys would delete each other's records. In practice there are no collisions, even for keys that were crafted to
 * collide under standard MD5.
 *
 * It is implemented in TypeScript because most keys are short, and a native call would cost more than the hash itself.
 */
const BLOCK_BYTES = 64;
const LENGTH_AT = 14; // the index of the length field in the last block
export const MD5_START: readonly number[] = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476];
const SINES = Int32Array.from({ length: 64 }, (_, i) => Math.floor(Math.abs(Math.sin(i + 1)) * 2 ** 32));

export class KeyHash {
  /** The four words of the latest hash. */
  a = 0;
  b = 0;
  c = 0;
  d = 0;
  readonly #words = new Int32Array(16);

  /** @param start the initial state: four 32-bit words */
  constructor(readonly start: ArrayLike<number>) {}

  of(bytes: Uint8Array, at: number, length: number): void {
    const words = this.#words;
    this.a = (this.start[0] as number) | 0;
    this.b = (this.start[1] as number) | 0;
    this.c = (this.start[2] as number) | 0;
    this.d = (this.start[3] as number) | 0;
    const end = at + length;
    let next = at;
    for (; end - next >= BLOCK_BYTES; next += BLOCK_BYTES) {
      for (let i = 0, from = next; i < 16; i++, from += 4) words[i] = wordAt(bytes, from);
      this.#mix();
    }
    let i = 0;
    for (; end - next >= 4; next += 4) words[i++] = wordAt(bytes, next);
    let last = 0x80;
    for (let from = end - 1; from >= next; from--) last = (last << 8) | (bytes[from] as number);
    words[i++] = last;
    if (i > LENGTH_AT) {
      while (i < 16) words[i++] = 0;
      this.#mix();
      i = 0;
    }
    while (i < LENGTH_AT) words[i++] = 0;
    words[LENGTH_AT] = length << 3;
    words[LENGTH_AT + 1] = length >>> 29;
    this.#mix();
  }

  #mix(): void {
    const w = this.#words;
    let { a, b, c, d } = this;
    for (let i = 0; i < 16; i += 4) {
      a = step((b & c) | (~b & d), a, b, w[i] as number, i, 7);
      d = step((a & b) | (~a & c), d, a, w[i + 1] as number, i + 1, 12);
      c = step((d & a) | (~d & b), c, d, w[i + 2] as number, i + 2, 17);
      b = step((c & d) | (~c & a), b, c, w[i + 3] as number, i + 3, 22);
    }
    for (let i = 16; i < 32; i += 4) {
      a = step((b & d) | (c & ~d), a, b, w[(5 * i + 1) & 15] as number, i, 5);
      d = step((a & c) | (b & ~c), d, a, w[(5 * i + 6) & 15] as number, i + 1, 9);
      c = step((d & b) | (a & ~b), c, d, w[(5 * i + 11) & 15] as number, i + 2, 14);
      b = step((c & a) | (d & ~a), b, c, w[(5 * i + 16) & 15] as number, i + 3, 20);
    }
    for (let i = 32; i < 48; i += 4) {
      a = step(b ^ c ^ d, a, b, w[(3 * i + 5) & 15] as number, i, 4);
      d = step(a ^ b ^ c, d, a, w[(3 * i + 8) & 15] as number, i + 1, 11);
      c = step(d ^ a ^ b, c, d, w[(3 * i + 11) & 15] as number, i + 2, 16);
      b = step(c ^ d ^ a, b, c, w[(3 * i + 14) & 15] as number, i + 3, 23);
    }
    for (let i = 48; i < 64; i += 4) {
      a = step(c ^ (b | ~d), a, b, w[(7 * i) & 15] as number, i, 6);
      d = step(b ^ (a | ~c), d, a, w[(7 * i + 7) & 15] as number, i + 1, 10);
      c = step(a ^ (d | ~b), c, d, w[(7 * i + 14) & 15] as number, i + 2, 15);
      b = step(d ^ (c | ~a), b, c, w[(7 * i + 21) & 15] as number, i + 3, 21);
    }
    this.a = (this.a + a) | 0;
    this.b = (this.b + b) | 0;
    this.c = (this.c + c) | 0;
    this.d = (this.d + d) | 0;
  }
}

function step(mixed: number, a: number, b: number, word: number, i: number, shift: number): number {
  const sum = (((a + mixed) | 0) + ((word + (SINES[i] as number)) | 0)) | 0;
  return (((sum << shift) | (sum >>> (32 - shift))) + b) | 0;
}

function wordAt(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] as number) |
    ((bytes[at + 1] as number) << 8) |
    ((bytes[at + 2] as number) << 16) |
    ((bytes[at + 3] as number) << 24)
  );
}
