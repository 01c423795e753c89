/** Dynamic Protobuf messages and their binary encoding, driven by the schema model. Used for options and records. */

import type { Field, FieldType, Message, Oneof } from "./model.js";
import { checkDepth, unzigzag, WIRE, WireReader, WireWriter, zigzag, type Tag } from "./wire.js";

/** Integers, bools and enums are bigints, floats are numbers, and strings are bytes. */
export type Scalar = bigint | number | Uint8Array;
export type Value = Scalar | MessageValue;

export interface Entry {
  readonly field: Field;
  readonly values: Value[];
}

export class MessageValue {
  /** The fields of a oneof share one key, so that the last one replaces the others. */
  readonly #entries = new Map<Field | Oneof, Entry>();
  /** Describes the first data that was dropped while this message was read. */
  dropped: string | undefined;

  constructor(readonly type: Message) {}

  /** Appends to a repeated field, and sets any other. */
  add(field: Field, value: Value): this {
    const entry = this.#entries.get(field.oneof ?? field);
    if (entry !== undefined && field.label === "repeated") entry.values.push(value);
    else this.#entries.set(field.oneof ?? field, { field, values: [value] });
    return this;
  }

  /** Returns `field` if it is set, another member of its oneof if that is set, or undefined. */
  occupant(field: Field): Field | undefined {
    return this.#entries.get(field.oneof ?? field)?.field;
  }

  /** The value of a field that is not repeated, or its type's zero. */
  get(field: Field): Value {
    const entry = this.#entries.get(field.oneof ?? field);
    return (entry?.field === field ? entry.values[0] : undefined) ?? zeroOf(field);
  }

  /**
   * Returns the fields in canonical form: sorted by number, without proto3's implicit zeros, with maps sorted by key.
   */
  entries(): Entry[] {
    if (this.type.isMapEntry) return this.type.fields.map((field) => ({ field, values: [this.get(field)] }));
    return [...this.#entries.values()]
      .filter(({ field, values }) => hasPresence(field) || !isZero(values[0]))
      .map((entry) => (entry.field.message?.isMapEntry ? { ...entry, values: sortedByKey(entry.values) } : entry))
      .sort((a, b) => a.field.number - b.field.number);
  }
}

/** Finds an extension of a message. */
export type ExtensionFinder = (type: Message, number: number) => Field | undefined;

/** Skips unknown fields. @param depth the message's nesting depth, starting at 1 @throws SchemaError */
export function readMessage(type: Message, bytes: Uint8Array, extensionOf: ExtensionFinder, depth = 1): MessageValue {
  return readInto(new MessageValue(type), new WireReader(bytes), 0, depth);

  function readInto(message: MessageValue, reader: WireReader, group: number, level: number): MessageValue {
    checkDepth(level);
    for (let tag = reader.tag(group); tag !== null; tag = reader.tag(group)) {
      const field = message.type.fieldsByNumber.get(tag.number) ?? extensionOf(message.type, tag.number);
      if (field !== undefined && readField(message, field, tag, reader, level)) continue;
      reader.skip(tag, level);
      message.dropped ??= `field ${tag.number} is omitted, because ${field === undefined ? "the schema does not declare it" : "its type does not match the schema"}`;
    }
    return message;
  }

  /** Returns false if the wire type does not match the field's type. */
  function readField(message: MessageValue, field: Field, tag: Tag, reader: WireReader, level: number): boolean {
    if (field.type === null) return false;
    if (tag.wireType === WIRE.delimited && isPackable(field)) {
      const packed = new WireReader(reader.delimited());
      while (!packed.isAtEnd) message.add(field, readScalar(field.type, packed, message));
      return true;
    }
    if (tag.wireType !== wireTypeOf(field.type)) return false;
    // A message that occurs twice is merged.
    const known = field.label === "repeated" ? zeroOf(field) : message.get(field);
    if (!(known instanceof MessageValue)) message.add(field, readScalar(field.type, reader, message));
    else if (field.type === "group") message.add(field, readInto(known, reader, field.number, level + 1));
    else message.add(field, readInto(known, new WireReader(reader.delimited()), 0, level + 1));
    return true;
  }
}

/** @param depth the message's nesting depth, starting at 1 @throws SchemaError */
export function writeMessage(message: MessageValue, depth = 1): Buffer {
  checkDepth(depth);
  const writer = new WireWriter();
  for (const { field, values } of message.entries()) {
    const { number, type } = field;
    if (type === null) continue;
    const packed = field.isPacked && isPackable(field) ? new WireWriter() : null;
    for (const value of values) {
      if (packed === null) writer.tag(number, wireTypeOf(type));
      if (!(value instanceof MessageValue)) writeScalar(type, value, packed ?? writer);
      else if (type === "group") writer.raw(writeMessage(value, depth + 1)).tag(number, WIRE.groupEnd);
      else writer.delimited(writeMessage(value, depth + 1));
    }
    if (packed !== null) writer.tag(number, WIRE.delimited).delimited(packed.finish());
  }
  return writer.finish();
}

/** Truncates an integer to the type's width, as readers do with a value that was written as a wider type. */
export function narrow(type: FieldType, value: bigint): bigint {
  if (type === "bool") return value === 0n ? 0n : 1n;
  const bits = type.endsWith("64") ? 64 : 32;
  return type.startsWith("u") || type.startsWith("f") ? BigInt.asUintN(bits, value) : BigInt.asIntN(bits, value);
}

/** Formats a finite number with the fewest digits that round-trip. */
export function floatText(type: FieldType | null, value: number): string {
  if (Object.is(value, -0)) return "-0";
  for (let digits = 1; type === "float" && digits <= 9; digits++) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return String(short);
  }
  return String(value);
}

function zeroOf(field: Field): Value {
  if (field.message !== null) return new MessageValue(field.message);
  if (field.type === "string" || field.type === "bytes") return new Uint8Array(0);
  return field.type === "float" || field.type === "double" ? 0 : BigInt(field.enum?.values[0]?.number ?? 0);
}

function isZero(value: Value | undefined): boolean {
  if (typeof value !== "object") return value === 0n || Object.is(value, 0);
  return !(value instanceof MessageValue) && value.length === 0;
}

export function hasPresence(field: Field): boolean {
  if (field.syntax !== "proto3") return !field.isImplicit;
  const isPlain = field.label === "optional" && !field.isProto3Optional && field.oneof === null;
  return !isPlain || field.extendee !== "";
}

/** Sorts map entries by key. For duplicate keys, the last entry wins. */
function sortedByKey(entries: readonly Value[]): Value[] {
  const keyOf = (entry: Value): bigint | string => {
    const field = entry instanceof MessageValue ? entry.type.fields[0] : undefined;
    const key = entry instanceof MessageValue && field !== undefined ? entry.get(field) : 0n;
    return typeof key === "bigint" ? key : ArrayBuffer.isView(key) ? Buffer.from(key).toString("latin1") : "";
  };
  const byKey = new Map(entries.map((entry) => [keyOf(entry), entry]));
  return [...byKey].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, entry]) => entry);
}

function isPackable({ label, type }: Field): boolean {
  return label === "repeated" && type !== null && type !== "group" && wireTypeOf(type) !== WIRE.delimited;
}

function wireTypeOf(type: FieldType): number {
  if (type === "string" || type === "bytes" || type === "message") return WIRE.delimited;
  if (type === "double" || type === "fixed64" || type === "sfixed64") return WIRE.fixed64;
  if (type === "float" || type === "fixed32" || type === "sfixed32") return WIRE.fixed32;
  return type === "group" ? WIRE.groupStart : WIRE.varint;
}

function readScalar(type: FieldType, reader: WireReader, owner: MessageValue): Scalar {
  if (type === "double") return reader.take(8).readDoubleLE();
  if (type === "float") return reader.take(4).readFloatLE();
  const wireType = wireTypeOf(type);
  if (wireType === WIRE.delimited) return reader.delimited();
  if (wireType === WIRE.varint) {
    const raw = reader.varint();
    const value = type.startsWith("sint")
      ? unzigzag(BigInt.asUintN(type === "sint32" ? 32 : 64, raw))
      : narrow(type, raw);
    if (raw > 0xffff_ffffn && type !== "sint64" && BigInt.asUintN(64, value) !== raw)
      owner.dropped ??= `a 64-bit integer is truncated to its field's type, ${type}`;
    return value;
  }
  return narrow(
    type,
    wireType === WIRE.fixed64 ? reader.take(8).readBigInt64LE() : BigInt(reader.take(4).readInt32LE()),
  );
}

function writeScalar(type: FieldType, value: Scalar, writer: WireWriter): WireWriter {
  if (typeof value === "object") return writer.delimited(value);
  if (wireTypeOf(type) === WIRE.varint) return writer.varint(type.startsWith("sint") ? zigzag(BigInt(value)) : value);
  const bytes = Buffer.alloc(8);
  if (typeof value === "bigint") bytes.writeBigUInt64LE(BigInt.asUintN(64, value));
  else if (type === "double") bytes.writeDoubleLE(value);
  else bytes.writeFloatLE(value);
  return writer.raw(wireTypeOf(type) === WIRE.fixed64 ? bytes : bytes.subarray(0, 4));
}
