/**
 * Reduces a batch to what a broker must not change: its producer, and the key, value and headers of each record. Compression and timestamps are left
 * out: a topic may have its own, and some clients stamp each retry anew.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import {
  asBuffer,
  type BatchHeader,
  isIntact,
  readBatchHeader,
  splitBatches,
} from "../../../protocol/records/batch.js";
import { readControlRecord } from "../../../protocol/records/control.js";
import { LETTER_HEADERS } from "../../../protocol/records/dead-letter-headers.js";
import { RecordCursor, recordsSection } from "../../../protocol/records/record.js";

export interface Batch {
  readonly header: BatchHeader;
  /** Offsets that it takes; more than it has records after compaction. */
  readonly count: number;
  readonly records: readonly BatchRecord[];
  /** Producer id, epoch, sequence and count. */
  readonly sender: string;
  /** Equal for batches with the same sender and the same records. */
  readonly content: string;
  readonly isAbortMarker: boolean;
  /** Whether it has the form in which a broker writes dead letters. */
  readonly isDeadLetters: boolean;
}

export interface BatchRecord {
  readonly delta: number;
  readonly timestamp: number;
  readonly digest: number;
  /** Read only where the topic is compacted. */
  readonly key: string | null;
  readonly isTombstone: boolean;
}

export interface Batches {
  readonly batches: readonly Batch[];
  /** What is wrong with the first one that cannot be read. An incomplete one at the end is no damage. */
  readonly damage: string | null;
}

/** That of FNV. Batches with the same digest by chance are only taken for equal. */
const MIXING_PRIME = 16_777_619;

export function readBatches(parts: readonly Uint8Array[], options: { readonly withKeys: boolean }): Batches {
  const batches: Batch[] = [];
  let damage: string | null = null;
  for (const bytes of parts) {
    const { spans, end } = splitBatches(bytes);
    for (const span of spans) {
      const header = readBatchHeader(bytes, span.position);
      const what = `the batch at offset ${header.baseOffset}`;
      try {
        if (!isIntact(bytes, span.position, span.bytes)) damage ??= `${what} has an invalid checksum`;
        else batches.push(readBatch(bytes.subarray(span.position, span.position + span.bytes), header, options));
      } catch (error) {
        damage ??= `${what} cannot be read: ${String(error)}`;
      }
    }
    if (end.reason === "bad-length" || end.reason === "bad-magic")
      damage ??= `no batch at byte ${end.at} of ${bytes.length}: ${end.reason}`;
  }
  return { batches, damage };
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

/** Whether both can be the same batch, of which compaction may have removed different records. */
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
