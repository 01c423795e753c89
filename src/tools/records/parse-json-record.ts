/** Reads a line as `kontiki consume --json` writes it. Pure. */
import { asBuffer } from "../../protocol/records/batch.js";
import { UserError } from "../../client/cluster/errors.js";
import type { RecordToWrite } from "../../client/producer/write-record.js";

/** `topic` and `offset` say where the record came from. */
const FIELDS: readonly string[] = ["topic", "partition", "offset", "timestamp", "key", "value", "headers"];
/** What `consume --json` adds to a record with a schema, and to an uncommitted one. */
const ADDED_FIELDS: readonly string[] = ["schemas", "decoded", "transaction"];
const EXAMPLE = 'such as {"key": "paris", "value": "3 books"}';
const SHOWN_CHARACTERS = 40;

export type Fields = { readonly [name: string]: unknown };

/** An invalid input line. The message is appended to a prefix such as "line 7 ". */
export class BadLine extends UserError {}

/** @returns null for a blank line. @throws BadLine */
export function recordOfJson(line: Uint8Array): RecordToWrite | null {
  const fields = fieldsOf(line);
  return fields && recordOf(fields);
}

/** @returns null for a blank line. @throws BadLine */
export function fieldsOf(line: Uint8Array): Fields | null {
  const text = asBuffer(line).toString();
  if (text.includes("\ufffd") && !Buffer.from(text).equals(line))
    throw new BadLine("is not valid UTF-8: save the input as UTF-8");
  if (text.trim() === "") return null;
  const fields = objectOf(text);
  if (fields === null) throw new BadLine(`is not a JSON object: each line must be a complete object, ${EXAMPLE}`);
  return fields;
}

/** @throws BadLine */
export function transactionOf({ transaction }: Fields): "aborted" | "pending" | undefined {
  if (transaction == null || transaction === "aborted" || transaction === "pending") return transaction ?? undefined;
  throw new BadLine('has a "transaction" that is neither "aborted" nor "pending"');
}

/** @throws BadLine */
export function recordOf(fields: Fields): RecordToWrite {
  const other = Object.keys(fields).find((name) => !FIELDS.includes(name) && !ADDED_FIELDS.includes(name));
  if (other !== undefined || fields["value"] === undefined)
    throw new BadLine(
      `${other === undefined ? 'has no "value"' : `has the unknown field ${JSON.stringify(other.slice(0, SHOWN_CHARACTERS))}`}: a record must have "value", and may have "key", "headers", "partition" and "timestamp"; to store each line as a value, omit --input-format`,
    );
  return {
    key: bytesOf("a key", fields["key"]),
    value: bytesOf("a value", fields["value"]),
    headers: headersOf(fields["headers"] ?? []),
    partition: numberOf("partition", fields["partition"], 0),
    timestamp: numberOf("timestamp", fields["timestamp"], -1),
  };
}

/** Whether a line has all the fields that `consume --json` writes. */
export function isJsonRecord(line: Uint8Array): boolean {
  const fields = objectOf(asBuffer(line).toString());
  return fields !== null && FIELDS.every((name) => name in fields);
}

export function objectOf(text: string): Fields | null {
  try {
    const parsed: unknown = JSON.parse(text);
    return isObject(parsed) ? parsed : null;
  } catch {
    return null;
  }
}

export const isObject = (given: unknown): given is Fields =>
  typeof given === "object" && given !== null && !Array.isArray(given);

/** Returns the bytes of a saved key or value, or null if the field is null or has another form. */
export function savedBytes(given: unknown): Uint8Array | null {
  if (typeof given === "string") return Buffer.from(given);
  return isObject(given) && typeof given["base64"] === "string" ? Buffer.from(given["base64"], "base64") : null;
}

function bytesOf(what: string, given: unknown): Uint8Array | null {
  if (given === null || given === undefined) return null;
  if (typeof given === "string") return Buffer.from(wellFormed(what, given));
  const base64 = isObject(given) && Object.keys(given).length === 1 ? given["base64"] : undefined;
  if (typeof base64 !== "string")
    throw new BadLine(`has ${what} that is not a string, null or {"base64": "…"}: encode nested JSON as a string`);
  const bytes = Buffer.from(base64, "base64");
  // Node.js ignores invalid base64 characters, which would silently change the stored bytes.
  if (bytes.toString("base64") !== base64.padEnd(Math.ceil(base64.length / 4) * 4, "="))
    throw new BadLine(`has ${what} that is not valid base64`);
  return bytes;
}

function wellFormed(what: string, text: string): string {
  if (/\p{Surrogate}/u.test(text))
    throw new BadLine(`has ${what} with half of a surrogate pair, which UTF-8 cannot encode`);
  return text;
}

/** @throws BadLine */
export function headersOf(given: unknown): NonNullable<RecordToWrite["headers"]> {
  const wrong = () => new BadLine('has "headers" that are not a list such as [{"key": "trace", "value": "7f"}]');
  if (!Array.isArray(given)) throw wrong();
  return given.map((header: unknown) => {
    if (!isObject(header) || typeof header["key"] !== "string") throw wrong();
    if (Object.keys(header).some((name) => name !== "key" && name !== "value")) throw wrong();
    return { key: wellFormed("a header", header["key"]), value: bytesOf("a header's value", header["value"]) };
  });
}

function numberOf(name: string, given: unknown, min: number): number | undefined {
  if (given === null || given === undefined) return undefined;
  if (typeof given === "number" && Number.isSafeInteger(given + 1) && given >= min) return given;
  throw new BadLine(`has a "${name}" that is not a whole number from ${min} to ${Number.MAX_SAFE_INTEGER - 1}`);
}
