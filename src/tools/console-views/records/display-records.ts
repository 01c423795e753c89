/** Converts records to plain data for display, truncating large keys, values and headers. */
import { CODECS } from "../../../protocol/records/batch.js";
import { RecordCursor } from "../../../protocol/records/record-reader.js";
import type { ShownBytes, ShownRecord } from "../../../protocol/reports/record-view-types.js";
import type { RecordPart } from "../../../protocol/schemas/schema-id-framing.js";
import { textOrBase64 } from "../../records/consume.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { PartitionHit } from "./timestamp-merge.js";
import { fieldsOf } from "./record-fields.js";
import { HEADERS_MAX } from "./search-filter.js";
import type { BoundedSchemaDecoder } from "./schema-decoder.js";

/** Parsing a page of larger records without yielding would delay other users' requests. */
const YIELD_BYTES = 16 << 10;

interface Limits {
  readonly keyBytes: number;
  readonly valueBytes: number;
  readonly headers: number;
  /** Applies separately to a header's name and value. */
  readonly headerBytes: number;
}

export const IN_LIST: Limits = { keyBytes: 1 << 10, valueBytes: 16 << 10, headers: 32, headerBytes: 512 };
export const WHOLE: Limits = { keyBytes: Infinity, valueBytes: Infinity, headers: HEADERS_MAX, headerBytes: Infinity };

/**
 * Limits the decoded JSON in the single-record view. The page renders less than this, and the raw bytes are never
 * truncated.
 */
const JSON_MAX_LENGTH = 2 << 20;

/** @param schemas null without a registry */
export async function shownRecords(
  hits: readonly PartitionHit[],
  limits: Limits,
  schemas: BoundedSchemaDecoder | null,
  withFields = false,
  clock?: Pick<Clock, "yield">,
): Promise<readonly ShownRecord[]> {
  const records: ShownRecord[] = [];
  for (const hit of hits) {
    if (withFields && hit.bytes.length > YIELD_BYTES) await clock?.yield();
    records.push(await shownRecord(hit, limits, schemas, withFields));
  }
  return records;
}

async function shownRecord(
  hit: PartitionHit,
  limits: Limits,
  schemas: BoundedSchemaDecoder | null,
  withFields: boolean,
): Promise<ShownRecord> {
  const { partition, offset, timestamp, batch, bytes } = hit;
  const record = new RecordCursor(bytes, 1);
  record.next();
  const shownPart = async (part: RecordPart, maxBytes: number): Promise<ShownBytes | null> => {
    const shown = shownBytes(record[part](), maxBytes);
    const schema = await schemas?.shown(part, record, Math.min(maxBytes, JSON_MAX_LENGTH));
    return shown === null || schema == null ? shown : { ...shown, schema };
  };
  const [key, value] = [await shownPart("key", limits.keyBytes), await shownPart("value", limits.valueBytes)];
  // Decoding that failed or was truncated in a list may succeed when the record is fetched individually.
  const lacksJson = [key?.schema, value?.schema].some((one) => one !== undefined && ("problem" in one || one.isCut));
  const some = record.headers(limits.headers).filter((one) => one.key.length <= limits.headerBytes);
  const headers = some.map((one) => ({ key: one.key, value: shownBytes(one.value, limits.headerBytes) }));
  const parts = [key, value, ...headers.map((one) => one.value)];
  return {
    ...{ partition, offset, timestamp, key, value, headers },
    isAppendTime: batch.logAppendTime,
    codec: CODECS[batch.codec] ?? "unknown",
    isTransactional: batch.transactional,
    headerCount: record.headerCount,
    ...(withFields && { fields: await fieldsOf(record, schemas) }),
    isCut:
      headers.length < record.headerCount ||
      parts.some((one) => one?.isCut === true) ||
      (lacksJson && limits !== WHOLE),
  };
}

function shownBytes(bytes: Uint8Array | null, maxBytes: number): ShownBytes | null {
  if (bytes === null) return null;
  let end = Math.min(bytes.length, maxBytes);
  // Truncate at a UTF-8 character boundary, so that text remains valid.
  for (let back = 0; back < 3 && ((bytes[end] ?? 0) & 0xc0) === 0x80; back++) end--;
  return { data: textOrBase64(bytes.subarray(0, end)) ?? "", bytes: bytes.length, isCut: end < bytes.length };
}
