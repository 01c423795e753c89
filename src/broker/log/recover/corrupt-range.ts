/**
 * A corrupt range of a segment that is followed by offsets in use. It is left unchanged on disk, because this may be
 * the only copy of the surrounding batches and of any salvageable data.
 *
 *   .log   | batch | batch |▒▒▒▒▒▒▒▒▒▒▒▒▒| batch | batch |
 *   read   | batch | batch | placeholder | batch | batch |
 *
 * File reads return a placeholder batch header that spans the range, so that header scans can skip it. Read plans never
 * include it.
 */
import {
  HEADER_BYTES,
  LOG_OVERHEAD_BYTES,
  readBatchHeader,
  sizeAt,
  type BatchHeader,
} from "../../../protocol/records/batch.js";
import { assembleBatch } from "../../../protocol/records/build-batch.js";
import { LogError } from "../types.js";

export interface CorruptRange {
  /** Offsets that are unreadable: [base, next). */
  readonly base: number;
  readonly next: number;
}

/** Bytes that reads return in place of those on the disk. */
export interface Placeholder {
  readonly position: number;
  readonly bytes: Buffer;
}

/** The minimum size of a placeholder, which may extend beyond the end of the file. */
export const PLACEHOLDER_BYTES = HEADER_BYTES;

/**
 * @param of.timestampMs the next batch's timestamp, so that a timestamp search fails at the placeholder instead of
 *   skipping a record that may be in the range
 */
export function placeholderFor(
  range: CorruptRange,
  of: { readonly position: number; readonly bytes: number; readonly epoch: number; readonly timestampMs: number },
): Placeholder & { readonly header: BatchHeader } {
  const fields = {
    attributes: 0,
    baseTimestamp: of.timestampMs,
    maxTimestamp: of.timestampMs,
    producerId: -1n,
    producerEpoch: -1,
    baseSequence: -1,
    recordCount: -1,
  };
  const bytes = Buffer.from(
    assembleBatch(new Uint8Array(0), {
      ...fields,
      baseOffset: range.base,
      leaderEpoch: of.epoch,
      lastOffsetDelta: Math.min(range.next - range.base - 1, 0x7fffffff),
    }),
  );
  bytes.writeInt32BE(of.bytes - LOG_OVERHEAD_BYTES, 8);
  return { position: of.position, bytes, header: readBatchHeader(bytes) };
}

export const isPlaceholder = (header: BatchHeader): boolean => header.recordCount < 0;

export const isInsidePlaceholder = (placeholders: readonly Placeholder[], at: number): boolean =>
  placeholders.some(({ position, bytes }) => at > position && at < position + sizeAt(bytes));

export function corruptRangeError(where: string, { base, next }: CorruptRange): LogError {
  return new LogError("corrupt-batch", `${where} is corrupt from offset ${base} to ${next}`, base);
}

/** Returns the result of `read`, or null if it encounters a corrupt batch. */
export function nullIfCorrupt<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof LogError && error.code === "corrupt-batch") return null;
    throw error;
  }
}

/** Copies placeholders over `into`, which was read from `position` on. @returns the number of valid bytes */
export function overlayPlaceholders(
  placeholders: readonly Placeholder[],
  position: number,
  into: Uint8Array,
  count: number,
): number {
  let shown = count;
  for (const { position: at, bytes } of placeholders) {
    const from = Math.max(at, position);
    const to = Math.min(at + bytes.length, position + into.length);
    if (from >= to || from - position > shown) continue; // the read may have stopped before the placeholder
    into.set(bytes.subarray(from - at, to - at), from - position);
    shown = Math.max(shown, to - position);
  }
  return shown;
}
