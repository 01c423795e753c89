/** Lists the fields of a record, so that the page can change its columns without repeating a search. */
import type { RecordCursor } from "../../../protocol/records/record-reader.js";
import type { ShownFields } from "../../../protocol/reports/record-view-types.js";
import { isJsonArray, isJsonObject, type Json, printJson } from "../../../protocol/schemas/parse-json.js";
import { contentOf, lastHeaders } from "../../records/where/record-filter.js";
import type { BoundedSchemaDecoder } from "./schema-decoder.js";

const PART_MAX_BYTES = 256 << 10;
const FIELDS_MAX = 300;
/** Applies to a field's path and to its text. */
const TEXT_MAX_LENGTH = 150;

export async function fieldsOf(record: RecordCursor, schemas: BoundedSchemaDecoder | null): Promise<ShownFields> {
  const objects: (readonly [string, ReadonlyMap<string, Json | Buffer>])[] = [];
  let isCut = record.headerCount > FIELDS_MAX;
  for (const part of ["value", "key"] as const) {
    const schema = await schemas?.shown(part, record, PART_MAX_BYTES + 1, true);
    const data = schema != null && "json" in schema ? schema.json : record[part]();
    const isLarge = (data?.length ?? 0) > PART_MAX_BYTES;
    isCut ||= isLarge;
    const content = isLarge ? null : contentOf(data, PART_MAX_BYTES);
    if (!Buffer.isBuffer(content) && isJsonObject(content)) objects.push([part, content]);
  }
  objects.push(["headers", lastHeaders(record.headers(FIELDS_MAX))]);
  const texts: { [path: string]: string } = {};
  let count = 0;
  // Breadth first, so that the limit omits the most deeply nested fields.
  for (const [parent, object] of objects)
    for (const [name, value] of object) {
      if (++count > FIELDS_MAX) return { texts, isCut: true };
      const path = pathOf(parent, name);
      if (path.length > TEXT_MAX_LENGTH) continue;
      texts[path] = Buffer.from(textOf(value)).toString(); // a slice would keep the whole record in memory
      if (!Buffer.isBuffer(value) && isJsonObject(value)) objects.push([path, value]);
    }
  return { texts, isCut };
}

/** A path is valid in a filter. It contains no comma, because commas separate the columns in a URL. */
const pathOf = (parent: string, name: string) =>
  /^(?!(in|null|true|false)$)[a-z_]\w*$/i.test(name)
    ? `${parent}.${name}`
    : `${parent}[${JSON.stringify(name).replaceAll(",", "\\u002c")}]`;

function textOf(value: Json | Buffer): string {
  if (Buffer.isBuffer(value)) return textOf(`0x${value.toString("hex", 0, TEXT_MAX_LENGTH)}`);
  const text = typeof value === "string" ? value : jsonPrefix(value, TEXT_MAX_LENGTH);
  return text.length > TEXT_MAX_LENGTH ? `${text.slice(0, TEXT_MAX_LENGTH)}…` : text;
}

/** Stops early, so only the first `length` characters are valid. */
function jsonPrefix(json: Json, length: number): string {
  if (typeof json === "string") return JSON.stringify(json.slice(0, TEXT_MAX_LENGTH));
  if (!isJsonArray(json) && !isJsonObject(json)) return printJson(json);
  let text = "";
  for (const [name, item] of json.entries()) {
    if (text.length > length) break;
    text += `${text && ","}${typeof name === "string" ? `${jsonPrefix(name, length)}:` : ""}`;
    text += jsonPrefix(item, length - text.length - 1);
  }
  return isJsonArray(json) ? `[${text}]` : `{${text}}`;
}
