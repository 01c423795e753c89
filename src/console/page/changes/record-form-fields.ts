/** Converts a record into editable form fields, from which the server can reconstruct the same bytes. */
import type { ProduceRecord, TypedBytes } from "../../../protocol/reports/console-change-forms.js";
import type { ShownBytes, ShownRecord } from "../../../protocol/reports/record-view-types.js";
import { bytesOf, hex } from "../records/byte-format-detection.js";
import { layOutJson } from "../records/json-pretty-print.js";

type Parts = Pick<ProduceRecord, "key" | "value" | "headers">;

/** Size limits for editable fields. They ensure that the form fits in one request, even when hex-encoded. */
const EDITED_MAX = { keyBytes: 16 << 10, valueBytes: 128 << 10, headers: 32, headerBytes: 2 << 10 };

const EMPTY: TypedBytes = { as: "text", text: "" };
export const NEW_RECORD: Parts = { key: EMPTY, value: EMPTY, headers: [] };

export function recordFields({ key, value, headers, headerCount }: ShownRecord): Parts {
  const typed = headers.map((one) => ({ name: one.key, value: typedBytes(one.value, EDITED_MAX.headerBytes) }));
  const isEditable =
    headerCount === headers.length &&
    headerCount <= EDITED_MAX.headers &&
    typed.every(
      (one) => one.value.as !== "same" && one.name.length <= EDITED_MAX.headerBytes && !/\p{Cc}/u.test(one.name),
    );
  return {
    // An empty key is given in hex, because empty text means a null key.
    key: key?.bytes === 0 ? { as: "hex", text: "" } : typedBytes(key, EDITED_MAX.keyBytes),
    value: typedBytes(value, EDITED_MAX.valueBytes, /[^\P{Cc}\t\n]/u),
    headers: isEditable ? typed : null,
  };
}

/**
 * Returns the JSON of a key or value that was decoded with a schema, or null if it has none or is too large to edit.
 */
export function jsonField(record: ShownRecord, part: "key" | "value"): TypedBytes | null {
  const schema = record[part]?.schema;
  if (schema === undefined || !("json" in schema) || schema.isCut) return null;
  const { json, message = "" } = schema;
  const text =
    (part === "value"
      ? layOutJson(json)
          ?.map((token) => token.text)
          .join("")
      : null) ?? json;
  return text.length > EDITED_MAX[`${part}Bytes`] ? null : { as: "schema", text, message };
}

/** Switches a field to another format. An unedited field takes the original's text in that format, if available. */
export function inForm(part: TypedBytes, as: TypedBytes["as"], originals: readonly TypedBytes[]): TypedBytes {
  const isUnedited = originals.some(({ text }) => text === part.text);
  return (isUnedited ? originals.find((original) => original.as === as) : undefined) ?? { ...part, as };
}

/**
 * @param lost matches characters that the input element would drop or change on the first edit, such as the CR of a
 *   CRLF
 */
function typedBytes(part: ShownBytes | null, maxBytes: number, lost = /\p{Cc}/u): TypedBytes {
  if (part === null) return { as: "null", text: "" };
  if (part.isCut || part.bytes > maxBytes) return { as: "same", text: "" };
  const { data } = part;
  return typeof data === "string" && !lost.test(data)
    ? { as: "text", text: data }
    : { as: "hex", text: hex(bytesOf(part)) };
}
