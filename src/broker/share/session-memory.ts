/** The memory of share sessions, and of the share partitions that are open on their leader. */
import type { MemoryShare } from "../../platform/world/memory.js";

export const SESSION_BYTES = 1_024;
export const SESSION_PARTITION_BYTES = 240;
export const OPEN_PARTITION_BYTES = 2_560;
/** An in-flight range, with its copy in the state that was stored last. */
export const RANGE_BYTES = 200;
/** A few consumers work under any limit. */
const LIMIT_MIN_BYTES = 256 * 1024;

/** The fraction of the limit up to which each kind of demand is accepted. New sessions are rejected first. */
const LEVELS = { "new-session": 0.7, "larger-session": 0.9, "more-ranges": 0.9, "open-partition": 1 } as const;

/** @returns more than 1 if this demand has to be rejected */
export function fillFor(demand: keyof typeof LEVELS, { usedBytes, limitBytes }: MemoryShare): number {
  return usedBytes / (LEVELS[demand] * Math.max(LIMIT_MIN_BYTES, limitBytes));
}

/** Names a group in reports on memory, where its members are not known. */
export function groupAsClient(groupId: string) {
  return { principal: "share group", clientId: groupId, host: "" };
}
