/**
 * Decodes Avro binary data to JSON. The payload's actual size bounds time and memory, regardless of declared lengths.
 */

import { asBuffer } from "../../../platform/base/bytes.js";
import { ProtocolError, Reader } from "../../wire/reader.js";
import { hasReplacedBytes, NOT_UTF8 } from "../lossless-conversions.js";
import { type DecodeOptions, SCHEMA_LIMITS } from "../schema-format-interface.js";
import { printLogicalBytes } from "./binary-logical-types.js";
import { isTemporal, logicalTypeOf } from "./logical-types.js";
import { printTemporal, temporalFlaw } from "./date-time-uuid-conversion.js";
import { type AvroType, type CollectionType, type RecordType, typeName, type UnionType } from "./types.js";
import { atPath, valueError, type ValuePath } from "./error-field-path.js";

/** Limits the number of decoded values. Nulls and empty records take no bytes, so a tiny payload can encode many. */
const VALUES = { free: 100_000, perByte: 4, max: 8_000_000 } as const;
/** Limits the output text: strings, and the field, symbol and branch names, which take no space in the payload. */
const MAX_CHARACTERS = 32 * 1024 * 1024;

export function decodeAvro(type: AvroType, payload: Uint8Array, options: DecodeOptions = {}): string {
  const text = new Decoder(payload, options).document(type);
  // Escape DEL and C1 control characters. They are common in bytes, and JSON would pass them through to a terminal.
  return text.replace(/[\x7f-\x9f]/g, (control) => `\\u00${control.charCodeAt(0).toString(16)}`);
}

class Decoder {
  readonly #reader: Reader;
  readonly #path: ValuePath = [];
  readonly #maxValues: number;
  #values = 0;
  #characters = 0;
  /** The key of the most recently decoded record or map, if it has exactly one key. */
  #soleKey: string | undefined;

  constructor(
    payload: Uint8Array,
    private readonly options: DecodeOptions,
  ) {
    this.#reader = new Reader(payload);
    this.#maxValues = Math.min(VALUES.max, VALUES.free + VALUES.perByte * payload.length);
  }

  document(type: AvroType): string {
    try {
      // Confluent's serializers write the value of the schema "bytes" without a length.
      const json = type.kind === "bytes" ? this.#bytes(type, this.#reader.remaining) : this.#value(type);
      if (this.#reader.remaining > 0)
        throw this.#error(`${this.#reader.remaining} unexpected bytes after the end of the value`);
      return json;
    } catch (error) {
      throw error instanceof ProtocolError ? this.#error(error.message) : error;
    }
  }

  #value(type: AvroType): string {
    this.#checkValueLimit(1);
    this.#values++;
    switch (type.kind) {
      case "null":
        return "null";
      case "boolean": {
        const byte = this.#reader.int8() & 0xff;
        if (byte > 1) throw this.#error(`${byte} is not a boolean`);
        return String(byte === 1);
      }
      case "int":
      case "long":
        return this.#integer(type);
      case "float":
        return floatJson(shortestFloat(asBuffer(this.#reader.view(4)).readFloatLE()));
      case "double":
        return floatJson(asBuffer(this.#reader.view(8)).readDoubleLE());
      case "bytes":
        return this.#bytes(type, this.#length());
      case "fixed":
        return this.#bytes(type, type.size);
      case "string":
        return this.#quoted(this.#text());
      case "enum":
        return this.#quoted(this.#pick(type.symbols, "enum symbols"));
      case "union":
        return this.#union(type);
      case "record":
        return this.#record(type);
      case "array":
        return this.#array(type);
      case "map":
        return this.#map(type);
    }
  }

  #integer(type: AvroType): string {
    const value = this.#reader.varlong();
    if (type.kind === "int" && BigInt.asIntN(32, value) !== value) throw this.#error(`${value} is not an int`);
    const logical = logicalTypeOf(type);
    const temporal = isTemporal(logical) ? printTemporal(value, logical) : undefined;
    if (temporal === undefined && isTemporal(logical)) this.#warn(temporalFlaw(value, logical));
    return temporal === undefined ? String(value) : this.#quoted(temporal);
  }

  #bytes(type: AvroType, length: number): string {
    const bytes = this.#reader.view(length);
    const logical = logicalTypeOf(type);
    const { json, flaw } = logical === undefined ? {} : printLogicalBytes(bytes, logical);
    this.#warn(flaw);
    if (json === undefined) return this.#quoted(asBuffer(bytes).toString("latin1"));
    this.#countCharacters(json.length);
    return json;
  }

  #text(): string {
    const bytes = this.#reader.view(this.#length());
    const text = asBuffer(bytes).toString();
    if (hasReplacedBytes(text, bytes)) this.options.onIncomplete?.(atPath(this.#path, NOT_UTF8));
    return text;
  }

  #warn(flaw: string | undefined): void {
    if (flaw !== undefined) this.options.warn?.(atPath(this.#path, flaw));
  }

  /**
   * Wraps the value as `{"branch": value}`. The wrapper is omitted for null, and for a union's only non-null branch
   * unless the value itself looks like a wrapper.
   */
  #union(union: UnionType): string {
    const branch = this.#pick(union.branches, "union branches");
    const json = this.#value(branch);
    const isOnly = union.branches.length === (union.indexes.has("null") ? 2 : 1);
    const looksNamed = (branch.kind === "record" || branch.kind === "map") && this.#soleKey === typeName(branch);
    return branch.kind === "null" || (isOnly && !looksNamed) ? json : `{${this.#quoted(typeName(branch))}:${json}}`;
  }

  #record(record: RecordType): string {
    const members = new Map<string, string>();
    for (const { name, type } of record.fields.values()) members.set(name, this.#member(name, type));
    return this.#object(members);
  }

  #map({ element }: CollectionType): string {
    const members = new Map<string, string>();
    this.#blocks(() => {
      const key = this.#text();
      members.set(key, this.#member(key, element));
    });
    return this.#object(members);
  }

  #member(key: string, type: AvroType): string {
    return `${this.#quoted(key)}:${this.#inside(key, type)}`;
  }

  #object(members: ReadonlyMap<string, string>): string {
    this.#soleKey = members.size === 1 ? [...members.keys()][0] : undefined;
    return `{${[...members.values()].join(",")}}`;
  }

  #array({ element }: CollectionType): string {
    const items: string[] = [];
    this.#blocks(() => items.push(this.#inside(items.length, element)));
    return `[${items.join(",")}]`;
  }

  #blocks(readItem: () => void): void {
    for (let count = this.#blockCount(); count > 0; count = this.#blockCount()) {
      for (; count > 0; count--) readItem();
    }
  }

  /** A negative count is followed by the block's size in bytes. */
  #blockCount(): number {
    const count = Number(this.#reader.varlong());
    if (count < 0) this.#length();
    this.#checkValueLimit(Math.abs(count));
    return Math.abs(count);
  }

  #inside(step: string | number, type: AvroType): string {
    if (this.#path.push(step) > SCHEMA_LIMITS.depth)
      throw this.#error(`nested deeper than ${SCHEMA_LIMITS.depth} levels`);
    const json = this.#value(type);
    this.#path.pop();
    return json;
  }

  #pick<Item>(items: readonly Item[], what: string): Item {
    const index = this.#reader.varlong();
    const item = items[Number(index)];
    if (item === undefined) throw this.#error(`index ${index} is out of range for ${items.length} ${what}`);
    return item;
  }

  #length(): number {
    const length = this.#reader.varlong();
    if (length < 0 || length > this.#reader.remaining)
      throw this.#error(`invalid length of ${length} bytes, with ${this.#reader.remaining} bytes remaining`);
    return Number(length);
  }

  #checkValueLimit(values: number): void {
    if (this.#values + values > this.#maxValues)
      throw this.#error(`more than ${this.#maxValues} values, the limit for a record of this size`);
  }

  #quoted(text: string): string {
    this.#countCharacters(text.length);
    return JSON.stringify(text);
  }

  #countCharacters(count: number): void {
    this.#characters += count;
    if (this.#characters > MAX_CHARACTERS) throw this.#error(`more than ${MAX_CHARACTERS} characters as JSON`);
  }

  #error(reason: string): Error {
    return valueError(this.#path, reason);
  }
}

function floatJson(value: number): string {
  if (!Number.isFinite(value)) return `"${value}"`;
  return Object.is(value, -0) ? "-0.0" : String(value);
}

/** Returns the shortest decimal that rounds to the same float: 0.1, not 0.10000000149011612. */
function shortestFloat(value: number): number {
  for (let digits = 1; digits <= 9; digits++) {
    const short = Number(value.toPrecision(digits));
    if (Object.is(Math.fround(short), value)) return short;
  }
  return value;
}
