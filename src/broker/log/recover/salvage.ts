/**
 * Rewrites a corrupt segment of a partition's only copy, after an operator has accepted the data loss. Intact batches
 * keep their offsets, and empty batches replace the corrupt ones. A batch with a valid checksum is also kept if its
 * other header fields can be derived from its neighbors. The segment is swapped as in compaction, so a crash leaves
 * either the old or the new one.
 */
import {
  FIELD_AT,
  HEADER_BYTES,
  LOG_OVERHEAD_BYTES,
  MAGIC,
  sizeAt,
  splitBatches,
  stampBase,
} from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import { assembleBatch } from "../../../protocol/records/batch-builder.js";
import { CleanedSegment } from "../compact/cleaned-segment.js";
import type { CompactionParts } from "../compact/types.js";
import { swapIn } from "../compact/swap.js";
import { segmentName } from "../files/file-names.js";
import type { LogState } from "../log-state.js";
import { READ_MAX_BYTES } from "../read/pooled-buffer-reads.js";
import { mustReachNext } from "../read/segment-end.js";
import type { Segment } from "../segment.js";
import { classifyBadBatch } from "./torn-tail-or-corruption.js";
import { wholeBatchAt } from "./batch-scan.js";
import type { CorruptRange } from "./corrupt-range.js";
import { scanIntact } from "./find-first-corrupt-batch.js";
import { quarantine } from "./quarantine.js";
import { findAborted } from "../read/find-aborted.js";

export interface FoundCorruption extends CorruptRange {
  /** The byte range [from, to) in the segment file. */
  readonly from: number;
  readonly to: number;
  /** If the range is a single salvageable batch, its correct base offset. Null if the records are lost. */
  readonly keptAt: number | null;
}

/** Scans the whole segment for corrupt ranges. */
export async function findCorruption(state: LogState, segment: Segment): Promise<readonly FoundCorruption[]> {
  const { buffers } = state.services;
  const { file, written: size, next: end } = segment;
  const known = {
    following: { base: end, epoch: -1 },
    durable: end,
    cacheIsWhole: true,
    compactedTo: state.compactedTo,
  };
  const found: FoundCorruption[] = [];
  for (let at = { position: 0, base: segment.base }; at.position < size;) {
    const { position, base, isCorrupt } = await scanIntact(state, segment, at, ({ lastOffset }) => lastOffset < end);
    if (!isCorrupt) break;
    const verdict = await classifyBadBatch(buffers, { file, position, base, size }, known);
    const { next, position: to } = verdict.is === "damage" ? verdict : { next: end, position: size };
    const whole = await withoutPlaceholders(state, segment, (raw) => wholeBatchAt(raw, position, to));
    const count = (whole?.lastOffsetDelta ?? Infinity) + 1;
    // A transactional batch is not salvaged: recovery skipped it, so it is unknown whether its transaction aborted.
    const isKept = whole !== null && !whole.transactional;
    const fitsAsItIs = isKept && whole.baseOffset >= base && whole.lastOffset < next;
    const keptAt = isKept && count === next - base ? base : fitsAsItIs ? whole.baseOffset : null;
    // Records may also be missing after a salvageable last batch.
    const split = keptAt !== null && next === end && mustReachNext(state, segment) ? keptAt + count : next;
    found.push({ base, next: split, from: position, to, keptAt });
    if (split < next) found.push({ base: split, next, from: to, to, keptAt: null });
    at = { position: to, base: next };
  }
  return found;
}

/**
 * Replaces a segment with a repaired copy, and quarantines the corrupt bytes. Must run in the log's serial queue.
 * @param segment must be sealed and synced
 */
export async function salvage(
  parts: CompactionParts,
  segment: Segment,
  corruptRanges: readonly FoundCorruption[],
): Promise<void> {
  const { services, state, files } = parts;
  const cleaned = new CleanedSegment(services, files, segment.base, state.indexIntervalBytes);
  try {
    await withoutPlaceholders(state, segment, async (file) => {
      let position = 0;
      for (const range of corruptRanges) {
        await copyBatches(file, { from: position, to: range.from }, cleaned);
        await quarantine(services, files.path(segmentName(range.base, "damaged")), {
          file,
          from: range.from,
          to: range.to,
        });
        await cleaned.write(Buffer.concat(await replacementOf(state, file, range)));
        position = range.to;
      }
      await copyBatches(file, { from: position, to: segment.written }, cleaned);
    });
    const aborted = await services.searches.later(findAborted([segment], segment.base, Infinity));
    cleaned.addAborted(aborted);
    await cleaned.finish();
  } catch (error) {
    await cleaned.discard();
    throw error;
  }
  cleaned.close();
  await swapIn(parts, [segment], cleaned);
  state.markRepaired(segment);
}

async function replacementOf(
  { epochs, start }: LogState,
  file: DiskFile,
  range: FoundCorruption,
): Promise<Uint8Array[]> {
  const epochAt = (offset: number) => epochs.epochAt(Math.max(offset, start));
  if (range.keptAt !== null) {
    const batch = await read(file, range.from, range.to - range.from);
    stampBase(batch, 0, { offset: range.keptAt, epoch: epochAt(range.keptAt) });
    batch.writeInt32BE(batch.length - LOG_OVERHEAD_BYTES, FIELD_AT.length);
    batch.writeInt8(MAGIC, FIELD_AT.magic);
    return [batch];
  }
  // Followers learn from the batches where each leader epoch begins.
  const within = epochs.entries.map((entry) => entry.start).filter((at) => at > range.base && at < range.next);
  return [range.base, ...within].flatMap((base, i) =>
    emptyBatches({ base, next: within[i] ?? range.next }, epochAt(base)),
  );
}

async function copyBatches(
  file: DiskFile,
  range: { from: number; to: number },
  cleaned: CleanedSegment,
): Promise<void> {
  for (let at = range.from; range.to - at >= HEADER_BYTES;) {
    const chunk = await read(file, at, Math.min(READ_MAX_BYTES, range.to - at));
    const whole = splitBatches(chunk).end.at;
    const batches = whole > 0 ? chunk.subarray(0, whole) : await read(file, at, sizeAt(chunk));
    await cleaned.write(batches);
    at += batches.length;
  }
}

async function read(file: DiskFile, position: number, count: number): Promise<Buffer> {
  const bytes = Buffer.alloc(count);
  await file.read(position, bytes);
  return bytes;
}

async function withoutPlaceholders<T>(
  state: LogState,
  { file }: Segment,
  use: (raw: DiskFile) => Promise<T>,
): Promise<T> {
  const raw = state.services.disk.open(file.path);
  return use(raw).finally(() => raw.close());
}

const OFFSETS_MAX = 0x7fffffff;
const NOTHING = { attributes: 0, recordCount: 0, baseTimestamp: -1, maxTimestamp: -1 };
const NOBODY = { producerId: -1n, producerEpoch: -1, baseSequence: -1 };

/**
 * Builds the fewest empty batches that cover [base, next). They replace lost records, and consumers skip them like the
 * empty batches that compaction leaves.
 */
export function emptyBatches(
  range: { readonly base: number; readonly next: number },
  leaderEpoch: number,
): Uint8Array[] {
  const batches: Uint8Array[] = [];
  for (let baseOffset = range.base; baseOffset < range.next; baseOffset += OFFSETS_MAX) {
    const lastOffsetDelta = Math.min(range.next - baseOffset, OFFSETS_MAX) - 1;
    batches.push(assembleBatch(new Uint8Array(0), { ...NOTHING, ...NOBODY, baseOffset, lastOffsetDelta, leaderEpoch }));
  }
  return batches;
}
