/** Reads a file of batches in chunks. Unlike a broker's scan, it returns each batch in full, even a large one. */
import { HEADER_BYTES, isIntact, MAGIC, readBatchHeader, type BatchHeader } from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";

const PIECE_BYTES = 1024 * 1024;
/** KRaft batches are at most 8 MiB, so a length above this limit is corrupt and no buffer is allocated for it. */
const BATCH_MAX_BYTES = 64 * 1024 * 1024;

/**
 * Visits the intact batches starting at position `from`. Their buffers are never reused.
 * @returns the position of the first invalid batch, or `to`
 */
export async function visitBatches(
  file: DiskFile,
  { from, to }: { readonly from: number; readonly to: number },
  visit: (header: BatchHeader, batch: Uint8Array) => void,
): Promise<number> {
  let position = from;
  let held: Buffer = Buffer.alloc(0); // the buffered bytes, starting at `position`
  const read = async (bytes: number): Promise<boolean> => {
    const piece = Buffer.allocUnsafe(Math.min(Math.max(bytes, PIECE_BYTES), to - position));
    held = piece.subarray(0, await file.read(position, piece));
    return held.length >= bytes;
  };
  while (to - position >= HEADER_BYTES) {
    if (held.length < HEADER_BYTES && !(await read(HEADER_BYTES))) break;
    const header = readBatchHeader(held);
    const { bytes } = header;
    if (header.magic !== MAGIC || bytes < HEADER_BYTES || bytes > Math.min(BATCH_MAX_BYTES, to - position)) break;
    if (held.length < bytes && !(await read(bytes))) break;
    if (!isIntact(held, 0, bytes)) break;
    visit(header, held.subarray(0, bytes));
    held = held.subarray(bytes);
    position += bytes;
  }
  return position;
}
