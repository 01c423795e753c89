/**
 * Zstandard: by Node (from 22.15 on), else a native package, else WebAssembly, which needs `initZstd` once before its first use.
 *
 * Only Node's decoder stops at a limit. For the others, each frame's size is bounded first (zstd-frames.ts), and a frame that may exceed the limit is
 * refused. Frames are decoded one by one, since not every decoder continues after the first.
 */
import * as zlib from "node:zlib";
import { isErrorNamed } from "../../platform/base/realm.js";
import { lazy } from "../../platform/base/lazy.js";
import type { ZstdDecoder } from "../../platform/world/world.js";
import { asBuffer } from "./batch.js";
import { CodecError } from "./codec-support.js";
import { reusedMemory, type Scratch, unpooledBytes } from "./scratch.js";
import { BLOCK_MAX_BYTES, zstdFrames, type ZstdFrame } from "./zstd-frames.js";

export interface Zstd {
  compress(bytes: Buffer): Uint8Array;
  /**
   * One frame.
   * @param bound enough for the whole output; with `stops`, the limit
   * @param chunkSize how much a decoder that `stops` allocates at a time
   * @throws any error; a RangeError if it stopped at the bound
   */
  decompress(frame: Buffer, bound: number, chunkSize?: number): Uint8Array;
  /** Stops at the bound by itself, even if a frame has no content size. */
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

/** Works anywhere, once `initZstd` or its own `init` has settled. Allocates a frame's content size, or `bound` without one. */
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

/** Jest passes it to every module. */
declare const jest: unknown;

/** Prepares the codec: WebAssembly is compiled asynchronously, but compression is synchronous. Resolves at once if it is not needed. */
export async function initZstd(): Promise<void> {
  if (nodeZstd() !== null) return;
  // Jest 29 reports the native package as an open handle. There it is loaded only for a batch that needs it, and the fallback is prepared in any case.
  if (typeof jest !== "undefined" || nativeZstd() === null) await initWasm();
}

export function zstdDecompress(
  bytes: Uint8Array,
  maxBytes: number,
  zstd: Zstd = best(),
  scratch?: Scratch,
): Uint8Array {
  const frames = zstdFrames(bytes);
  const least = frames.reduce((sum, frame) => sum + (frame.claimed ?? 0), 0);
  const most = frames.reduce((sum, frame) => sum + (frame.claimed ?? frame.most), 0);
  if (least > maxBytes || (most > maxBytes + BLOCK_MAX_BYTES && !zstd.stops)) throw tooLarge(maxBytes); // a last block need not be full
  const out: Uint8Array[] = [];
  let total = 0;
  for (const frame of frames) {
    const left = maxBytes - total;
    // One chunk with a spare byte saves the decoder from joining several.
    const chunkSize = scratch && Math.max(unpooledBytes(), Math.min(left, frame.claimed ?? frame.most) + 1);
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
 * Decodes what clients send, a single valid frame, into memory that the thread's next decompression overwrites.
 * @returns null if `zstdDecompress` has to decide
 * @throws CodecError for invalid headers, as `zstdDecompress` does
 */
export function zstdDecodeReusing(bytes: Uint8Array, maxBytes: number, decoder: ZstdDecoder): Uint8Array | null {
  const [frame] = zstdFrames(bytes);
  if (frame?.at !== 0 || frame.end !== bytes.length) return null;
  // A reused context may keep more history than a frame's window, and accept a match that a consumer cannot resolve.
  const bound = frame.claimed ?? frame.most;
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
  const bound = zstd.stops ? Math.min(left, frame.claimed ?? left) : (frame.claimed ?? frame.most);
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
