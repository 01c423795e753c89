/**
 * Reads the records in a batch's decompressed section. The cursor stores the positions of the current record's fields,
 * so iteration allocates nothing. Views are created on demand.
 *
 *   record: length | attributes | timestamp delta | offset delta | key length | key | value length | value
 *           | header count | header …
 *   header: key length | key | value length | value
 */
import { asBuffer, HEADER_BYTES, readBatchHeader, type BatchHeader } from "./batch.js";
import { codecName, decompress, withDecompressed } from "./compression-codecs.js";

/** The section is not exactly `recordCount` well-formed records. `index` is the record's index in the batch. */
export class RecordFault extends Error {
  override readonly name = "RecordFault";
  readonly code = "corrupt-record";
  constructor(
    detail: string,
    readonly index: number,
  ) {
    super(detail);
  }
}

export interface RecordHeader {
  readonly key: string;
  readonly value: Uint8Array | null;
}

/** Key, value and header values are views of the section they were read from. */
export interface RecordView {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

const NO_HEADERS: readonly RecordHeader[] = [];
/** Limit for one decompressed batch. */
export const DECOMPRESSED_MAX_BYTES = 256 * 1024 * 1024;

/**
 * Parses strictly: each record's parts fill exactly its declared length, lengths are -1 or more, header keys are not
 * null, and no bytes follow the last record. A record's attributes are unused and may have any value. Varints may be
 * longer than necessary, up to 5 (10) bytes.
 *
 *     while (cursor.next()) use(cursor.keyAt, cursor.keyBytes);
 */
export class RecordCursor {
  /** The index of the current record, or -1 before the first. */
  index = -1;
  /** The start and end positions of the current record, including its length field. */
  recordAt = 0;
  recordEnd = 0;
  /** The position after the record's length field. */
  bodyAt = 0;
  /** Exact within ±2^53. */
  timestampDelta = 0;
  offsetDelta = 0;
  /** The position after the record's offset delta. */
  restAt = 0;
  keyAt = 0;
  /** The key's length, or -1 for a null key. `valueBytes` uses the same convention. */
  keyBytes = -1;
  valueAt = 0;
  valueBytes = -1;
  headersAt = 0;
  headerCount = 0;
  #at = 0;

  /** @param count the record count in the batch's header */
  constructor(
    readonly section: Uint8Array,
    readonly count: number,
  ) {
    if (count < 0) this.#fail("negative record count");
  }

  /** Moves to the next record. False after the last. @throws RecordFault */
  next(): boolean {
    const end = this.section.length;
    if (++this.index >= this.count) {
      if (this.#at !== end) this.#fail("bytes after the last record");
      return false;
    }
    this.recordAt = this.#at;
    const length = this.#varint();
    if (length < 0 || length > end - this.#at) this.#fail("a record is longer than its batch");
    const recordEnd = this.#at + length;
    this.bodyAt = this.#at;
    this.recordEnd = recordEnd;
    this.#at++; // attributes
    this.timestampDelta = this.#varlong();
    this.offsetDelta = this.#varint();
    this.restAt = this.#at;
    this.keyBytes = this.#varint();
    this.keyAt = this.#at;
    this.#skip(this.keyBytes, -1);
    this.valueBytes = this.#varint();
    this.valueAt = this.#at;
    this.#skip(this.valueBytes, -1);
    this.headerCount = this.#varint();
    this.headersAt = this.#at;
    if (this.headerCount !== 0) this.#skipHeaders(recordEnd);
    if (this.#at !== recordEnd) this.#fail("a record's length does not match its content");
    return true;
  }

  key(): Uint8Array | null {
    return this.keyBytes < 0 ? null : this.section.subarray(this.keyAt, this.keyAt + this.keyBytes);
  }

  value(): Uint8Array | null {
    return this.valueBytes < 0 ? null : this.section.subarray(this.valueAt, this.valueAt + this.valueBytes);
  }

  /** @param maxCount the maximum number of headers to return */
  headers(maxCount = Infinity): readonly RecordHeader[] {
    if (this.headerCount === 0) return NO_HEADERS;
    const headers: RecordHeader[] = [];
    const after = this.#at;
    this.#at = this.headersAt;
    for (let i = 0; i < this.headerCount && i < maxCount; i++) {
      const keyBytes = this.#varint();
      const key = asBuffer(this.section).toString("utf8", this.#at, this.#at + keyBytes);
      this.#at += keyBytes;
      const valueBytes = this.#varint();
      headers.push({ key, value: valueBytes < 0 ? null : this.section.subarray(this.#at, this.#at + valueBytes) });
      this.#at += Math.max(0, valueBytes);
    }
    this.#at = after;
    return headers;
  }

  /** The value of the last header with this key. Unlike `headers`, it allocates nothing for the others. */
  lastHeader(key: Buffer): Uint8Array | null {
    let [foundAt, foundBytes] = [0, -1];
    const after = this.#at;
    this.#at = this.headersAt;
    for (let i = 0; i < this.headerCount; i++) {
      const keyBytes = this.#varint();
      const isMatch = keyBytes === key.length && key.compare(this.section, this.#at, this.#at + keyBytes) === 0;
      this.#at += keyBytes;
      const valueBytes = this.#varint();
      if (isMatch) [foundAt, foundBytes] = [this.#at, valueBytes];
      this.#at += Math.max(0, valueBytes);
    }
    this.#at = after;
    return foundBytes < 0 ? null : this.section.subarray(foundAt, foundAt + foundBytes);
  }

  #skipHeaders(recordEnd: number): void {
    if (this.headerCount < 0 || this.headerCount > (recordEnd - this.#at) / 2) this.#fail("invalid header count");
    for (let i = 0; i < this.headerCount; i++) {
      this.#skip(this.#varint(), 0);
      this.#skip(this.#varint(), -1);
    }
  }

  #skip(bytes: number, min: -1 | 0): void {
    if (bytes > this.section.length - this.#at) this.#fail("incomplete record");
    if (bytes > 0) this.#at += bytes;
    else if (bytes < min) this.#fail(min === 0 ? "a header without a key" : "a length below -1");
  }

  /** Reads a 32-bit zigzag varint. Excess bits in the fifth byte are ignored, as in Java. */
  #varint(): number {
    const section = this.section;
    // Reading past the end yields undefined, which counts as zero bits. The record is then rejected as incomplete.
    let byte = section[this.#at++] as number;
    if (byte < 0x80) return (byte >>> 1) ^ -(byte & 1);
    let n = byte & 0x7f;
    for (let shift = 7; shift < 35; shift += 7) {
      byte = section[this.#at++] as number;
      n |= (byte & 0x7f) << shift;
      if (byte < 0x80) return (n >>> 1) ^ -(n & 1);
    }
    return this.#fail(this.#at > section.length ? "incomplete record" : "a varint is longer than five bytes");
  }

  #varlong(): number {
    const section = this.section;
    let byte = section[this.#at++] as number;
    if (byte < 0x80) return (byte >>> 1) ^ -(byte & 1);
    let low = byte & 0x7f;
    let scale = 0x80;
    for (let i = 1; i < 7; i++) {
      byte = section[this.#at++] as number;
      low += (byte & 0x7f) * scale;
      scale *= 0x80;
      if (byte < 0x80) return low % 2 === 0 ? low / 2 : -(low + 1) / 2;
    }
    let long = BigInt(low);
    for (let shift = 49n; shift < 70n; shift += 7n) {
      byte = section[this.#at++] ?? 0x80;
      long |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return Number(BigInt.asIntN(64, (BigInt.asUintN(64, long) >> 1n) ^ -(long & 1n)));
    }
    return this.#fail(this.#at > section.length ? "incomplete record" : "a varlong is longer than ten bytes");
  }

  #fail(detail: string): never {
    throw new RecordFault(detail, Math.max(0, this.index));
  }
}

/** The decompressed records section of a batch: a view if it is not compressed. @throws CodecError */
export function recordsSection(batch: Uint8Array, header: BatchHeader, maxBytes = DECOMPRESSED_MAX_BYTES): Uint8Array {
  const section = asBuffer(batch).subarray(HEADER_BYTES, header.bytes);
  return header.codec === 0 ? section : decompress(codecName(header.codec), section, { maxBytes });
}

/** Passes the decompressed records section to `read`, which must not retain a view of it. @throws CodecError */
export function withRecordsSection<Result>(
  batch: Uint8Array,
  header: BatchHeader,
  maxBytes: number,
  read: (section: Uint8Array) => Result,
): Result {
  const section = asBuffer(batch).subarray(HEADER_BYTES, header.bytes);
  return header.codec === 0 ? read(section) : withDecompressed(codecName(header.codec), section, maxBytes, read);
}

/** The records of one batch, created lazily. @throws RecordFault, CodecError */
export function* eachRecord(
  batch: Uint8Array,
  options: { readonly maxBytes: number } = { maxBytes: DECOMPRESSED_MAX_BYTES },
): Generator<RecordView, void, void> {
  const header = readBatchHeader(batch);
  if (header.recordCount === 0) return; // compaction keeps a producer's last batch without records
  const cursor = new RecordCursor(recordsSection(batch, header, options.maxBytes), header.recordCount);
  while (cursor.next()) {
    yield {
      offset: header.baseOffset + cursor.offsetDelta,
      timestamp: header.logAppendTime ? header.maxTimestamp : header.baseTimestamp + cursor.timestampDelta,
      key: cursor.key(),
      value: cursor.value(),
      headers: cursor.headers(),
    };
  }
}

/** All records of one batch. @throws RecordFault, CodecError */
export function readRecords(batch: Uint8Array, options?: { readonly maxBytes: number }): RecordView[] {
  return [...eachRecord(batch, options)];
}
