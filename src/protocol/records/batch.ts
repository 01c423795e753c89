/**
 * Record batches of format 2, and the way into `records/`. A batch is checked once and passed on as bytes. Its header is read and stamped in place; the
 * records after it are one section, compressed as a whole or plain.
 *
 *   0         8        12      16    17    21           23          27             35            43          51     53        57      61
 *   | base    | length | epoch | mag | crc | attributes | last      | base         | max         | producer  | its  | base    | record | records …
 *   | offset  |        |       | ic  |     |            | delta     | timestamp    | timestamp   | id        | epoch| sequence| count  |
 *   └─ the leader stamps these ──┘         └─ what the checksum covers ───────────────────────────────────────────────────────────────────▶
 *
 * record.ts reads the section, builder.ts builds batches, validate.ts has the leader's checks of produced batches, codecs.ts compresses.
 */
import { assert } from "../../platform/base/assert.js";
import { crc32c } from "../../platform/base/crc32c.js";

export const HEADER_BYTES = 61;
/** Base offset and length field. */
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
/** For code that reads or writes single fields of many headers. */
export const FIELD_AT = { length: LENGTH, epoch: EPOCH, magic: MAGIC_AT, crc: CRC, lastDelta: LAST_DELTA } as const;

export const CODECS = ["none", "gzip", "snappy", "lz4", "zstd"] as const;
export type CodecName = (typeof CODECS)[number];

/** What a batch is assembled from, beside its records. */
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
  /** Of the whole batch, with base offset and length field. */
  readonly bytes: number;
  readonly magic: number;
  readonly crc: number;
  /** Bits 0-2: an index of CODECS; 5-7 are undefined. */
  readonly codec: number;
  readonly logAppendTime: boolean;
  readonly transactional: boolean;
  readonly control: boolean;
  /** The base timestamp field has a delete horizon; record timestamps are still relative to it. KIP-534. */
  readonly deleteHorizon: boolean;
}

/** The same memory. Free if it is a Buffer already, unlike the one in base/. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/**
 * A big-endian int64 as a number: exact within ±2^53. Larger values are rounded but stay outside, so a check for a safe integer finds them:
 * no valid offset is that large, and validate.ts refuses such timestamps.
 */
function int64(buffer: Buffer, at: number): number {
  return buffer.readInt32BE(at) * 2 ** 32 + buffer.readUInt32BE(at + 4);
}

/** The header at `position`; its 61 bytes must be there. */
export function readBatchHeader(bytes: Uint8Array, position = 0): BatchHeader {
  const b = asBuffer(bytes);
  const recordCount = b.readInt32BE(position + COUNT); // the last field: the others need no check of bounds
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

/** Without the checks of `readInt32BE`, which cost more than the reading. */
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

/** Sets both fields and the new checksum. `batch` is exactly one batch. */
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

/** Position of a batch among several. */
export interface BatchSpan {
  readonly position: number;
  readonly bytes: number;
}

export type SplitEnd = { readonly at: number; readonly reason: "end" | "incomplete" | "bad-length" | "bad-magic" };

/**
 * Complete batches in order, without checking checksums. Stops before an incomplete tail and before an invalid batch.
 */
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
