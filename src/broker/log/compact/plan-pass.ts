/**
 * Decides which segments of a log may be compacted and which are merged. No I/O.
 *
 *   clean            dirty                    not yet cleanable
 *   |───────|───────|───────|───────|───────|───────|─ · active
 *                   ^ dirtyFrom             ^ upTo, a corrupt range, or min.compaction.lag.ms
 */
import type { LogSettings } from "../types.js";

export interface SegmentView {
  readonly base: number;
  /** Offset after its last batch. */
  readonly next: number;
  readonly bytes: number;
  /** Whether the segment is sealed and persisted together with its indexes. */
  readonly closed: boolean;
  /** The largest record timestamp, or the time of the last write if there is none. */
  readonly maxTimestampMs: number;
}

export interface PassBounds {
  /** Records at or above this offset are not compacted. */
  readonly upTo: number;
  /** First offset that no pass has indexed. */
  readonly dirtyFrom: number;
  /** The first corrupt offset, or Infinity. */
  readonly corruptFrom: number;
  readonly nowMs: number;
  readonly minCompactionLagMs: number;
}

/** Why the next segment cannot be compacted yet. "active": it is the newest segment, which takes appends. */
export type HeldBy = "active" | "transaction or replica" | "damage" | "min.compaction.lag.ms";

export interface Compactable<Segment> {
  readonly segments: readonly Segment[];
  readonly heldBy: HeldBy;
}

/** Returns the oldest segments, up to the first one that cannot be compacted yet. */
export function compactable<Segment extends SegmentView>(
  segments: readonly Segment[],
  bounds: PassBounds,
): Compactable<Segment> {
  for (const [i, segment] of segments.entries()) {
    const heldBy = holdsBack(segment, bounds);
    if (heldBy !== null) return { segments: segments.slice(0, i), heldBy };
  }
  return { segments, heldBy: "active" };
}

function holdsBack(segment: SegmentView, bounds: PassBounds): HeldBy | null {
  if (segment.next > bounds.corruptFrom) return "damage";
  if (!segment.closed) return "active";
  if (segment.next > bounds.upTo) return "transaction or replica";
  const isYoung = bounds.minCompactionLagMs > 0 && segment.maxTimestampMs > bounds.nowMs - bounds.minCompactionLagMs;
  return segment.next > bounds.dirtyFrom && isYoung ? "min.compaction.lag.ms" : null;
}

const OFFSETS_MAX = 0x7fffffff;
const INDEX_ENTRY_BYTES = 12; // a time index entry, which is larger than an offset index entry
const MIN_BATCH_BYTES = 61;

/**
 * Groups consecutive segments for merging. Each group fits into one segment even if no record is removed. An oversized
 * segment forms its own group.
 */
export function groupSegments<Segment extends SegmentView>(
  segments: readonly Segment[],
  limits: LogSettings,
): readonly (readonly Segment[])[] {
  const groups: Segment[][] = [];
  let bytes = 0;
  const indexBytes = (of: number) =>
    Math.ceil(of / Math.max(limits.indexIntervalBytes, MIN_BATCH_BYTES)) * INDEX_ENTRY_BYTES;
  for (const segment of segments) {
    const group = groups.at(-1);
    const first = group?.[0];
    if (
      group !== undefined &&
      first !== undefined &&
      bytes + segment.bytes <= limits.segmentBytes &&
      indexBytes(bytes + segment.bytes) <= limits.segmentIndexBytes &&
      segment.next - 1 - first.base <= OFFSETS_MAX
    ) {
      group.push(segment);
      bytes += segment.bytes;
    } else {
      groups.push([segment]);
      bytes = segment.bytes;
    }
  }
  return groups;
}
