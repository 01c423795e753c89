/** Builds records from a key and a value, in the form that a coordinator reads. */
import { decodeGroupRecord, type GroupRecord } from "../../../src/broker/groups/group-records.js";
import { OffsetRecords, type OffsetRecord } from "../../../src/broker/groups/offset-record-parser.js";
import { StoredRecord } from "../../../src/broker/shards/coordinator-shard.js";

export function storedRecord(key: Uint8Array, value: Uint8Array | null, offset = -1): StoredRecord {
  const bytes = Buffer.concat([key, value ?? Buffer.alloc(0)]);
  return new StoredRecord(offset, bytes, 0, key.length, key.length, value?.length ?? -1);
}

export function decodeRecord(key: Uint8Array, value: Uint8Array | null, at = -1): GroupRecord | OffsetRecord {
  return new OffsetRecords().read(storedRecord(key, value, at)) ?? decodeGroupRecord(key, value);
}
