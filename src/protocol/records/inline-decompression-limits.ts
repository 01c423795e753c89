/** Limits on decompressing a batch on the event loop. Batches that exceed them go to a worker thread. */
import { errorCode } from "../../platform/base/cross-realm-type-checks.js";
import { isWorkerFailure } from "../../platform/world/worker-failure.js";
import { attributesAt, CODECS, HEADER_BYTES, sizeAt } from "./batch.js";
import { CodecError } from "./codec-error.js";
import { zstdFrames } from "./zstd-frames.js";

/** Decompressing and reading this much takes a few milliseconds. */
export const INLINE_BYTES = 1024 * 1024;
const INLINE_FRAMES = 16;

/** Turns a full queue or the death of a worker thread into a retriable error, and rethrows any other failure. */
export function queueFullError(error: unknown) {
  if (!isWorkerFailure(error)) throw error;
  const code = errorCode(error);
  if (code !== "queue-full")
    return { error: "REQUEST_TIMED_OUT", message: `the thread that validated the batch has failed: ${code}` } as const;
  return { error: "REQUEST_TIMED_OUT", message: "too many compressed batches are waiting for validation" } as const;
}

/** Each zstd frame needs a new decoder, even if it is empty. Clients write one frame. */
export function hasManyFrames(batch: Uint8Array): boolean {
  if (CODECS[attributesAt(batch) & 7] !== "zstd") return false;
  try {
    return zstdFrames(batch.subarray(HEADER_BYTES, sizeAt(batch))).length > INLINE_FRAMES;
  } catch (error) {
    if (error instanceof CodecError) return false; // decompression fails in the same way, before it decodes a frame
    throw error;
  }
}
