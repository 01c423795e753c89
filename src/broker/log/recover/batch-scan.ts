/** Reads a segment batch by batch in large chunks, optionally with checksums: for recovery, and for searches by time. */
import { crc32c } from "../../../platform/base/crc32c.js";
import {
  CHECKSUM_FROM,
  HEADER_BYTES,
  MAGIC,
  baseOffsetAt,
  leaderEpochAt,
  readBatchHeader,
  sizeAt,
  type BatchHeader,
} from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { READ_MAX_BYTES } from "../read/log-reads.js";
import type { Segment } from "../segment.js";

/** Many scans end after a few batches, so reads start small and grow. */
const FIRST_READ_BYTES = 64 * 1024;

export type ScanReason =
  "end" | "stopped" | "incomplete" | "bad-length" | "bad-magic" | "bad-checksum" | "bad-offset" | "bad-header";

export interface ScanEnd {
  /** Of the first batch that was not visited. */
  readonly position: number;
  readonly reason: ScanReason;
}

/** Bounds for the segment before it: no batch there reaches its base, or has a later epoch than its first batch (-1 without one). */
export interface NextSegment {
  readonly base: number;
  readonly epoch: number;
}

export interface ScanOptions {
  readonly from: number;
  readonly to: number;
  /** No batch may begin below it; it rises with each batch. */
  readonly minOffset: number;
  readonly following?: NextSegment | null;
  /** From this offset on batches have no gaps, which verifies their base offset: the checksum does not cover it. Infinity if the log may be compacted. */
  readonly contiguousFrom?: number;
  /** A batch behind a gap may reach `contiguousFrom` only if it begins at or below this offset. */
  readonly compactedTo?: number;
  /** Verifies a leader epoch by another source, and by the next batch where that is needed. Null: it knows nothing of this batch. */
  readonly isEpochRight?: (
    header: BatchHeader,
    next: () => Promise<NextSegment | null>,
  ) => Promise<boolean> | boolean | null;
  /** Its checksum is not verified. */
  readonly isExempt?: (header: BatchHeader) => boolean;
  /** Verifies complete batches, and the header fields that no checksum covers. */
  readonly checksums: boolean;
}

/** `bytes` holds the batch from `at` on, up to READ_MAX_BYTES of it; both are valid during the call. Return false to stop before this batch. */
export type Visit = (header: BatchHeader, position: number, bytes: Buffer, at: number) => boolean;

/** Visits complete batches in order; `to` is the end of the data. */
export async function scanBatches(
  file: DiskFile,
  buffers: BufferPool,
  options: ScanOptions,
  visit: Visit,
): Promise<ScanEnd> {
  const window = buffers.take(Math.min(READ_MAX_BYTES, options.to - options.from)); // most logs are small
  let windowAt = options.from;
  let windowBytes = 0;
  let position = options.from;
  let minOffset = options.minOffset;
  let epoch = -1; // of the batch before
  const hold = async (bytes: number): Promise<boolean> => {
    if (position >= windowAt && position + bytes <= windowAt + windowBytes) return true;
    windowAt = position;
    const wanted = Math.max(bytes, FIRST_READ_BYTES + 2 * (position - options.from));
    windowBytes = await file.read(position, window.subarray(0, Math.min(wanted, options.to - position)));
    return bytes <= windowBytes;
  };
  try {
    for (;;) {
      const left = options.to - position;
      if (left === 0) return { position, reason: "end" };
      if (left < HEADER_BYTES || !(await hold(HEADER_BYTES))) return { position, reason: "incomplete" };
      const header = readBatchHeader(window, position - windowAt);
      if (header.bytes < HEADER_BYTES) return { position, reason: "bad-length" };
      if (header.magic !== MAGIC) return { position, reason: "bad-magic" };
      if (header.bytes > left) return { position, reason: "incomplete" };
      const isBehindGap = header.baseOffset > minOffset;
      if (
        header.baseOffset < minOffset ||
        (isBehindGap && !mayFollowGap(header, options)) ||
        header.lastOffsetDelta < 0 ||
        header.lastOffset >= (options.following?.base ?? Infinity)
      )
        return { position, reason: "bad-offset" };
      if (options.checksums) {
        const known = options.isEpochRight?.(header, () => nextOf(file, position + header.bytes, options)) ?? null;
        if (known !== null && known !== true && !(await known)) return { position, reason: "bad-header" };
        const doubts = { offset: isBehindGap, epoch: known === null && header.leaderEpoch !== epoch };
        if ((doubts.offset || doubts.epoch) && !(await fits(file, position, header, { ...options, epoch, doubts })))
          return { position, reason: "bad-header" };
      }
      epoch = header.leaderEpoch;
      if (options.checksums || header.control) await hold(Math.min(header.bytes, READ_MAX_BYTES));
      const isSummed = options.checksums && options.isExempt?.(header) !== true;
      if (isSummed && !(await isIntactAt(file, { window, windowAt, windowBytes }, position, header)))
        return { position, reason: "bad-checksum" };
      if (!visit(header, position, window, position - windowAt)) return { position, reason: "stopped" };
      position += header.bytes;
      minOffset = header.lastOffset + 1;
    }
  } finally {
    buffers.give(window);
  }
}

function mayFollowGap({ baseOffset, lastOffset }: BatchHeader, options: ScanOptions): boolean {
  return lastOffset < (options.contiguousFrom ?? Infinity) || baseOffset <= (options.compactedTo ?? 0);
}

/** Base offset and leader epoch of the batch at `position`, unchecked. */
async function nextOf(file: DiskFile, position: number, { to, following }: ScanOptions): Promise<NextSegment | null> {
  if (position >= to) return following ?? null;
  const bytes = Buffer.alloc(HEADER_BYTES);
  if ((await file.read(position, bytes)) < HEADER_BYTES) return null;
  return { base: baseOffsetAt(bytes), epoch: leaderEpochAt(bytes) };
}

/** Visits the batches of a segment that were written, from the position `from` on, without checksums. */
export function scanSegment(segment: Segment, buffers: BufferPool, visit: Visit, from = 0): Promise<ScanEnd> {
  const options = { from, to: segment.written, minOffset: segment.base, checksums: false };
  return scanBatches(segment.file, buffers, options, visit);
}

/**
 * No checksum covers base offset and leader epoch. After a gap that compaction left, and at a new leader epoch, only the next batch can verify them: if that one is intact, but
 * follows the batches before this one instead, this one is wrong.
 */
async function fits(
  file: DiskFile,
  position: number,
  { bytes, lastOffset, leaderEpoch }: BatchHeader,
  around: Pick<ScanOptions, "to" | "following"> & {
    readonly epoch: number;
    readonly doubts: { readonly offset: boolean; readonly epoch: boolean };
  },
): Promise<boolean> {
  const window = Buffer.alloc(HEADER_BYTES);
  const at = position + bytes;
  const between = (next: number) =>
    !around.doubts.epoch || next < 0 || around.epoch > next || (leaderEpoch >= around.epoch && leaderEpoch <= next);
  if (at === around.to) return between(around.following?.epoch ?? -1);
  if (at + window.length > around.to || (await file.read(at, window)) < window.length) return true;
  const next = readBatchHeader(window);
  if ((!around.doubts.offset || next.baseOffset > lastOffset) && between(next.leaderEpoch)) return true;
  return (
    next.bytes < HEADER_BYTES ||
    at + next.bytes > around.to ||
    !(await isIntactAt(file, { window, windowAt: at, windowBytes: window.length }, at, next))
  );
}

interface Window {
  readonly window: Buffer;
  readonly windowAt: number;
  readonly windowBytes: number;
}

/** Sums the bytes in the window, and reads the rest of a larger batch in chunks. */
async function isIntactAt(file: DiskFile, held: Window, position: number, header: BatchHeader): Promise<boolean> {
  const end = position + header.bytes;
  const heldEnd = Math.min(end, held.windowAt + held.windowBytes);
  let sum = crc32c(held.window.subarray(position + CHECKSUM_FROM - held.windowAt, heldEnd - held.windowAt));
  if (heldEnd < end) {
    const piece = Buffer.allocUnsafe(Math.min(READ_MAX_BYTES, end - heldEnd));
    for (let at = heldEnd; at < end; at += piece.length) {
      const wanted = piece.subarray(0, Math.min(piece.length, end - at));
      if ((await file.read(at, wanted)) < wanted.length) return false;
      sum = crc32c(wanted, sum);
    }
  }
  return sum === header.crc;
}

/** The header of the batch in [position, to), if all that its checksum covers is intact. The other fields are as found. */
export async function wholeBatchAt(file: DiskFile, position: number, to: number): Promise<BatchHeader | null> {
  const window = Buffer.alloc(HEADER_BYTES);
  if (to - position < HEADER_BYTES || (await file.read(position, window)) < HEADER_BYTES) return null;
  const header = { ...readBatchHeader(window), bytes: to - position };
  const held = { window, windowAt: position, windowBytes: HEADER_BYTES };
  return (await isIntactAt(file, held, position, header)) ? header : null;
}

export interface FoundBatch {
  readonly position: number;
  readonly header: BatchHeader;
}

/** The first intact batch in [from, to) whose offset could follow `minOffset`: it distinguishes damage from a torn tail. */
export async function findIntactBatch(
  file: DiskFile,
  buffers: BufferPool,
  options: Pick<ScanOptions, "from" | "to" | "minOffset" | "following">,
): Promise<FoundBatch | null> {
  const window = buffers.take(Math.min(READ_MAX_BYTES, options.to - options.from));
  try {
    let at = options.from;
    while (options.to - at >= HEADER_BYTES) {
      const bytes = await file.read(at, window.subarray(0, Math.min(window.length, options.to - at)));
      if (bytes < HEADER_BYTES) return null;
      for (const candidate of candidates(window.subarray(0, bytes), options.to - at, options.minOffset)) {
        const header = readBatchHeader(window, candidate);
        const position = at + candidate;
        const intact =
          header.lastOffset < (options.following?.base ?? Infinity) &&
          (await isIntactAt(file, { window, windowAt: at, windowBytes: bytes }, position, header));
        if (intact && (await fits(file, position, header, { ...options, epoch: -1, doubts: BOTH })))
          return { position, header };
      }
      at += bytes - HEADER_BYTES + 1;
      if (bytes < window.length) return null;
    }
    return null;
  } finally {
    buffers.give(window);
  }
}

const BOTH = { offset: true, epoch: true } as const;
const MAGIC_AT = 16;
const ATTRIBUTES_AT = 21;

function* candidates(bytes: Buffer, left: number, minOffset: number): Generator<number> {
  const last = bytes.length - HEADER_BYTES;
  for (let magic = bytes.indexOf(MAGIC, MAGIC_AT); magic >= 0; magic = bytes.indexOf(MAGIC, magic + 1)) {
    const at = magic - MAGIC_AT;
    if (at > last) return;
    const size = sizeAt(bytes, at);
    if (size < HEADER_BYTES || size > left - at || bytes[at + ATTRIBUTES_AT] !== 0) continue;
    const base = baseOffsetAt(bytes, at);
    if (base > minOffset && base - minOffset <= 0x7fffffff) yield at;
  }
}
