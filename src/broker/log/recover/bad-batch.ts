/**
 * Decides whether a bad batch is a torn tail or damage, by what follows it.
 *
 *   nothing that was acknowledged             a torn tail: it is truncated
 *   a batch, and power has failed since       most likely a group commit that reached the disk in part: it is truncated, with a copy beside the log in case it was acknowledged
 *   a batch, or offsets known to be in use    damage: it stays where it is
 *
 * A last batch with the right checksum was written whole, whatever its other fields say: it counts as if a batch followed. One of full length with a wrong checksum may have
 * been acknowledged too, unless power has failed since: it is truncated with a copy.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { HEADER_BYTES, baseOffsetAt, lastOffsetAt, sizeAt } from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import { PLACEHOLDER_BYTES } from "./damaged-range.js";
import { findIntactBatch, wholeBatchAt, type NextSegment, type FoundBatch } from "./batch-scan.js";

export interface BadBatch {
  readonly file: DiskFile;
  readonly position: number;
  /** Its expected base offset. */
  readonly base: number;
  /** Of the file. */
  readonly size: number;
}

export interface Known {
  /** The next segment, if any. Its file was created after this one was synced. */
  readonly following: NextSegment | null;
  /** Everything below was synced. */
  readonly durable: number;
  /** The page cache has all that was written. */
  readonly cacheIsWhole: boolean;
  /** Compaction may have left gaps below it. */
  readonly compactedTo: number;
}

export type Verdict =
  | { readonly is: "tail"; readonly doubtful: boolean }
  /** The log continues with the offset `next`, at `position`. No damaged record is later than `timestampMs`; null if unknown. */
  | { readonly is: "damage"; readonly next: number; readonly position: number; readonly timestampMs: number | null };

export async function classifyBadBatch(
  buffers: BufferPool,
  bad: BadBatch,
  { following, durable, cacheIsWhole, compactedTo }: Known,
): Promise<Verdict> {
  const found = await findBehind(buffers, bad, following, compactedTo);
  const behind = found === "in-doubt" ? null : found;
  const inUse = following?.base ?? (durable > bad.base ? durable : null);
  if (behind !== null && (inUse !== null || cacheIsWhole))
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
  // Where there may be gaps, nothing says at which offset it ends.
  if (whole !== null && cacheIsWhole && bad.base >= compactedTo)
    return {
      is: "damage",
      next: bad.base + whole.lastOffsetDelta + 1,
      position: bad.size,
      timestampMs: whole.maxTimestamp,
    };
  return { is: "tail", doubtful: found !== null || whole !== null || (cacheIsWhole && (await hasItsLength(bad))) };
}

/** A process that is killed leaves a batch short. One that ends with the file was written whole, and has changed since. */
async function hasItsLength({ file, position, size }: BadBatch): Promise<boolean> {
  const header = Buffer.alloc(HEADER_BYTES);
  return (await file.read(position, header)) === HEADER_BYTES && position + sizeAt(header) === size;
}

/**
 * The first intact batch after it. The position by its own size is preferred, since its records may contain bytes of a valid batch.
 * @returns "in-doubt" if the only one may have a wrong offset
 */
async function findBehind(
  buffers: BufferPool,
  bad: BadBatch,
  following: NextSegment | null,
  compactedTo: number,
): Promise<FoundBatch | "in-doubt" | null> {
  const header = Buffer.alloc(HEADER_BYTES);
  const size = (await bad.file.read(bad.position, header)) < HEADER_BYTES ? 0 : sizeAt(header);
  const beside = bad.position + size;
  const search = async (from: number) =>
    from > bad.size ? null : findIntactBatch(bad.file, buffers, { from, to: bad.size, minOffset: bad.base, following });
  const next = size < HEADER_BYTES ? null : await search(beside);
  const first = await search(bad.position + 1);
  if (next?.position !== beside || first === null) return first;
  // A wrong length may lead to a later batch: then its checksum fits up to the first one.
  if (first.position < beside && (await wholeBatchAt(bad.file, bad.position, first.position)) !== null) return first;
  // Of two batches that overlap between gaps, either may have the wrong offset.
  const [base, last] = [baseOffsetAt(header), lastOffsetAt(header)];
  const isEither =
    base >= bad.base && last >= next.header.baseOffset && last < Math.min(compactedTo, following?.base ?? Infinity);
  return isEither ? ((await search(beside + next.header.bytes)) ?? "in-doubt") : next;
}
