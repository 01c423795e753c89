/** Finds the point from which a segment is indexed again after a restart or a truncation. Changes nothing. */
import { HeaderWalk } from "../read/header-walk.js";
import type { AbortedIndex } from "../read/aborted-index.js";
import { siblingPath, type IndexFiles } from "../read/index-files.js";
import { checkMax } from "../read/max-timestamp-check.js";
import { VerifiedHeaderWalk } from "../read/verified-header-walk.js";
import type { OffsetEntry } from "../read/paged-index.js";
import { unlessCorrupt, type Search } from "../read/sync-or-async-search.js";
import { Segment } from "../segment.js";

interface ResumeAt {
  /** The first offset whose index entries are not relied on. */
  readonly from: number;
  /** The valid bytes of the segment. */
  readonly size: number;
  /** How the largest timestamp is verified. A power loss may have shortened the time index. */
  readonly depth: "complete" | "partial";
}

/** The part of a segment before its last indexed batch below `from`; empty if the indexes disagree with the batches. */
export function* indexedPrefix(
  indexes: IndexFiles,
  segment: Segment,
  { from, size, depth }: ResumeAt,
): Search<Segment> {
  const { base, file, offsets, times } = segment;
  const empty = new Segment(base, file, { next: base, bytes: 0 });
  if (from <= base || size === 0) return empty;
  const isBelow = ({ offset, position }: OffsetEntry) => offset < from && position < size;
  const last = yield* offsets.findLast(indexes.source(segment, offsets), isBelow);
  if (last === null) return empty;
  const time = yield* times.findLast(indexes.source(segment, times), ({ offset }) => offset <= last.entry.offset);
  const view = { base, file, offsets, next: last.entry.offset + 1, written: size };
  const walk = new VerifiedHeaderWalk(indexes, view);
  if (offsets.needsRebuild || times.needsRebuild || !(yield* walk.beginAt(last.entry))) return empty;
  const prefix = new Segment(base, file, { next: walk.batch.base, bytes: last.entry.position });
  view.written = last.entry.position + walk.batch.bytes;
  // Earlier corrupt batches are ignored here, and reported when they are read.
  const check = yield* checkMax(walk, time?.entry ?? null, depth);
  if (check === "wrong") return empty;
  prefix.setIndexes(
    { offsets: offsets.prefix(last.rank + 1), times: times.prefix((time?.rank ?? -1) + 1) },
    time?.entry ?? null,
  );
  prefix.maxCheck = check;
  prefix.firstTimestampMs = yield* firstTimestamp(prefix);
  return prefix;
}

/**
 * The segment as it will be after a truncation to `size` bytes and the offset `end`.
 * @returns an offset near a corrupt batch header, if the batches do not lead there
 */
export function* truncatedSegment(
  indexes: IndexFiles,
  segment: Segment,
  { end, size, indexIntervalBytes }: Readonly<Record<"end" | "size" | "indexIntervalBytes", number>>,
): Search<Segment | number> {
  const rest = yield* indexedPrefix(indexes, segment, { from: end, size, depth: "partial" });
  const walk = new HeaderWalk(segment.file);
  for (let step = walk.begin(rest.bytes, size); (yield* unlessCorrupt(step)) === true; step = walk.next()) {
    if (walk.base < rest.next || walk.last < walk.base || walk.last >= end) break;
    rest.accept(walk.header, indexIntervalBytes);
  }
  if (rest.bytes !== size || rest.next !== end) return Math.max(segment.base, Math.min(rest.next, end - 1));
  rest.aborted = yield* abortedBelow(segment, rest.next);
  return rest;
}

export function* abortedBelow(segment: Segment, end: number): Search<AbortedIndex | null> {
  return segment.aborted === null ? null : yield* segment.aborted.below(siblingPath(segment, "txnindex"), end);
}

/** Avoids reading a whole segment whose producers set no timestamps. */
const UNSTAMPED_BATCHES_MAX = 100;

/** The largest timestamp of the first batch that has one; -1 if that is missing or corrupt. */
export function* firstTimestamp({ file, written }: Segment): Search<number> {
  const walk = new HeaderWalk(file);
  for (let step = walk.begin(0, written); (yield* unlessCorrupt(step)) === true; step = walk.next()) {
    const { maxTimestamp } = walk.header;
    if (maxTimestamp >= 0 || walk.steps >= UNSTAMPED_BATCHES_MAX) return maxTimestamp;
  }
  return -1;
}
