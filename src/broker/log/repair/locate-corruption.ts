/** Determines the extent of a segment's corruption. A read only knows where it began. */
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { LogState } from "../log-state.js";
import { mustReachNext, offsetGapsIn } from "../read/segment-end.js";
import { wholeBatchAt } from "../recover/batch-scan.js";
import type { CorruptRange } from "../recover/corrupt-range.js";
import { scanIntact } from "../recover/find-first-corrupt-batch.js";
import { classifyBadBatch } from "../recover/torn-tail-or-corruption.js";
import type { Segment } from "../segment.js";
import { splitAtDoubted, type Extent } from "./doubted-batches.js";

export interface FoundCorruption extends Extent {
  /** Whether it is a single batch whose leader epoch alone is in doubt. */
  readonly isDoubted: boolean;
  /** An upper bound for the timestamps of the corrupt records. */
  readonly timestampMs: number;
  /** If the range is a single salvageable batch, its correct base offset. Null if the records are lost. */
  readonly keptAt: number | null;
}

/**
 * Scans all batches that are written when it begins.
 * @param check throws to end the scan
 */
export async function locateCorruption(
  state: LogState,
  segment: Segment,
  check: () => void = () => undefined,
): Promise<readonly FoundCorruption[]> {
  const { file, written: size } = segment;
  const end = Math.min(segment.next, state.writtenEnd);
  const { compactedTo } = state;
  const gaps = offsetGapsIn(state);
  const known = { following: { base: end, epoch: -1 }, durable: end, cacheIsWhole: true, compactedTo, gaps };
  const visit = ({ lastOffset }: BatchHeader) => (check(), lastOffset < end);
  const found: FoundCorruption[] = [];
  for (let at = { position: 0, base: segment.base }; at.position < size || (size === 0 && at.base < end);) {
    const { position, base, isCorrupt } = await scanIntact(state, segment, at, visit);
    if (!isCorrupt || position > size || (position === size && base >= end)) break;
    const result = await classifyBadBatch(state.services.buffers, { file, position, base, size }, known);
    const { next, timestampMs: after } = result.is === "damage" ? result : { next: end, timestampMs: null };
    const to = result.is === "damage" ? Math.min(result.position, size) : size;
    const timestampMs = after ?? segment.lastAppendMs;
    const endsWhole = next === end && mustReachNext(state, segment);
    for (const part of await splitAtDoubted(state, segment, { base, next, from: position, to }, endsWhole)) {
      const keptAt = await salvageableAt(state, segment, part);
      // Records may also be missing after a salvageable last batch.
      const split = keptAt !== null && part.next === end && endsWhole ? keptAt.next : part.next;
      found.push({ ...part, next: split, timestampMs, keptAt: keptAt?.base ?? null });
      if (split < part.next) found.push({ ...part, base: split, from: to, timestampMs, keptAt: null });
    }
    at = { position: to, base: next };
  }
  check();
  return found;
}

/** The offsets of a batch with a valid checksum, if its other header fields can be derived from its neighbors. */
async function salvageableAt(
  { services }: LogState,
  segment: Segment,
  { base, next, from, to }: Extent,
): Promise<CorruptRange | null> {
  if (segment.file.hasBadSector) return null;
  const raw = services.files.existing(segment.file.path, to); // the log's handle returns placeholders
  const whole = await wholeBatchAt(raw, from, to).finally(() => raw.retire());
  // A transactional batch is not salvaged: recovery skipped it, so it is unknown whether its transaction aborted.
  if (whole === null || whole.transactional) return null;
  if (whole.lastOffsetDelta + 1 === next - base) return { base, next };
  return whole.baseOffset >= base && whole.lastOffset < next
    ? { base: whole.baseOffset, next: whole.lastOffset + 1 }
    : null;
}
