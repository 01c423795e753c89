/** Verifies a segment's largest timestamp, which comes from an index file without a checksum, against its batches. */
import type { MaxCheck } from "../segment.js";
import type { OrderedWalk } from "./ordered-walk.js";
import { unlessCorrupt, type Search } from "./search.js";
import type { TimeEntry } from "./time-index.js";

/** A partial check skips to the last indexed batch after this many bytes. */
const PARTIAL_BYTES = 64 * 1024;

/**
 * A flipped bit shows in the batch that the entry names. Lost entries show in a later batch with a larger timestamp.
 * Timestamps usually rise, so that few batches follow; otherwise a complete check reads much of the segment.
 */
export function* checkMax(
  walk: OrderedWalk,
  max: TimeEntry | null,
  depth: "complete" | "partial",
): Search<MaxCheck | "wrong"> {
  return (yield* unlessCorrupt(compare(walk, max, depth))) ?? "unreadable";
}

function* compare(walk: OrderedWalk, max: TimeEntry | null, depth: MaxCheck): Search<MaxCheck | "wrong"> {
  const { batch, segment } = walk;
  if (max !== null && !(yield* walk.hasTime(max))) return "wrong";
  if (max === null && !(yield* walk.begin())) return "complete";
  const skipsFrom = depth === "partial" ? batch.position + batch.bytes + PARTIAL_BYTES : Infinity;
  let check: MaxCheck = "complete";
  do {
    if (check === "complete" && batch.position > skipsFrom) {
      check = "partial";
      yield* walk.begin(segment.next - 1);
    }
    if (batch.header.maxTimestamp > (max?.timestampMs ?? -1)) {
      yield* walk.verify();
      return "wrong";
    }
  } while (yield* walk.next());
  return check;
}
