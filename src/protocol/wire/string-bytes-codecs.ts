/** Version checks for fields, and the codecs for strings and bytes. */
import { isBytes } from "../../platform/base/cross-realm-type-checks.js";
import type { AnyField } from "./field-declaration-dsl.js";
import { ProtocolError, type Reader } from "./reader.js";
import { UnsupportedError, type Writer } from "./writer.js";

export interface Codec {
  read(reader: Reader): unknown;
  write(writer: Writer, value: unknown): void;
  /**
   * The minimum encoded size of a value, which is at least 1 except for an empty struct. Used to validate array lengths
   * before allocating.
   */
  readonly minBytes: number;
}

export interface Version {
  readonly number: number;
  readonly flexible: boolean;
  /** Whether to drop the values of fields that this version lacks, even if they are not ignorable. */
  readonly lossy: boolean;
}

export function has(field: AnyField, { number }: Version): boolean {
  return field.since <= number && number <= field.until;
}

export function isTagged(field: AnyField, { number, flexible }: Version): boolean {
  return field.tag !== null && flexible && field.taggedSince <= number;
}

export function stringCodec({ flexible }: Version, mayBeNull: boolean, path: string): Codec {
  const isNull = (value: unknown) => value === null && rejectNull(mayBeNull, path);
  return {
    minBytes: flexible ? 1 : 2,
    read(reader) {
      const count = flexible ? reader.uvarint() - 1 : reader.int16();
      return count < 0 ? readNull(mayBeNull, path) : reader.string(count);
    },
    write: flexible
      ? (writer, value) => (isNull(value) ? writer.uvarint(0) : writer.compactString(value as string))
      : (writer, value) => (isNull(value) ? writer.int16(-1) : writer.string(value as string)),
  };
}

/** The codec for bytes and records. Reading returns a view. Records can be written from several buffers. */
export function byteCodec({ flexible }: Version, mayBeNull: boolean, path: string): Codec {
  const length = (writer: Writer, count: number) => (flexible ? writer.uvarint(count + 1) : writer.int32(count));
  return {
    minBytes: flexible ? 1 : 4,
    read(reader) {
      const count = flexible ? reader.uvarint() - 1 : reader.int32();
      return count < 0 ? readNull(mayBeNull, path) : reader.view(count);
    },
    write(writer, input) {
      if (input === null) {
        rejectNull(mayBeNull, path);
        length(writer, -1);
        return;
      }
      const value = input as Uint8Array | readonly Uint8Array[];
      if (isBytes(value)) {
        length(writer, value.length);
        writer.raw(value);
        return;
      }
      let bytes = 0;
      for (const part of value) bytes += part.length;
      length(writer, bytes);
      for (const part of value) writer.raw(part);
    },
  };
}

export function readNull(mayBeNull: boolean, path: string): null {
  if (!mayBeNull) throw new ProtocolError(`${path}: null is not allowed`);
  return null;
}

export function rejectNull(mayBeNull: boolean, path: string): true {
  if (!mayBeNull) throw new UnsupportedError(`${path} cannot be null`);
  return true;
}
