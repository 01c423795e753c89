/**
 * Tells the gaps that Kafka's compaction has left between segments from missing segment files. The first startup of a
 * log reads the ends of its segments, and records the gaps. Every other gap is corruption from then on.
 *
 * The record never changes. Every Kontiki release rolls at the log end, and keeps the last batch when it compacts or
 * merges segments, so a gap can disappear, but none appears or grows, not even during a rollback.
 */
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import { decodeCheckpoint, encodeCheckpoint } from "../directory/checkpoint-file.js";
import type { DirectoryServices } from "../directory/directory-services.js";
import { GAPLESS, SEGMENT_GAPS } from "../files/file-names.js";
import { writeMarkerFile } from "../files/small-files.js";
import { unlessCorrupt, type Search } from "../read/sync-or-async-search.js";
import { VerifiedHeaderWalk } from "../read/verified-header-walk.js";
import type { Segment } from "../segment.js";
import type { RecoveryDirectory } from "./recovery-directory.js";

/** The record has the format of a checkpoint. Its entries map the end of a gap to its start. */
const keyOf = (next: number): string => `gap-${next}`;

/** Sets `mayEndEarly` of the segments that a known gap follows. */
export async function allowKnownGaps(
  services: DirectoryServices,
  directory: RecoveryDirectory,
  segments: readonly Segment[],
  compactedTo: number,
): Promise<void> {
  if (directory.files.has(GAPLESS)) return;
  const bytes = directory.read(SEGMENT_GAPS);
  const recorded = bytes === null ? null : decodeCheckpoint(bytes);
  // The takeover sets the compaction mark above all gaps. The log can outlive the node's record of the takeover.
  const limit = services.wasTakenOver ? Infinity : compactedTo;
  if (recorded === null && (limit === 0 || segments.length === 1)) return;
  const gaps = new Map<string, number>();
  for (const [i, segment] of segments.entries()) {
    const next = segments[i + 1]?.base;
    if (next === undefined || segment.bytes === 0) continue;
    const from = recorded?.get(keyOf(next));
    if (recorded === null ? next > limit : from === undefined) continue;
    // A corrupt segment is reported when it is read, and may have a gap too.
    const end = await services.searches.later(unlessCorrupt(endOf(services, segment, next)));
    const start = end ?? from ?? segment.base + 1;
    // The takeover leaves no index without a segment.
    const lacksSegment = directory.orphans.some((base) => base >= start && base < next);
    segment.mayEndEarly = start < next && (from === undefined ? !lacksSegment : start >= from);
    if (segment.mayEndEarly) gaps.set(keyOf(next), start);
  }
  if (recorded !== null) return;
  const [name, text] = gaps.size === 0 ? [GAPLESS, ""] : [SEGMENT_GAPS, encodeCheckpoint(gaps, { isSealed: true })];
  await unlessExhausted(() => writeMarkerFile(services.disk, directory.path, name, text.toString()));
}

/** The end offset of the segment's last batch. */
function* endOf({ indexes }: DirectoryServices, segment: Segment, next: number): Search<number> {
  const { base, file, offsets, written } = segment;
  const walk = new VerifiedHeaderWalk(indexes, { base, file, offsets, written, next });
  return (yield* walk.begin(next - 1)) && (yield* walk.seek(next - 1)) ? next : walk.passed;
}
