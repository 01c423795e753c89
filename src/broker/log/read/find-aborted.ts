/** Finds the aborted transactions of a range of offsets. Their markers may lie in any later segment. */
import type { AbortedTransaction } from "../producers/aborted-transaction-index-format.js";
import type { Segment } from "../segment.js";
import { siblingPath } from "./index-files.js";
import { segmentOf } from "./find-batch.js";
import type { Search } from "./sync-or-async-search.js";

/** Returns the aborted transactions that overlap [from, upTo), in marker order. */
export function* findAborted(segments: readonly Segment[], from: number, upTo: number): Search<AbortedTransaction[]> {
  const found: AbortedTransaction[] = [];
  for (let i = segmentOf(segments, from); i < segments.length; i++) {
    const segment = segments[i] as Segment;
    if (segment.aborted === null) continue;
    if (!(yield* segment.aborted.collect(siblingPath(segment, "txnindex"), from, upTo, found))) break;
  }
  return found;
}
