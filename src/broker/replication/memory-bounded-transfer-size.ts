/** Replication never waits for memory, because that would delay commits. Its transfers shrink as its budget fills. */
import type { MemoryShare } from "../../platform/world/memory-budget.js";

const MIN_BYTES = 256 * 1024;

/** @param parts the number of transfers that must fit into the free budget */
export function replicationBytes({ freeBytes, limitBytes }: MemoryShare, parts: number): number {
  return Math.ceil(Math.max(freeBytes / parts, Math.min(MIN_BYTES, limitBytes / 2)));
}
