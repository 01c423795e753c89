/** Chooses the log that is compacted next. */
import type { CompactionBacklog } from "../../log/compact/log-compaction.js";
import type { SpaceLevel } from "../../log/directory/free-space-levels.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";

/**
 * The dirty ratio that triggers compaction when free disk space is near the reserve. It is not zero, because a disk may
 * stay in that state for months and each pass reads a whole log.
 */
const NEAR_RATIO = 0.1;

export interface Candidate {
  readonly dirt: CompactionBacklog;
  /** The dirty ratio above which the log is compacted; see `minRatioOf`. */
  readonly minRatio: number;
}

/**
 * Whether low disk space makes compaction urgent. Internal topics are urgent as soon as space is low, because they
 * accept writes below the reserve and would exhaust it. Other topics are urgent once their producers are blocked.
 */
export function isUrgent(topic: string, level: SpaceLevel): boolean {
  return level !== "ample" && (level !== "near" || isInternalTopic(topic));
}

/** @param configured min.cleanable.dirty.ratio */
export function minRatioOf(topic: string, level: SpaceLevel, configured: number): number {
  if (isUrgent(topic, level)) return 0;
  return level === "near" ? Math.min(configured, NEAR_RATIO) : configured;
}

/** The dirty fraction of the cleanable bytes, from 0 to 1. */
export function dirtyRatio({ cleanBytes, dirtyBytes }: Pick<CompactionBacklog, "cleanBytes" | "dirtyBytes">): number {
  return dirtyBytes === 0 ? 0 : dirtyBytes / (cleanBytes + dirtyBytes);
}

/**
 * Returns the next log to compact, or null if none is due. Logs that exceed max.compaction.lag.ms have priority, most
 * overdue first. Otherwise, it chooses the dirtiest of the logs that exceed min.cleanable.dirty.ratio or have expired
 * tombstones.
 */
export function chooseLog<One extends Candidate>(candidates: Iterable<One>): One | null {
  let chosen: One | null = null;
  for (const one of candidates) {
    const { dirt } = one;
    const isDue = dirt.dirtyBytes > 0 && (dirt.overdueMs > 0 || dirtyRatio(dirt) > one.minRatio);
    if (!isDue && !dirt.forgets) continue;
    if (chosen === null || comesBefore(dirt, chosen.dirt)) chosen = one;
  }
  return chosen;
}

function comesBefore(one: CompactionBacklog, other: CompactionBacklog): boolean {
  if (one.overdueMs !== other.overdueMs) return one.overdueMs > other.overdueMs;
  return dirtyRatio(one) > dirtyRatio(other);
}
