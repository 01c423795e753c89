/** Reads the batches of a Kafka segment in large chunks. The file is opened read-only. */
import { crc32 } from "node:zlib";
import { readMarker, type Marker } from "../../../broker/log/producers/aborted-transaction-index-format.js";
import { BufferPool } from "../../../platform/base/buffer-pool.js";
import type { Disk, DiskFile } from "../../../platform/world/disk.js";
import {
  FIELD_AT,
  HEADER_BYTES,
  isIntact,
  MAGIC,
  readBatchHeader,
  sizeAt,
  type BatchHeader,
} from "../../../protocol/records/batch.js";

const PIECE_BYTES = 1024 * 1024;
/** A sparse scan reads this many bytes after a batch below this size, and only a header after a larger batch. */
const SPARSE_BYTES = 4096;
/** Offset, length, checksum, format, attributes, and the lengths of key and value. */
const OLD_MESSAGE_MIN_BYTES = 26;
const OLD_CHECKSUM_AT = 12;

export interface Reading {
  readonly disk: Disk;
  readonly buffers: BufferPool;
}

export function readingOf(disk: Disk): Reading {
  return { disk, buffers: new BufferPool({ keepMaxBytes: 16 * PIECE_BYTES, largestBytes: PIECE_BYTES }) };
}

export interface BatchesEnd {
  /** The file position after the last visited batch. */
  readonly position: number;
  /**
   * "zeros" means that only zeros follow, as in a preallocated file. "stopped" means that the visitor returned false.
   */
  readonly reason: "end" | "zeros" | "broken" | "old-format" | "stopped";
}

export interface BatchVisitor {
  /** Whether to verify every batch's checksum. Control batches are always verified. */
  readonly checksums: boolean;
  /** A verified batch is fully present in `bytes` at `at`, but only during the call. Return false to stop before it. */
  visit(header: BatchHeader, bytes: Buffer, at: number): boolean;
}

export interface SeenBatch {
  readonly header: BatchHeader;
  readonly marker: Marker | null;
}

export function markerOf(header: BatchHeader, bytes: Buffer, at: number): Marker | null {
  return header.control ? readMarker(bytes, at, header.bytes) : null;
}

/** With `sparseFrom`, starts at that position, skips the records, and reports every bad batch as "broken". */
export async function readBatches(
  { disk, buffers }: Reading,
  segment: { readonly path: string; readonly bytes: number; readonly sparseFrom?: number },
  visitor: BatchVisitor,
): Promise<BatchesEnd> {
  if (segment.bytes === 0) return { position: 0, reason: "end" };
  const file = disk.open(segment.path, { readOnly: true });
  const piece = buffers.take(Math.min(PIECE_BYTES, segment.bytes));
  try {
    const window = new Window(file, segment.bytes, piece);
    const { position, reason } = await visitAll(window, visitor, segment.sparseFrom);
    if (reason !== "broken" || segment.sparseFrom !== undefined) return { position, reason };
    if (await isOldMessage(window, position)) return { position, reason: "old-format" };
    return { position, reason: (await areZeros(window, position)) ? "zeros" : "broken" };
  } finally {
    buffers.give(piece);
    file.close();
  }
}

/** Whether the batch at `position` is bad although the next is intact, so that it cannot be a write in progress. */
export async function isCorruptAt(
  { disk }: Reading,
  segment: { readonly path: string; readonly bytes: number },
  position: number,
): Promise<boolean> {
  const file = disk.open(segment.path, { readOnly: true });
  try {
    const window = () => new Window(file, segment.bytes, Buffer.alloc(HEADER_BYTES));
    const isIntactAt = async (at: number) =>
      (await visitAll(window(), { checksums: true, visit: () => false }, at)).reason === "stopped";
    const header = window();
    if (!(await header.load(position, HEADER_BYTES))) return false;
    const bytes = sizeAt(header.bytes);
    return bytes >= HEADER_BYTES && (await isIntactAt(position + bytes)) && !(await isIntactAt(position));
  } finally {
    file.close();
  }
}

async function visitAll(window: Window, visitor: BatchVisitor, sparseFrom?: number): Promise<BatchesEnd> {
  if (sparseFrom !== undefined) window.aheadBytes = 0;
  for (let position = sparseFrom ?? 0; ;) {
    if (position === window.end) return { position, reason: "end" };
    if (!window.has(position, HEADER_BYTES) && !(await window.load(position, HEADER_BYTES)))
      return { position, reason: "broken" };
    const header = readBatchHeader(window.bytes, position - window.at);
    const { magic, bytes, lastOffsetDelta } = header;
    if (magic !== MAGIC || bytes < HEADER_BYTES || position + bytes > window.end || lastOffsetDelta < 0)
      return { position, reason: "broken" };
    if (visitor.checksums || header.control) {
      const isWhole = window.has(position, bytes) || (await window.load(position, bytes));
      if (!isWhole || !isIntact(window.bytes, position - window.at, bytes)) return { position, reason: "broken" };
    }
    if (!visitor.visit(header, window.bytes, position - window.at)) return { position, reason: "stopped" };
    position += bytes;
    if (sparseFrom !== undefined) window.aheadBytes = bytes < SPARSE_BYTES ? SPARSE_BYTES : 0;
  }
}

/** Only the checksum distinguishes a message in format 0 or 1 from a torn write. */
async function isOldMessage(window: Window, position: number): Promise<boolean> {
  if (!(await window.load(position, OLD_MESSAGE_MIN_BYTES))) return false;
  const bytes = sizeAt(window.bytes);
  if (window.bytes.readUInt8(FIELD_AT.magic) >= MAGIC || bytes < OLD_MESSAGE_MIN_BYTES) return false;
  if (!(await window.load(position, bytes))) return false;
  return crc32(window.bytes.subarray(FIELD_AT.magic, bytes)) === window.bytes.readUInt32BE(OLD_CHECKSUM_AT);
}

async function areZeros(window: Window, from: number): Promise<boolean> {
  const zeros = Buffer.alloc(Math.min(PIECE_BYTES, window.end - from));
  for (let position = from; position < window.end; position += window.bytes.length)
    if (!(await window.load(position, 1)) || !window.bytes.equals(zeros.subarray(0, window.bytes.length))) return false;
  return true;
}

/** The part of a file that is in memory. */
class Window {
  at = 0;
  /** A load reads this much even if less is needed. */
  aheadBytes = PIECE_BYTES;
  bytes: Buffer;

  constructor(
    private readonly file: DiskFile,
    readonly end: number,
    private readonly piece: Buffer,
  ) {
    this.bytes = piece.subarray(0, 0);
  }

  has(position: number, count: number): boolean {
    return position >= this.at && position + count <= this.at + this.bytes.length;
  }

  /** Moves the window to `position`. @returns whether `count` bytes are available there */
  async load(position: number, count: number): Promise<boolean> {
    if (position + count > this.end) return false;
    const wanted = Math.min(Math.max(count, this.aheadBytes), this.end - position);
    const into = count > this.piece.length ? Buffer.allocUnsafe(count) : this.piece.subarray(0, wanted);
    this.at = position;
    this.bytes = into.subarray(0, await this.file.read(position, into));
    return count <= this.bytes.length;
  }
}
