/** Chooses the log that is compacted next. */
import type { CompactionBacklog } from "../../log/compact/log-compaction.js";
import type { RoomLevel } from "../../log/directory/room.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";

/** A disk may stay near its reserve for months, and each pass reads a whole log: that has to pay. */
const NEAR_RATIO = 0.1;

export interface Candidate {
  readonly dirt: CompactionBacklog;
  /** By `leastRatioOf`. */
  readonly leastRatio: number;
}

/** Internal topics go on below the reserve, and would use it up. Others are urgent once their producers wait. */
export function isUrgent(topic: string, level: RoomLevel): boolean {
  return level !== "ample" && (level !== "near" || isInternalTopic(topic));
}

/** @param configured min.cleanable.dirty.ratio */
export function leastRatioOf(topic: string, level: RoomLevel, configured: number): number {
  if (isUrgent(topic, level)) return 0;
  return level === "near" ? Math.min(configured, NEAR_RATIO) : configured;
}

/** The dirty share of the bytes that can be compacted, from 0 to 1. */
export function dirtyRatio({ cleanBytes, dirtyBytes }: Pick<CompactionBacklog, "cleanBytes" | "dirtyBytes">): number {
  return dirtyBytes === 0 ? 0 : dirtyBytes / (cleanBytes + dirtyBytes);
}

/**
 * Logs beyond max.compaction.lag.ms come first, the most overdue of them first. Then comes the dirtiest log above min.cleanable.dirty.ratio, then logs with expired
 * tombstones. Null if none is due.
 */
export function chooseLog<One extends Candidate>(candidates: Iterable<One>): One | null {
  let chosen: One | null = null;
  for (const one of candidates) {
    const { dirt } = one;
    const isDue = dirt.dirtyBytes > 0 && (dirt.overdueMs > 0 || dirtyRatio(dirt) > one.leastRatio);
    if (!isDue && !dirt.forgets) continue;
    if (chosen === null || comesBefore(dirt, chosen.dirt)) chosen = one;
  }
  return chosen;
}

function comesBefore(one: CompactionBacklog, other: CompactionBacklog): boolean {
  if (one.overdueMs !== other.overdueMs) return one.overdueMs > other.overdueMs;
  return dirtyRatio(one) > dirtyRatio(other);
}
