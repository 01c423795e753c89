/**
 * Converts the batches from a read_committed fetch into batches for the target to append. Performs no I/O.
 *
 *   source   | data, producer 7 | aborted data | abort |  gap  | data, producer 9 | commit |
 *   target   | data             | a batch without records      | data             | marker |
 *
 * Records keep their bytes and compression. The producer id and the transactional flag are cleared, because the target
 * assigns the same id to another producer. The base sequence field holds the origin mark, a hash of the source topic's
 * identity that lets a later run recognize copied batches. Offsets without a committed record are filled with an empty
 * batch. If the last offset has no record, it is filled with a commit marker without a producer id, because some
 * clients never advance past an empty batch at the end of a log.
 */
import { AbortedRecords, type AbortedTransaction } from "../../protocol/records/aborted-records.js";
import { crc32c } from "../../platform/base/crc32c.js";
import {
  HEADER_BYTES,
  isIntact,
  MAGIC,
  magicAt,
  readBatchHeader,
  splitBatches,
  type BatchHeader,
} from "../../protocol/records/batch.js";
import { assembleBatch, RecordsSection, varintBytes } from "../../protocol/records/build-batch.js";
import { codecName, compress } from "../../protocol/records/compression-codecs.js";
import { buildMarker } from "../../protocol/records/control-records.js";
import { eachRecord, RecordCursor, recordsSection } from "../../protocol/records/record-reader.js";
import { UserError } from "../../client/cluster/errors.js";

const TRANSACTIONAL = 16;
const DELETE_HORIZON = 64;
/** The maximum number of offsets in a batch, because lastOffsetDelta is an int32. */
export const SPAN_MAX = 2 ** 31;
const UP_TO_MAGIC_BYTES = 17;

/** Batches without a gap, for one append. */
export interface Piece {
  readonly batches: Uint8Array;
  /** The offset after the last batch. */
  readonly end: number;
  readonly records: number;
}

/**
 * Hashes the source topic's identity into an origin mark.
 * @returns never -1, the sequence of ordinary batches without a producer id
 */
export const originOf = (identity: string): number => (crc32c(Buffer.from(identity)) >>> 2) | (1 << 30);

export const isCopied = (header: BatchHeader, origin: number): boolean =>
  header.producerId === -1n && header.baseSequence === origin;

/**
 * @param at.from the fetch offset, which is the target's log end offset
 * @param at.renewsTombstones clears the delete horizon, because the target may receive older values that the source had
 *   already compacted away
 * @returns null if no complete batch reaches `at.from`
 * @throws UserError if a batch is corrupt or uses an old message format
 */
export function pieceOf(
  fetched: Uint8Array,
  aborted: readonly AbortedTransaction[],
  at: { readonly from: number; readonly origin: number; readonly renewsTombstones?: boolean },
): Piece | null {
  const { origin } = at;
  const cleared = at.renewsTombstones === true ? TRANSACTIONAL | DELETE_HORIZON : TRANSACTIONAL;
  const { spans, end: rest } = splitBatches(fetched);
  if (spans.length === 0 && fetched.length >= UP_TO_MAGIC_BYTES && magicAt(fetched) < MAGIC)
    throw new UserError(
      `offset ${at.from} uses a message format from before Kafka 0.11: use MirrorMaker to copy this topic`,
    );
  if (spans.length === 0 && rest.reason.startsWith("bad")) throw new UserError(`offset ${at.from} is corrupt`);
  const hidden = new AbortedRecords(aborted);
  const batches: Uint8Array[] = [];
  let [filled, end, records] = [at.from, at.from, 0];
  for (const span of spans) {
    const batch = fetched.subarray(span.position, span.position + span.bytes);
    const header = readBatchHeader(batch);
    if (!isIntact(batch, 0, span.bytes)) throw new UserError(`the batch at offset ${header.baseOffset} is corrupt`);
    if (header.control) for (const marker of eachRecord(batch)) hidden.onMarker(header, marker);
    if (header.lastOffset < end) continue;
    if (header.baseOffset < end && end > at.from) throw new UserError(`the batch after offset ${end - 1} is corrupt`);
    end = header.lastOffset + 1;
    if (header.control || hidden.hides(header) || header.recordCount === 0) continue;
    const kept = header.baseOffset < filled ? cut(batch, header, { from: filled, to: end }) : whole(batch, header);
    if (kept.header.recordCount === 0) continue;
    const attributes = header.attributes & ~cleared;
    batches.push(
      ...empty(filled, kept.header.baseOffset, origin),
      assembleBatch(kept.section, { ...kept.header, ...unowned(origin), attributes }),
    );
    filled = end;
    records += kept.header.recordCount;
  }
  if (end === at.from) return null;
  if (filled < end) batches.push(skip({ from: filled, to: end }, origin).batches);
  return { batches: Buffer.concat(batches), end, records };
}

/** Builds batches that fill the offsets [from, to) without any records. */
export function skip({ from, to }: { readonly from: number; readonly to: number }, origin: number): Piece {
  const marker = buildMarker({ producerId: -1n, producerEpoch: -1, commit: true, coordinatorEpoch: 0 }, -1);
  const fields = { ...readBatchHeader(marker), ...unowned(origin), baseOffset: to - 1 };
  const last = assembleBatch(marker.subarray(HEADER_BYTES), fields);
  return { batches: Buffer.concat([...empty(from, to - 1, origin), last]), end: to, records: 0 };
}

const unowned = (origin: number) => ({ leaderEpoch: -1, producerId: -1n, producerEpoch: -1, baseSequence: origin });

function* empty(from: number, to: number, origin: number): Generator<Uint8Array> {
  for (let baseOffset = from; baseOffset < to; baseOffset += SPAN_MAX) {
    const lastOffsetDelta = Math.min(to - baseOffset, SPAN_MAX) - 1;
    const nothing = { attributes: 0, baseTimestamp: -1, maxTimestamp: -1, recordCount: 0 };
    yield assembleBatch(new Uint8Array(0), { ...unowned(origin), ...nothing, baseOffset, lastOffsetDelta });
  }
}

interface Kept {
  readonly header: BatchHeader;
  /** The records, compressed with the header's codec. */
  readonly section: Uint8Array;
}

const whole = (batch: Uint8Array, header: BatchHeader): Kept => ({ header, section: batch.subarray(HEADER_BYTES) });

/** Returns the batch without the records at or after offset `to`. */
export function batchBelow(to: number, batch: Uint8Array, header: BatchHeader): Uint8Array {
  const kept = cut(batch, header, { from: header.baseOffset, to });
  return assembleBatch(kept.section, kept.header);
}

/**
 * Trims a batch to the offsets [from, to) and recompresses it, for example if DeleteRecords moved the source's log
 * start offset into the batch.
 */
function cut(
  batch: Uint8Array,
  header: BatchHeader,
  { from, to }: { readonly from: number; readonly to: number },
): Kept {
  const cursor = new RecordCursor(recordsSection(batch, header), header.recordCount);
  const out = new RecordsSection(cursor.section.length);
  let [recordCount, maxTimestamp] = [0, -1];
  while (cursor.next()) {
    const offsetDelta = header.baseOffset + cursor.offsetDelta - from;
    if (offsetDelta < 0 || from + offsetDelta >= to) continue;
    const rest = cursor.section.subarray(cursor.restAt, cursor.recordEnd);
    out.varint(1 + varintBytes(cursor.timestampDelta) + varintBytes(offsetDelta) + rest.length);
    out.byte(cursor.section[cursor.bodyAt] ?? 0);
    out.varint(cursor.timestampDelta);
    out.varint(offsetDelta);
    out.raw(rest);
    recordCount++;
    maxTimestamp = Math.max(maxTimestamp, header.baseTimestamp + cursor.timestampDelta);
  }
  if (header.logAppendTime) maxTimestamp = header.maxTimestamp;
  return {
    header: { ...header, baseOffset: from, lastOffsetDelta: to - 1 - from, recordCount, maxTimestamp },
    section: compress(codecName(header.codec), out.view()),
  };
}
