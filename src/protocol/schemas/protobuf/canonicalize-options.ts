/**
 * Canonicalizes options and defaults. Each option is encoded according to its type and then printed from those bytes,
 * so `.proto` text and descriptors give the same result.
 */

import { SchemaError } from "../schema-format-interface.js";
import { integerOf, printLiteral, word } from "./option-literals.js";
import type { Field, Literal, Message, Option, Options } from "./model.js";
import type { Symbols, Visibility } from "./symbols.js";
import {
  floatText,
  MessageValue,
  narrow,
  readMessage,
  writeMessage,
  type Entry,
  type Scalar,
  type Value,
} from "./message-value.js";

export interface OptionScope {
  readonly symbols: Symbols;
  readonly isVisible: Visibility;
  /** Where the names of extensions are looked up. */
  readonly scope: string;
  /** Called for a value that does not match its type. If it does not throw, the option is kept as written. */
  readonly reject: (reason: string) => void;
}

/**
 * Thrown if no import declares an option. Confluent's registry accepts such schemas, so the option is kept as written.
 */
class UnknownOption extends Error {}

/** @param type such as google.protobuf.FieldOptions */
export function interpretOptions(options: Options, type: Message, at: OptionScope): void {
  const parts = [options.bytes];
  const kept: Option[] = [];
  for (const option of options.list) {
    try {
      parts.push(writeMessage(messageOf(type, nested(option), at)));
    } catch (error) {
      if (error instanceof SchemaError) at.reject(`option ${option.path.join(".")}: ${error.message}`);
      else if (!(error instanceof UnknownOption)) throw error;
      kept.push(option);
    }
  }
  const visibleExtension = (extendee: Message, number: number) => {
    const field = at.symbols.extensionOf(extendee, number);
    return field !== undefined && at.symbols.get(field.fullName, at.isVisible) !== undefined ? field : undefined;
  };
  const message = readMessage(type, Buffer.concat(parts), visibleExtension);
  const known = message.entries().flatMap((entry) => optionsFor([], entry, at));
  options.list = [...known, ...kept];
  options.bytes = writeMessage(message);
}

/**
 * A message is printed in braces, or else as one option for each of its fields. protobufjs 7, which kafkajs' client
 * uses, needs the second form for features and for extensions.
 */
function optionsFor(parent: readonly string[], { field, values }: Entry, at: OptionScope): Option[] {
  const path = [...parent, optionName(field, at)];
  const inner = innerEntries({ field, values });
  if (inner.length > 0 && (path[0] === "features" || inner.some(hasExtension)))
    return inner.flatMap((entry) => optionsFor(path, entry, at));
  return values.map((value) => ({ path, value: literalOf(field, value) }));
}

/** Returns the nested fields that a dotted option name can address. */
function innerEntries({ field, values: [value] }: Entry): Entry[] {
  return field.label !== "repeated" && value instanceof MessageValue ? value.entries() : [];
}

function hasExtension(entry: Entry): boolean {
  return entry.field.extendee !== "" || innerEntries(entry).some(hasExtension);
}

/** Replaces an enum alias with the first name of its number, as `buf` does. @throws SchemaError on a type mismatch */
export function canonicalDefault(field: Field, literal: Literal): Literal {
  if (field.label === "repeated" || field.message !== null)
    throw new SchemaError("only a non-repeated scalar field can have a default");
  if (field.enum !== null && !(literal.kind === "word" && field.enum.numbers.has(literal.text)))
    throw new SchemaError(`${brief(literal)} is not a value of ${field.enum.fullName}`);
  return literalOf(field, scalarOf(field, literal));
}

/** `(a).b = 1` is `{ [a]: { b: 1 } }`. */
function nested({ path, value }: Option): Literal {
  return path.reduceRight<Literal>(
    (inner, part) => ({ kind: "message", fields: [[part.replace(/^\((.*)\)$/, "[$1]"), inner]] }),
    value,
  );
}

function messageOf(type: Message, literal: Literal, at: OptionScope): MessageValue {
  if (literal.kind !== "message") throw new SchemaError(`${brief(literal)} is not a ${type.fullName}`);
  const message = new MessageValue(type);
  for (const [name, value] of literal.fields.flatMap((field) => expandAny(field, at))) {
    const field = fieldNamed(type, name, at);
    if (value.kind === "list" && field.label !== "repeated") throw new SchemaError(`${name} is not repeated`);
    for (const item of value.kind === "list" ? value.items : [value])
      message.add(field, field.message === null ? scalarOf(field, item) : messageOf(field.message, item, at));
  }
  return message;
}

/** `[type.googleapis.com/a.B] { ... }` stands for the two fields of an Any. */
function expandAny([name, value]: readonly [string, Literal], at: OptionScope): (readonly [string, Literal])[] {
  if (!name.includes("/")) return [[name, value]];
  const found = at.symbols.get(name.slice(name.lastIndexOf("/") + 1, -1));
  if (found?.kind !== "message") throw new UnknownOption();
  return [
    ["type_url", { kind: "string", bytes: Buffer.from(name.slice(1, -1)) }],
    ["value", { kind: "string", bytes: writeMessage(messageOf(found.message, value, at)) }],
  ];
}

function fieldNamed(type: Message, name: string, at: OptionScope): Field {
  const field = name.startsWith("[")
    ? (extensionNamed(name.slice(1, -1), at) ?? extensionNamed(`.${name.slice(1, -1)}`, at))
    : [type.fieldsByKey.get(name), type.fieldsByKey.get(name.toLowerCase())].find(
        (found) => found !== undefined && (found.name === name || textName(found) === name),
      );
  if (field === undefined || field.type === null) throw new UnknownOption();
  if (field.extendee !== "" && field.extendee !== `.${type.fullName}`)
    throw new SchemaError(`${field.fullName} does not extend ${type.fullName}`);
  return field;
}

function extensionNamed(name: string, { symbols, scope, isVisible }: OptionScope): Field | undefined {
  const found = symbols.resolve(name, scope, "extension", isVisible);
  return found?.kind === "extension" ? found.field : undefined;
}

/** Clients expect `(confluent.field_meta)` without a leading dot, so a dot is added only if the name is shadowed. */
function optionName(field: Field, at: OptionScope): string {
  if (field.extendee === "") return field.name;
  return `(${extensionNamed(field.fullName, at) === field ? "" : "."}${field.fullName})`;
}

function textName(field: Field): string {
  if (field.extendee !== "") return `[${field.fullName}]`;
  return field.type === "group" && field.message?.name.toLowerCase() === field.name ? field.message.name : field.name;
}

function scalarOf(field: Field, literal: Literal): Scalar {
  const isString = field.type === "string" || field.type === "bytes";
  if (isString && literal.kind === "string") return literal.bytes;
  const value = !isString && literal.kind === "word" ? numberOf(field, literal.text) : null;
  if (value === null) throw new SchemaError(`${brief(literal)} is not a valid ${field.enum?.fullName ?? field.type}`);
  return value;
}

function numberOf({ type, enum: enumType }: Field, text: string): bigint | number | null {
  if (type === "float" || type === "double") {
    const value = floatOf(text);
    return type === "float" && value !== null ? Math.fround(value) : value;
  }
  if (type === "bool") return /^(true|True|t|1)$/.test(text) ? 1n : /^(false|False|f|0)$/.test(text) ? 0n : null;
  const named = enumType?.numbers.get(text);
  const value = named === undefined ? integerOf(text) : BigInt(named);
  return value !== null && type !== null && narrow(type, value) === value ? value : null;
}

function floatOf(text: string): number | null {
  const [sign, digits] = text.startsWith("-") ? [-1, text.slice(1)] : [1, text];
  if (/^inf(inity)?$/i.test(digits)) return sign * Infinity;
  if (/^nan$/i.test(digits)) return NaN;
  const value = Number(integerOf(digits) ?? digits.replace(/f$/i, ""));
  return Number.isNaN(value) || !/^\.?\d/.test(digits) ? null : sign * value;
}

function literalOf(field: Field, value: Value): Literal {
  if (value instanceof MessageValue) {
    const fields = value.entries().flatMap(({ field: inner, values }): [string, Literal][] => {
      const items = values.map((item) => literalOf(inner, item));
      return (isList(inner) ? [{ kind: "list", items } as const] : items).map((item) => [textName(inner), item]);
    });
    return { kind: "message", fields };
  }
  if (typeof value === "object") return { kind: "string", bytes: value };
  if (typeof value === "bigint")
    return word(field.type === "bool" ? `${value !== 0n}` : (field.enum?.names.get(Number(value)) ?? `${value}`));
  if (Number.isFinite(value)) return word(floatText(field.type, value));
  return word(Number.isNaN(value) ? "nan" : value > 0 ? "inf" : "-inf");
}

/**
 * protobufjs 7 cannot parse a list of messages, so their key is repeated. Confluent's parameters are the exception:
 * its Java client reads a single one outside a list as two parameters named "key" and "value".
 */
function isList({ label, message, fullName }: Field): boolean {
  return label === "repeated" && (message === null || fullName === "confluent.Meta.params");
}

function brief(literal: Literal): string {
  return printLiteral(literal).slice(0, 60);
}
