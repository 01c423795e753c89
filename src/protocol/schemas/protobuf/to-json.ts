/** Converts a message to proto3's JSON mapping. @see https://protobuf.dev/programming-guides/json/ */

import { hasReplacedBytes, NOT_UTF8 } from "../lossless-conversions.js";
import { type DecodeOptions, SchemaError } from "../schema-format-interface.js";
import { isJsonObject, JsonNumber, type Json } from "../parse-json.js";
import { messageOfUrl } from "./load-with-imports.js";
import { mapOf, type Field, type Message } from "./model.js";
import type { Symbols } from "./symbols.js";
import { floatText, hasPresence, MessageValue, readMessage, type Scalar, type Value } from "./message-value.js";
import { isAny, specialFormOf } from "./well-known-json.js";
import { flawOf, isConfluentDecimal, misleadingDecimal } from "./well-known-type-validation.js";
import { bufferOf, utf8 } from "./wire.js";

/** Limits the total length of the names in one record's JSON, because two bytes can expand to a long name. */
const MAX_NAME_CHARACTERS = 64 * 1024 * 1024;
/** Limits the omitted fields of one record, because two bytes can expand to a message with many default values. */
const MAX_DEFAULTS = 500_000;

export function toJson(root: MessageValue, symbols: Symbols, options: DecodeOptions = {}): Json {
  const { warn, onIncomplete, withDefaults } = options;
  let defaults = 0;
  let nameCharacters = 0;
  return show(root, 1);

  function show(message: MessageValue, depth: number): Json {
    check(message);
    const any = isAny(message.type) ? showAny(message, depth) : undefined;
    if (any !== undefined) return any;
    const plain = new Map<string, Json>();
    for (const { field, values } of message.entries())
      plain.set(counted(keyOf(field, message.type)), showField(field, values, depth));
    const misleading = isConfluentDecimal(message.type) ? misleadingDecimal(plain) : undefined;
    if (misleading !== undefined) plain.set("value", misleading.value);
    if (message.type.fullName === "google.protobuf.Value" && typeof plain.get("numberValue") === "string")
      onIncomplete?.("google.protobuf.Value: a number that is not finite is shown as a string");
    const special = specialFormOf(message.type)?.show(plain);
    if (special !== undefined) return special;
    for (const field of withDefaults ? message.type.fields : []) {
      const [key, isList] = [keyOf(field, message.type), field.label === "repeated"];
      if (plain.has(key)) continue;
      if (++defaults > MAX_DEFAULTS) throw new SchemaError("its JSON is too large");
      if (isList || (field.message === null && field.oneof === null && !hasPresence(field)))
        plain.set(counted(key), showField(field, isList ? [] : [message.get(field)], depth));
    }
    return plain;
  }

  function check(message: MessageValue): void {
    if (message.dropped !== undefined) onIncomplete?.(`${message.type.fullName}: ${message.dropped}`);
    const flaw = flawOf(message);
    if (flaw !== undefined) warn?.(`${message.type.fullName}: ${flaw}`);
  }

  function showField(field: Field, values: readonly Value[], depth: number): Json {
    const map = mapOf(field);
    if (map === null) {
      const items = values.map((value) => showValue(field, value, depth));
      return field.label === "repeated" ? items : (items[0] ?? null);
    }
    const object = new Map<string, Json>();
    for (const entry of values.filter((value) => value instanceof MessageValue)) {
      check(entry);
      const key = showValue(map.key, entry.get(map.key), depth);
      object.set(
        key instanceof JsonNumber ? key.text : String(key),
        showValue(map.value, entry.get(map.value), depth + 1),
      );
    }
    return object;
  }

  function showValue(field: Field, value: Value, depth: number): Json {
    if (value instanceof MessageValue) return show(value, depth + 1);
    if (field.enum?.fullName === "google.protobuf.NullValue") return null;
    if (field.type === "string" && typeof value === "object") {
      const text = utf8(value);
      if (hasReplacedBytes(text, value)) onIncomplete?.(`${field.fullName}: ${NOT_UTF8}`);
      return text;
    }
    const name = field.enum?.names.get(Number(value));
    return name === undefined ? showScalar(field, value) : counted(name);
  }

  /** Returns undefined if the embedded type is unknown. The Any is then shown with its raw bytes. */
  function showAny(any: MessageValue, depth: number): Json | undefined {
    const [url, bytes] = any.type.fields.map((field) => any.get(field));
    if (!ArrayBuffer.isView(url) || !ArrayBuffer.isView(bytes)) return undefined;
    const type = messageOfUrl(utf8(url), symbols);
    if (type === null) return undefined;
    const inner = show(readMessage(type, bytes, symbols.extensionOf, depth + 1), depth + 1);
    const isSpecial = isAny(type) || specialFormOf(type) !== undefined;
    return new Map<string, Json>([
      ["@type", utf8(url)],
      ...(!isSpecial && isJsonObject(inner) ? inner : [["value", inner] as const]),
    ]);
  }

  function counted(name: string): string {
    nameCharacters += name.length;
    if (nameCharacters > MAX_NAME_CHARACTERS) throw new SchemaError("its JSON is too large");
    return name;
  }
}

/** In proto2, two fields may have the same JSON name. The later field then uses its declared name. */
function keyOf(field: Field, owner: Message): string {
  if (field.extendee !== "") return `[${field.fullName}]`;
  return owner.fieldsByKey.get(field.jsonName) === field ? field.jsonName : field.name;
}

function showScalar({ type }: Field, value: Scalar): Json {
  if (typeof value === "object") return bufferOf(value).toString("base64");
  if (typeof value === "number") return Number.isFinite(value) ? new JsonNumber(floatText(type, value)) : `${value}`;
  if (type === "bool") return value !== 0n;
  return type?.endsWith("64") === true ? `${value}` : new JsonNumber(`${value}`);
}
