/**
 * Snappy compression. The input is a raw block, or uses snappy-java's "xerial" framing: a 16-byte header, then an int32
 * length and the bytes of each block. The output is always framed, as in the Java client. Blocks are processed by a
 * native package if it is installed, and otherwise in JavaScript.
 */
import { lazy } from "../../platform/base/lazy-package-loader.js";
import { asBuffer } from "./batch.js";
import { CodecError } from "./codec-error.js";
import { ScratchBuffer } from "./scratch-buffer.js";
import { wasmSnappyBlock } from "./wasm-block-decoders.js";

const MAGIC = Buffer.from([0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00]);
const HEADER_BYTES = 16;
const CHUNK_BYTES = 32 * 1024;

/** A codec for raw blocks. Both implementations throw if a block is corrupt. */
export interface SnappyBlocks {
  compress(bytes: Buffer): Uint8Array;
  decompress(bytes: Buffer): Uint8Array;
}

/** Null if the package is not installed for this platform. */
export const nativeSnappy = lazy((): SnappyBlocks | null => {
  try {
    const native = require("snappy") as {
      compressSync(b: Buffer): Buffer;
      uncompressSync(b: Buffer, o: { asBuffer: true }): Buffer;
    };
    return { compress: (b) => native.compressSync(b), decompress: (b) => native.uncompressSync(b, { asBuffer: true }) };
  } catch {
    return null;
  }
});

/**
 * The JavaScript fallback. It uses snappyjs only to compress, because that package's decoder silently drops a match
 * that overruns the output, and accepts a truncated block.
 */
export const plainSnappy = lazy((): SnappyBlocks => {
  const plain = require("snappyjs") as { compress(b: Buffer): Buffer };
  return { compress: (b) => plain.compress(b), decompress: decodeBlock };
});

/** @param blocks a block decoder, or scratch memory to decode into (which bypasses the native package) */
export function snappyDecompress(
  bytes: Uint8Array,
  maxBytes: number,
  blocks: SnappyBlocks | ScratchBuffer = nativeSnappy() ?? plainSnappy(),
): Uint8Array {
  const input = asBuffer(bytes);
  if (input.length < MAGIC.length || !input.subarray(0, MAGIC.length).equals(MAGIC))
    return block(input, maxBytes, blocks);
  if (input.length < HEADER_BYTES) throw new CodecError("corrupt", "incomplete snappy header");
  const out: Uint8Array[] = [];
  let total = 0;
  let at = HEADER_BYTES;
  while (at < input.length) {
    if (input.length - at < 4) throw new CodecError("corrupt", "incomplete snappy chunk");
    const size = input.readInt32BE(at);
    at += 4;
    if (size < 0 || size > input.length - at) throw new CodecError("corrupt", "incomplete snappy chunk");
    const plain = block(input.subarray(at, at + size), maxBytes - total, blocks);
    total += plain.length;
    if (plain.length > 0 && !(blocks instanceof ScratchBuffer)) out.push(plain);
    at += size;
  }
  if (blocks instanceof ScratchBuffer) return blocks.bytes;
  return out.length === 1 && out[0] !== undefined ? out[0] : Buffer.concat(out, total);
}

/** Checks the length that a block claims before it allocates memory for it. */
function block(input: Buffer, maxBytes: number, blocks: SnappyBlocks | ScratchBuffer): Uint8Array {
  const { claimed, at } = readLength(input);
  if (claimed > maxBytes)
    throw new CodecError("too-large", `more than the ${maxBytes} bytes that are allowed when decompressed`);
  // 64 output bytes require at least 2 input bytes.
  if (claimed > input.length * 64) throw new CodecError("corrupt", "snappy block claims an impossible length");
  try {
    if (!(blocks instanceof ScratchBuffer)) return blocks.decompress(input);
    const plain = blocks.reserve(claimed);
    if (wasmSnappyBlock(input.subarray(at), plain) !== claimed) decodeBlock(input, plain);
    blocks.advance(claimed);
    return plain;
  } catch (error) {
    throw new CodecError("corrupt", "corrupt snappy block", { cause: error });
  }
}

function readLength(input: Buffer): { readonly claimed: number; readonly at: number } {
  let claimed = 0;
  for (let at = 0; at < 5; at++) {
    const byte = input[at];
    if (byte === undefined) break;
    claimed += (byte & 0x7f) * 2 ** (7 * at);
    if (byte < 0x80) return { claimed, at: at + 1 };
  }
  throw new CodecError("corrupt", "snappy block without a length");
}

/** Decodes literals and copies with bounds checks. The caller has validated the block's declared length. */
function decodeBlock(input: Buffer, into?: Buffer): Uint8Array {
  const corrupt = () => new CodecError("corrupt", "corrupt snappy block");
  const { claimed, at: start } = readLength(input);
  const out = into ?? Buffer.allocUnsafe(claimed);
  let at = start;
  let to = 0;
  while (at < input.length) {
    const tag = input[at++] as number;
    const kind = tag & 3;
    let bytes = (tag >> 2) + 1;
    if (kind === 0) {
      if (bytes > 60) {
        const width = bytes - 60;
        if (width > input.length - at) throw corrupt();
        bytes = input.readUIntLE(at, width) + 1;
        at += width;
      }
      if (bytes > input.length - at || bytes > claimed - to) throw corrupt();
      if (bytes > 32) out.set(input.subarray(at, at + bytes), to);
      else for (let i = 0; i < bytes; i++) out[to + i] = input[at + i] as number;
      at += bytes;
      to += bytes;
      continue;
    }
    const width = kind === 3 ? 4 : kind;
    if (width > input.length - at) throw corrupt();
    let back = width === 4 ? input.readUInt32LE(at) : (input[at] as number);
    if (width === 2) back |= (input[at + 1] as number) << 8;
    at += width;
    if (kind === 1) {
      bytes = ((tag >> 2) & 7) + 4;
      back += (tag >> 5) << 8;
    }
    if (back === 0 || back > to || bytes > claimed - to) throw corrupt();
    for (let i = 0; i < bytes; i++) out[to + i] = out[to - back + i] as number;
    to += bytes;
  }
  if (to !== claimed) throw corrupt();
  return out;
}

export function snappyCompress(bytes: Uint8Array, blocks: SnappyBlocks = nativeSnappy() ?? plainSnappy()): Uint8Array {
  const input = asBuffer(bytes);
  const head = Buffer.alloc(HEADER_BYTES);
  MAGIC.copy(head);
  head.writeInt32BE(1, 8);
  head.writeInt32BE(1, 12);
  const out: Uint8Array[] = [head];
  for (let at = 0; at < input.length; at += CHUNK_BYTES) {
    const packed = blocks.compress(input.subarray(at, at + CHUNK_BYTES));
    const length = Buffer.alloc(4);
    length.writeInt32BE(packed.length);
    out.push(length, packed);
  }
  return Buffer.concat(out);
}
