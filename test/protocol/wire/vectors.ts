/**
 * Converts Kafka's test vectors (JSON from its converter) to decoder output or encoder input, using the message
 * declaration.
 */
import { expect } from "vitest";
import type { AnyField, Fields } from "../../../src/protocol/wire/field-declaration-dsl.js";
import type { Message } from "../../../src/protocol/wire/message.js";
import { uuid } from "../../../src/platform/base/branded-id-types.js";
import { APIS } from "../../../src/protocol/wire/supported-apis.js";
import { goldenJson, goldenLines } from "../../golden.js";

export type Json = { readonly [name: string]: unknown };
export type AnyMessage = Message<unknown, unknown>;

/** Erases a message's type, so that tests can pass values that they built from its declaration. */
export function anyMessage(message: Message<unknown, never>): AnyMessage {
  return message as AnyMessage;
}

/** The value that a decoder must return for `json`, with defaults for omitted fields. */
export function decoded(fields: Fields, json: Json): { [name: string]: unknown } {
  return convertStruct(fields, json, true);
}

/** The encoder input for `json`. Omitted fields stay omitted. */
export function input(fields: Fields, json: Json): { [name: string]: unknown } {
  return convertStruct(fields, json, false);
}

function convertStruct(fields: Fields, json: Json, fill: boolean): { [name: string]: unknown } {
  for (const name of Object.keys(json))
    expect(Object.keys(fields), "every member of the JSON is declared").toContain(name);
  const value: { [name: string]: unknown } = {};
  for (const [name, field] of Object.entries(fields)) {
    if (name in json) value[name] = convert(field, json[name], fill);
    else if (fill) value[name] = field.fallback;
  }
  return value;
}

function convert(field: AnyField, json: unknown, fill: boolean): unknown {
  if (json === null) return null;
  switch (field.kind.is) {
    case "int64":
      return BigInt(json as number | string);
    case "uuid":
      return uuid(json as string);
    case "bytes":
    case "records":
      return Buffer.from(json as string, "base64");
    case "array": {
      const { of } = field.kind;
      return (json as readonly unknown[]).map((one) => convert(of, one, fill));
    }
    case "struct":
      return convertStruct(field.kind.fields, json as Json, fill);
    default:
      return json; // numbers, booleans and strings need no conversion
  }
}

/** Normalizes byte arrays, because assertions treat a Buffer and a Uint8Array with the same bytes as different. */
export function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return { bytes: Buffer.from(value).toString("hex") };
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value === "object" && value !== null)
    return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, plain(one)]));
  return value;
}

export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex");
}

/** The lines of hostile.ndjson, except requests in a version that Kafka has added and Kontiki does not support. */
export function hostileRequests<Line extends { readonly hex: string }>(): readonly Line[] {
  const { apis } = goldenJson<{ readonly apis: readonly { readonly api: number; readonly max?: number }[] }>(
    "headers.json",
  );
  return goldenLines<Line>("hostile.ndjson").filter((line) => {
    const frame = Buffer.from(line.hex, "hex");
    if (frame.length < 8) return true;
    const [key, version] = [frame.readInt16BE(4), frame.readInt16BE(6)];
    const ours = APIS.find((api) => api.request.key === key)?.request.versions[1] ?? Infinity;
    return version <= ours || version > (apis.find((one) => one.api === key)?.max ?? -1);
  });
}
