/** The memory that this process and this thread's heap may use. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { MemoryLimits } from "../../world/memory-shares.js";

const MIB = 2 ** 20;

export function memoryLimits(): MemoryLimits {
  const flags = `${process.env.NODE_OPTIONS ?? ""} ${process.execArgv.join(" ")}`;
  return {
    processBytes: Math.min(process.constrainedMemory() || Infinity, totalmem()),
    heapBytes: Math.min(oldSpaceFlagBytes(flags), getHeapStatistics().heap_size_limit),
  };
}

/** V8's reported limit includes the young generation, which can be larger than a small old generation. */
export function oldSpaceFlagBytes(flags: string): number {
  const last = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1);
  return Number(last?.[1] ?? 0) * MIB || Infinity;
}
