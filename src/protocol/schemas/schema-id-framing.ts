/**
 * The wire format of a record's schema id. It is a prefix of the key or value, or a header, which takes precedence.
 *
 *   0 | id as int32       | body
 *   1 | GUID of 16 bytes  | body
 *
 * For Protobuf, the body starts with the message index path. If the id is in a header, so is that path.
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
  /** The input for `RecordCodec.decode`: the Protobuf index path, if any, followed by the data. */
  readonly body: Uint8Array;
}

export const SCHEMA_ID_HEADERS = { key: "__key_schema_id", value: "__value_schema_id" } as const;

const ID_MAGIC = 0;
const GUID_MAGIC = 1;
const ID_PREFIX_BYTES = 5;
const GUID_PREFIX_BYTES = 17;

/** Reads the schema id from the `length` bytes at `at`, or returns null. Reading an int32 id allocates nothing. */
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

/** Returns the schema id header's value, or null. As in deserializers, the last header with that name wins. */
function schemaIdHeader(part: RecordPart, headers: readonly Header[]): Uint8Array | null {
  return headers.findLast(({ key }) => key === SCHEMA_ID_HEADERS[part])?.value ?? null;
}

/**
 * @returns null if the key or value has no schema id. Arbitrary data can resemble an id, so only a registry lookup is
 *   conclusive.
 */
export function readFramed(part: RecordPart, data: Uint8Array, headers: readonly Header[]): Framed | null {
  const header = schemaIdHeader(part, headers);
  const source = header ?? data;
  const id = schemaIdAt(source, 0, source.length);
  if (id === null) return null;
  const rest = source.subarray(typeof id === "number" ? ID_PREFIX_BYTES : GUID_PREFIX_BYTES);
  if (header === null) return { id, body: rest };
  return { id, body: rest.length === 0 ? data : Buffer.concat([rest, data]) };
}

/** @param body the output of a `RecordCodec` for a key or value; the Protobuf index path, if any, for a header */
export function writeFramed(id: SchemaId, body: Uint8Array): Uint8Array {
  if (typeof id === "string")
    return Buffer.concat([Uint8Array.of(GUID_MAGIC), Buffer.from(id.replaceAll("-", ""), "hex"), body]);
  const prefix = Buffer.alloc(ID_PREFIX_BYTES, ID_MAGIC);
  prefix.writeInt32BE(id, 1);
  return Buffer.concat([prefix, body]);
}
