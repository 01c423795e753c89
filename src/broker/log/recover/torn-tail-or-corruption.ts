/**
 * Classifies an invalid batch as a torn tail or as corruption, based on what follows it.
 *
 * - Nothing that was acknowledged: a torn tail, which is truncated.
 * - An intact batch, after a power failure: probably a partially written group commit, but only another replica can
 *   tell. With `defersTorn` it is left in place like corruption. Otherwise it is quarantined and truncated.
 * - An intact batch otherwise, or offsets known to be in use: corruption, which is left in place.
 *
 * A last batch with a valid checksum was written completely, regardless of its other fields, and is treated as if a
 * batch followed. Unless the power failed, a full-length last batch with an invalid checksum may also have been
 * acknowledged, so it is quarantined and truncated.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { HEADER_BYTES, baseOffsetAt, lastOffsetAt, sizeAt } from "../../../protocol/records/batch.js";
import type { OffsetGaps } from "../types.js";
import { confirmBaseOffset } from "./confirm-base-offset.js";
import { PLACEHOLDER_BYTES } from "./corrupt-range.js";
import { findIntactBatch, wholeBatchAt, type NextSegment, type FoundBatch } from "./batch-scan.js";
import { skipCorruptBatches, type BadBatch } from "./skip-corrupt-batches.js";

export type { BadBatch };

export interface Known {
  /** The next segment, if any. Its file was created after this one was synced. */
  readonly following: NextSegment | null;
  /** All records below this offset were synced. */
  readonly durable: number;
  /** Whether all writes have survived, at least in the page cache. */
  readonly cacheIsWhole: boolean;
  /** Compaction may have left gaps below this offset. */
  readonly compactedTo: number;
  /** Defaults to "expected". */
  readonly gaps?: OffsetGaps;
  readonly defersTorn?: boolean | undefined;
}

export type BadBatchClass =
  | { readonly is: "tail"; readonly doubtful: boolean }
  /**
   * The log continues at offset `next` and byte `position`. `timestampMs` is an upper bound for the corrupt records'
   * timestamps, or null if unknown.
   */
  | { readonly is: "damage"; readonly next: number; readonly position: number; readonly timestampMs: number | null };

export async function classifyBadBatch(buffers: BufferPool, bad: BadBatch, known: Known): Promise<BadBatchClass> {
  const { following, durable, cacheIsWhole, compactedTo, defersTorn = false } = known;
  const found = await findBehind(buffers, bad, known);
  const behind = found === "in-doubt" ? null : found;
  const inUse = following?.base ?? (durable > bad.base ? durable : null);
  if (behind !== null && (inUse !== null || cacheIsWhole || defersTorn))
    return {
      is: "damage",
      next: behind.header.baseOffset,
      position: behind.position,
      timestampMs: behind.header.baseTimestamp,
    };
  const whole = behind === null ? await wholeBatchAt(bad.file, bad.position, bad.size) : null;
  if (inUse !== null)
    return {
      is: "damage",
      next: inUse,
      position: Math.max(bad.size, bad.position + PLACEHOLDER_BYTES),
      timestampMs: whole?.maxTimestamp ?? null,
    };
  // In the compacted range, the batch's end offset cannot be inferred, because a gap may precede it.
  if (whole !== null && cacheIsWhole && bad.base >= compactedTo)
    return {
      is: "damage",
      next: bad.base + whole.lastOffsetDelta + 1,
      position: bad.size,
      timestampMs: whole.maxTimestamp,
    };
  return { is: "tail", doubtful: found !== null || whole !== null || (cacheIsWhole && (await hasItsLength(bad))) };
}

/**
 * Whether the batch ends exactly at the end of the file. A killed process leaves a short batch, so a full-length batch
 * was written completely and corrupted later.
 */
async function hasItsLength({ file, position, size }: BadBatch): Promise<boolean> {
  const header = Buffer.alloc(HEADER_BYTES);
  return (await file.read(position, header)) === HEADER_BYTES && position + sizeAt(header) === size;
}

/**
 * Finds the first intact batch after the invalid one.
 * @returns "in-doubt" if the only candidates may have a corrupt offset
 */
async function findBehind(buffers: BufferPool, bad: BadBatch, known: Known): Promise<FoundBatch | "in-doubt" | null> {
  const { following, compactedTo, gaps = "expected" } = known;
  if (bad.base < compactedTo) return searchBehind(buffers, bad, known);
  const skipped = await skipCorruptBatches(bad, following);
  if ("intact" in skipped) return skipped.intact;
  for (let { last, passedWhole } = skipped; ; passedWhole = true) {
    const found = await searchBehind(buffers, last, known);
    if (found === null || found === "in-doubt") return passedWhole ? "in-doubt" : found;
    const confirmed = await confirmBaseOffset(found, last, following, gaps);
    if ("intact" in confirmed) return confirmed.intact;
    last = { ...last, position: confirmed.doubtedAt };
  }
}

/**
 * Searches the bytes, where offsets cannot be counted. The position implied by the invalid batch's length field is
 * preferred, because its record data may contain bytes that look like a valid batch.
 */
async function searchBehind(
  buffers: BufferPool,
  bad: BadBatch,
  { following, compactedTo, gaps }: Known,
): Promise<FoundBatch | "in-doubt" | null> {
  const header = Buffer.alloc(HEADER_BYTES);
  const size = (await bad.file.read(bad.position, header)) < HEADER_BYTES ? 0 : sizeAt(header);
  const beside = bad.position + size;
  const limits = { to: bad.size, minOffset: bad.base, following, skipsOffsetCheck: gaps === "corrupt" };
  const search = async (from: number) =>
    from > bad.size ? null : findIntactBatch(bad.file, buffers, { ...limits, from });
  const next = size < HEADER_BYTES ? null : await search(beside);
  const first = await search(bad.position + 1);
  if (next?.position !== beside || first === null) return first;
  // A corrupt length may skip to a later batch. In that case, the checksum matches the bytes up to `first`.
  if (first.position < beside && (await wholeBatchAt(bad.file, bad.position, first.position)) !== null) return first;
  // If two batches have overlapping offsets in the compacted range, either base offset may be the corrupt one.
  const [base, last] = [baseOffsetAt(header), lastOffsetAt(header)];
  const isEither =
    base >= bad.base && last >= next.header.baseOffset && last < Math.min(compactedTo, following?.base ?? Infinity);
  return isEither ? ((await search(beside + next.header.bytes)) ?? "in-doubt") : next;
}
