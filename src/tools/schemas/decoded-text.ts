/** Records that were read through their schemas, as commands print them. Pure. */
import type { RecordPart } from "../../protocol/schemas/framing.js";
import type { Decoded, DecodedRecord } from "./record-decoder.js";

const PARTS = ["key", "value"] as const;
const NOTES_MAX = 10;

/** What `--json` says of the schema of a key and of a value; null if neither names one. */
export function schemasOf(record: DecodedRecord): object | null {
  const entries = PARTS.flatMap((part): (readonly [string, object])[] => {
    const read = record[part];
    if (read.kind === "plain") return [];
    return [[part, read.kind === "decoded" ? { id: read.id, type: read.type } : { id: read.id, error: read.reason }]];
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

/** Adds a field to the JSON of an object that is not empty. @param json null: none is added */
export function withField(object: string, name: string, json: string | null): string {
  return json === null ? object : `${object.slice(0, -1)},"${name}":${json}}`;
}

/** Says why records stay as they are: once for each cause and schema, and only a few times in all. */
export class UnreadNotes {
  readonly #noted = new Set<string>();

  constructor(private readonly note: (text: string) => void) {}

  /** @param where the record, such as `orders-0 at offset 7` */
  add(part: RecordPart, read: Decoded, where: () => string): void {
    if (read.kind !== "unread" || this.#noted.size >= NOTES_MAX) return;
    const isOfSchema = read.cause === "invalid-record" || read.cause === "invalid-schema";
    const kind = `${part} ${read.cause} ${isOfSchema ? read.id : ""}`;
    if (this.#noted.has(kind)) return;
    this.#noted.add(kind);
    this.note(`the ${part} of ${where()} is not decoded, nor are others like it: ${read.reason}`);
  }
}
