/** The lines of `kontiki consume --format`, with the tokens of kcat's -f. Pure. */
import { UsageError } from "../../client/cluster/errors.js";
import type { Decoded, DecodedRecord } from "../schemas/record-decoder.js";
import type { Consumed } from "./fetch-records.js";

export interface Printed extends Consumed {
  /** Omitted if schema decoding is not used. */
  readonly decoded?: DecodedRecord | undefined;
}

/** Returns the JSON of a decoded key or value, or else its raw bytes. */
export const jsonOrBytes = (read: Decoded | undefined, bytes: Uint8Array | null): Uint8Array | null =>
  read?.kind === "decoded" ? Buffer.from(read.json) : bytes;

/** Renders one token. Byte arrays are the record's data, and strings are text that the command generates. */
type Field = (record: Printed, absent: string | undefined) => readonly (Uint8Array | string)[];

const FIELDS: { readonly [letter: string]: Field } = {
  t: ({ topic }) => [topic],
  p: ({ partition }) => [String(partition)],
  o: ({ offset }) => [String(offset)],
  T: ({ timestamp }) => [String(timestamp)],
  k: ({ key }, absent) => [key ?? absent ?? ""],
  s: ({ value }, absent) => [value ?? absent ?? ""],
  J: ({ key, decoded }, absent) => [jsonOrBytes(decoded?.key, key) ?? absent ?? ""],
  j: ({ value, decoded }, absent) => [jsonOrBytes(decoded?.value, value) ?? absent ?? ""],
  K: ({ key }) => [String(key?.length ?? -1)],
  S: ({ value }) => [String(value?.length ?? -1)],
  h: ({ headers }, absent) =>
    headers.flatMap(({ key, value }, i) => [i > 0 ? "," : "", Buffer.from(key), "=", value ?? absent ?? "NULL"]),
  "%": () => ["%"],
};
export const TOKENS =
  "%t topic, %p partition, %o offset, %T timestamp, %k key, %s value, %h headers, %K and %S key and value size in bytes, %J and %j key and value decoded with their schemas";

const PART = /%(.?)|\\x([0-9a-fA-F]{2})|\\([nrt0\\])|[^%\\]+|\\/gsu;
const ESCAPES: { readonly [letter: string]: string } = { n: "\n", r: "\r", t: "\t", 0: "\0", "\\": "\\" };

/** A sequence of tokens and literal bytes. */
export type LineFormat = readonly (Field | Uint8Array)[];

/** @throws UsageError */
export function lineFormat(text: string): LineFormat {
  const parts = Array.from(text.matchAll(PART), ([part, token, code, escape]) => {
    if (code !== undefined) return Buffer.from(code, "hex");
    if (token === undefined) return Buffer.from(ESCAPES[escape ?? ""] ?? part);
    const field = FIELDS[token];
    if (field === undefined)
      throw new UsageError(`${part} is not a format token: use ${TOKENS}, and %% for a percent sign`);
    return field;
  });
  if (parts.some((part) => typeof part === "function")) return parts;
  throw new UsageError(
    /^json$/i.test(text) ? "for JSON, use --json" : `must contain a format token, as in '%k %s\\n': ${TOKENS}`,
  );
}

/** Whether the format prints the schema-decoded key (%J) and value (%j). */
export function decodedIn(format: LineFormat): { readonly key: boolean; readonly value: boolean } {
  return { key: format.some((part) => part === FIELDS["J"]), value: format.some((part) => part === FIELDS["j"]) };
}

/**
 * @param absent printed for null; defaults to NULL in headers, and to nothing elsewhere
 * @param shown transforms the record's bytes, but not the format's literal text
 */
export function formatLine(
  format: LineFormat,
  record: Printed,
  absent: string | undefined,
  shown: (bytes: Uint8Array) => Uint8Array,
): Uint8Array {
  const bytesOf = (piece: Uint8Array | string) => (typeof piece === "string" ? Buffer.from(piece) : shown(piece));
  return Buffer.concat(
    format.flatMap((part) => (typeof part === "function" ? part(record, absent).map(bytesOf) : part)),
  );
}
