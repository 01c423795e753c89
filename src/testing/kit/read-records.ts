/** The records of a partition as a consumer gets them. */
import { AbortedRecords } from "../../protocol/records/aborted.js";
import { asBuffer, readBatchHeader } from "../../protocol/records/batch.js";
import { readRecords, type RecordView } from "../../protocol/records/record.js";
import type { PartitionContent } from "./exchange.js";
import type { RecordsOptions, TestRecord } from "./types.js";

export function recordsOf(content: PartitionContent, { isolation, encoding = "utf8" }: RecordsOptions): TestRecord[] {
  const { partition, start } = content;
  const isCommitted = isolation !== "read_uncommitted";
  const aborted = new AbortedRecords(content.aborted.map((one) => ({ ...one, firstOffset: BigInt(one.firstOffset) })));
  const text = (bytes: Uint8Array | null) => (bytes === null ? null : asBuffer(bytes).toString(encoding));
  const found: TestRecord[] = [];
  for (const batch of content.batches) {
    const header = readBatchHeader(batch);
    if (isCommitted && header.baseOffset >= content.lastStable) break;
    if (header.control) for (const marker of readRecords(batch)) aborted.onMarker(header, marker);
    if (header.control || (isCommitted && aborted.hides(header))) continue;
    for (const { offset, timestamp, key, value, headers } of readRecords(batch))
      if (offset >= start)
        found.push({
          partition,
          offset,
          timestamp,
          key: text(key),
          value: text(value),
          headers: byName(headers, text),
        });
  }
  return found;
}

function byName(headers: RecordView["headers"], text: (bytes: Uint8Array | null) => string | null) {
  const values = new Map<string, (string | null)[]>();
  for (const { key, value } of headers) values.set(key, [...(values.get(key) ?? []), text(value)]);
  return Object.fromEntries([...values].map(([key, all]) => [key, all.length === 1 ? (all[0] ?? null) : all]));
}
