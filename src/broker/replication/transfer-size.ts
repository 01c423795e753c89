/** Replication never waits for memory, since commits wait for it. Its transfers shrink as its share fills. */
import type { MemoryShare } from "../../platform/world/memory.js";

const MIN_BYTES = 256 * 1024;

/** @param parts the number of such transfers that have to fit into what is free */
export function replicationBytes({ freeBytes, limitBytes }: MemoryShare, parts: number): number {
  return Math.ceil(Math.max(freeBytes / parts, Math.min(MIN_BYTES, limitBytes / 2)));
}
