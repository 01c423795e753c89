/**
 * The records of `_schemas`, in Confluent's format: keys and values are JSON. Compaction compares keys byte by byte, so
 * their field order is part of the format.
 */
import {
  asGuid,
  type Content,
  isInt32,
  isObject,
  isShallow,
  type JsonObject,
  parseObject,
  readReferences,
} from "./schema-content-and-hash.js";

/** One version of a subject. */
export interface SchemaValue {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly content: Content;
  readonly deleted: boolean;
  /** Unrecognized fields from another registry. They are preserved when the record is rewritten. */
  readonly unknown: JsonObject | undefined;
}

/** A null subject means the whole registry, and a null value is a tombstone. */
export type RegistryRecord =
  | { readonly type: "SCHEMA"; readonly subject: string; readonly version: number; readonly value: SchemaValue | null }
  | { readonly type: "CONFIG" | "MODE"; readonly subject: string | null; readonly value: JsonObject | null }
  /** Soft-deletes the versions up to this one. */
  | { readonly type: "DELETE_SUBJECT"; readonly subject: string; readonly version: number }
  /** Removes soft-deleted versions. Only other registries write this record. */
  | { readonly type: "CLEAR_SUBJECT"; readonly subject: string | null }
  /** Preserves the highest id after compaction removes deleted versions. Other registries skip its NOOP key. */
  | { readonly type: "HIGHEST_ID"; readonly id: number };

const HIGHEST_ID_SUBJECT = "__kontiki_highest_id";

export function keyOf(record: RegistryRecord): string {
  if (record.type === "HIGHEST_ID") return JSON.stringify({ keytype: "NOOP", subject: HIGHEST_ID_SUBJECT, magic: 0 });
  const { type: keytype, subject } = record;
  if (record.type === "SCHEMA") return JSON.stringify({ keytype, subject, version: record.version, magic: 1 });
  return JSON.stringify({ keytype, subject, magic: 0 });
}

export function valueOf(record: RegistryRecord): string | null {
  switch (record.type) {
    case "SCHEMA":
      return record.value === null ? null : JSON.stringify(schemaFields(record.value));
    case "CONFIG":
    case "MODE":
      return record.value === null ? null : JSON.stringify({ subject: record.subject ?? undefined, ...record.value });
    case "DELETE_SUBJECT":
      return JSON.stringify({ subject: record.subject, version: record.version });
    case "CLEAR_SUBJECT":
      return JSON.stringify({ subject: record.subject });
    case "HIGHEST_ID":
      return JSON.stringify({ highestId: record.id });
  }
}

function schemaFields({ subject, version, id, content, deleted, unknown }: SchemaValue): JsonObject {
  const { type, references, metadata, ruleSet, text } = content;
  return {
    subject,
    version,
    id,
    schemaType: type === "AVRO" ? undefined : type,
    references: references.length === 0 ? undefined : references,
    metadata,
    ruleSet,
    schema: text,
    deleted,
    ...unknown,
  };
}

/** @returns "skipped" for well-formed but irrelevant records: NOOP, and types from newer registries */
export function readRecord(keyText: string, valueText: string | null): RegistryRecord | "skipped" | "unreadable" {
  const key = parseObject(keyText);
  if (key === null) return "unreadable";
  const { keytype: type, subject = null, version } = key;
  if (subject !== null && typeof subject !== "string") return "unreadable";
  if (type === "NOOP" && subject !== HIGHEST_ID_SUBJECT) return "skipped";
  const value = valueText === null ? null : parseObject(valueText);
  if (valueText !== null && (value === null || !isShallow(value, 64))) return "unreadable";

  switch (type) {
    case "SCHEMA": {
      if (subject === null || !isInt32(version)) return "unreadable";
      if (value === null) return { type, subject, version, value };
      const schema = readSchemaValue(subject, version, value);
      return schema === null ? "unreadable" : { type, subject, version, value: schema };
    }
    case "CONFIG":
    case "MODE":
      return { type, subject, value };
    case "DELETE_SUBJECT":
      if (value === null) return "skipped";
      return subject !== null && isInt32(value["version"])
        ? { type, subject, version: value["version"] }
        : "unreadable";
    case "CLEAR_SUBJECT":
      return value === null ? "skipped" : { type, subject };
    case "NOOP":
      return value !== null && isInt32(value["highestId"]) ? { type: "HIGHEST_ID", id: value["highestId"] } : "skipped";
    default:
      return "skipped";
  }
}

const KNOWN_FIELDS: ReadonlySet<string> = new Set(
  "subject version id schemaType references metadata ruleSet schema deleted".split(" "),
);

function readSchemaValue(subject: string, version: number, value: JsonObject): SchemaValue | null {
  const { id, schema: text, schemaType, metadata, ruleSet } = value;
  const references = readReferences(value["references"]);
  if (!isInt32(id) || typeof text !== "string" || references === null) return null;
  const content = {
    type: typeof schemaType === "string" ? schemaType : "AVRO",
    text,
    references,
    metadata: isObject(metadata) ? metadata : undefined,
    ruleSet: isObject(ruleSet) ? ruleSet : undefined,
  };
  const others = Object.keys(value).filter((name) => !KNOWN_FIELDS.has(name));
  const unknown = others.length === 0 ? undefined : Object.fromEntries(others.map((name) => [name, value[name]]));
  return { subject, version, id, content, deleted: value["deleted"] === true, unknown };
}

/** The GUID that another registry stored with the schema. Record headers may carry it. */
export function statedGuid({ unknown }: SchemaValue): string | null {
  const { guid, md5 } = unknown ?? {};
  if (typeof guid === "string") return guid.toLowerCase();
  const bytes = typeof md5 === "string" ? Buffer.from(md5, "base64") : null;
  return bytes?.length === 16 ? asGuid(bytes) : null;
}
