/**
 * The LZ4 block format in JavaScript: literals, and matches up to 64 KiB back. It is the fallback for the native
 * package, and also distinguishes a corrupt block from an oversized block.
 */
import { asBuffer } from "./batch.js";
import { CodecError } from "./codec-error.js";

/** For fewer bytes a loop is faster than a call to copy. */
const COPY_FROM_BYTES = 48;

/**
 * Decodes one block. A match whose distance is less than its length overlaps and repeats its own output.
 *
 * @param limit the maximum decompressed size
 * @param over creates the error to throw if `limit` is exceeded
 * @param into an output buffer of `limit` bytes, used instead of allocating
 * @throws CodecError "corrupt"
 */
export function decodeBlock(input: Buffer, limit: number, over: () => CodecError, into?: Buffer): Uint8Array {
  const corrupt = () => new CodecError("corrupt", "corrupt lz4 block");
  const end = input.length;
  let out = into ?? Buffer.allocUnsafe(Math.min(limit, end * 4));
  let to = 0;
  let at = 0;
  const grow = (needed: number) => {
    if (needed > limit) throw over();
    const next = Buffer.allocUnsafe(Math.min(limit, Math.max(needed, out.length * 2)));
    out.copy(next, 0, 0, to);
    out = next;
  };
  while (at < end) {
    const token = input[at++] as number;
    let bytes = token >> 4;
    if (bytes === 15) {
      for (let more = 255; more === 255; bytes += more) {
        if (at >= end) throw corrupt();
        more = input[at++] as number;
      }
    }
    if (bytes > end - at) throw corrupt();
    if (to + bytes > out.length) grow(to + bytes);
    if (bytes > COPY_FROM_BYTES) {
      input.copy(out, to, at, at + bytes);
      to += bytes;
      at += bytes;
    } else for (const stop = at + bytes; at < stop;) out[to++] = input[at++] as number;
    if (at === end) return out.subarray(0, to); // the last sequence has no match
    if (end - at < 2) throw corrupt();
    const back = (input[at] as number) | ((input[at + 1] as number) << 8);
    at += 2;
    if (back === 0 || back > to) throw corrupt();
    bytes = (token & 15) + 4;
    if (bytes === 19) {
      for (let more = 255; more === 255; bytes += more) {
        if (at >= end) throw corrupt();
        more = input[at++] as number;
      }
    }
    if (to + bytes > out.length) grow(to + bytes);
    if (bytes > COPY_FROM_BYTES && back >= bytes) {
      out.copyWithin(to, to - back, to - back + bytes);
      to += bytes;
    } else for (let from = to - back, stop = to + bytes; to < stop;) out[to++] = out[from++] as number;
  }
  throw corrupt(); // a block ends with literals
}

/**
 * Compresses greedily, using a hash table of the last position of each four-byte sequence. Returns null if the output
 * would not be smaller than the input.
 */
export function encodeBlock(plain: Uint8Array): Uint8Array | null {
  const source = asBuffer(plain);
  const end = source.length;
  const lastMatch = end - 12; // the format requires the last bytes to be literals
  const out = Buffer.allocUnsafe(end);
  const table = new Int32Array(1 << 12).fill(-1);
  let to = 0;
  let anchor = 0;
  let at = 0;
  const hasSpace = (count: number) => to + count <= end;
  const lengthBytes = (n: number) => {
    let rest = n - 15;
    for (; rest >= 255; rest -= 255) out[to++] = 255;
    out[to++] = rest;
  };
  const emit = (literals: number, back: number, match: number) => {
    if (!hasSpace(literals + Math.ceil(literals / 255) + Math.ceil(match / 255) + 6)) return false;
    out[to++] = (Math.min(literals, 15) << 4) | (match === 0 ? 0 : Math.min(match - 4, 15));
    if (literals >= 15) lengthBytes(literals);
    source.copy(out, to, anchor, anchor + literals);
    to += literals;
    if (match === 0) return true;
    out.writeUInt16LE(back, to);
    to += 2;
    if (match - 4 >= 15) lengthBytes(match - 4);
    return true;
  };
  while (at < lastMatch) {
    const word = source.readInt32LE(at);
    const slot = Math.imul(word, -1640531535) >>> 20;
    const before = table[slot] as number;
    table[slot] = at;
    if (before < 0 || at - before > 0xffff || source.readInt32LE(before) !== word) {
      at++;
      continue;
    }
    let match = 4;
    while (at + match < end - 5 && source[before + match] === source[at + match]) match++;
    if (!emit(at - anchor, at - before, match)) return null;
    at += match;
    anchor = at;
  }
  return emit(end - anchor, 0, 0) && to < end ? out.subarray(0, to) : null;
}
