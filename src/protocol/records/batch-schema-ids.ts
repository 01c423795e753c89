/**
 * Extracts the schema ids from a batch, for topics with schema validation. The caller checks that they are registered.
 */
import { NO_SCHEMA_ID } from "../../platform/base/stable-error-message-phrases.js";
import { schemaIdAt, SCHEMA_ID_HEADERS, type RecordPart, type SchemaId } from "../schemas/schema-id-framing.js";
import { RecordCursor, RecordFault } from "./record-reader.js";

export interface SchemaUse {
  readonly part: RecordPart;
  readonly id: SchemaId;
  /** The index of the first record in the batch that uses the schema. */
  readonly index: number;
}

/** The maximum number of schemas per batch, because each may require a registry lookup. */
export const SCHEMA_USES_MAX = 1_000;

const HEADER_KEYS = { key: Buffer.from(SCHEMA_ID_HEADERS.key), value: Buffer.from(SCHEMA_ID_HEADERS.value) };

export const validationSetting = (part: RecordPart) => `confluent.${part}.schema.validation`;

/**
 * Lists the distinct key schemas and value schemas in record order. A null key or value needs no schema.
 * @param section decompressed, well-formed records
 * @throws RecordFault for the first record without a schema id
 */
export function schemaUses(section: Uint8Array, count: number, parts: readonly RecordPart[]): SchemaUse[] {
  const cursor = new RecordCursor(section, count);
  const seen = { key: new Set<SchemaId>(), value: new Set<SchemaId>() };
  const uses: SchemaUse[] = [];
  while (cursor.next()) {
    const { index } = cursor;
    for (const part of parts) {
      const bytes = part === "key" ? cursor.keyBytes : cursor.valueBytes;
      if (bytes < 0) continue;
      const header = cursor.lastHeader(HEADER_KEYS[part]);
      const at = part === "key" ? cursor.keyAt : cursor.valueAt;
      const id = header === null ? schemaIdAt(section, at, bytes) : schemaIdAt(header, 0, header.length);
      if (id === null) {
        const location = header === null ? `the ${part}` : `the header ${SCHEMA_ID_HEADERS[part]}`;
        throw new RecordFault(`${location} ${NO_SCHEMA_ID}, which ${validationSetting(part)} requires`, index);
      }
      if (seen[part].has(id)) continue;
      if (uses.length === SCHEMA_USES_MAX)
        throw new RecordFault(`a batch can use at most ${SCHEMA_USES_MAX} schemas`, index);
      seen[part].add(id);
      uses.push({ part, id, index });
    }
  }
  return uses;
}
