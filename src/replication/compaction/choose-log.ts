/** Chooses the log that is compacted next. */
import type { CompactionBacklog } from "../../log/compact/log-compaction.js";

export interface Candidate {
  readonly dirt: CompactionBacklog;
  /** min.cleanable.dirty.ratio, or 0 on a disk that is short of room. */
  readonly leastRatio: number;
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
