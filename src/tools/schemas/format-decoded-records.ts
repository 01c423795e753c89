/** Formats schema-decoded records and their warnings for command output. */
import type { RecordPart } from "../../protocol/schemas/schema-id-framing.js";
import type { Decoded, DecodedRecord } from "./record-decoder.js";

const PARTS = ["key", "value"] as const;
const NOTES_MAX = 10;

/** Builds the `schemas` field of --json, or returns null if neither key nor value has a schema id. */
export function schemasOf(record: DecodedRecord): object | null {
  const entries = PARTS.flatMap((part): (readonly [string, object])[] => {
    const read = record[part];
    if (read.kind === "plain") return [];
    if (read.kind === "unread") return [[part, { id: read.id, error: read.reason }]];
    const { id, type, message, incomplete, warnings } = read;
    return [[part, { id, type, message, incomplete, warnings }]];
  });
  return entries.length === 0 ? null : Object.fromEntries(entries);
}

/** The JSON of an object with the key and the value that were decoded; null if neither was. */
export function decodedJson(record: DecodedRecord): string | null {
  const fields = PARTS.flatMap((part) => {
    const read = record[part];
    return read.kind === "decoded" ? `"${part}":${read.json}` : [];
  });
  return fields.length === 0 ? null : `{${fields.join(",")}}`;
}

/** Adds a field to the JSON text of a non-empty object. @param json null adds no field */
export function withField(object: string, name: string, json: string | null): string {
  return json === null ? object : `${object.slice(0, -1)},"${name}":${json}}`;
}

/** Prints each kind of note once, and says so when there are too many kinds. */
export class DistinctNotes {
  readonly #noted = new Set<string>();

  constructor(private readonly note: (text: string) => void) {}

  add(kind: string, text: () => string): void {
    if (this.#noted.size > NOTES_MAX || this.#noted.has(kind)) return;
    this.note(this.#noted.add(kind).size > NOTES_MAX ? "further warnings about schemas are not shown" : text());
  }
}

/** Warnings that differ only in their values are of one kind. */
export const kindOfWarning = (text: string): string => text.replace(/"[^"]*"|-?\b\d[\w.+-]*/g, "");

/** Reports why records cannot be decoded, and what their JSON omits, once for each cause and schema. */
export class UnreadNotes {
  readonly #unread: DistinctNotes;
  readonly #warnings: DistinctNotes;

  constructor(note: (text: string) => void) {
    this.#unread = new DistinctNotes(note);
    this.#warnings = new DistinctNotes(note);
  }

  /** @param where the record, such as `orders-0 at offset 7` */
  add(part: RecordPart, read: Decoded, where: () => string): void {
    if (read.kind === "decoded") {
      for (const text of [read.incomplete, ...(read.warnings ?? [])])
        if (text !== undefined) this.#warnings.add(kindOfWarning(text), () => `the ${part} of ${where()}: ${text}`);
    } else if (read.kind === "unread") {
      const isOfSchema = read.cause === "invalid-record" || read.cause === "invalid-schema";
      const kind = `${part} ${read.cause} ${isOfSchema ? read.id : ""}`;
      this.#unread.add(kind, () => `the ${part} of ${where()} is not decoded, nor are others like it: ${read.reason}`);
    }
  }
}
