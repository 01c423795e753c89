/** Starts a worker thread with its own heap limit. */
import { setFlagsFromString } from "node:v8";
import { Worker, type WorkerOptions } from "node:worker_threads";
import { oldSpaceFlagBytes, runtimeFlags } from "../process/memory-limits.js";

/**
 * V8 applies --max-old-space-size to every new heap, in place of a worker's limit. So the flag is cleared, which does
 * not affect existing heaps, and passed on as an upper bound. It stays cleared: a worker reads it later, in its thread.
 */
export function startWorker(source: string, options: WorkerOptions, heapMaxMb = Infinity): Worker {
  const flagMb = oldSpaceFlagBytes(runtimeFlags()) / 2 ** 20;
  if (flagMb < Infinity && heapMaxMb < flagMb) setFlagsFromString("--max-old-space-size=0");
  const limitMb = Math.min(flagMb, heapMaxMb);
  return new Worker(source, {
    ...options,
    resourceLimits: limitMb < Infinity ? { maxOldGenerationSizeMb: limitMb } : {},
  });
}
