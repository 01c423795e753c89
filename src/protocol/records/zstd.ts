/**
 * Zstandard compression. Uses the first available of Node's zlib (since 22.15), a native package, and WebAssembly. The
 * last requires a call to `initZstd` before first use.
 *
 * Only Node's decoder enforces an output limit. For the others, zstd-frames.ts computes an upper bound first, and a
 * frame that may exceed the limit is rejected. Frames are decoded one at a time, because some decoders stop after the
 * first frame.
 */
import * as zlib from "node:zlib";
import { isErrorNamed } from "../../platform/base/cross-realm-type-checks.js";
import { lazy } from "../../platform/base/lazy-package-loader.js";
import type { ZstdDecoder } from "../../platform/world/world.js";
import { asBuffer } from "./batch.js";
import { CodecError } from "./codec-error.js";
import { reusedMemory, type ScratchBuffer, unpooledBytes } from "./scratch-buffer.js";
import { BLOCK_MAX_BYTES, zstdFrames, type ZstdFrame } from "./zstd-frames.js";

export interface Zstd {
  compress(bytes: Buffer): Uint8Array;
  /**
   * Decompresses one frame.
   * @param bound an upper bound on the output size or, if `stops` is set, the output limit
   * @param chunkSize the allocation size of a decoder with `stops` set
   * @throws any error; a RangeError if the output limit was reached
   */
  decompress(frame: Buffer, bound: number, chunkSize?: number): Uint8Array;
  /** Whether the decoder enforces the output limit itself, even if a frame declares no content size. */
  readonly stops: boolean;
}

const LEVEL = 3;

type NodeZstd = {
  zstdCompressSync?(b: Uint8Array): Buffer;
  zstdDecompressSync?(b: Uint8Array, o: { maxOutputLength: number; chunkSize: number | undefined }): Buffer;
};

/** Null before Node 22.15. */
export const nodeZstd = lazy((): Zstd | null => {
  const { zstdCompressSync, zstdDecompressSync } = zlib as NodeZstd;
  if (zstdCompressSync === undefined || zstdDecompressSync === undefined) return null;
  return {
    compress: (b) => zstdCompressSync(b),
    decompress: (b, bound, chunkSize) => zstdDecompressSync(b, { maxOutputLength: Math.max(1, bound), chunkSize }),
    stops: true,
  };
});

/** Null if the package is not installed for this platform. */
export const nativeZstd = lazy((): Zstd | null => {
  try {
    const { Encoder, Decoder } = require("@toondepauw/node-zstd") as {
      Encoder: new (level: number) => { encodeSync(b: Buffer): Buffer };
      Decoder: new () => { decodeSync(b: Buffer): Buffer };
    };
    return {
      compress: (b) => new Encoder(LEVEL).encodeSync(b),
      decompress: (b) => new Decoder().decodeSync(b),
      stops: false,
    };
  } catch {
    return null;
  }
});

type Wasm = {
  init(): Promise<void>;
  compress(b: Uint8Array, level: number): Uint8Array;
  decompress(b: Uint8Array, o: { defaultHeapSize: number }): Uint8Array;
};

/**
 * The portable fallback, usable after `initZstd` or `init` has resolved. It allocates the frame's declared content
 * size, or `bound` bytes if none is declared.
 */
export const wasmZstd = lazy((): Zstd & { init(): Promise<void> } => {
  const wasm = require("@bokuweb/zstd-wasm") as Wasm;
  return {
    init: () => wasm.init(),
    compress: (b) => wasm.compress(b, LEVEL),
    decompress: (b, bound) => wasm.decompress(b, { defaultHeapSize: Math.max(1, bound) }),
    stops: false,
  };
});

const best = lazy((): Zstd => nodeZstd() ?? nativeZstd() ?? wasmZstd());

const initWasm = lazy(() => wasmZstd().init());

/** Defined only under Jest, which injects this variable into every module. */
declare const jest: unknown;

/**
 * Compiles the WebAssembly fallback if it is needed. This must happen in advance, because compilation is asynchronous
 * and compression is synchronous.
 */
export async function initZstd(): Promise<void> {
  if (nodeZstd() !== null) return;
  // Jest 29 reports the native package as an open handle. Under Jest, the package is therefore loaded only when a batch
  // needs it, and the fallback is always initialized.
  if (typeof jest !== "undefined" || nativeZstd() === null) await initWasm();
}

export function zstdDecompress(
  bytes: Uint8Array,
  maxBytes: number,
  zstd: Zstd = best(),
  scratch?: ScratchBuffer,
): Uint8Array {
  const frames = zstdFrames(bytes);
  const lowerBound = frames.reduce((sum, frame) => sum + (frame.claimed ?? 0), 0);
  const upperBound = frames.reduce((sum, frame) => sum + (frame.claimed ?? frame.maxBytes), 0);
  // The upper bound may be too high by one block, because the last block need not be full.
  if (lowerBound > maxBytes || (upperBound > maxBytes + BLOCK_MAX_BYTES && !zstd.stops)) throw tooLarge(maxBytes);
  const out: Uint8Array[] = [];
  let total = 0;
  for (const frame of frames) {
    const left = maxBytes - total;
    // With a chunk one byte larger than the output, the decoder need not concatenate chunks.
    const chunkSize = scratch && Math.max(unpooledBytes(), Math.min(left, frame.claimed ?? frame.maxBytes) + 1);
    const plain = decodeFrame(asBuffer(bytes).subarray(frame.at, frame.end), frame, { left, chunkSize }, zstd);
    total += plain.length;
    if (total > maxBytes) throw tooLarge(maxBytes);
    if (scratch === undefined) out.push(plain);
    else scratch.adopt(asBuffer(plain));
  }
  if (scratch !== undefined) return scratch.bytes;
  return out.length === 1 && out[0] !== undefined ? out[0] : Buffer.concat(out, total);
}

/**
 * The fast path for a single valid frame, which is what clients send. The thread's next decompression overwrites the
 * result.
 * @returns null if the caller must fall back to `zstdDecompress`
 * @throws CodecError for invalid headers, as `zstdDecompress` does
 */
export function zstdDecodeReusing(bytes: Uint8Array, maxBytes: number, decoder: ZstdDecoder): Uint8Array | null {
  const [frame] = zstdFrames(bytes);
  if (frame?.at !== 0 || frame.end !== bytes.length) return null;
  // A reused context may keep more history than a frame's window, and accept a match that a consumer cannot resolve.
  const bound = frame.claimed ?? frame.maxBytes;
  if (bound > Math.min(frame.window, maxBytes)) return null;
  const output = reusedMemory(bound);
  const length = output.length < bound ? null : decoder(bytes, output);
  return length === null || length !== (frame.claimed ?? length) ? null : output.subarray(0, length);
}

function decodeFrame(
  bytes: Buffer,
  frame: ZstdFrame,
  { left, chunkSize }: { readonly left: number; readonly chunkSize: number | undefined },
  zstd: Zstd,
): Uint8Array {
  const bound = zstd.stops ? Math.min(left, frame.claimed ?? left) : (frame.claimed ?? frame.maxBytes);
  try {
    const plain = zstd.decompress(bytes, bound, chunkSize);
    if (frame.claimed !== null && plain.length !== frame.claimed)
      throw new Error("the frame size does not match its header");
    return plain;
  } catch (error) {
    if (isErrorNamed(error, "RangeError") && frame.claimed === null) throw tooLarge(bound, error);
    throw new CodecError("corrupt", "corrupt zstd stream", { cause: error });
  }
}

export function zstdCompress(bytes: Uint8Array, zstd: Zstd = best()): Uint8Array {
  return zstd.compress(asBuffer(bytes));
}

function tooLarge(maxBytes: number, cause?: unknown): CodecError {
  return new CodecError("too-large", `more than the ${maxBytes} bytes that are allowed when decompressed`, { cause });
}
