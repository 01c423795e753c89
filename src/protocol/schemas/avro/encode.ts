/** JSON to Avro's binary encoding. It takes what the decoder gives, Avro's own JSON encoding, and any mix of the two. */

import { concatBytes } from "../../../platform/base/bytes.js";
import { Writer } from "../../wire/writer.js";
import { SCHEMA_LIMITS } from "../format.js";
import { describeJson, isJsonArray, isJsonObject, type Json, JsonNumber, parseJson } from "../json-text.js";
import { isTemporal, logicalTypeOf } from "./logical-types.js";
import { parseDecimal, parseTemporal, parseUuid, printTemporal } from "./logical-values.js";
import { integerOf } from "./numbers.js";
import {
  type AvroType,
  type CollectionType,
  describeType,
  type RecordType,
  typeName,
  type UnionType,
} from "./types.js";
import { valueError, type ValuePath } from "./value-path.js";

/** Of what defaults add to one record. They can contain each other, and so double with every level. */
const DEFAULTS_MAX = { values: 1_000_000, characters: 16 * 1024 * 1024 } as const;
const NOT_FINITE: readonly Json[] = ["NaN", "Infinity", "-Infinity"];

export function encodeAvro(type: AvroType, text: string): Uint8Array {
  // Each level, and the value at the end, may be wrapped in the name of a branch.
  const json = parseJson(text, { maxDepth: 2 * (SCHEMA_LIMITS.depth + 1) });
  return new Encoder().document(type, json);
}

class Encoder {
  readonly #writer = new Writer();
  readonly #path: ValuePath = [];
  readonly #defaults = { values: 0, characters: 0 };
  /** A default never names the branch of a union. */
  #inDefault = false;

  document(type: AvroType, json: Json): Uint8Array {
    // Confluent's serializers write the value of the schema "bytes" without a length.
    if (type.kind === "bytes") return bytesOf(type, json) ?? this.#refuse(type, json);
    this.#value(type, json);
    return concatBytes(this.#writer.finish().parts);
  }

  #value(type: AvroType, json: Json): void {
    const writer = this.#writer;
    if (this.#inDefault) this.#countDefault(json);
    switch (type.kind) {
      case "null":
        return json === null ? undefined : this.#refuse(type, json);
      case "boolean":
        return typeof json === "boolean" ? writer.int8(Number(json)) : this.#refuse(type, json);
      case "int":
      case "long":
        return writer.varlong(longOf(type, json) ?? this.#refuse(type, json));
      case "float":
      case "double":
        return writer.raw(floatBytesOf(type, json) ?? this.#refuse(type, json));
      case "fixed":
        return writer.raw(bytesOf(type, json) ?? this.#refuse(type, json));
      case "bytes":
        return this.#withLength(bytesOf(type, json) ?? this.#refuse(type, json));
      case "string":
        return typeof json === "string" ? this.#withLength(Buffer.from(json)) : this.#refuse(type, json);
      case "enum":
        return writer.varint(
          (typeof json === "string" ? type.ordinals.get(json) : undefined) ?? this.#refuse(type, json),
        );
      case "union":
        return this.#union(type, json);
      case "record":
        return this.#record(type, json);
      case "array":
      case "map":
        return this.#collection(type, json);
    }
  }

  #union(union: UnionType, json: Json): void {
    const named = this.#inDefault ? undefined : unwrap(union, json);
    const { index, value } = named ?? { index: chooseBranch(union, json), value: json };
    const branch = union.branches[index] ?? this.#refuse(union, json);
    this.#writer.varint(index);
    this.#value(branch, value);
  }

  #record(record: RecordType, json: Json): void {
    if (!isJsonObject(json)) return this.#refuse(record, json);
    const unknown = this.#inDefault ? undefined : [...json.keys()].find((key) => !record.fields.has(key));
    if (unknown !== undefined)
      throw valueError(this.#path, `${record.name.full} has no field ${describeJson(unknown)}`);
    const inDefault = this.#inDefault;
    for (const field of record.fields.values()) {
      const given = json.get(field.name);
      const value = given === undefined ? field.default : given;
      if (value === undefined) throw valueError(this.#path, `the field "${field.name}" is missing, and has no default`);
      this.#inDefault = inDefault || given === undefined;
      this.#inside(field.name, field.type, value);
    }
    this.#inDefault = inDefault;
  }

  #collection(type: CollectionType, json: Json): void {
    if (type.kind === "array" && isJsonArray(json)) {
      if (json.length > 0) this.#writer.varint(json.length);
      json.forEach((item, index) => this.#inside(index, type.element, item));
    } else if (type.kind === "map" && isJsonObject(json)) {
      if (json.size > 0) this.#writer.varint(json.size);
      for (const [key, value] of json) {
        if (this.#inDefault) this.#countDefault(key);
        this.#withLength(Buffer.from(key));
        this.#inside(key, type.element, value);
      }
    } else {
      this.#refuse(type, json);
    }
    this.#writer.varint(0);
  }

  #inside(step: string | number, type: AvroType, json: Json): void {
    if (this.#path.push(step) > SCHEMA_LIMITS.depth)
      throw valueError(this.#path, `nested deeper than ${SCHEMA_LIMITS.depth} levels`);
    this.#value(type, json);
    this.#path.pop();
  }

  #withLength(bytes: Uint8Array): void {
    this.#writer.varint(bytes.length);
    this.#writer.raw(bytes);
  }

  #countDefault(json: Json): void {
    const used = this.#defaults;
    used.values++;
    used.characters += typeof json === "string" ? json.length : json instanceof JsonNumber ? json.text.length : 0;
    if (used.values > DEFAULTS_MAX.values || used.characters > DEFAULTS_MAX.characters)
      throw valueError(this.#path, "the defaults of the fields that are left out are too large");
  }

  #refuse(type: AvroType, json: Json): never {
    const where = this.#inDefault ? " as the default" : "";
    throw valueError(this.#path, `expected ${expectation(type)}, found ${describeJson(json)}${where}`);
  }
}

/** Reads `{"long": 5}`, the form in which Avro's JSON encoding names the branch of a union. */
function unwrap(union: UnionType, json: Json): { readonly index: number; readonly value: Json } | undefined {
  if (!isJsonObject(json) || json.size !== 1) return undefined;
  for (const [name, value] of json) {
    const index = union.indexes.get(name);
    if (index !== undefined && name !== "null") return { index, value };
  }
  return undefined;
}

/** The first branch that fits, or -1. Nothing below the value's first level is looked at, so nothing is tried twice. */
function chooseBranch({ branches, indexes }: UnionType, json: Json): number {
  const nullIndex = indexes.get("null");
  if (json === null) return nullIndex ?? -1;
  if (branches.length === (nullIndex === undefined ? 1 : 2)) return nullIndex === 0 ? 1 : 0;
  return branches.findIndex((branch) => fits(branch, json));
}

function fits(type: AvroType, json: Json): boolean {
  switch (type.kind) {
    case "null":
    case "union":
      return false;
    case "boolean":
    case "string":
      return typeof json === type.kind;
    case "int":
    case "long":
      return longOf(type, json) !== undefined;
    case "float":
    case "double":
      return floatBytesOf(type, json) !== undefined;
    case "bytes":
    case "fixed":
      return bytesOf(type, json) !== undefined;
    case "enum":
      return typeof json === "string" && type.ordinals.has(json);
    case "array":
      return isJsonArray(json);
    case "map":
      return isJsonObject(json);
    case "record":
      return (
        isJsonObject(json) &&
        [...json.keys()].every((key) => type.fields.has(key)) &&
        [...type.fields.values()].every((field) => json.has(field.name) || field.default !== undefined)
      );
  }
}

function longOf(type: AvroType, json: Json): bigint | undefined {
  const logical = logicalTypeOf(type);
  if (typeof json !== "string" || !isTemporal(logical)) return integerOf(json, type.kind === "int" ? "int" : "long");
  const value = parseTemporal(json, logical);
  return value !== undefined && BigInt.asIntN(64, value) === value ? value : undefined;
}

function floatBytesOf({ kind }: AvroType, json: Json): Uint8Array | undefined {
  if (!(json instanceof JsonNumber) && !NOT_FINITE.includes(json)) return undefined;
  const value = json instanceof JsonNumber ? json.value : Number(json);
  if (json instanceof JsonNumber && !Number.isFinite(kind === "float" ? Math.fround(value) : value)) return undefined;
  const bytes = Buffer.alloc(kind === "float" ? 4 : 8);
  if (kind === "float") bytes.writeFloatLE(value);
  else bytes.writeDoubleLE(value);
  return bytes;
}

function bytesOf(type: AvroType, json: Json): Uint8Array | undefined {
  const logical = logicalTypeOf(type);
  const size = type.kind === "fixed" ? type.size : undefined;
  if (json instanceof JsonNumber) return logical?.name === "decimal" ? parseDecimal(json, logical, size) : undefined;
  if (typeof json !== "string") return undefined;
  if (size !== undefined && json.length !== size) return logical?.name === "uuid" ? parseUuid(json) : undefined;
  return /[\u0100-\uffff]/.test(json) ? undefined : Buffer.from(json, "latin1");
}

function expectation(type: AvroType): string {
  const logical = logicalTypeOf(type);
  if (isTemporal(logical)) return `${type.kind} or a ${logical.name} such as "${printTemporal(0n, logical)}"`;
  if (logical?.name === "decimal")
    return `a number of at most ${logical.precision} digits, ${logical.scale} of them after the point`;
  if (type.kind === "fixed" && logical?.name === "uuid") return "a UUID";
  if (type.kind === "fixed") return `a string of ${type.size} characters up to \\u00ff`;
  if (type.kind === "bytes") return "a string of characters up to \\u00ff";
  if (type.kind === "enum") return `a symbol of ${type.name.full}`;
  return type.kind === "union" ? `one of [${type.branches.map(typeName).join(", ")}]` : describeType(type);
}
