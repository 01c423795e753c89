/**
 * Calls the Zstandard library directly, with one context per thread. `node:zlib` creates a stream, a context and an
 * output buffer for every frame, which costs more than decoding a small batch.
 */
import { lazy } from "../base/lazy-package-loader.js";
import type { ZstdDecoder } from "../world/world.js";
import { type Library, withSystemLibrary } from "./libc-loader.js";

/** Compression levels up to 19 need no more. Only the pages that a frame fills become resident. */
const WINDOW_MAX_BYTES = 8 * 2 ** 20;
const RESET_SESSION_ONLY = 1;

function bind(library: Library): ZstdDecoder | null {
  // Older versions accept some corrupt frames. Newer ones may change static contexts, which are not a stable API.
  const version = library.func("uint32_t ZSTD_versionNumber()")() as number;
  if (version < 1_05_06 || version >= 1_07_00) return null;
  const estimate = library.func("size_t ZSTD_estimateDStreamSize(size_t window)");
  const init = library.func("uintptr_t ZSTD_initStaticDStream(void *memory, size_t bytes)");
  const reset = library.func("intptr_t ZSTD_DCtx_reset(void *context, int directive)");
  // The streaming decoder, which node:zlib and Java consumers use too, is stricter than the one-shot decoder.
  const decode = library.func(
    "intptr_t ZSTD_decompressStream_simpleArgs(void *, void *, size_t, void *, const void *, size_t, void *)",
  );
  // A static context lies at the start of its memory and never allocates, so it is freed with its thread.
  const context = Buffer.alloc(Number(estimate(WINDOW_MAX_BYTES)));
  if (Number(init(context, context.length)) === 0) return null;
  const [written, read] = [new BigUint64Array(new ArrayBuffer(8)), new BigUint64Array(new ArrayBuffer(8))];
  return (frame, output) => {
    written[0] = read[0] = 0n;
    const status = Number(decode(context, output, output.length, written, frame, frame.length, read));
    if (status === 0 && Number(read[0]) === frame.length) return Number(written[0]);
    reset(context, RESET_SESSION_ONLY);
    return null;
  };
}

/** Node contains the library from 22.15 on. A second copy would call into the symbols of the first. */
const load = lazy(() => withSystemLibrary(bind, "zstd" in process.versions ? null : "libzstd.so.1"));

/** Always returns null unless a suitable library, 64-bit Linux and the optional package `koffi` are available. */
export const zstdDecoder: ZstdDecoder = (frame, output) => load()?.(frame, output) ?? null;
