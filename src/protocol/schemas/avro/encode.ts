/**
 * Encodes JSON as Avro binary data. Accepts both the output of decode.ts and Avro's own JSON encoding, and rejects
 * ambiguous values.
 */

import { concatBytes } from "../../../platform/base/bytes.js";
import { Writer } from "../../wire/writer.js";
import { bigDecimalOf, hasLoneSurrogate, LONE_SURROGATE, RAW_ADVICE } from "../lossless-conversions.js";
import { type EncodeOptions, type RecordCodec, SCHEMA_LIMITS } from "../schema-format-interface.js";
import { describeJson, isJsonArray, isJsonObject, type Json, JsonNumber, parseJson } from "../parse-json.js";
import { parseLogicalBytes, printLogicalBytes } from "./binary-logical-types.js";
import { isTemporal, type LogicalType, logicalTypeOf } from "./logical-types.js";
import { parseUuid, temporalFlaw } from "./date-time-uuid-conversion.js";
import { type AvroType, type CollectionType, type RecordType, typeName, type UnionType } from "./types.js";
import { atPath, valueError, type ValuePath } from "./error-field-path.js";
import {
  equivalentBranch,
  expectation,
  fits,
  floatBytesOf,
  isBinary,
  isNumberAsBytes,
  logicalBytesOf,
  longOf,
  rawBytesOf,
  roundingIn,
  unwrap,
} from "./json-type-matching.js";

/** Limits the data that defaults add to one record. Nested defaults can double in size with every level. */
const DEFAULTS_MAX = { values: 1_000_000, characters: 16 * 1024 * 1024 } as const;
const BYTES_ADVICE = "for input in Avro's JSON encoding, where all such strings are bytes, use --raw-values";
const CONNECT_DECIMAL = "org.apache.kafka.connect.data.Decimal";
const DEBEZIUM_DECIMAL = "io.debezium.data.VariableScaleDecimal";
/** Matches a decimal amount such as 9.99. Fewer than 1 in 100,000 byte strings match by chance. */
const AMOUNT = /^-?\d+\.\d+$/;

/** State carried across all records of one input. */
interface Input {
  /** A logical type was given as a byte string, so "5" may be the byte 0x35. */
  hasByteStrings: boolean;
}

export function avroEncoder(type: AvroType): RecordCodec["encode"] {
  const input = { hasByteStrings: false };
  return (text, options = {}) => {
    // Each level, and the value at the end, may be wrapped in the name of a branch.
    const json = parseJson(text, { maxDepth: 2 * (SCHEMA_LIMITS.depth + 1), uniqueKeys: true });
    return new Encoder(options, input).document(type, json);
  };
}

class Encoder {
  readonly #writer = new Writer();
  readonly #path: ValuePath = [];
  readonly #defaults = { values: 0, characters: 0 };
  /** Whether a default value is being encoded. Defaults never wrap a union value in its branch name. */
  #inDefault = false;

  constructor(
    private readonly options: EncodeOptions,
    private readonly input: Input,
  ) {}

  document(type: AvroType, json: Json): Uint8Array {
    // Confluent's serializers write the value of the schema "bytes" without a length.
    if (type.kind === "bytes") return this.#bytes(type, json);
    this.#value(type, json);
    return concatBytes(this.#writer.finish().parts);
  }

  /** @param isWrapped whether the value names its union branch, as in Avro's JSON encoding */
  #value(type: AvroType, json: Json, isWrapped = false): void {
    const writer = this.#writer;
    if (this.#inDefault) this.#countDefault(json);
    switch (type.kind) {
      case "null":
        return json === null ? undefined : this.#reject(type, json);
      case "boolean":
        return typeof json === "boolean" ? writer.int8(Number(json)) : this.#reject(type, json);
      case "int":
      case "long":
        return writer.varlong(this.#integer(type, json));
      case "float":
      case "double":
        return writer.raw(this.#float(type, json));
      case "fixed":
        return writer.raw(this.#bytes(type, json, isWrapped));
      case "bytes":
        return this.#withLength(this.#bytes(type, json, isWrapped));
      case "string":
        if (typeof json !== "string") return this.#reject(type, json);
        if (logicalTypeOf(type)?.name === "uuid" && parseUuid(json) === undefined)
          this.#rejectFlaw(`${describeJson(json)} is not a UUID`);
        return this.#string(json);
      case "enum":
        return writer.varint(
          (typeof json === "string" ? type.ordinals.get(json) : undefined) ?? this.#reject(type, json),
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

  #integer(type: AvroType, json: Json): bigint {
    const value = longOf(type, json) ?? this.#reject(type, json);
    const logical = logicalTypeOf(type);
    if (json instanceof JsonNumber && isTemporal(logical)) this.#rejectFlaw(temporalFlaw(value, logical));
    return value;
  }

  #float(type: AvroType, json: Json): Uint8Array {
    const bytes = floatBytesOf(type, json) ?? this.#reject(type, json);
    const rounding = this.#inDefault ? null : roundingIn(type, json);
    if (rounding?.isError) throw valueError(this.#path, rounding.reason);
    if (rounding !== null) this.options.warn?.(atPath(this.#path, rounding.reason));
    return bytes;
  }

  /** In Avro's JSON encoding, "9.99" is four bytes, which as a decimal are 9593306.17. Users mean the number 9.99. */
  #bytes(type: AvroType, json: Json, isWrapped = false): Uint8Array {
    const [raw, logical] = [rawBytesOf(type, json), logicalTypeOf(type)];
    if (raw !== undefined && this.options.rawValues) {
      if (logical !== undefined && !this.#inDefault) this.#checkRaw(json, raw, logical);
      return raw;
    }
    if (logical === undefined) {
      if (type.kind !== "union" && type.properties.get("logicalType") === "decimal" && isNumberAsBytes(type, json))
        this.#rejectFlaw("the type holds plain bytes, because its decimal has no valid precision and scale");
      if (
        type.kind !== "union" &&
        type.properties.get("connect.name") === CONNECT_DECIMAL &&
        isNumberAsBytes(type, json)
      )
        this.#rejectFlaw("the type holds plain bytes, because its Kafka Connect decimal has no logicalType");
      return raw ?? this.#reject(type, json);
    }
    const parsed = logicalBytesOf(type, json);
    if (raw === undefined) return parsed ?? this.#beyondPrecision(type, logical, json);
    const rejection = (reason: string) => valueError(this.#path, `${reason}; ${BYTES_ADVICE}`);
    if (this.#inDefault) {
      if (logical.name !== "decimal" || bigDecimalOf(json) === undefined) return raw;
      const meaning = printLogicalBytes(raw, logical).json;
      throw rejection(
        `the default ${describeJson(json)} is a byte string that means ${meaning}: give the field a value`,
      );
    }
    const { json: meaning, flaw } = printLogicalBytes(raw, logical);
    if (parsed !== undefined) {
      if (this.input.hasByteStrings)
        throw rejection(`${describeJson(json)} is ambiguous, because the input has byte strings too`);
      if (logical.name !== "decimal" || flaw !== undefined || matches(json, AMOUNT)) return parsed;
      const doubt = `as a byte string it means ${meaning}: write numbers without quotes`;
      if (isWrapped || matches(json, /^0\d/)) throw rejection(`${describeJson(json)} is ambiguous, because ${doubt}`);
      this.options.warn?.(
        atPath(this.#path, `${describeJson(json)} was read as a number, but ${doubt}; ${BYTES_ADVICE}`),
      );
      return parsed;
    }
    if (!isBinary(json) || flaw !== undefined)
      throw rejection(`expected ${expectation(type)}, found ${describeJson(json)}`);
    this.input.hasByteStrings = true;
    this.options.warn?.(
      atPath(this.#path, `a byte string was read as the ${logical.name} ${meaning}; ${BYTES_ADVICE}`),
    );
    return raw;
  }

  /** The decoder prints a decimal that exceeds its precision, so there has to be a way to write it again. */
  #beyondPrecision(type: AvroType, logical: LogicalType, json: Json): Uint8Array {
    if (logical.name !== "decimal" || this.#inDefault) return this.#reject(type, json);
    const size = type.kind === "fixed" ? type.size : undefined;
    const bytes = parseLogicalBytes(json, { ...logical, precision: Infinity }, size);
    if (bytes === undefined || bytes.length > (size ?? Infinity)) return this.#reject(type, json);
    this.#rejectFlaw(`expected ${expectation(type)}, found ${describeJson(json)}`);
    return bytes;
  }

  /** Errors in other fields advise --raw-values too, so the option alone does not prove that "9.99" is bytes. */
  #checkRaw(json: Json, raw: Uint8Array, logical: LogicalType): void {
    if (logical.name !== "decimal" && logical.name !== "big-decimal") return;
    this.input.hasByteStrings ||= isBinary(json);
    const hasAmount = !isBinary(json) && matches(json, /\d[.,]\d/);
    if (this.input.hasByteStrings && !hasAmount && bigDecimalOf(json) === undefined) return;
    const meaning = printLogicalBytes(raw, logical).json ?? "an invalid decimal";
    const reason = `with --raw-values ${describeJson(json)} is a byte string that means ${meaning}: write numbers without quotes`;
    if (hasAmount && !this.input.hasByteStrings) throw valueError(this.#path, reason);
    this.options.warn?.(atPath(this.#path, reason));
  }

  #string(text: string): void {
    if (hasLoneSurrogate(text)) throw valueError(this.#path, LONE_SURROGATE);
    this.#withLength(Buffer.from(text));
  }

  #rejectFlaw(flaw: string | undefined): void {
    if (flaw !== undefined && !this.#inDefault && !this.options.rawValues)
      throw valueError(this.#path, `${flaw}; ${RAW_ADVICE}`);
  }

  /** Returns the index of the matching branch, or -1. Only the value's top level is examined, to avoid backtracking. */
  #branch({ branches, indexes }: UnionType, json: Json): number {
    const nullIndex = indexes.get("null");
    if (json === null) return nullIndex ?? -1;
    if (branches.length === (nullIndex === undefined ? 1 : 2)) return nullIndex === 0 ? 1 : 0;
    const fitting = branches.filter((branch) => fits(branch, json, this.#inDefault || this.options.rawValues === true));
    const [first] = fitting;
    if (first === undefined) return -1;
    const chosen = this.#inDefault || fitting.length === 1 ? first : equivalentBranch(fitting, json);
    if (chosen !== undefined) return branches.indexOf(chosen);
    const names = fitting.slice(0, 5).map(typeName).join(" and ");
    throw valueError(
      this.#path,
      `${describeJson(json)} matches ${names}: specify the union branch, as in {"${typeName(first)}": …}`,
    );
  }

  #union(union: UnionType, json: Json): void {
    const named = this.#inDefault ? undefined : unwrap(union, json);
    const { index, value } = named ?? { index: this.#branch(union, json), value: json };
    const branch = union.branches[index] ?? this.#reject(union, json);
    this.#writer.varint(index);
    this.#value(branch, value, named !== undefined);
  }

  #record(record: RecordType, json: Json): void {
    if (!isJsonObject(json)) return this.#reject(record, json);
    const unknown = this.#inDefault ? undefined : [...json.keys()].find((key) => !record.fields.has(key));
    if (unknown !== undefined)
      throw valueError(this.#path, `${record.name.full} has no field ${describeJson(unknown)}`);
    const inDefault = this.#inDefault;
    for (const field of record.fields.values()) {
      const given = json.get(field.name);
      const value = given === undefined ? field.default : given;
      if (value === undefined) throw valueError(this.#path, `the field "${field.name}" is missing, and has no default`);
      this.#inDefault = inDefault || given === undefined;
      if (field.properties.get("logicalType") === "decimal" && isNumberAsBytes(field.type, value))
        this.#rejectFlaw(`the field "${field.name}" holds plain bytes, because logicalType is outside its type`);
      if (record.name.full === DEBEZIUM_DECIMAL && isNumberAsBytes(field.type, value))
        this.#rejectFlaw(`the field "${field.name}" holds the bytes of an unscaled number, not its digits`);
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
        this.#string(key);
        this.#inside(key, type.element, value);
      }
    } else {
      this.#reject(type, json);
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
      throw valueError(this.#path, "the default values of the omitted fields are too large");
  }

  #reject(type: AvroType, json: Json): never {
    const where = this.#inDefault ? " as the default" : "";
    throw valueError(this.#path, `expected ${expectation(type)}, found ${describeJson(json)}${where}`);
  }
}

const matches = (json: Json, form: RegExp): boolean => typeof json === "string" && form.test(json);
