/** Reads a FileDescriptorProto. The numbers are those of google/protobuf/descriptor.proto. */

import { SchemaError } from "../schema-format-interface.js";
import { word } from "./option-literals.js";
import {
  defaultJsonName,
  EDITIONS,
  FIELD_TYPES,
  FIRST_EDITION_NUMBER,
  hasMapEntryShape,
  isEdition,
  LABELS,
  NO_BYTES,
  NOT_IN_EDITIONS,
  optionsOf,
  scalarType,
  UNKNOWN_EDITION,
  UNLINKED_ENUM,
  UNLINKED_FIELD,
  UNLINKED_MESSAGE,
  VISIBILITIES,
  type Declaration,
  type Enum,
  type Field,
  type FieldType,
  type Import,
  type Literal,
  type Message,
  type Oneof,
  type ProtoFile,
  type Range,
  type Service,
  type Syntax,
} from "./model.js";
import { unescapeBytes } from "./tokens.js";
import { checkDepth, utf8, WIRE, WireReader } from "./wire.js";

export function readDescriptor(bytes: Uint8Array): ProtoFile {
  const file = new Fields(bytes);
  const syntax = readSyntax(file);
  const [publics, weaks] = [new Set(file.integers(10)), new Set(file.integers(11))];
  const kindOf = (index: number): Import["kind"] =>
    publics.has(index) ? "public" : weaks.has(index) && syntax !== "2024" ? "weak" : "plain";
  const optionImports = (syntax === "2024" ? file.all(15) : []).map((path): Import => ({
    path: utf8(path),
    kind: "option",
  }));
  return {
    syntax,
    package: file.text(2),
    imports: file
      .all(3)
      .map((path, index) => ({ path: utf8(path), kind: kindOf(index) }))
      .concat(optionImports),
    messages: file.messages(4).map((message) => readMessage(message, syntax, 1)),
    enums: file.messages(5).map((type) => readEnum(type, syntax)),
    services: file.messages(6).map(readService),
    extensions: file.messages(7).map((field) => readField(field, syntax, null)),
    options: optionsOf([], file.merged(8)),
  };
}

function readSyntax(file: Fields): Syntax {
  const syntax = file.text(12) || "proto2";
  if (syntax === "proto2" || syntax === "proto3") return syntax;
  if (syntax !== "editions") throw new SchemaError('the syntax must be "proto2" or "proto3"');
  const edition = EDITIONS[(file.integer(14) ?? 0) - FIRST_EDITION_NUMBER];
  if (edition === undefined) throw new SchemaError(UNKNOWN_EDITION);
  return edition;
}

function readVisibility(number: number | undefined, syntax: Syntax): Message["visibility"] {
  return syntax === "2024" ? VISIBILITIES[(number ?? 0) - 1] : undefined;
}

function readMessage(message: Fields, syntax: Syntax, depth: number): Message {
  checkDepth(depth);
  const oneofs = message.messages(8).map((oneof) => declaration(oneof, 2));
  const fields = message.messages(2).map((field) => readField(field, syntax, oneofs));
  const used = new Set(fields.map((field) => field.oneof));
  return {
    ...declaration(message, 7),
    visibility: readVisibility(message.integer(11), syntax),
    fields,
    oneofs: oneofs.filter((oneof) => used.has(oneof)),
    messages: message.messages(3).map((nested) => readMessage(nested, syntax, depth + 1)),
    enums: message.messages(4).map((type) => readEnum(type, syntax)),
    extensions: message.messages(6).map((field) => readField(field, syntax, null)),
    extensionRanges: message
      .messages(5)
      .map((range) => ({ ...readRange(range, "exclusive"), options: optionsOf([], range.merged(3)) })),
    reservedRanges: message.messages(9).map((range) => readRange(range, "exclusive")),
    reservedNames: message.all(10).map(utf8),
    isMapEntry: new Fields(message.merged(7)).flag(7) === true && hasMapEntryShape(fields),
    ...UNLINKED_MESSAGE,
  };
}

/** @param oneofs the oneofs of the containing message; null for an extension */
function readField(field: Fields, syntax: Syntax, oneofs: readonly Oneof[] | null): Field {
  const name = field.text(1);
  const type = FIELD_TYPES[(field.integer(5) ?? 0) - 1] ?? null;
  const label = LABELS[(field.integer(4) ?? 1) - 1];
  const isProto3Optional = syntax === "proto3" && label === "optional" && field.flag(17) === true;
  const index = isProto3Optional ? undefined : field.integer(9);
  const oneof = index === undefined ? null : oneofs?.[index];
  if (label === undefined || oneof === undefined || (oneof !== null && label !== "optional"))
    throw new SchemaError(`field ${JSON.stringify(name)} has an invalid label or oneof`);
  if (isEdition(syntax) && (label === "required" || type === "group")) throw new SchemaError(NOT_IN_EDITIONS);
  return {
    name,
    options: optionsOf([], field.merged(8)),
    number: field.integer(3) ?? 0,
    label,
    type: type === "message" || type === "enum" ? null : type,
    typeName: type !== null && scalarType(type) !== null ? "" : field.text(6),
    extendee: oneofs === null ? field.text(2) : "",
    defaultValue: readDefault(field.all(7).at(-1), type),
    jsonName: field.all(10).length > 0 ? field.text(10) : defaultJsonName(name),
    oneof,
    isProto3Optional,
    isPacked: new Fields(field.merged(8)).flag(2) ?? syntax === "proto3",
    syntax,
    ...UNLINKED_FIELD,
  };
}

function readDefault(bytes: Uint8Array | undefined, type: FieldType | null): Literal | null {
  if (bytes === undefined) return null;
  const string = type === "string" ? bytes : type === "bytes" ? unescapeBytes(utf8(bytes)) : null;
  return string === null ? word(utf8(bytes)) : { kind: "string", bytes: string };
}

function readEnum(type: Fields, syntax: Syntax): Enum {
  return {
    ...declaration(type, 3),
    visibility: readVisibility(type.integer(6), syntax),
    values: type.messages(2).map((value) => ({ ...declaration(value, 3), number: value.integer(2) ?? 0 })),
    reservedRanges: type.messages(4).map((range) => readRange(range, "inclusive")),
    reservedNames: type.all(5).map(utf8),
    ...UNLINKED_ENUM,
  };
}

function readService(service: Fields): Service {
  const methods = service.messages(2).map((method) => ({
    ...declaration(method, 4),
    input: { typeName: method.text(2), isStream: method.flag(5) === true },
    output: { typeName: method.text(3), isStream: method.flag(6) === true },
  }));
  return { ...declaration(service, 3), methods };
}

function readRange(range: Fields, end: "inclusive" | "exclusive"): Range {
  return { first: range.integer(1) ?? 0, last: (range.integer(2) ?? 0) - (end === "exclusive" ? 1 : 0) };
}

function declaration(fields: Fields, optionsNumber: number): Declaration {
  return { name: fields.text(1), options: optionsOf([], fields.merged(optionsNumber)) };
}

/** The top-level fields of a serialized message, accessed by field number. */
class Fields {
  readonly #found: { readonly number: number; readonly value: number | Uint8Array }[] = [];

  constructor(bytes: Uint8Array) {
    const reader = new WireReader(bytes);
    for (let tag = reader.tag(0); tag !== null; tag = reader.tag(0)) {
      if (tag.wireType === WIRE.varint) this.#found.push({ number: tag.number, value: int32(reader) });
      else if (tag.wireType === WIRE.delimited) this.#found.push({ number: tag.number, value: reader.delimited() });
      else reader.skip(tag, 0);
    }
  }

  all(wanted: number): Uint8Array[] {
    const all: Uint8Array[] = [];
    for (const { number, value } of this.#found) if (number === wanted && typeof value !== "number") all.push(value);
    return all;
  }

  messages(number: number): Fields[] {
    return this.all(number).map((bytes) => new Fields(bytes));
  }

  /** Concatenates all occurrences of a message field, which in Protobuf merges them. */
  merged(number: number): Uint8Array {
    const parts = this.all(number);
    return parts.length === 0 ? NO_BYTES : Buffer.concat(parts);
  }

  text(number: number): string {
    return this.all(number).map(utf8).at(-1) ?? "";
  }

  /** Reads a repeated integer field in packed or unpacked encoding. */
  integers(wanted: number): number[] {
    const integers: number[] = [];
    for (const { number, value } of this.#found) {
      if (number !== wanted) continue;
      if (typeof value === "number") integers.push(value);
      else for (const packed = new WireReader(value); !packed.isAtEnd;) integers.push(int32(packed));
    }
    return integers;
  }

  integer(number: number): number | undefined {
    return this.integers(number).at(-1);
  }

  flag(number: number): boolean | null {
    const value = this.integer(number);
    return value === undefined ? null : value !== 0;
  }
}

function int32(reader: WireReader): number {
  return Number(BigInt.asIntN(32, reader.varint()));
}
