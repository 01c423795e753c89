/** Decides which segments retention deletes. Pure. */

export interface SegmentFacts {
  readonly base: number;
  /** The offset after the last batch. For a closed segment, the base offset of the next segment. */
  readonly next: number;
  readonly bytes: number;
  /** The largest record timestamp, or else the time of the last write. -1 if the segment cannot expire yet. */
  readonly maxTimestampMs: number;
}

/** Why a segment is deleted: by a topic setting, or because all of it is below the log start offset. */
export type Limit = "retention.ms" | "retention.bytes" | "start";

export interface RetentionRule {
  readonly retentionMs: number; // -1: unlimited
  readonly retentionBytes: number; // -1: unlimited
  readonly start: number;
  readonly nowMs: number;
  /** The high watermark. Records at or above it are not deleted. */
  readonly upTo: number;
}

/**
 * Returns one reason for each segment to delete, from the oldest up to the first retained segment. If all segments are
 * deleted, the caller must first roll the active one. As in Kafka, a segment expires by its largest timestamp, and is
 * deleted for size only if the remaining segments still total at least `retentionBytes`.
 */
export function expiredSegments(segments: readonly SegmentFacts[], rule: RetentionRule): readonly Limit[] {
  let excess =
    rule.retentionBytes < 0 ? -1 : segments.reduce((sum, segment) => sum + segment.bytes, 0) - rule.retentionBytes;
  const expired: Limit[] = [];
  for (const segment of segments) {
    const count = expired.length;
    if (segment.next > rule.upTo || (segment.bytes === 0 && count === segments.length - 1)) break;
    const tooOld =
      rule.retentionMs >= 0 && segment.maxTimestampMs >= 0 && rule.nowMs - segment.maxTimestampMs > rule.retentionMs;
    const tooMuch = excess >= segment.bytes && excess >= 0 && count < segments.length - 1;
    const belowStart = segment.next <= rule.start && count < segments.length - 1;
    if (!tooOld && !tooMuch && !belowStart) break;
    excess -= segment.bytes;
    expired.push(belowStart ? "start" : tooOld ? "retention.ms" : "retention.bytes");
  }
  return expired;
}

/** Consecutive segments that are deleted for one reason. */
export interface Deletion {
  readonly limit: Exclude<Limit, "start">;
  /** Offsets, [from, to). */
  readonly from: number;
  readonly to: number;
  readonly segments: number;
  readonly bytes: number;
}

/** Summarizes the deletions for logging. Records that were already below the log start offset are excluded. */
export function deletions(
  segments: readonly SegmentFacts[],
  expired: readonly Limit[],
  start: number,
): readonly Deletion[] {
  const runs: Deletion[] = [];
  for (const [i, limit] of expired.entries()) {
    const segment = segments[i];
    if (limit === "start" || segment === undefined) continue;
    const run = runs.at(-1);
    if (run?.limit === limit)
      runs[runs.length - 1] = {
        ...run,
        to: segment.next,
        segments: run.segments + 1,
        bytes: run.bytes + segment.bytes,
      };
    else runs.push({ limit, from: Math.max(start, segment.base), to: segment.next, segments: 1, bytes: segment.bytes });
  }
  return runs;
}
