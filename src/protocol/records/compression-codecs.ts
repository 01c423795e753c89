/**
 * Compresses and decompresses the records section, synchronously. Native packages are used if installed; each has a
 * fallback in JavaScript. Every output has a limit, whatever size a header claims.
 */
import { gunzipSync, gzipSync } from "node:zlib";
import { isErrorNamed } from "../../platform/base/cross-realm-type-checks.js";
import { asBuffer, CODECS, type CodecName } from "./batch.js";
import { lz4Compress, lz4Decompress } from "./lz4.js";
import { ScratchBuffer, unpooledBytes } from "./scratch-buffer.js";
import { snappyCompress, snappyDecompress } from "./snappy.js";
import { zstdCompress, zstdDecompress } from "./zstd.js";
import { CodecError } from "./codec-error.js";

export { CodecError } from "./codec-error.js";
export { initZstd as initCodecs } from "./zstd.js";

export function codecName(code: number): CodecName {
  const name = CODECS[code];
  if (name === undefined) throw new CodecError("unknown", `unknown compression codec ${code}`);
  return name;
}

interface Codec {
  compress(bytes: Uint8Array): Uint8Array;
  decompress(bytes: Uint8Array, maxBytes: number, scratch?: ScratchBuffer): Uint8Array;
}

const BY_NAME: { readonly [name in CodecName]: Codec } = {
  none: { compress: (bytes) => bytes, decompress: (bytes) => bytes },
  gzip: { compress: gzip, decompress: gunzip },
  snappy: { compress: snappyCompress, decompress: snappyDecompress },
  lz4: { compress: lz4Compress, decompress: lz4Decompress },
  zstd: { compress: zstdCompress, decompress: (bytes, max, scratch) => zstdDecompress(bytes, max, undefined, scratch) },
};

/** @throws CodecError "corrupt", "too-large", "unknown" */
export function decompress(codec: CodecName, bytes: Uint8Array, limits: { readonly maxBytes: number }): Uint8Array {
  return BY_NAME[codec].decompress(bytes, limits.maxBytes);
}

/**
 * Like `decompress`, but uses scratch memory to avoid garbage. `read` must not retain a view of its argument or call
 * this function.
 * @throws CodecError
 */
export function withDecompressed<Result>(
  codec: CodecName,
  bytes: Uint8Array,
  maxBytes: number,
  read: (plain: Uint8Array) => Result,
): Result {
  const scratch = new ScratchBuffer(maxBytes);
  try {
    return read(BY_NAME[codec].decompress(bytes, maxBytes, scratch));
  } finally {
    scratch.release();
  }
}

export function compress(codec: CodecName, bytes: Uint8Array): Uint8Array {
  return BY_NAME[codec].compress(bytes);
}

// Concatenated gzip members are decoded as one stream, as RFC 1952 specifies.

function gunzip(bytes: Uint8Array, maxBytes: number, scratch?: ScratchBuffer): Uint8Array {
  const maxOutputLength = Math.max(1, maxBytes);
  try {
    if (scratch === undefined) return gunzipSync(bytes, { maxOutputLength });
    // The gzip trailer holds the last member's size. With a chunk one byte larger, zlib need not concatenate chunks.
    const claimed = bytes.length < 4 ? 0 : asBuffer(bytes).readUInt32LE(bytes.length - 4);
    const chunkSize = Math.max(unpooledBytes(), Math.min(claimed, maxBytes) + 1);
    scratch.adopt(gunzipSync(bytes, { maxOutputLength, chunkSize }));
    return scratch.bytes;
  } catch (error) {
    const large = isErrorNamed(error, "RangeError");
    throw new CodecError(
      large ? "too-large" : "corrupt",
      large ? `more than ${maxBytes} bytes when decompressed` : "corrupt gzip stream",
      { cause: error },
    );
  }
}

export function gzip(bytes: Uint8Array): Uint8Array {
  return gzipSync(bytes);
}
