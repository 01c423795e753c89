/**
 * Reduces a batch to the parts that a broker must preserve: the producer, and each record's key, value and headers.
 * Compression and timestamps are not compared, because topic settings can override them and some clients set new
 * timestamps on each retry.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import {
  asBuffer,
  type BatchHeader,
  isIntact,
  readBatchHeader,
  splitBatches,
} from "../../../protocol/records/batch.js";
import { readControlRecord } from "../../../protocol/records/control-records.js";
import { LETTER_HEADERS } from "../../../protocol/records/dead-letter-headers.js";
import { RecordCursor, recordsSection } from "../../../protocol/records/record-reader.js";

export interface Batch {
  readonly header: BatchHeader;
  /** The number of offsets that the batch spans. After compaction, it can exceed the number of records. */
  readonly count: number;
  readonly records: readonly BatchRecord[];
  /** Producer id, epoch, sequence and count. */
  readonly sender: string;
  /** A fingerprint that is equal for batches with the same sender and the same records. */
  readonly content: string;
  readonly isAbortMarker: boolean;
  /** Whether the batch looks like dead letters written by a broker. */
  readonly isDeadLetters: boolean;
}

export interface BatchRecord {
  readonly delta: number;
  readonly timestamp: number;
  readonly digest: number;
  /** The key, which is read only for compacted topics. */
  readonly key: string | null;
  readonly isTombstone: boolean;
}

export interface Batches {
  readonly batches: readonly Batch[];
  /** Describes the first corrupt batch, if any. A truncated final batch does not count as corrupt. */
  readonly corruption: string | null;
}

/** The FNV prime. A digest collision only causes two batches to be treated as equal. */
const MIXING_PRIME = 16_777_619;

export function readBatches(parts: readonly Uint8Array[], options: { readonly withKeys: boolean }): Batches {
  const batches: Batch[] = [];
  let corruption: string | null = null;
  for (const bytes of parts) {
    const { spans, end } = splitBatches(bytes);
    for (const span of spans) {
      const header = readBatchHeader(bytes, span.position);
      const what = `the batch at offset ${header.baseOffset}`;
      try {
        if (!isIntact(bytes, span.position, span.bytes)) corruption ??= `${what} has an invalid checksum`;
        else batches.push(readBatch(bytes.subarray(span.position, span.position + span.bytes), header, options));
      } catch (error) {
        corruption ??= `${what} cannot be read: ${String(error)}`;
      }
    }
    if (end.reason === "bad-length" || end.reason === "bad-magic")
      corruption ??= `no batch at byte ${end.at} of ${bytes.length}: ${end.reason}`;
  }
  return { batches, corruption };
}

function readBatch(bytes: Uint8Array, header: BatchHeader, { withKeys }: { readonly withKeys: boolean }): Batch {
  const section = header.recordCount === 0 ? new Uint8Array(0) : recordsSection(bytes, header);
  const cursor = new RecordCursor(section, header.recordCount);
  const records: BatchRecord[] = [];
  let isAbortMarker = false;
  let isDeadLetters = header.producerId < 0n;
  while (cursor.next()) {
    isDeadLetters &&= cursor.headers(1)[0]?.key === LETTER_HEADERS.topic;
    if (header.control) isAbortMarker = readControlRecord({ key: cursor.key(), value: null }).type === "abort";
    const key = withKeys ? cursor.key() : null;
    records.push({
      delta: cursor.offsetDelta,
      timestamp: header.logAppendTime ? header.maxTimestamp : header.baseTimestamp + cursor.timestampDelta,
      digest: crc32c(section.subarray(cursor.restAt, cursor.recordEnd)),
      key: key === null ? null : asBuffer(key).toString("latin1"),
      isTombstone: cursor.valueBytes < 0,
    });
  }
  const count = header.lastOffsetDelta + 1;
  const { producerId, producerEpoch, baseSequence } = header;
  const sender = producerId < 0n ? `${count}` : `${producerId}/${producerEpoch}/${baseSequence}/${count}`;
  const digest = records.reduce((sum, record) => (Math.imul(sum, MIXING_PRIME) + record.digest) | 0, 0);
  return { header, count, records, sender, content: `${sender} ${digest}`, isAbortMarker, isDeadLetters };
}

export function isWhole({ records, count }: Batch): boolean {
  return records.length === count;
}

/** Whether two batches may be the same batch, allowing for records that compaction removed from either. */
export function mayBeSame(one: Batch, other: Batch): boolean {
  if (isWhole(one) && isWhole(other)) return one.content === other.content;
  const digests = new Map(one.records.map(({ delta, digest }) => [delta, digest]));
  return (
    one.sender === other.sender && other.records.every(({ delta, digest }) => (digests.get(delta) ?? digest) === digest)
  );
}

/** The batches that a read_committed consumer skips. @param aborted as a Fetch response lists them */
export function abortedAmong(
  batches: readonly Batch[],
  aborted: readonly { readonly producerId: bigint; readonly firstOffset: number | bigint }[],
): Set<Batch> {
  const skipped = new Set<Batch>();
  const aborting = new Set<bigint>();
  const begins = [...aborted].sort((a, b) => Number(b.firstOffset) - Number(a.firstOffset));
  for (const batch of batches) {
    const { lastOffset, producerId, transactional, control } = batch.header;
    while (Number(begins.at(-1)?.firstOffset ?? Infinity) <= lastOffset) aborting.add(begins.pop()?.producerId ?? -1n);
    if (batch.isAbortMarker) aborting.delete(producerId);
    else if (transactional && !control && aborting.has(producerId)) skipped.add(batch);
  }
  return skipped;
}
