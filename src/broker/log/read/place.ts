/** Finds the batch that holds an offset. */
import type { LogState } from "../log-state.js";
import type { Segment } from "../segment.js";
import { OrderedWalk } from "./ordered-walk.js";

export interface Place {
  readonly position: number;
  readonly bytes: number;
  readonly base: number;
  readonly last: number;
  readonly epoch: number;
}

/**
 * The first written batch of a segment that ends at or after `from`; with `skipsEmpty` the first of those that has records.
 * @throws LogError "corrupt-batch" for a damaged header on the way, which may lie below `from`
 */
export function placeIn(log: LogState, segment: Segment, from: number, skipsEmpty = false): Place | null {
  if (segment.written === 0) return null;
  const { indexes, walk: batch } = log.services;
  const offsets = from <= segment.base ? null : indexes.of(segment, log.indexIntervalBytes).offsets;
  const walk = new OrderedWalk(batch, segment);
  if (!walk.begin(offsets, offsets?.positionBefore(from)) || !walk.seek(from)) return null;
  while (skipsEmpty && batch.isEmpty) if (!walk.seek(batch.last + 1)) return null;
  walk.confirm();
  return { position: batch.position, bytes: batch.bytes, base: batch.base, last: batch.last, epoch: batch.epoch };
}

/** Where a scan for `from` can begin: at an indexed batch that ends at or before it, or at the first. */
export function scanStart(
  { services, indexIntervalBytes }: Pick<LogState, "services" | "indexIntervalBytes">,
  segment: Segment,
  from: number,
): { readonly position: number; readonly base: number } {
  const first = { position: 0, base: segment.base };
  if (from <= segment.base) return first;
  const { offsets } = services.indexes.of(segment, indexIntervalBytes);
  const walk = new OrderedWalk(services.walk, segment);
  let entry = offsets.batchBefore(offsets.positionBefore(from));
  while (entry.position > 0 && !walk.beginAt(entry)) entry = offsets.batchBefore(entry.position - 1);
  return entry.position === 0 ? first : { position: entry.position, base: walk.batch.base };
}

/** Index of the last segment that begins at or before `from`; 0 when all begin later. */
export function segmentOf(segments: readonly Segment[], from: number): number {
  let low = 0;
  let high = segments.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((segments[middle] as Segment).base <= from) low = middle + 1;
    else high = middle;
  }
  return Math.max(0, low - 1);
}
