/**
 * The well-known types that have a special JSON form. Each form converts to and from the message's ordinary JSON. A
 * value that the special form cannot represent, such as a timestamp after the year 9999, keeps the ordinary form.
 *
 * @see https://protobuf.dev/programming-guides/json/
 */

import { isJsonArray, isJsonObject, JsonNumber, type Json, type JsonObject } from "../parse-json.js";
import { defaultJsonName, type Message } from "./model.js";

export interface SpecialForm {
  /** The expected field numbers and names, because a schema may declare a different message with the same name. */
  readonly shape: string;
  /** Undefined if the value has no special form. */
  show(plain: JsonObject): Json | undefined;
  /** Undefined if this is not the special form. */
  read(json: Json): JsonObject | undefined;
}

export const SECONDS = {
  firstTimestamp: -62_135_596_800,
  lastTimestamp: 253_402_300_799,
  longestDuration: 315_576_000_000,
};
const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/;
const ZERO = new JsonNumber("0");

const timestamp: SpecialForm = {
  shape: "1 seconds,2 nanos",
  show(plain) {
    const { seconds, nanos } = timeOf(plain);
    if (!(seconds >= SECONDS.firstTimestamp && seconds <= SECONDS.lastTimestamp && nanos >= 0 && nanos < 1e9)) return;
    return `${isoSeconds(seconds * 1000)}${fraction(nanos)}Z`;
  },
  read(json) {
    const [, local, digits = "", zone] = (typeof json === "string" && TIMESTAMP.exec(json)) || [];
    const ms = Date.parse(`${local}${zone}`);
    // `Date.parse` rolls 30 February over into March, so check that the value round-trips.
    if (Number.isNaN(ms) || isoSeconds(Date.parse(`${local}Z`)) !== local) return;
    return time(`${ms / 1000}`, digits.padEnd(9, "0"));
  },
};

const duration: SpecialForm = {
  shape: "1 seconds,2 nanos",
  show(plain) {
    const { seconds, nanos } = timeOf(plain);
    if (!(Math.abs(seconds) <= SECONDS.longestDuration && Math.abs(nanos) < 1e9 && seconds * nanos >= 0)) return;
    return `${seconds < 0 || nanos < 0 ? "-" : ""}${Math.abs(seconds)}${fraction(Math.abs(nanos))}s`;
  },
  read(json) {
    const [, sign, seconds, digits = ""] =
      (typeof json === "string" && /^(-?)(\d+)(?:\.(\d{1,9}))?s$/.exec(json)) || [];
    return seconds === undefined ? undefined : time(`${sign}${seconds}`, `${sign}${digits.padEnd(9, "0")}`);
  },
};

const fieldMask: SpecialForm = {
  shape: "1 paths",
  show(plain) {
    const paths = plain.get("paths") ?? [];
    if (!isJsonArray(paths)) return;
    const names = paths.map((path) => (typeof path === "string" ? defaultJsonName(path) : ""));
    if (names.every((name, index) => /^[^,]+$/.test(name) && snakeCase(name) === paths[index])) return names.join();
  },
  read: (json) =>
    typeof json === "string" ? only("paths", json.split(",").filter(Boolean).map(snakeCase)) : undefined,
};

const value: SpecialForm = {
  shape: "1 null_value,2 number_value,3 string_value,4 bool_value,5 struct_value,6 list_value",
  show: (plain) => [...plain.values()][0] ?? null,
  read(json) {
    if (json === null) return only("nullValue", json);
    if (typeof json !== "object") return only(typeof json === "string" ? "stringValue" : "boolValue", json);
    return only(isJsonArray(json) ? "listValue" : isJsonObject(json) ? "structValue" : "numberValue", json);
  },
};

const FORMS: ReadonlyMap<string, SpecialForm> = new Map(
  Object.entries({
    Timestamp: timestamp,
    Duration: duration,
    FieldMask: fieldMask,
    Value: value,
    Struct: wrapper("fields", new Map()),
    ListValue: wrapper("values", []),
    DoubleValue: wrapper("value", ZERO),
    FloatValue: wrapper("value", ZERO),
    Int32Value: wrapper("value", ZERO),
    UInt32Value: wrapper("value", ZERO),
    Int64Value: wrapper("value", "0"),
    UInt64Value: wrapper("value", "0"),
    BoolValue: wrapper("value", false),
    StringValue: wrapper("value", ""),
    BytesValue: wrapper("value", ""),
  }).map(([name, form]) => [`google.protobuf.${name}`, form]),
);

export function specialFormOf(type: Message): SpecialForm | undefined {
  const form = FORMS.get(type.fullName);
  return form !== undefined && shapeOf(type) === form.shape ? form : undefined;
}

export function isAny(type: Message): boolean {
  return type.fullName === "google.protobuf.Any" && shapeOf(type) === "1 type_url,2 value";
}

export function shapeOf({ fields }: Message): string {
  return fields.map(({ number, name }) => `${number} ${name}`).join();
}

/** A message that is shown as its only field. */
function wrapper(name: string, zero: Json): SpecialForm {
  return { shape: `1 ${name}`, show: (plain) => plain.get(name) ?? zero, read: (json) => only(name, json) };
}

function only(name: string, json: Json): JsonObject {
  return new Map([[name, json]]);
}

function time(seconds: string, nanos: string): JsonObject {
  return new Map(Object.entries({ seconds, nanos }));
}

function timeOf(plain: JsonObject): { seconds: number; nanos: number } {
  const numberOf = (json: Json = ZERO) => (json instanceof JsonNumber ? json.value : Number(json));
  return { seconds: numberOf(plain.get("seconds")), nanos: numberOf(plain.get("nanos")) };
}

function isoSeconds(ms: number): string {
  return new Date(ms).toISOString().slice(0, 19);
}

/** Formats fractional seconds with 0, 3, 6 or 9 digits. */
function fraction(nanos: number): string {
  return nanos === 0 ? "" : `.${`${nanos}`.padStart(9, "0").replace(/(000)+$/, "")}`;
}

function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
