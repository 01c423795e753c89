/** Which records a search finds. */
import type { RecordCursor } from "../../../protocol/records/record.js";
import { asBuffer } from "../../../protocol/records/batch.js";
import type { RecordsQuery } from "../../../protocol/reports/records.js";
import { UsageError } from "../../../client/cluster/errors.js";

/** Of the cursor's current record. */
export type Matches = (record: RecordCursor) => boolean;

const TEXT_MAX_LENGTH = 1_000;
const HEX = /^0x((?:[0-9a-f]{2})*)$/i;
/** Of one record: each takes two bytes in a batch, and far more in memory. */
export const HEADERS_MAX = 10_000;

/** Null: all records. @throws UsageError */
export function searchOf({ key, text }: Pick<RecordsQuery, "key" | "text">): Matches | null {
  if (text.length > TEXT_MAX_LENGTH) throw new UsageError(`text: must have at most ${TEXT_MAX_LENGTH} characters`);
  const tests = [...(key === "" ? [] : [hasKey(key)]), ...(text === "" ? [] : [hasText(text)])];
  return tests.length === 0 ? null : (record) => tests.every((test) => test(record));
}

/** A key may be the text `0x2a` as well as that byte. */
function hasKey(key: string): Matches {
  const hex = HEX.exec(key)?.[1];
  const forms = [Buffer.from(key), ...(hex === undefined ? [] : [Buffer.from(hex, "hex")])];
  return ({ section, keyAt, keyBytes }) =>
    forms.some((form) => form.length === keyBytes && form.every((byte, i) => byte === section[keyAt + i]));
}

function hasText(text: string): Matches {
  const pattern = new RegExp(text.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&"), "iu");
  const isIn = (bytes: Uint8Array, at = 0, length = bytes.length) =>
    length > 0 && pattern.test(asBuffer(bytes).toString("utf8", at, at + length));
  return (record) =>
    isIn(record.section, record.valueAt, record.valueBytes) ||
    isIn(record.section, record.keyAt, record.keyBytes) ||
    record.headers(HEADERS_MAX).some(({ key, value }) => pattern.test(key) || (value !== null && isIn(value)));
}
