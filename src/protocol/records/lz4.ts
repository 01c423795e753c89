/**
 * The LZ4 frame format as Kafka's clients write it. The reader accepts independent blocks of 64 KiB to 4 MiB. Like the
 * Java client, it rejects dependent blocks and ignores the content checksum.
 */
import { lazy } from "../../platform/base/lazy-package-loader.js";
import { asBuffer } from "./batch.js";
import { CodecError } from "./codec-error.js";
import { decodeBlock, encodeBlock } from "./lz4-block.js";
import { ScratchBuffer } from "./scratch-buffer.js";
import { wasmLz4Block } from "./wasm-block-decoders.js";

const MAGIC = 0x184d2204;
const BLOCK_BYTES = 64 * 1024;
const SIZE_BYTES = 4;
/** The maximum compression ratio: each byte of a match length adds at most 255 output bytes. */
const EXPANSION_MAX = 255;

export interface Lz4Blocks {
  /** Returns null if the result would not be smaller. */
  compress(plain: Uint8Array): Uint8Array | null;
  /**
   * @param limit the maximum decompressed size
   * @param over creates the error to throw if `limit` is exceeded
   */
  decompress(block: Buffer, limit: number, over: () => CodecError): Uint8Array;
}

export const plainLz4: Lz4Blocks = { compress: encodeBlock, decompress: decodeBlock };

/**
 * The native codec, or null if its package is not installed for this platform. The package expects the output size
 * before each block, and accepts any upper bound. Blocks that it rejects are decoded again in JavaScript to determine
 * whether they are corrupt or too large.
 */
export const nativeLz4 = lazy((): Lz4Blocks | null => {
  try {
    const native = require("lz4-napi") as { compressSync(b: Buffer): Buffer; uncompressSync(b: Buffer): Buffer };
    return {
      compress: (plain) => {
        const packed = native.compressSync(asBuffer(plain)).subarray(SIZE_BYTES);
        return packed.length < plain.length ? packed : null;
      },
      decompress: (block, limit, over) => {
        const sized = Buffer.allocUnsafe(SIZE_BYTES + block.length);
        sized.writeUInt32LE(Math.min(limit, block.length * EXPANSION_MAX));
        sized.set(block, SIZE_BYTES);
        try {
          return native.uncompressSync(sized);
        } catch {
          return decodeBlock(block, limit, over);
        }
      },
    };
  } catch {
    return null;
  }
});

const best = lazy((): Lz4Blocks => nativeLz4() ?? plainLz4);

/** @param blocks a block decoder, or scratch memory to decode into (which bypasses the native package) */
export function lz4Decompress(
  bytes: Uint8Array,
  maxBytes: number,
  blocks: Lz4Blocks | ScratchBuffer = best(),
): Uint8Array {
  const decode: Lz4Blocks["decompress"] = (block, limit, over) =>
    blocks instanceof ScratchBuffer
      ? decodeInto(block, blocks.reserve(limit), over)
      : blocks.decompress(block, limit, over);
  const input = asBuffer(bytes);
  const out: Uint8Array[] = [];
  let total = 0;
  let at = 0;
  const need = (count: number) => {
    if (count > input.length - at) throw new CodecError("corrupt", "incomplete lz4 frame");
  };
  do {
    need(7);
    if (input.readUInt32LE(at) !== MAGIC) throw new CodecError("corrupt", "not an lz4 frame");
    const flags = input[at + 4] as number;
    const descriptor = at + 4;
    const maxBlock = [0, 0, 0, 0, 1 << 16, 1 << 18, 1 << 20, 1 << 22][((input[at + 5] as number) >> 4) & 7] ?? 0;
    if (flags >> 6 !== 1 || maxBlock === 0) throw new CodecError("corrupt", "unsupported lz4 frame");
    if ((flags & 0x20) === 0) throw new CodecError("corrupt", "dependent lz4 blocks are not supported");
    const extra = ((flags & 8) !== 0 ? 8 : 0) + ((flags & 1) !== 0 ? 4 : 0);
    need(7 + extra);
    at += 6 + extra;
    if (((xxh32(input.subarray(descriptor, at)) >>> 8) & 0xff) !== input[at])
      throw new CodecError("corrupt", "the lz4 frame's header checksum is wrong");
    at++;
    for (;;) {
      need(4);
      const word = input.readUInt32LE(at);
      at += 4;
      if (word === 0) break;
      const size = word & 0x7fffffff;
      if (size > maxBlock) throw new CodecError("corrupt", "lz4 block larger than its frame allows");
      need(size);
      const block = input.subarray(at, at + size);
      at += size;
      if ((flags & 0x10) !== 0) {
        need(4);
        if (xxh32(block) !== input.readUInt32LE(at))
          throw new CodecError("corrupt", "lz4 block has an invalid checksum");
        at += 4;
      }
      const limit = Math.min(maxBlock, maxBytes - total);
      const over = limit === maxBlock ? overBlock : tooLarge;
      const isStored = word >= 0x80000000;
      const plain = isStored ? block : decode(block, limit, over);
      total += plain.length;
      if (total > maxBytes) throw tooLarge();
      if (!(blocks instanceof ScratchBuffer)) {
        if (plain.length > 0) out.push(plain);
      } else if (isStored) blocks.append(plain);
      else blocks.advance(plain.length);
    }
    if ((flags & 4) !== 0) {
      need(4);
      at += 4;
    }
  } while (at < input.length);
  if (blocks instanceof ScratchBuffer) return blocks.bytes;
  return out.length === 1 && out[0] !== undefined ? out[0] : Buffer.concat(out, total);
}

function decodeInto(block: Buffer, output: Buffer, over: () => CodecError): Uint8Array {
  const length = wasmLz4Block(block, output);
  return length === null ? decodeBlock(block, output.length, over, output) : output.subarray(0, length);
}

export function lz4Compress(bytes: Uint8Array, blocks: Lz4Blocks = best()): Uint8Array {
  const head = Buffer.from([0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82]);
  const parts: Uint8Array[] = [head];
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    const plain = bytes.subarray(at, Math.min(bytes.length, at + BLOCK_BYTES));
    const packed = blocks.compress(plain);
    const size = Buffer.alloc(4);
    size.writeUInt32LE(packed === null ? (plain.length | 0x80000000) >>> 0 : packed.length);
    parts.push(size, packed ?? plain);
  }
  parts.push(Buffer.alloc(4));
  return Buffer.concat(parts);
}

function overBlock(): CodecError {
  return new CodecError("corrupt", "lz4 block decompresses to more than its frame allows");
}

function tooLarge(): CodecError {
  return new CodecError("too-large", "too many bytes when decompressed");
}

const P1 = 0x9e3779b1;
const P2 = 0x85ebca77;
const P3 = 0xc2b2ae3d;
const P4 = 0x27d4eb2f;
const P5 = 0x165667b1;

const rotate = (n: number, by: number) => (n << by) | (n >>> (32 - by));

/** xxHash32 with seed 0, which the LZ4 frame uses for its checksums. */
export function xxh32(bytes: Uint8Array): number {
  const b = asBuffer(bytes);
  const round = (lane: number, word: number) => Math.imul(rotate((lane + Math.imul(word, P2)) | 0, 13), P1);
  let at = 0;
  let hash: number;
  if (b.length >= 16) {
    let a1 = (P1 + P2) | 0;
    let a2 = P2 | 0;
    let a3 = 0;
    let a4 = -P1 | 0;
    for (; at <= b.length - 16; at += 16) {
      a1 = round(a1, b.readInt32LE(at));
      a2 = round(a2, b.readInt32LE(at + 4));
      a3 = round(a3, b.readInt32LE(at + 8));
      a4 = round(a4, b.readInt32LE(at + 12));
    }
    hash = (rotate(a1, 1) + rotate(a2, 7) + rotate(a3, 12) + rotate(a4, 18)) | 0;
  } else hash = P5 | 0;
  hash = (hash + b.length) | 0;
  for (; at <= b.length - 4; at += 4) hash = Math.imul(rotate((hash + Math.imul(b.readInt32LE(at), P3)) | 0, 17), P4);
  for (; at < b.length; at++) hash = Math.imul(rotate((hash + Math.imul(b[at] as number, P5)) | 0, 11), P1);
  hash = Math.imul(hash ^ (hash >>> 15), P2);
  hash = Math.imul(hash ^ (hash >>> 13), P3);
  return (hash ^ (hash >>> 16)) >>> 0;
}
