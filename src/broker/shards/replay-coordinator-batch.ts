/** Replays a batch of the log into a shard. */
import {
  asBuffer,
  attributesAt,
  baseOffsetAt,
  HEADER_BYTES,
  readBatchHeader,
  recordCountAt,
  type BatchSpan,
} from "../../protocol/records/batch.js";
import { readControlRecord } from "../../protocol/records/control-records.js";
import {
  DECOMPRESSED_MAX_BYTES,
  readRecords,
  RecordCursor,
  recordsSection,
} from "../../protocol/records/record-reader.js";
import { type CoordinatorShard, StoredRecord } from "./coordinator-shard.js";

export type Replayer = Pick<CoordinatorShard, "replay" | "replayMarker">;

/** @returns how many records it has */
export function replayBatch(shard: Replayer, bytes: Buffer, { position, bytes: size }: BatchSpan): number {
  const base = baseOffsetAt(bytes, position);
  const count = recordCountAt(bytes, position);
  const batch = bytes.subarray(position, position + size);
  if (attributesAt(bytes, position) === 0) {
    // Most batches are plain and small: parsing the whole header would take as long as the rest.
    replayRecords(shard, new RecordCursor(batch.subarray(HEADER_BYTES), count), { base, producerId: null });
    return count;
  }
  const header = readBatchHeader(batch);
  if (!header.control) {
    const cursor = new RecordCursor(recordsSection(batch, header, DECOMPRESSED_MAX_BYTES), count);
    replayRecords(shard, cursor, { base, producerId: header.transactional ? header.producerId : null });
    return count;
  }
  for (const record of readRecords(batch)) {
    const { type } = readControlRecord(record);
    if (type === "commit" || type === "abort") shard.replayMarker(header.producerId, type);
  }
  return count;
}

function replayRecords(
  shard: Replayer,
  at: RecordCursor,
  { base, producerId }: { readonly base: number; readonly producerId: bigint | null },
): void {
  const section = asBuffer(at.section);
  while (at.next()) {
    if (at.keyBytes < 0) continue;
    const offset = base + at.offsetDelta;
    shard.replay(new StoredRecord(offset, section, at.keyAt, at.keyBytes, at.valueAt, at.valueBytes), producerId);
  }
}
