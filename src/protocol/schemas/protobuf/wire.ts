/**
 * Reads and writes the Protobuf wire format without a schema: field numbers, wire types and raw values.
 *
 * @see https://protobuf.dev/programming-guides/encoding/
 */

import { SCHEMA_LIMITS, SchemaError } from "../schema-format-interface.js";
import { MAX_FIELD_NUMBER } from "./model.js";

export const WIRE = { varint: 0, fixed64: 1, delimited: 2, groupStart: 3, groupEnd: 4, fixed32: 5 } as const;

export interface Tag {
  readonly number: number;
  readonly wireType: number;
}

export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

export function utf8(bytes: Uint8Array): string {
  return bufferOf(bytes).toString("utf8");
}

export function checkDepth(depth: number): void {
  if (depth > SCHEMA_LIMITS.depth)
    throw new SchemaError(`messages are nested deeper than ${SCHEMA_LIMITS.depth} levels`);
}

export class WireReader {
  readonly #bytes: Buffer;
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bufferOf(bytes);
  }

  get isAtEnd(): boolean {
    return this.#position === this.#bytes.length;
  }

  /** Reads an unsigned 64-bit varint. */
  varint(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#bytes[this.#position++];
      if (byte === undefined) throw new SchemaError("unexpected end of data inside a field");
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw new SchemaError("a varint is longer than 10 bytes");
  }

  /** @param group the field number of the open group, or 0 @returns null at the end of the message or group */
  tag(group: number): Tag | null {
    if (group === 0 && this.isAtEnd) return null;
    const tag = this.#size();
    const number = Math.floor(tag / 8);
    if (number === 0 || number > MAX_FIELD_NUMBER) throw new SchemaError(`${number} is not a field number`);
    if (tag % 8 !== WIRE.groupEnd) return { number, wireType: tag % 8 };
    if (number !== group) throw new SchemaError(`group ${number} has an end tag without a start tag`);
    return null;
  }

  take(count: number): Buffer {
    if (count > this.#bytes.length - this.#position) throw new SchemaError("unexpected end of data inside a field");
    return this.#bytes.subarray(this.#position, (this.#position += count));
  }

  delimited(): Buffer {
    return this.take(this.#size());
  }

  rest(): Buffer {
    return this.take(this.#bytes.length - this.#position);
  }

  skip({ number, wireType }: Tag, depth: number): void {
    if (wireType === WIRE.varint) this.varint();
    else if (wireType === WIRE.fixed64) this.take(8);
    else if (wireType === WIRE.fixed32) this.take(4);
    else if (wireType === WIRE.delimited) this.delimited();
    else if (wireType === WIRE.groupStart) {
      checkDepth(depth + 1);
      for (let tag = this.tag(number); tag !== null; tag = this.tag(number)) this.skip(tag, depth + 1);
    } else throw new SchemaError(`field ${number} has the unknown wire type ${wireType}`);
  }

  /** A tag or a length. Most take one byte, and need no bigint. */
  #size(): number {
    const byte = this.#bytes[this.#position] ?? 0x80;
    if (byte >= 0x80) return Number(this.varint());
    this.#position++;
    return byte;
  }
}

export class WireWriter {
  #bytes = Buffer.alloc(64);
  #end = 0;

  /** A negative number takes all 64 bits. */
  varint(value: bigint | number): this {
    this.#reserve(10);
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest > 0x7fn; rest >>= 7n) this.#bytes[this.#end++] = Number(rest & 0x7fn) | 0x80;
    this.#bytes[this.#end++] = Number(rest);
    return this;
  }

  tag(number: number, wireType: number): this {
    return this.varint(number * 8 + wireType);
  }

  raw(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#end);
    this.#end += bytes.length;
    return this;
  }

  delimited(bytes: Uint8Array): this {
    return this.varint(bytes.length).raw(bytes);
  }

  finish(): Buffer {
    return this.#bytes.subarray(0, this.#end);
  }

  #reserve(count: number): void {
    if (this.#end + count > this.#bytes.length) this.#bytes = Buffer.concat([this.finish()], 2 * (this.#end + count));
  }
}

export function zigzag(value: bigint): bigint {
  return value < 0n ? -2n * value - 1n : 2n * value;
}

export function unzigzag(value: bigint): bigint {
  return (value >> 1n) ^ -(value & 1n);
}
