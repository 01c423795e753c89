/** The content that a schema id identifies: text, references, metadata and rules. */
import { createHash, type Hash } from "node:crypto";
import { SCHEMA_TYPES, type SchemaType } from "../../../protocol/schemas/schema-format-interface.js";
import { HIGHEST_NUMBER } from "../limits.js";

export type JsonObject = { readonly [name: string]: unknown };

export interface Reference {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface Content {
  /** May be an unsupported type, stored by another registry's plug-in. */
  readonly type: string;
  readonly text: string;
  readonly references: readonly Reference[];
  /** Metadata and rules are stored and returned, but never executed. */
  readonly metadata: JsonObject | undefined;
  readonly ruleSet: JsonObject | undefined;
}

const METADATA_DEPTH = 32;

/** The content's MD5 as a UUID. It equals Confluent's GUID if there are no metadata and rules. */
export function guidOf(content: Content): string {
  const hash = hashText(content);
  const [data, rules] = [canonical(content.metadata), canonical(content.ruleSet)];
  if (data !== "" || rules !== "") hash.update(`\u0001${data}\u0001${rules}`);
  return asGuid(hash.digest());
}

/** Starts a GUID's hash with the text and the references. */
export function hashText({ text, references }: Content): Hash {
  const hash = createHash("md5").update(text);
  for (const { name, subject, version } of references) {
    const number = Buffer.alloc(4);
    number.writeInt32BE(version);
    hash.update(name).update(subject).update(number);
  }
  return hash;
}

export function asGuid(md5: Buffer): string {
  // Joining gives one flat string, where a template would keep its nine pieces.
  const hex = md5.toString("hex");
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join("-");
}

/** Comparing GUIDs is not enough, because MD5 collisions can be constructed. */
export function isSameContent(a: Content, b: Content): boolean {
  return (
    a.type === b.type &&
    a.text === b.text &&
    JSON.stringify(a.references) === JSON.stringify(b.references) &&
    canonical(a.metadata) === canonical(b.metadata) &&
    canonical(a.ruleSet) === canonical(b.ruleSet)
  );
}

export function sortedReferences(references: readonly Reference[]): readonly Reference[] {
  return references.toSorted((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
}

/**
 * A canonical form for comparison. Clients differ in key order, and in whether they omit null, false or empty values.
 */
export function canonical(value: unknown): string {
  if (value === undefined || value === null || value === false) return "";
  if (typeof value !== "object") return JSON.stringify(value);
  if (Array.isArray(value)) return value.length === 0 ? "" : `[${value.map(canonical).join()}]`;
  const members = Object.entries(value).flatMap(([name, member]) => {
    const text = canonical(member);
    return text === "" ? [] : [`${JSON.stringify(name)}:${text}`];
  });
  return members.length === 0 ? "" : `{${members.sort().join()}}`;
}

/** Whether the value is shallow enough for recursive functions such as JSON.stringify. */
export function isShallow(value: unknown, depth = METADATA_DEPTH): boolean {
  if (typeof value !== "object" || value === null) return true;
  return depth > 0 && Object.values(value).every((member) => isShallow(member, depth - 1));
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function isInt32(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && Math.abs(value) <= HIGHEST_NUMBER;
}

export function isSchemaType(type: unknown): type is SchemaType {
  return SCHEMA_TYPES.some((known) => known === type);
}

/** @returns null unless the text is a JSON object */
export function parseObject(text: string): JsonObject | null {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}

const NO_REFERENCES: readonly Reference[] = [];

/** @returns null if the list is present but malformed */
export function readReferences(list: unknown): readonly Reference[] | null {
  if (list === undefined || list === null) return NO_REFERENCES;
  if (!Array.isArray(list)) return null;
  const references: Reference[] = [];
  for (const item of list) {
    if (!isObject(item)) return null;
    const { name, subject, version } = item;
    if (typeof name !== "string" || typeof subject !== "string" || !isInt32(version)) return null;
    references.push({ name, subject, version });
  }
  return references;
}
