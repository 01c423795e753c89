/** The memory that this process and this thread's heap may use. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";
import type { MemoryLimits } from "../../world/memory-budget-split.js";
import { cgroupsOf, type ReadFile, readOrEmpty } from "./cgroups.js";

const MIB = 2 ** 20;
const SHARED_KEY = "kontiki.memory.limit";

export interface ProcessLimit {
  readonly bytes: number;
  /** A setting, a cgroup file, or a description for the operator. */
  readonly source: string;
}

export function memoryLimits(): MemoryLimits {
  return {
    processBytes: processLimit().bytes,
    heapBytes: Math.min(oldSpaceFlagBytes(runtimeFlags()), getHeapStatistics().heap_size_limit),
  };
}

export function processLimit(): ProcessLimit {
  const fixed = getEnvironmentData(SHARED_KEY) as ProcessLimit | undefined; // set by fixProcessLimit
  return fixed ?? detectLimit(readOrEmpty, { machineBytes: totalmem(), reportedBytes: process.constrainedMemory() });
}

/** Makes this the limit in this thread, and in all threads that start afterwards. */
export function fixProcessLimit(limit: ProcessLimit): void {
  setEnvironmentData(SHARED_KEY, limit);
}

/**
 * The lowest limit that the kernel enforces. Node's report is not sufficient: it omits the cgroup's ancestors, and
 * under cgroup v1 it includes the soft limit, which is only a reservation.
 */
export function detectLimit(
  read: ReadFile,
  { machineBytes, reportedBytes }: { readonly machineBytes: number; readonly reportedBytes: number | undefined },
): ProcessLimit {
  let lowest: ProcessLimit = { bytes: machineBytes, source: "physical memory" };
  const consider = (bytes: number, source: string) => {
    if (bytes > 0 && bytes < lowest.bytes) lowest = { bytes, source }; // "max", 0 or a huge number means unlimited
  };
  const softLimits: number[] = [];
  for (const { version, directory } of cgroupsOf("memory", read)) {
    for (const name of version === 2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"])
      consider(Number(read(`${directory}/${name}`)), `${directory}/${name}`);
    if (version === 2) continue;
    softLimits.push(Number(read(`${directory}/memory.soft_limit_in_bytes`)));
    // This includes ancestors that a container cannot see.
    const inherited = /^hierarchical_memory_limit (\d+)$/m.exec(read(`${directory}/memory.stat`));
    consider(Number(inherited?.[1]), `${directory}/memory.stat`);
  }
  if (reportedBytes !== undefined && !softLimits.includes(reportedBytes))
    consider(reportedBytes, "process.constrainedMemory()");
  return lowest;
}

/** The options of Node and V8, in the order in which they apply. */
export function runtimeFlags(): string {
  return `${process.env.NODE_OPTIONS ?? ""} ${process.execArgv.join(" ")}`;
}

/** The memory from which Node derives its default heap sizes and `--max-old-space-size-percentage`. */
export function runtimeViewBytes(): number {
  return Math.min(process.constrainedMemory() || Infinity, totalmem());
}

/**
 * Infinity without a flag. V8's reported limit includes the young generation, which can be larger than a small old
 * generation. As in Node, the percentage takes precedence regardless of flag order.
 */
export function oldSpaceFlagBytes(flags: string, viewBytes = runtimeViewBytes()): number {
  const last = (pattern: RegExp) => Number([...flags.matchAll(pattern)].at(-1)?.[1] ?? 0);
  const percentage = last(/--max[-_]old[-_]space[-_]size[-_]percentage(?:=|\s+)"?([\d.]+)/g);
  const mib = Math.floor((percentage * viewBytes) / 100 / MIB) || last(/--max[-_]old[-_]space[-_]size="?(\d+)/g);
  return mib * MIB || Infinity;
}
