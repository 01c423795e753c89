/**
 * Reads a segment batch by batch in large chunks, optionally with checksums: for recovery, and for searches by time.
 */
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
import { nextReadable } from "../files/unreadable-sectors.js";
import { READ_MAX_BYTES } from "../read/pooled-buffer-reads.js";
import type { Segment } from "../segment.js";
import type { OffsetGaps } from "../types.js";

/** Many scans end after a few batches, so reads start small and grow. */
const FIRST_READ_BYTES = 64 * 1024;
/** How many later headers are compared with a batch after an offset gap. */
const LOOK_AHEAD_BATCHES = 4;

type Readable = Pick<DiskFile, "read">;

export type ScanReason =
  "end" | "stopped" | "incomplete" | "bad-length" | "bad-magic" | "bad-checksum" | "bad-offset" | "bad-header";

export interface ScanEnd {
  /** The file position of the first batch that was not visited. */
  readonly position: number;
  readonly reason: ScanReason;
}

/**
 * The next segment's base offset and first leader epoch (-1 if unknown). Batches of the scanned segment must end below
 * that offset and must not have a later epoch.
 */
export interface NextSegment {
  readonly base: number;
  readonly epoch: number;
}

export interface ScanOptions {
  readonly from: number;
  readonly to: number;
  /** The lowest valid base offset. The scan raises this bound after each batch. */
  readonly minOffset: number;
  /** The leader epoch of the last intact batch before `from`. Without it, the next batch alone confirms the first. */
  readonly previousEpoch?: number;
  readonly following?: NextSegment | null;
  /**
   * From this offset on batches have no gaps, which verifies their base offset: the checksum does not cover it.
   * Infinity if the log may be compacted.
   */
  readonly contiguousFrom?: number;
  /** A batch after a gap may extend to `contiguousFrom` only if it begins at or below this offset. */
  readonly compactedTo?: number;
  /** Defaults to "expected". */
  readonly gaps?: OffsetGaps;
  /**
   * Verifies a batch's leader epoch against another source, using the next batch if necessary. Returns null if that
   * source does not cover the batch.
   */
  readonly isEpochRight?: (
    header: BatchHeader,
    next: () => Promise<NextSegment | null>,
  ) => Promise<boolean | null> | boolean | null;
  /** Whether to skip this batch's checksum verification. */
  readonly isExempt?: (header: BatchHeader) => boolean;
  /** Whether to verify checksums, as well as the header fields that they do not cover. */
  readonly checksums: boolean;
}

/**
 * Called for each batch. `bytes` contains up to `READ_MAX_BYTES` of the batch starting at `at`, and is valid only
 * during the call. Return false to stop before this batch.
 */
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
  let epoch = options.previousEpoch ?? -1;
  const hold = async (bytes: number): Promise<boolean> => {
    if (position >= windowAt && position + bytes <= windowAt + windowBytes) return true;
    windowAt = position;
    const wanted = Math.max(bytes, FIRST_READ_BYTES + 2 * (position - options.from));
    windowBytes = await file.read(position, window.subarray(0, Math.min(wanted, options.to - position)));
    return bytes <= windowBytes;
  };
  const buffered: Readable = {
    read: async (at, into) =>
      at >= windowAt && at + into.length <= windowAt + windowBytes
        ? window.copy(into, 0, at - windowAt)
        : file.read(at, into),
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
        header.lastOffset >= (options.following?.base ?? Infinity) ||
        (isBehindGap && options.gaps === "possible" && !(await isIntactOrEnd(file, position + header.bytes, options)))
      )
        return { position, reason: "bad-offset" };
      if (options.checksums) {
        const answer = options.isEpochRight?.(header, () => nextOf(file, position + header.bytes, options)) ?? null;
        const known = answer === null || typeof answer === "boolean" ? answer : await answer;
        if (known === false) return { position, reason: "bad-header" };
        const doubts = { offset: isBehindGap, epoch: known === null && header.leaderEpoch !== epoch };
        if (
          (doubts.offset || doubts.epoch) &&
          !(await fits(buffered, position, header, { ...options, minOffset, epoch, doubts }))
        )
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
  if (options.gaps === "corrupt") return false;
  return lastOffset < (options.contiguousFrom ?? Infinity) || baseOffset <= (options.compactedTo ?? 0);
}

async function isIntactOrEnd(file: DiskFile, position: number, { to }: ScanOptions): Promise<boolean> {
  const header = Buffer.alloc(HEADER_BYTES);
  if (position >= to) return true;
  if ((await file.read(position, header)) < HEADER_BYTES || position + sizeAt(header) > to) return false;
  return (await wholeBatchAt(file, position, position + sizeAt(header))) !== null;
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
 * Verifies a batch's base offset and leader epoch, which the checksum does not cover. After a compaction gap or an
 * epoch change, only the next batch can confirm them. This batch is corrupt if the next one is intact and is consistent
 * with the earlier batches but not with this one. Without an intact next batch, the next segment limits the epoch.
 */
async function fits(
  file: Readable,
  position: number,
  { bytes, lastOffset, lastOffsetDelta, leaderEpoch }: BatchHeader,
  around: Pick<ScanOptions, "to" | "following" | "minOffset"> & {
    readonly epoch: number;
    readonly doubts: { readonly offset: boolean; readonly epoch: boolean };
  },
): Promise<boolean> {
  const window = Buffer.alloc(HEADER_BYTES);
  const at = position + bytes;
  const between = (next: number) =>
    !around.doubts.epoch || next < 0 || around.epoch > next || (leaderEpoch >= around.epoch && leaderEpoch <= next);
  const fitsFollowing = between(around.following?.epoch ?? -1);
  if (at + window.length > around.to || (await file.read(at, window)) < window.length) return fitsFollowing;
  const room = { first: around.minOffset + lastOffsetDelta + 1, last: lastOffset };
  if (around.doubts.offset && (await countBeginningIn(room, file, at, around.to)) >= 2) return false;
  const next = readBatchHeader(window);
  // Even a corrupt next batch is evidence if it begins exactly where this one would end without the gap.
  if (around.doubts.offset && next.baseOffset === around.minOffset + lastOffsetDelta + 1) return false;
  if ((!around.doubts.offset || next.baseOffset > lastOffset) && between(next.leaderEpoch)) return true;
  if (next.bytes < HEADER_BYTES || at + next.bytes > around.to) return fitsFollowing;
  return fitsFollowing && !(await isIntactAt(file, { window, windowAt: at, windowBytes: window.length }, at, next));
}

/** Counts the next batches whose base offset is in the range. A single one may itself be the corrupt one. */
async function countBeginningIn(
  { first, last }: { readonly first: number; readonly last: number },
  file: Readable,
  from: number,
  to: number,
): Promise<number> {
  const header = Buffer.alloc(HEADER_BYTES);
  let count = 0;
  for (let i = 0, at = from; i < LOOK_AHEAD_BATCHES && at + HEADER_BYTES <= to; i++, at += sizeAt(header)) {
    if ((await file.read(at, header)) < HEADER_BYTES || sizeAt(header) < HEADER_BYTES) break;
    if (baseOffsetAt(header) >= first && baseOffsetAt(header) <= last) count++;
  }
  return count;
}

interface Window {
  readonly window: Buffer;
  readonly windowAt: number;
  readonly windowBytes: number;
}

/** Verifies a batch's checksum, reading any part beyond the buffered window in chunks. */
async function isIntactAt(file: Readable, held: Window, position: number, header: BatchHeader): Promise<boolean> {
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

/** Whether the batch at `position` would have a valid checksum if it had this header. */
export const matchesChecksum = (file: DiskFile, position: number, header: Buffer): Promise<boolean> =>
  isIntactAt(
    file,
    { window: header, windowAt: position, windowBytes: HEADER_BYTES },
    position,
    readBatchHeader(header),
  );

/** False if the next batch is intact and has a lower leader epoch, so that either epoch may be corrupt. */
export const hasFittingEpoch = (file: DiskFile, { position, header }: FoundBatch, to: number): Promise<boolean> =>
  fits(file, position, header, { to, minOffset: 0, epoch: -1, doubts: { offset: false, epoch: true } });

/**
 * Returns the header if [position, to) is a batch with a valid checksum. Fields outside the checksum are unverified.
 */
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

/**
 * Finds the first intact batch in [from, to) that could follow `minOffset`. Its existence distinguishes corruption from
 * a torn tail. Its leader epoch is left to the scan that resumes there, which knows the earlier epochs.
 */
export async function findIntactBatch(
  file: DiskFile,
  buffers: BufferPool,
  options: Pick<ScanOptions, "from" | "to" | "minOffset" | "following"> & {
    /** Whether the caller verifies the base offset. Otherwise, a batch that overlaps the next ones is skipped. */
    readonly skipsOffsetCheck?: boolean;
  },
): Promise<FoundBatch | null> {
  const window = buffers.take(Math.min(READ_MAX_BYTES, options.to - options.from));
  try {
    let at = options.from;
    while (options.to - at >= HEADER_BYTES) {
      const wanted = Math.min(window.length, options.to - at);
      const bytes = await file.read(at, window.subarray(0, wanted));
      for (const candidate of candidates(window.subarray(0, bytes), options.to - at, options.minOffset)) {
        const header = readBatchHeader(window, candidate);
        const position = at + candidate;
        const intact =
          header.lastOffset < (options.following?.base ?? Infinity) &&
          (await isIntactAt(file, { window, windowAt: at, windowBytes: bytes }, position, header));
        if (intact && options.skipsOffsetCheck === true) return { position, header };
        if (intact && (await fits(file, position, header, { ...options, epoch: -1, doubts: ONLY_OFFSET })))
          return { position, header };
      }
      at = bytes < wanted ? await nextReadable(file, at + bytes, options.to) : at + bytes - HEADER_BYTES + 1;
    }
    return null;
  } finally {
    buffers.give(window);
  }
}

const ONLY_OFFSET = { offset: true, epoch: false } as const;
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
