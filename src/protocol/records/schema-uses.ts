/** Finds the schemas that a batch names, for a topic that demands them. Whether they are registered is asked elsewhere. */
import { NO_SCHEMA_ID } from "../../platform/base/wire-phrases.js";
import { schemaIdAt, SCHEMA_ID_HEADERS, type RecordPart, type SchemaId } from "../schemas/framing.js";
import { RecordCursor, RecordFault } from "./record.js";

export interface SchemaUse {
  readonly part: RecordPart;
  readonly id: SchemaId;
  /** Of the first record in the batch that names it. */
  readonly index: number;
}

/** Of one batch: each may cost a call to the registry. */
export const SCHEMA_USES_MAX = 1_000;

const HEADER_KEYS = { key: Buffer.from(SCHEMA_ID_HEADERS.key), value: Buffer.from(SCHEMA_ID_HEADERS.value) };

export const validationSetting = (part: RecordPart) => `confluent.${part}.schema.validation`;

/**
 * Each schema once for keys and once for values, in the order of the records. A null key or value needs none.
 * @param section decompressed, well-formed records
 * @throws RecordFault for the first record that names no schema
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
        const place = header === null ? `the ${part}` : `the header ${SCHEMA_ID_HEADERS[part]}`;
        throw new RecordFault(`${place} ${NO_SCHEMA_ID}, which ${validationSetting(part)} requires`, index);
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
