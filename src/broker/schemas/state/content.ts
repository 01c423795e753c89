/** What an id belongs to: a schema's text with its references, metadata and rules. */
import { createHash, type Hash } from "node:crypto";
import { SCHEMA_TYPES, type SchemaType } from "../../../protocol/schemas/format.js";
import { HIGHEST_NUMBER } from "../limits.js";

export type JsonObject = { readonly [name: string]: unknown };

export interface Reference {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface Content {
  /** A plug-in of another registry may have stored a type that is none of ours. */
  readonly type: string;
  readonly text: string;
  readonly references: readonly Reference[];
  /** These two are stored and given back, and never run. */
  readonly metadata: JsonObject | undefined;
  readonly ruleSet: JsonObject | undefined;
}

const METADATA_DEPTH = 32;

/** The content's MD5 as a UUID. Without metadata and rules it is the one that Confluent's registry gives. */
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

/** Equal GUIDs do not prove this, since collisions of MD5 can be made. */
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

/** A text to compare by. Clients differ in the order of keys, and in whether they send what is null, false or empty. */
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

/** Whether recursive functions, such as JSON.stringify, are safe with it. */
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

/** @returns null unless it is a list of references, or absent */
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
