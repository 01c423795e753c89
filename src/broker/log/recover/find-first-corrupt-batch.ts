/** Scans an open log up to the first corrupt batch, verifying checksums, offset order and leader epochs. */
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { LogState } from "../log-state.js";
import { LeaderEpochCheck } from "../read/leader-epoch-check.js";
import { offsetGapsIn, mustReachNext } from "../read/segment-end.js";
import type { Segment } from "../segment.js";
import { scanBatches, type Visit } from "./batch-scan.js";
import { isPlaceholder } from "./corrupt-range.js";

export interface ScanPoint {
  readonly position: number;
  /** The lowest possible base offset of a batch at or after `position`. */
  readonly base: number;
}

/**
 * @param visit returns false to stop before this batch
 * @param passesKnown whether the placeholders of known corrupt ranges are visited like batches
 * @returns the location of the first batch that was not visited
 */
export async function scanIntact(
  log: LogState,
  segment: Segment,
  { position: from, base, passesKnown = false }: ScanPoint & { readonly passesKnown?: boolean },
  visit: Visit,
): Promise<ScanPoint & { readonly isCorrupt: boolean }> {
  const epochs = new LeaderEpochCheck(log);
  const isKnown = (header: BatchHeader) =>
    passesKnown && isPlaceholder(header) && log.corruption.ranges.some((range) => range.base === header.baseOffset);
  const at = { base, isCorrupt: false };
  // The segment may be rolled, written or truncated during the scan.
  const [end, mustBeWhole] = [segment.next, mustReachNext(log, segment)];
  const options = {
    from,
    to: segment.written,
    minOffset: base,
    following: { base: end, epoch: -1 },
    gaps: offsetGapsIn(log),
    checksums: true,
    isExempt: isKnown,
    isEpochRight: () => true,
  };
  const visitIntact: Visit = (header, where, bytes, begin) => {
    const { baseOffset, lastOffset, leaderEpoch } = header;
    at.isCorrupt = !isKnown(header) && (isPlaceholder(header) || !epochs.accepts(baseOffset, lastOffset, leaderEpoch));
    if (at.isCorrupt || !visit(header, where, bytes, begin)) return false;
    at.base = lastOffset + 1;
    return true;
  };
  const { position, reason } = await scanBatches(segment.file, log.services.buffers, options, visitIntact);
  const isSound = reason === "end" ? !mustBeWhole || at.base >= end : reason === "stopped";
  return { position, base: at.base, isCorrupt: at.isCorrupt || !isSound };
}
