/** Verifies a segment's largest timestamp, which comes from an index file without a checksum, against its batches. */
import type { MaxCheck } from "../segment.js";
import type { VerifiedHeaderWalk } from "./verified-header-walk.js";
import type { IndexHit, PagedIndex } from "./paged-index.js";
import { unlessCorrupt, type Search } from "./sync-or-async-search.js";
import type { TimeEntry } from "./time-index.js";

/** A partial check skips to the last indexed batch after this many bytes. */
const PARTIAL_BYTES = 64 * 1024;

/**
 * Checks `max` against its own batch, which detects a bit flip, and against later batches, where a larger timestamp
 * reveals lost index entries. Timestamps usually increase, so few batches follow. Otherwise, a complete check reads
 * much of the segment.
 */
export function* checkMax(
  walk: VerifiedHeaderWalk,
  max: TimeEntry | null,
  depth: "complete" | "partial",
): Search<MaxCheck | "wrong"> {
  const holds = yield* unlessCorrupt(holdsAfter(walk, max, depth));
  return holds === null ? "unreadable" : holds ? "partial" : "wrong";
}

/**
 * Like `checkMax`, but also checks the batches before `max`. If recovery overlooked lost index entries, later appends
 * have added entries after the gap, whose timestamps may be lower than the lost ones.
 */
export function* checkMaxForDeletion(
  walk: VerifiedHeaderWalk,
  times: PagedIndex<TimeEntry>,
  max: TimeEntry | null,
  depth: "complete" | "every-batch",
): Search<MaxCheck | "wrong"> {
  const after = yield* checkMax(walk, max, "complete");
  if (after === "wrong") return after;
  const holds =
    max === null ||
    (yield* unlessCorrupt(depth === "complete" ? holdsInGaps(walk, times, max) : holdsBefore(walk, max)));
  if (holds === false) return "wrong";
  return holds === null || after === "unreadable" ? "unreadable" : "complete";
}

function* holdsAfter(walk: VerifiedHeaderWalk, max: TimeEntry | null, depth: MaxCheck): Search<boolean> {
  const { batch, segment } = walk;
  if (max !== null && !(yield* walk.hasTime(max))) return false;
  if (max === null && !(yield* walk.begin())) return true;
  let skipsFrom = depth === "partial" ? batch.position + batch.bytes + PARTIAL_BYTES : Infinity;
  do {
    if (batch.position > skipsFrom) {
      skipsFrom = Infinity;
      yield* walk.begin(segment.next - 1);
    }
    if (yield* isNewer(walk, max)) return false;
  } while (yield* walk.next());
  return true;
}

function* holdsBefore(walk: VerifiedHeaderWalk, max: TimeEntry): Search<boolean> {
  for (let more = yield* walk.begin(); more && walk.batch.last < max.offset; more = yield* walk.next())
    if (yield* isNewer(walk, max)) return false;
  return true;
}

/** Checks the batches between time index entries more than `PARTIAL_BYTES` apart. Recovery detects shorter gaps. */
function* holdsInGaps(walk: VerifiedHeaderWalk, times: PagedIndex<TimeEntry>, max: TimeEntry): Search<boolean> {
  const { batch, indexes, segment } = walk;
  const { offsets } = segment;
  const offsetFile = indexes.source(segment, offsets);
  const timeFile = indexes.source(segment, times);
  for (let from = -1, rank = -1; from < max.offset;) {
    const begin = (yield* offsets.findLast(offsetFile, ({ offset }) => offset <= from))?.entry.position ?? 0;
    const near = yield* offsets.findLast(offsetFile, ({ position }) => position <= begin + PARTIAL_BYTES);
    let next: IndexHit<TimeEntry> | null = yield* times.findLast(
      timeFile,
      ({ offset }) => offset <= (near?.entry.offset ?? -1),
    );
    if (next === null || next.entry.offset <= from) {
      next = yield* times.findLast(timeFile, () => true, rank + 2);
      if (next === null || next.entry.offset <= from) next = { entry: max, rank };
      for (let more = yield* walk.begin(from); more && batch.last < next.entry.offset; more = yield* walk.next())
        if (yield* isNewer(walk, max)) return false;
    }
    from = next.entry.offset;
    rank = next.rank;
  }
  return true;
}

function* isNewer(walk: VerifiedHeaderWalk, max: TimeEntry | null): Search<boolean> {
  if (walk.batch.header.maxTimestamp <= (max?.timestampMs ?? -1)) return false;
  yield* walk.verify();
  return true;
}
