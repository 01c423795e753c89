/** Converts a line of `kcat -J` to the form of `kontiki consume --json`. Pure. */
import { asBuffer } from "../../protocol/records/batch.js";
import { BadLine, objectOf } from "./parse-json-record.js";

/** With one of these fields, kcat has replaced the record's bytes with decoded Avro, or with null after an error. */
const AVRO_FIELDS: readonly string[] = ["key_schema_id", "value_schema_id", "key_error", "payload_error"];
const UNUSED_FIELDS: readonly string[] = ["tstype", "broker"];
const PAYLOAD: Readonly<Buffer> = Buffer.from('"payload"');

const isUtf8 = (bytes: Buffer) => Buffer.from(bytes.toString()).equals(bytes);

/** @returns any other line unchanged. @throws BadLine */
export function fromKcat(line: Uint8Array): Uint8Array {
  const bytes = asBuffer(line);
  if (!bytes.includes(PAYLOAD)) return line;
  // kcat copies binary data into its strings and escapes only ASCII, so each Latin-1 character is one original byte.
  const encoding = isUtf8(bytes) ? "utf8" : "latin1";
  const fields = objectOf(bytes.toString(encoding));
  if (fields === null || !("payload" in fields) || !UNUSED_FIELDS.some((name) => name in fields)) return line;
  if ("value" in fields || "timestamp" in fields)
    throw new BadLine('is from kcat -J, which has "payload" and "ts" in place of "value" and "timestamp"');
  if (AVRO_FIELDS.some((name) => name in fields))
    throw new BadLine("is from kcat -J -s avro, which omits the record's bytes: save the records without -s");
  const data = (given: unknown) => {
    if (typeof given !== "string" || encoding === "utf8") return given;
    if (/[\u0100-\uffff]/.test(given)) throw new BadLine("mixes binary data with Unicode escapes");
    return { base64: Buffer.from(given, encoding).toString("base64") };
  };
  const { key, payload, ts, headers, ...rest } = fields;
  const record = {
    ...Object.fromEntries(Object.entries(rest).filter(([name]) => !UNUSED_FIELDS.includes(name))),
    timestamp: fields["tstype"] === "unknown" ? undefined : ts,
    key: data(key),
    value: data(payload),
    headers: pairsOf(headers ?? []).map(([name, value]) => {
      if (typeof name !== "string" || !isUtf8(Buffer.from(name, encoding)))
        throw new BadLine("has a header whose name is not UTF-8 text");
      return { key: Buffer.from(name, encoding).toString(), value: data(value) };
    }),
  };
  return Buffer.from(JSON.stringify(record));
}

function pairsOf(headers: unknown): readonly (readonly [name: unknown, value: unknown])[] {
  if (!Array.isArray(headers) || headers.length % 2 !== 0)
    throw new BadLine('is from kcat -J, but its "headers" are not a list such as ["trace", "7f"]');
  return Array.from({ length: headers.length / 2 }, (_, i) => [headers[2 * i], headers[2 * i + 1]]);
}
