/**
 * Extracts the acquired records from one partition of a ShareFetch response. Brokers send whole batches, with the
 * offset ranges that this member has acquired.
 */
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { isIntact, readBatchHeader, splitBatches } from "../../protocol/records/batch.js";
import { CodecError } from "../../protocol/records/compression-codecs.js";
import { readRecords, RecordFault, type RecordView } from "../../protocol/records/record-reader.js";

export interface Acquired {
  readonly firstOffset: bigint;
  readonly lastOffset: bigint;
  readonly deliveryCount: number;
}

/** `last` is inclusive. A gap consists of transaction markers or offsets that compaction has removed. */
export type Delivery = { readonly first: number; readonly last: number } & (
  | { readonly kind: "record"; readonly record: RecordView; readonly deliveryCount: number }
  | { readonly kind: "gap" }
  | { readonly kind: "unreadable"; readonly why: string }
);

/**
 * Every acquired offset is in exactly one delivery, in ascending order. Acknowledging a gap is irreversible, so offsets
 * count as a gap only if intact batches prove that they have no record.
 */
export function deliveriesOf(bytes: Uint8Array, acquired: readonly Acquired[]): readonly Delivery[] {
  const ranges = acquired
    .map((one) => ({ first: Number(one.firstOffset), last: Number(one.lastOffset), count: one.deliveryCount }))
    .sort((a, b) => b.first - a.first);
  const deliveries: Delivery[] = [];
  /** Takes all acquired offsets up to `last`. */
  const take = (last: number, make: (span: { first: number; last: number }, count: number) => Delivery) => {
    for (let range = ranges.at(-1); range !== undefined && range.first <= last; range = ranges.at(-1)) {
      deliveries.push(make({ first: range.first, last: Math.min(range.last, last) }, range.count));
      if (range.last <= last) ranges.pop();
      else range.first = last + 1;
    }
  };
  const gap = (last: number) => take(last, (span) => ({ ...span, kind: "gap" }));
  const unreadable = (last: number, why: string) => take(last, (span) => ({ ...span, kind: "unreadable", why }));

  let isAfterCorruption = false;
  for (const span of splitBatches(bytes).spans) {
    const batch = bytes.subarray(span.position, span.position + span.bytes);
    const { baseOffset, lastOffset, control } = readBatchHeader(batch);
    if (ranges.length === 0) break;
    const records = !isIntact(batch, 0, span.bytes) ? "wrong checksum" : control ? [] : recordsOf(batch);
    if (typeof records === "string") {
      unreadable(lastOffset, records);
      isAfterCorruption = true;
      continue;
    }
    // The corrupt batch's header may have understated its last offset.
    if (isAfterCorruption) unreadable(baseOffset - 1, "wrong checksum");
    isAfterCorruption = false;
    for (const record of records) {
      gap(record.offset - 1);
      take(record.offset, (one, deliveryCount) => ({ ...one, kind: "record", record, deliveryCount }));
    }
    gap(lastOffset);
  }
  unreadable(Infinity, "the records are missing from the broker's response");
  return deliveries;
}

function recordsOf(batch: Uint8Array): readonly RecordView[] | string {
  try {
    return readRecords(batch);
  } catch (error) {
    if (error instanceof CodecError || error instanceof RecordFault) return errorMessage(error);
    throw error;
  }
}
