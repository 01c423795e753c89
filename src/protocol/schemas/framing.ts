/**
 * How a record names its schema: before the key or value, or in a header, which then counts.
 *
 *   0 | id as int32       | body
 *   1 | GUID of 16 bytes  | body
 *
 * For Protobuf the body starts with the message's index path, which a header carries too.
 */

export type RecordPart = "key" | "value";

/** An id, or a GUID in lower case with hyphens. */
export type SchemaId = number | string;

interface Header {
  readonly key: string;
  readonly value: Uint8Array | null;
}

export interface Framed {
  readonly id: SchemaId;
  /** What a `RecordCodec` decodes: Protobuf's index path if there is one, then the data. */
  readonly body: Uint8Array;
}

export const SCHEMA_ID_HEADERS = { key: "__key_schema_id", value: "__value_schema_id" } as const;

const ID_MAGIC = 0;
const GUID_MAGIC = 1;
const ID_PREFIX_BYTES = 5;
const GUID_PREFIX_BYTES = 17;

/** The id at the start of the `length` bytes from `at`; null if there is none. An int32 is read without allocation. */
export function schemaIdAt(bytes: Uint8Array, at: number, length: number): SchemaId | null {
  if (length >= ID_PREFIX_BYTES && bytes[at] === ID_MAGIC) {
    let id = 0;
    for (let i = 1; i < ID_PREFIX_BYTES; i++) id = (id << 8) | (bytes[at + i] ?? 0);
    return id;
  }
  if (length < GUID_PREFIX_BYTES || bytes[at] !== GUID_MAGIC) return null;
  const hex = Buffer.from(bytes.subarray(at + 1, at + GUID_PREFIX_BYTES)).toString("hex");
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** The value of the header that deserializers read, which is the last of its name; null if there is none. */
function schemaIdHeader(part: RecordPart, headers: readonly Header[]): Uint8Array | null {
  return headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part])?.value ?? null;
}

/** @returns null if the key or value names no schema. Other data may look as if it did: only a registry can tell. */
export function readFramed(part: RecordPart, data: Uint8Array, headers: readonly Header[]): Framed | null {
  const header = schemaIdHeader(part, headers);
  const source = header ?? data;
  const id = schemaIdAt(source, 0, source.length);
  if (id === null) return null;
  const rest = source.subarray(typeof id === "number" ? ID_PREFIX_BYTES : GUID_PREFIX_BYTES);
  if (header === null) return { id, body: rest };
  return { id, body: rest.length === 0 ? data : Buffer.concat([rest, data]) };
}

/** @param body for a key or value, what a `RecordCodec` has encoded; for a header, Protobuf's index path or nothing */
export function writeFramed(id: SchemaId, body: Uint8Array): Uint8Array {
  if (typeof id === "string")
    return Buffer.concat([Uint8Array.of(GUID_MAGIC), Buffer.from(id.replaceAll("-", ""), "hex"), body]);
  const prefix = Buffer.alloc(ID_PREFIX_BYTES, ID_MAGIC);
  prefix.writeInt32BE(id, 1);
  return Buffer.concat([prefix, body]);
}
