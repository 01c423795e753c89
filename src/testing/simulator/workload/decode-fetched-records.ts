/**
 * Decodes the records of a Fetch response, and identifies transaction markers and aborted records as a consumer does.
 */
import { isIntact, readBatchHeader, splitBatches, type BatchHeader } from "../../../protocol/records/batch.js";
import { readControlRecord } from "../../../protocol/records/control-records.js";
import { eachRecord, type RecordView } from "../../../protocol/records/record-reader.js";
import { FOREIGN, MARKER, type Poll } from "../oracle/client-operation-history.js";
import { identityHeader, valueIn } from "./payload.js";

export interface Read extends Pick<
  Poll,
  "offsets" | "values" | "times" | "epochs" | "last" | "early" | "batchEpoch" | "damage"
> {
  /** The subset of `offsets` that belongs to aborted transactions. */
  readonly hidden: readonly number[];
}

/**
 * @param aborted the response's aborted transactions. Each covers its producer's records from `firstOffset` to the next
 *   abort marker.
 */
export function readAll(
  bytes: Uint8Array,
  from: number,
  aborted: readonly { readonly producerId: bigint; readonly firstOffset: bigint }[] = [],
): Read {
  const offsets: number[] = [];
  const values: number[] = [];
  const times: number[] = [];
  const epochs: number[] = [];
  const hidden: number[] = [];
  let last = -1;
  let early = -1;
  let batchEpoch = -1;
  let corruption: string | null = null;
  const aborting = new Set<bigint>();
  const begins = [...aborted].sort((a, b) => Number(a.firstOffset - b.firstOffset));
  const { spans, end } = splitBatches(bytes);
  if (end.reason === "bad-length" || end.reason === "bad-magic")
    corruption = `no batch at byte ${end.at} of ${bytes.length}: ${end.reason}`;
  for (const span of spans) {
    const header = readBatchHeader(bytes, span.position);
    if (!isIntact(bytes, span.position, span.bytes)) {
      corruption ??= `the checksum of the batch at offset ${header.baseOffset} does not hold`;
      continue;
    }
    while (Number(begins[0]?.firstOffset ?? Infinity) <= header.lastOffset)
      aborting.add(begins.shift()?.producerId ?? -1n);
    const isHidden = header.transactional && !header.control && aborting.has(header.producerId);
    try {
      for (const record of eachRecord(bytes.subarray(span.position, span.position + span.bytes))) {
        if (header.control && readControlRecord(record).type === "abort") aborting.delete(header.producerId);
        if (record.offset < from) continue;
        offsets.push(record.offset);
        values.push(valueOfRecord(header, record));
        times.push(record.timestamp);
        epochs.push(header.leaderEpoch);
        if (isHidden) hidden.push(record.offset);
      }
    } catch (error) {
      corruption ??= `the records of the batch at offset ${header.baseOffset} cannot be read: ${String(error)}`;
    }
    last = header.lastOffset;
    if (last < from) early = last;
    batchEpoch = Math.max(batchEpoch, header.leaderEpoch);
  }
  if (corruption === null && values.includes(FOREIGN))
    corruption = `the record at offset ${offsets[values.indexOf(FOREIGN)] ?? 0} is incomplete, or not from the simulator's clients`;
  return { offsets, values, times, epochs, hidden, last, early, batchEpoch, damage: corruption };
}

/** A tombstone carries its payload in a header. */
function valueOfRecord(header: BatchHeader, { value, headers }: RecordView): number {
  if (header.control) return MARKER;
  return valueIn(value ?? headers.find(({ key }) => key === identityHeader)?.value ?? null);
}
