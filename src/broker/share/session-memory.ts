/** Memory accounting for share sessions and for the share partitions that a leader has loaded. */
import type { Demand, MemoryShare } from "../../platform/world/memory-budget.js";

export const SESSION_BYTES = 1_024;
export const SESSION_PARTITION_BYTES = 240;
export const OPEN_PARTITION_BYTES = 2_560;
/** The size of an in-flight range, including its copy in the last stored state. */
export const RANGE_BYTES = 200;
/** Usage up to this size is always admitted, so that a few consumers work under any memory limit. */
const USED_MIN_BYTES = 192 * 1024;

/** @param groupId null if the memory is not attributed to a group */
export function fits(share: MemoryShare, demand: Demand, groupId: string | null): boolean {
  return share.usedBytes <= USED_MIN_BYTES || share.admits(demand, groupId === null ? null : groupAsClient(groupId));
}

/** Identifies a group as a client in memory reports, for cases in which the member is unknown. */
export function groupAsClient(groupId: string) {
  return { principal: "share group", clientId: groupId, host: "" };
}
