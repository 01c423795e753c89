/**
 * Steps over consecutive corrupt batches of a log without offset gaps, and counts their records. The checksum does not
 * cover base offsets, so only this count verifies the base offset of the first intact batch after them. Its
 * leader epoch is left to the scan that resumes there, which knows the earlier epochs.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import {
  CHECKSUM_FROM,
  FIELD_AT,
  HEADER_BYTES,
  LOG_OVERHEAD_BYTES,
  MAGIC,
  readBatchHeader,
  sizeAt,
  type BatchHeader,
} from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import { matchesChecksum, type FoundBatch, type NextSegment } from "./batch-scan.js";
import { isPlaceholder } from "./corrupt-range.js";

/** More valid checksums at unexpected offsets mean that the log has gaps after all, as Kafka's compaction leaves. */
const MISPLACED_MAX = 8;
/** Twice the default of `message.max.bytes`. */
const GUESSED_MAX_BYTES = 2 * 1024 * 1024;

export interface BadBatch {
  readonly file: DiskFile;
  readonly position: number;
  /** Its expected base offset. */
  readonly base: number;
  /** The size of the file. */
  readonly size: number;
}

/**
 * Either the first intact batch, or the last point whose position and offset are known. `passedWhole` says whether a
 * batch after the first had a valid checksum.
 */
export type Skipped = { readonly intact: FoundBatch } | { readonly last: BadBatch; readonly passedWhole: boolean };

export async function skipCorruptBatches(bad: BadBatch, following: NextSegment | null): Promise<Skipped> {
  const { file, size } = bad;
  let last = bad;
  let misplaced = 0;
  for (let { position, base } = bad; ;) {
    const restored = await restoreHeader(file, position, size);
    // The count falls short of the next segment, so the misplaced batches follow real gaps.
    if (position === size && misplaced > 0 && base < (following?.base ?? 0)) return { last: bad, passedWhole: true };
    if (restored === null) return { last, passedWhole: misplaced > 0 };
    const { header, state } = restored;
    if (state === "whole" && position > bad.position) {
      const isInPlace = header.baseOffset === base && header.lastOffset < (following?.base ?? Infinity);
      if (isInPlace) return { intact: { position, header } };
      if (++misplaced > MISPLACED_MAX) return { last: bad, passedWhole: true };
    }
    last = { ...bad, position, base };
    position += header.bytes;
    base += header.lastOffsetDelta + 1;
    if (state !== "plausible" || position === size) last = { ...bad, position, base };
  }
}

interface Restored {
  readonly header: BatchHeader;
  /** "whole": valid as it is stored. "known": its extent is certain. "plausible": its length is unverified. */
  readonly state: "whole" | "known" | "plausible";
}

/**
 * Returns a header with the batch's true length and offset count, or null if they are unknown. The checksum identifies
 * a flipped bit in these fields. If none was flipped, the damage is elsewhere, and the two count fields must agree.
 */
export async function restoreHeader(file: DiskFile, position: number, size: number): Promise<Restored | null> {
  const bytes = Buffer.alloc(HEADER_BYTES);
  if (position + HEADER_BYTES > size || (await file.read(position, bytes)) < HEADER_BYTES) return null;
  const header = readBatchHeader(bytes);
  const isInFile = (one: Buffer) => sizeAt(one) >= HEADER_BYTES && position + sizeAt(one) <= size;
  const isFramed = header.magic === MAGIC && header.lastOffsetDelta >= 0 && isInFile(bytes);
  // A placeholder's checksum covers only its header. Garbage may have a negative record count too.
  const alone = withField(bytes, FIELD_AT.length, HEADER_BYTES - LOG_OVERHEAD_BYTES);
  if (isFramed && isPlaceholder(header) && (await matchesChecksum(file, position, alone)))
    return { header, state: "known" };
  if (isInFile(bytes) && (await matchesChecksum(file, position, bytes)))
    return { header, state: isFramed ? "whole" : "known" };
  const countsAgree = header.recordCount === header.lastOffsetDelta + 1;
  if (countsAgree) {
    const restored = await firstWithChecksum(file, position, withOtherLengths(bytes).filter(isInFile));
    if (restored !== null) return { header: restored, state: "known" };
    return isFramed ? { header, state: "plausible" } : null;
  }
  for (const variant of withEqualCounts(bytes, header).filter(isInFile))
    if (await matchesChecksum(file, position, variant)) return { header: readBatchHeader(variant), state: "known" };
  return null;
}

/** Tries headers that differ only in their length with one read, because each read of a bad sector may take seconds. */
async function firstWithChecksum(file: DiskFile, position: number, variants: Buffer[]): Promise<BatchHeader | null> {
  const headers = variants.map((one) => readBatchHeader(one)).sort((a, b) => a.bytes - b.bytes);
  const data = Buffer.allocUnsafe(headers.at(-1)?.bytes ?? 0);
  const readable = data.length === 0 ? 0 : await file.read(position, data);
  let [from, sum] = [CHECKSUM_FROM, 0];
  for (const header of headers.filter(({ bytes }) => bytes <= readable)) {
    sum = crc32c(data.subarray(from, header.bytes), sum);
    if (sum === header.crc) return header;
    from = header.bytes;
  }
  return null;
}

function withField(header: Buffer, at: number, value: number): Buffer {
  const copy = Buffer.from(header);
  copy.writeInt32BE(value | 0, at);
  return copy;
}

/** One bit of the length flipped. The checksum of a much longer batch would take too long for such a guess. */
function withOtherLengths(header: Buffer): Buffer[] {
  const length = header.readInt32BE(FIELD_AT.length);
  return Array.from({ length: 32 }, (_, bit) => withField(header, FIELD_AT.length, length ^ (1 << bit))).filter(
    (variant) => sizeAt(variant) <= GUESSED_MAX_BYTES,
  );
}

const withEqualCounts = (bytes: Buffer, { recordCount, lastOffsetDelta }: BatchHeader): Buffer[] => [
  withField(bytes, FIELD_AT.lastDelta, recordCount - 1),
  withField(bytes, FIELD_AT.count, lastOffsetDelta + 1),
];
