/**
 * A damaged range of a segment, with offsets behind it that are in use. It stays on the disk unchanged: there may be no other copy of the batches around it, or of what
 * can still be salvaged from it.
 *
 *   .log   | batch | batch |▒▒▒▒▒▒▒▒▒▒▒▒▒| batch | batch |
 *   read   | batch | batch | placeholder | batch | batch |
 *
 * Reads return a placeholder batch header there that covers the range, so that code which steps from header to header gets past it. No read plan includes it.
 */
import {
  HEADER_BYTES,
  LOG_OVERHEAD_BYTES,
  readBatchHeader,
  type BatchHeader,
} from "../../../protocol/records/batch.js";
import { assembleBatch } from "../../../protocol/records/builder.js";
import { LogError } from "../types.js";

export interface DamagedRange {
  /** Offsets that are unreadable: [base, next). */
  readonly base: number;
  readonly next: number;
}

/** Bytes that reads return in place of those on the disk. */
export interface Placeholder {
  readonly position: number;
  readonly bytes: Buffer;
}

/** The least size of a placeholder: it may reach beyond the file's end. */
export const PLACEHOLDER_BYTES = HEADER_BYTES;

/** @param of.timestampMs of the next batch: a search by time that would pass the range may have missed a record in it, and fails there */
export function placeholderFor(
  place: DamagedRange,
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
      baseOffset: place.base,
      leaderEpoch: of.epoch,
      lastOffsetDelta: place.next - place.base - 1,
    }),
  );
  bytes.writeInt32BE(of.bytes - LOG_OVERHEAD_BYTES, 8);
  return { position: of.position, bytes, header: readBatchHeader(bytes) };
}

export const isPlaceholder = (header: BatchHeader): boolean => header.recordCount < 0;

export function damagedError(where: string, { base, next }: DamagedRange): LogError {
  return new LogError("corrupt-batch", `${where} is corrupt from offset ${base} to ${next}`, base);
}

/** Null if it meets a damaged batch. */
export function unlessDamaged<T>(read: () => T): T | null {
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
    if (from >= to) continue;
    into.set(bytes.subarray(from - at, to - at), from - position);
    shown = Math.max(shown, to - position);
  }
  return shown;
}
