/** Writes a FileDescriptorProto as `protoc` does. The numbers are those of google/protobuf/descriptor.proto. */

import { escapeBytes } from "./option-literals.js";
import {
  EDITIONS,
  FIELD_TYPES,
  FIRST_EDITION_NUMBER,
  isEdition,
  LABELS,
  VISIBILITIES,
  type Declaration,
  type Enum,
  type Exportable,
  type Field,
  type Import,
  type Message,
  type Options,
  type ProtoFile,
  type Range,
  type Service,
} from "./model.js";
import { WIRE, WireWriter } from "./wire.js";

/** A schema has no file name, and this is the one that Confluent's registry gives it. */
const FILE_NAME = "default";

/** A field's value. Null omits the field. */
type Part = string | number | Uint8Array | null;

/** @param known the resolvable imports. Others are omitted, because clients fail on a dependency they cannot load. */
export function writeDescriptor(file: ProtoFile, known: readonly Import[]): Buffer {
  const imports = known.filter(({ kind }) => kind !== "option");
  const indexesOf = (kind: Import["kind"]) => imports.map((found, index) => (found.kind === kind ? index : null));
  return write({
    1: FILE_NAME,
    2: file.package || null,
    3: imports.map(({ path }) => path),
    4: file.messages.map(writeMessage),
    5: file.enums.map(writeEnum),
    6: file.services.map(writeService),
    7: file.extensions.map((field) => writeField(field, null)),
    8: writeOptions(file.options),
    10: indexesOf("public"),
    11: indexesOf("weak"),
    12: isEdition(file.syntax) ? "editions" : file.syntax === "proto3" ? file.syntax : null,
    14: isEdition(file.syntax) ? FIRST_EDITION_NUMBER + EDITIONS.indexOf(file.syntax) : null,
    15: known.filter(({ kind }) => kind === "option").map(({ path }) => path),
  });
}

function writeMessage(message: Message): Buffer {
  const oneofs = message.oneofs.map((oneof) => write({ 1: oneof.name, 2: writeOptions(oneof.options) }));
  const indexes = new Map<Declaration, number>(message.oneofs.map((oneof, index) => [oneof, index]));
  const taken = new Set([...message.fields, ...message.oneofs].map(({ name }) => name));
  for (const field of message.fields.filter(({ isProto3Optional }) => isProto3Optional)) {
    let name = field.name.startsWith("_") ? field.name : `_${field.name}`;
    while (taken.has(name)) name = `X${name}`;
    taken.add(name);
    indexes.set(field, oneofs.length);
    oneofs.push(write({ 1: name }));
  }
  return write({
    1: message.name,
    2: message.fields.map((field) => writeField(field, indexes.get(field.oneof ?? field) ?? null)),
    3: message.messages.map(writeMessage),
    4: message.enums.map(writeEnum),
    5: message.extensionRanges.map((range) => write({ ...exclusive(range), 3: writeOptions(range.options) })),
    6: message.extensions.map((field) => writeField(field, null)),
    7: writeOptions(message.options),
    8: oneofs,
    9: message.reservedRanges.map((range) => write(exclusive(range))),
    10: [...message.reservedNames],
    11: writeVisibility(message),
  });
}

function writeField(field: Field, oneofIndex: number | null): Buffer {
  // In editions, descriptors express `required` and `group` only through features.
  const label = isEdition(field.syntax) && field.label === "required" ? "optional" : field.label;
  const type = isEdition(field.syntax) && field.type === "group" ? "message" : field.type;
  return write({
    1: field.name,
    2: field.extendee || null,
    3: field.number,
    4: LABELS.indexOf(label) + 1,
    5: type === null ? null : FIELD_TYPES.indexOf(type) + 1,
    6: field.typeName || null,
    7: writeDefault(field),
    8: writeOptions(field.options),
    9: oneofIndex,
    10: field.jsonName,
    17: field.isProto3Optional ? 1 : null,
  });
}

function writeDefault({ defaultValue, type }: Field): Part {
  if (defaultValue?.kind === "word") return defaultValue.text;
  if (defaultValue?.kind !== "string") return null;
  return type === "bytes" ? escapeBytes(defaultValue.bytes) : defaultValue.bytes;
}

function writeEnum(type: Enum): Buffer {
  return write({
    1: type.name,
    2: type.values.map((value) => write({ 1: value.name, 2: value.number, 3: writeOptions(value.options) })),
    3: writeOptions(type.options),
    4: type.reservedRanges.map(({ first, last }) => write({ 1: first, 2: last })),
    5: [...type.reservedNames],
    6: writeVisibility(type),
  });
}

function writeService(service: Service): Buffer {
  const methods = service.methods.map(({ name, input, output, options }) =>
    write({
      1: name,
      2: input.typeName,
      3: output.typeName,
      4: writeOptions(options),
      5: input.isStream ? 1 : null,
      6: output.isStream ? 1 : null,
    }),
  );
  return write({ 1: service.name, 2: methods, 3: writeOptions(service.options) });
}

function writeVisibility({ visibility }: Exportable): Part {
  return visibility === undefined ? null : VISIBILITIES.indexOf(visibility) + 1;
}

function writeOptions({ bytes }: Options): Part {
  return bytes.length === 0 ? null : bytes;
}

function exclusive({ first, last }: Range): { 1: number; 2: number } {
  return { 1: first, 2: last + 1 };
}

function write(fields: { readonly [number: number]: Part | Part[] }): Buffer {
  const writer = new WireWriter();
  for (const [number, parts] of Object.entries(fields)) {
    for (const part of Array.isArray(parts) ? parts : [parts]) {
      if (part === null) continue;
      if (typeof part === "number") writer.tag(Number(number), WIRE.varint).varint(part);
      else writer.tag(Number(number), WIRE.delimited).delimited(typeof part === "string" ? Buffer.from(part) : part);
    }
  }
  return writer.finish();
}
