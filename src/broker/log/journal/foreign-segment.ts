/**
 * Whether a segment is another file than the one that a journal was written for: its folder was replaced by hand, with an older copy or that of another replica.
 *
 * All bytes before a write were durable when it went into the journal, and in its own place a power loss leaves its bytes, zeros or nothing. Only what contradicts that
 * counts, so a torn or damaged segment is never taken for a foreign one.
 */
import { FIELD_AT, HEADER_BYTES, isIntact, sizeAt, splitBatches } from "../../../protocol/records/batch.js";
import type { DiskFile } from "../../../platform/world/disk.js";
import type { FoundJournal } from "./journal-format.js";

/** Adjacent entries of a journal: whole batches. */
export interface SegmentWrite {
  readonly position: number;
  readonly bytes: Buffer;
}

/**
 * @param writes in the order of their positions
 * @param isCorrupt the journal lacks frames, so a write may lie beyond the file's end
 * @returns how it differs, for people; null if they may be repeated
 */
export async function whyForeign(
  file: DiskFile,
  writes: readonly SegmentWrite[],
  { isCorrupt }: Pick<FoundJournal, "isCorrupt">,
): Promise<string | null> {
  const size = file.size();
  const cursor = { position: 0 };
  for (const write of writes) {
    if (size < write.position && !isCorrupt) return `it has ${size} bytes, and ${write.position} were synced`;
    const found = await bytesAt(file, write.position, write.bytes.length);
    if (found.every((byte, i) => byte === 0 || byte === write.bytes[i])) continue;
    const at = await findOtherBatch(file, cursor, write);
    if (at !== null) return `it has other records at byte ${at}`;
  }
  return null;
}

/** Follows the batches from `cursor` on, which is slow, and rarely needed. @returns the position of an intact one that the write would destroy */
async function findOtherBatch(
  file: DiskFile,
  cursor: { position: number },
  { position, bytes }: SegmentWrite,
): Promise<number | null> {
  const journaledCrcs = new Map(
    splitBatches(bytes).spans.map((span) => [position + span.position, crcAt(bytes, span.position)]),
  );
  while (cursor.position < position + bytes.length) {
    const at = cursor.position;
    const header = await bytesAt(file, at, HEADER_BYTES);
    const size = header.length < HEADER_BYTES ? 0 : sizeAt(header);
    if (size < HEADER_BYTES || at + size > file.size()) return null;
    const isOther = at + size > position && journaledCrcs.get(at) !== crcAt(header, 0);
    if (isOther && isIntact(await bytesAt(file, at, size), 0, size)) return at;
    cursor.position += size;
  }
  return null;
}

const crcAt = (bytes: Buffer, position: number): number => bytes.readUInt32BE(position + FIELD_AT.crc);

async function bytesAt(file: DiskFile, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  return bytes.subarray(0, await file.read(position, bytes));
}
