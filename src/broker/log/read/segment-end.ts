/**
 * Detects records that are missing between two segments, because a file was removed or shortened. Startup does not read
 * closed segments, and assumes that each one ends where the next one begins. Without this check, consumers would skip
 * the records, and followers and tiered storage would copy the gap.
 */
import type { LogState } from "../log-state.js";
import type { Segment } from "../segment.js";
import { LogError, type OffsetGaps } from "../types.js";
import type { Search } from "./sync-or-async-search.js";
import { VerifiedHeaderWalk } from "./verified-header-walk.js";

export function offsetGapsIn(log: Pick<LogState, "compactedTo" | "settings" | "services">): OffsetGaps {
  if (log.compactedTo > 0 || log.settings.cleanupCompact) return "expected";
  return log.services.wasTakenOver ? "possible" : "corrupt";
}

/**
 * Whether the segment's last batch must end at `segment.next`. Kontiki's compaction keeps that batch, if only as an
 * empty one, but Kafka's does not. Such a segment of a compacted topic is exempt even above the compaction mark, so
 * that a wrong mark cannot make an internal topic unreadable.
 */
export function mustReachNext({ compactedTo, settings }: LogState, segment: Segment): boolean {
  if (!segment.sealed || segment.written < segment.bytes) return false;
  return !segment.mayEndEarly || (segment.next > compactedTo && !settings.cleanupCompact);
}

/** Like `checkSegmentEnd`, but reads each segment only once. */
export function* checkSegmentEndOnce(log: LogState, segment: Segment): Search<void> {
  if (segment.isEndChecked) return;
  yield* checkSegmentEnd(log, segment, Infinity);
  segment.isEndChecked = true;
}

/** @throws LogError "corrupt-batch" if records below `upTo` are missing after the segment's last batch */
export function* checkSegmentEnd(log: LogState, segment: Segment, upTo: number): Search<void> {
  if (!mustReachNext(log, segment)) return;
  const walk = new VerifiedHeaderWalk(log.services.indexes, segment);
  const last = segment.next - 1;
  if (!(yield* reaches(walk, last)) && walk.passed < upTo)
    throw new LogError(
      "corrupt-batch",
      `offsets ${walk.passed} to ${last} are missing after ${segment.file.path}`,
      walk.passed,
    );
}

function* reaches(walk: VerifiedHeaderWalk, offset: number): Search<boolean> {
  return (yield* walk.begin(offset)) && (yield* walk.seek(offset));
}
