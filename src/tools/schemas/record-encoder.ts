/** `kontiki produce --schema`: encodes JSON keys and values with a registered schema. */
import { UserError } from "../../client/cluster/errors.js";
import type { RecordToWrite } from "../../client/producer/write-record.js";
import { unlessMissing } from "../../client/schemas/errors.js";
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import type { SchemaRule } from "../../client/schemas/responses.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { SCHEMA_LIMITS, SchemaError } from "../../protocol/schemas/schema-format-interface.js";
import { formatOf } from "../../protocol/schemas/schema-format-lookup.js";
import { type RecordPart, SCHEMA_ID_HEADERS, writeFramed } from "../../protocol/schemas/schema-id-framing.js";
import { isJsonObject, type Json, type JsonObject, parseJson, printJson } from "../../protocol/schemas/parse-json.js";
import { JSON_SCHEMA } from "../../protocol/schemas/json/json-schema.js";
import { validatorOf } from "../../protocol/schemas/json/validate-value.js";
import { commandOn } from "../common/suggested-commands.js";
import { BadLine } from "../records/parse-json-record.js";
import type { RecordEncoder } from "../records/line-records.js";
import { DistinctNotes, kindOfWarning } from "./format-decoded-records.js";
import { existingVersion, similarSubject } from "./subjects.js";

const PARTS = ["key", "value"] as const;
/** A record's JSON is nested two levels deep: in the line's object, and in `decoded`. */
const LINE_DEPTH = SCHEMA_LIMITS.depth + 2;

export interface SchemaChoice {
  readonly subject: string;
  /** The schema version, or null for the latest. */
  readonly version: number | null;
  /** The Protobuf message type. Defaults to the schema's first message. */
  readonly message?: string | undefined;
  /** The default subject, used if the user specifies none. */
  readonly usual?: string;
  /** See `EncodeOptions`. */
  readonly rawValues?: boolean | undefined;
  /** The names of schema rules that the user allows to be skipped. */
  readonly skipRules?: readonly string[] | undefined;
  /** Accepts `decoded` of a saved record even if it lacks some of the record's data. */
  readonly allowIncomplete?: boolean | undefined;
  /** Called once for each kind of warning. */
  readonly warn?: ((text: string) => void) | undefined;
}

export interface PartEncoder {
  /** Describes the schema version in messages. */
  readonly name: string;
  /** @returns the bytes with the schema's id. @throws SchemaError */
  encode(json: string): Uint8Array;
  /** Says why a saved record must not be encoded again. @param saved its entry in `schemas` of `consume --json` */
  objectionTo?(saved: JsonObject): string | undefined;
}

/** @throws UserError */
export async function partEncoder(registry: RegistryClient, choice: SchemaChoice): Promise<PartEncoder> {
  const { subject, version, message, usual = "SUBJECT" } = choice;
  if ((await unlessMissing(registry.versions(subject))) === null) {
    if (subject !== usual && /\.(avsc|proto|json)$/i.test(subject))
      throw new UserError(
        `subject ${subject} does not exist; if that is a file, add it with "${commandOn("schemas add", usual, quoted(subject))}", and specify ${usual} instead`,
      );
    const advice =
      (await similarSubject(registry, subject)) || `; "${commandOn("schemas add", subject, "FILE")}" adds it`;
    throw new UserError(`subject ${subject} does not exist${advice}`);
  }
  const schema = await existingVersion(registry, subject, version ?? "latest");
  const name = `version ${schema.version} of ${subject}`;
  if (message !== undefined && schema.type !== "PROTOBUF")
    throw new UserError(`${name} is not Protobuf, so it has no message types`);
  rejectRules(name, schema.rules ?? [], choice.skipRules ?? []);
  const notes = new DistinctNotes((text) => choice.warn?.(text));
  const warn = (text: string) => notes.add(kindOfWarning(text), () => `${name}: ${text}`);
  try {
    const format = formatOf(schema.type);
    const source = await registry.sourceOf(schema);
    const codec = format.codec(format.parse(source, "lenient"), message);
    // The JSON Schema codec accepts any JSON, so validation is separate.
    const validate = schema.type === "JSON" ? validatorOf(JSON_SCHEMA.parse(source, "lenient")) : null;
    const encode = (json: string) => {
      validate?.(parseJson(json, { uniqueKeys: true }));
      return writeFramed(schema.id, codec.encode(json, { rawValues: choice.rawValues, warn }));
    };
    const objectionTo = (saved: JsonObject) => {
      const [incomplete, savedMessage] = [saved.get("incomplete"), saved.get("message")];
      if (typeof incomplete === "string" && !choice.allowIncomplete)
        return `was not decoded completely (${incomplete}): omit the schema option to write the original bytes, or accept the loss with --allow-incomplete`;
      if (
        typeof savedMessage === "string" &&
        codec.messages?.all.has(savedMessage) &&
        savedMessage !== codec.messages.written
      )
        return `is a ${savedMessage}, but would be written as a ${codec.messages.written}: specify its message type with --message or --key-message, or remove "schemas" from the line to convert it`;
      return undefined;
    };
    return { name, encode, objectionTo };
  } catch (error) {
    throw error instanceof SchemaError ? new UserError(`cannot encode records with ${name}: ${error.message}`) : error;
  }
}

/** Without its rules a record could hold a field in clear text, or a value that the contract forbids. */
function rejectRules(schemaName: string, rules: readonly SchemaRule[], skipped: readonly string[]): void {
  const due = rules.filter(({ name, mode }) => mode !== "READ" && !skipped.includes(name));
  if (due.length === 0) return;
  const names = due.map(({ name, type }) => `${name} (${type})`).join(", ");
  const effect = due.some(({ type }) => type.startsWith("ENCRYPT")) ? "unencrypted" : "without them";
  const options = due.map(({ name }) => `--skip-rule ${quoted(name)}`).join(" ");
  throw new UserError(
    `${schemaName} has rules that Kontiki does not execute: ${names}; nothing was written. Use a serializer that executes them, or "kontiki produce" with ${options} to write the records ${effect}`,
  );
}

type PartEncoders = { readonly [part in RecordPart]: PartEncoder | null };

export function recordEncoder(encoders: PartEncoders): RecordEncoder {
  const parts = PARTS.filter((part) => encoders[part] !== null);
  // An existing schema id header would override the new schema id.
  const stale: readonly string[] = parts.map((part) => SCHEMA_ID_HEADERS[part]);
  return {
    hasValueSchema: encoders.value !== null,
    withJsonTexts: (line) => withJsonTexts(line, encoders),
    encode: ({ key, value, headers, ...rest }): RecordToWrite => ({
      ...rest,
      key: key && encoders.key ? encodePart("key", encoders.key, key) : key,
      value: value && encoders.value ? encodePart("value", encoders.value, value) : value,
      ...(headers && { headers: headers.filter((header) => !stale.includes(header.key)) }),
    }),
  };
}

/** A key that fails to encode as JSON is retried as a string, because users often omit the quotes. */
function encodePart(part: RecordPart, encoder: PartEncoder, bytes: Uint8Array): Uint8Array {
  const { text, encoding } = decodeText(bytes);
  if (encoding === "Latin-1") throw new BadLine("is not valid UTF-8: save the input as UTF-8");
  const first = attempt(encoder, text);
  const second = first instanceof SchemaError && part === "key" ? attempt(encoder, JSON.stringify(text)) : first;
  if (!(second instanceof SchemaError)) return second;
  const reason = first instanceof SchemaError ? first : second;
  throw new BadLine(`has a ${part} that does not match ${encoder.name}: ${reason.message}`);
}

function attempt(encoder: PartEncoder, json: string): Uint8Array | SchemaError {
  try {
    return encoder.encode(json);
  } catch (error) {
    if (error instanceof SchemaError) return error;
    throw error;
  }
}

/**
 * Replaces the saved bytes with the `decoded` data from `consume --json`. A key or value that is a string is treated as
 * JSON text.
 */
function withJsonTexts(line: Uint8Array, encoders: PartEncoders): Uint8Array {
  const { text, encoding } = decodeText(line);
  const json = encoding === "UTF-8" ? parsedLine(text) : null;
  if (!isJsonObject(json)) return line; // the line parser reports the error
  const fields = new Map(json);
  const decoded = json.get("decoded");
  for (const part of PARTS) {
    const encoder = encoders[part];
    if (encoder === null) continue;
    const [read, given] = [isJsonObject(decoded) ? decoded.get(part) : undefined, json.get(part)];
    if (read !== undefined) {
      checkSaved(json, part, encoder);
      fields.set(part, printJson(read));
    } else if (isBase64(given))
      throw new BadLine(
        `has a ${part} in base64 that was not decoded: omit the schema option to write the original bytes`,
      );
    else if (given != null && typeof given !== "string") fields.set(part, printJson(given));
  }
  fields.delete("decoded");
  return Buffer.from(printJson(fields));
}

const isBase64 = (json: Json | undefined) => isJsonObject(json) && json.size === 1 && json.has("base64");

/** Rejects a saved record for which encoding `decoded` would drop an edit or data. */
function checkSaved(line: JsonObject, part: RecordPart, encoder: PartEncoder): void {
  const [given, schemas] = [line.get(part), line.get("schemas")];
  // Saved bytes begin with the magic byte 0 or 1, unless a header has the schema's id.
  const isBytes =
    typeof given === "string"
      ? given.charCodeAt(0) <= 1 || printJson(line.get("headers") ?? null).includes(SCHEMA_ID_HEADERS[part])
      : isBase64(given);
  if (given !== undefined && !isBytes)
    throw new BadLine(`has both an edited "${part}" and "decoded.${part}": remove the one that should not be written`);
  const saved = isJsonObject(schemas) ? schemas.get(part) : undefined;
  const objection = isJsonObject(saved) ? encoder.objectionTo?.(saved) : undefined;
  if (objection !== undefined) throw new BadLine(`has a ${part} that ${objection}`);
}

/** Returns null if the text is not JSON. */
function parsedLine(text: string): Json {
  try {
    return parseJson(text, { maxDepth: LINE_DEPTH, uniqueKeys: true });
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
    try {
      JSON.parse(text);
    } catch {
      return null;
    }
    // JSON.parse() would accept the line, but drop a duplicate key or round a long.
    throw new BadLine(`cannot be encoded: ${error.message}`);
  }
}
