/**
 * Record batches in message format v2. A batch is validated once and then passed around as bytes. Its header is read
 * and updated in place. The records after the header form one section, which may be compressed as a whole.
 *
 *    0  base offset (set by the leader)     27  base timestamp
 *    8  length                              35  max timestamp
 *   12  leader epoch (set by the leader)    43  producer id
 *   16  magic                               51  producer epoch
 *   17  CRC of bytes 21 to the end          53  base sequence
 *   21  attributes                          57  record count
 *   23  last offset delta                   61  records
 *
 * record-reader.ts reads the records, build-batch.ts builds batches, validate-produced-batch.ts validates produced
 * batches on the leader, and compression-codecs.ts handles compression.
 */
import { assert } from "../../platform/base/assert.js";
import { crc32c } from "../../platform/base/crc32c.js";

export const HEADER_BYTES = 61;
/** The size of the base offset and length fields. */
export const LOG_OVERHEAD_BYTES = 12;
export const MAGIC = 2;

const LENGTH = 8;
const EPOCH = 12;
const MAGIC_AT = 16;
const CRC = 17;
const ATTRIBUTES = 21;
/** The checksum covers a batch from here to its end. */
export const CHECKSUM_FROM = ATTRIBUTES;
const LAST_DELTA = 23;
const BASE_TIMESTAMP = 27;
const MAX_TIMESTAMP = 35;
const PRODUCER_ID = 43;
const PRODUCER_EPOCH = 51;
const BASE_SEQUENCE = 53;
const COUNT = 57;
/** Byte positions of header fields, for code that accesses single fields of many headers. */
export const FIELD_AT = {
  length: LENGTH,
  epoch: EPOCH,
  magic: MAGIC_AT,
  crc: CRC,
  lastDelta: LAST_DELTA,
  count: COUNT,
} as const;

export const CODECS = ["none", "gzip", "snappy", "lz4", "zstd"] as const;
export type CodecName = (typeof CODECS)[number];

/** The header fields needed to assemble a batch. */
export interface HeaderFields {
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  readonly attributes: number;
  readonly lastOffsetDelta: number;
  readonly baseTimestamp: number;
  readonly maxTimestamp: number;
  readonly producerId: bigint;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly recordCount: number;
}

export interface BatchHeader extends HeaderFields {
  readonly lastOffset: number;
  /** The size of the whole batch, including the base offset and length fields. */
  readonly bytes: number;
  readonly magic: number;
  readonly crc: number;
  /** Attribute bits 0-2, an index into `CODECS`. The values 5-7 are undefined. */
  readonly codec: number;
  readonly logAppendTime: boolean;
  readonly transactional: boolean;
  readonly control: boolean;
  /** Whether the base timestamp holds a delete horizon (KIP-534). Record timestamps are still relative to it. */
  readonly deleteHorizon: boolean;
}

/** Returns a Buffer view of the bytes. Unlike `asBuffer` in platform/base, it allocates nothing for a Buffer. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/**
 * Reads a big-endian int64 as a number, which is exact within ±2^53. Larger values are rounded but remain outside that
 * range, so `Number.isSafeInteger` detects them. No valid offset is that large, and validate-produced-batch.ts rejects
 * such timestamps.
 */
function int64(buffer: Buffer, at: number): number {
  return buffer.readInt32BE(at) * 2 ** 32 + buffer.readUInt32BE(at + 4);
}

/** Reads the header at `position`. The buffer must contain all 61 bytes. */
export function readBatchHeader(bytes: Uint8Array, position = 0): BatchHeader {
  const b = asBuffer(bytes);
  const recordCount = b.readInt32BE(position + COUNT); // reading the last field first checks the bounds for all fields
  const attributes = int32(b, position + ATTRIBUTES) >> 16;
  const baseOffset = uncheckedInt64(b, position);
  const lastOffsetDelta = int32(b, position + LAST_DELTA);
  const producerId = uncheckedInt64(b, position + PRODUCER_ID);
  return {
    baseOffset,
    lastOffset: baseOffset + lastOffsetDelta,
    bytes: LOG_OVERHEAD_BYTES + int32(b, position + LENGTH),
    leaderEpoch: int32(b, position + EPOCH),
    magic: int32(b, position + MAGIC_AT) >> 24,
    crc: int32(b, position + CRC) >>> 0,
    attributes,
    codec: attributes & 7,
    logAppendTime: (attributes & 8) !== 0,
    transactional: (attributes & 16) !== 0,
    control: (attributes & 32) !== 0,
    deleteHorizon: (attributes & 64) !== 0,
    lastOffsetDelta,
    baseTimestamp: uncheckedInt64(b, position + BASE_TIMESTAMP),
    maxTimestamp: uncheckedInt64(b, position + MAX_TIMESTAMP),
    producerId: Number.isSafeInteger(producerId) ? BigInt(producerId) : b.readBigInt64BE(position + PRODUCER_ID),
    producerEpoch: int32(b, position + PRODUCER_EPOCH) >> 16,
    baseSequence: int32(b, position + BASE_SEQUENCE),
    recordCount,
  };
}

/** Reads an int32 without the argument checks of `readInt32BE`, which cost more than the read itself. */
function int32(b: Buffer, at: number): number {
  return (
    ((b[at] as number) << 24) | ((b[at + 1] as number) << 16) | ((b[at + 2] as number) << 8) | (b[at + 3] as number)
  );
}

function uncheckedInt64(b: Buffer, at: number): number {
  return int32(b, at) * 2 ** 32 + (int32(b, at + 4) >>> 0);
}

export const baseOffsetAt = (bytes: Uint8Array, position = 0): number => int64(asBuffer(bytes), position);
export const sizeAt = (bytes: Uint8Array, position = 0): number =>
  LOG_OVERHEAD_BYTES + asBuffer(bytes).readInt32BE(position + LENGTH);
export const lastOffsetAt = (bytes: Uint8Array, position = 0): number =>
  baseOffsetAt(bytes, position) + asBuffer(bytes).readInt32BE(position + LAST_DELTA);
export const attributesAt = (bytes: Uint8Array, position = 0): number =>
  asBuffer(bytes).readInt16BE(position + ATTRIBUTES);
export const recordCountAt = (bytes: Uint8Array, position = 0): number => asBuffer(bytes).readInt32BE(position + COUNT);
export const leaderEpochAt = (bytes: Uint8Array, position = 0): number => asBuffer(bytes).readInt32BE(position + EPOCH);
export const magicAt = (bytes: Uint8Array, position = 0): number => asBuffer(bytes).readInt8(position + MAGIC_AT);

/** The checksum does not cover base offset and leader epoch, so a leader sets them in place. */
export function stampBase(
  bytes: Uint8Array,
  position: number,
  stamp: { readonly offset: number; readonly epoch: number },
): void {
  const b = asBuffer(bytes);
  assert(Number.isSafeInteger(stamp.offset) && stamp.offset >= 0, "a base offset is a safe integer from 0 up");
  b.writeInt32BE(Math.floor(stamp.offset / 2 ** 32), position);
  b.writeUInt32BE(stamp.offset % 2 ** 32, position + 4);
  b.writeInt32BE(stamp.epoch, position + EPOCH);
}

/** Sets the attributes and max timestamp, and recomputes the checksum. `batch` must be exactly one batch. */
export function stampAttributes(
  batch: Uint8Array,
  stamp: { readonly attributes: number; readonly maxTimestamp: number },
): void {
  const b = asBuffer(batch);
  assert(sizeAt(b) === b.length, "the checksum covers one batch, to its end");
  b.writeInt16BE(stamp.attributes, ATTRIBUTES);
  b.writeBigInt64BE(BigInt(stamp.maxTimestamp), MAX_TIMESTAMP);
  b.writeUInt32BE(crc32c(b.subarray(ATTRIBUTES)), CRC);
}

/** Verifies the checksum of the batch at `position`. */
export function isIntact(bytes: Uint8Array, position: number, size: number): boolean {
  const b = asBuffer(bytes);
  return crc32c(b.subarray(position + ATTRIBUTES, position + size)) === b.readUInt32BE(position + CRC);
}

/** The location of a batch in a buffer of batches. */
export interface BatchSpan {
  readonly position: number;
  readonly bytes: number;
}

export type SplitEnd = { readonly at: number; readonly reason: "end" | "incomplete" | "bad-length" | "bad-magic" };

/** Locates the complete batches without verifying checksums. Stops at the first incomplete or invalid batch. */
export function splitBatches(bytes: Uint8Array): { readonly spans: readonly BatchSpan[]; readonly end: SplitEnd } {
  const b = asBuffer(bytes);
  const spans: BatchSpan[] = [];
  let at = 0;
  for (;;) {
    const left = b.length - at;
    if (left === 0) return { spans, end: { at, reason: "end" } };
    if (left < LOG_OVERHEAD_BYTES) return { spans, end: { at, reason: "incomplete" } };
    const size = sizeAt(b, at);
    if (size < HEADER_BYTES) return { spans, end: { at, reason: "bad-length" } };
    if (left >= MAGIC_AT + 1 && b[at + MAGIC_AT] !== MAGIC) return { spans, end: { at, reason: "bad-magic" } };
    if (left < size) return { spans, end: { at, reason: "incomplete" } };
    spans.push({ position: at, bytes: size });
    at += size;
  }
}
