/** The memory of share sessions, and of the share partitions that are open on their leader. */
import type { Demand, MemoryShare } from "../../platform/world/memory.js";

export const SESSION_BYTES = 1_024;
export const SESSION_PARTITION_BYTES = 240;
export const OPEN_PARTITION_BYTES = 2_560;
/** An in-flight range, with its copy in the state that was stored last. */
export const RANGE_BYTES = 200;
/** A few consumers work under any limit. */
const USED_MIN_BYTES = 192 * 1024;

/** @param groupId null for demand that no group is blamed for */
export function fits(share: MemoryShare, demand: Demand, groupId: string | null): boolean {
  return share.usedBytes <= USED_MIN_BYTES || share.admits(demand, groupId === null ? null : groupAsClient(groupId));
}

/** Names a group in reports on memory, where its members are not known. */
export function groupAsClient(groupId: string) {
  return { principal: "share group", clientId: groupId, host: "" };
}
