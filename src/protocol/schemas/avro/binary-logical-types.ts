/** Converts between readable JSON and the logical types that are stored as bytes or fixed. */

import { asBuffer, concatBytes } from "../../../platform/base/bytes.js";
import { ProtocolError, Reader } from "../../wire/reader.js";
import { Writer } from "../../wire/writer.js";
import {
  bigDecimalOf,
  DECIMAL_MAX_DIGITS,
  decimalText,
  digitsOf,
  fromTwosComplement,
  rescale,
  toTwosComplement,
} from "../lossless-conversions.js";
import type { Json } from "../parse-json.js";
import type { LogicalType } from "./logical-types.js";
import { parseUuid, printUuid } from "./date-time-uuid-conversion.js";

const DURATION =
  /^P(?!$)(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?!$)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:\.(\d{1,3})0*)?S)?)?$/;

/** Returns undefined if the value cannot be represented exactly. @param size the size of a fixed type */
export function parseLogicalBytes(json: Json, logical: LogicalType, size = 1): Uint8Array | undefined {
  if (logical.name === "uuid") return typeof json === "string" ? parseUuid(json) : undefined;
  if (logical.name === "duration") return typeof json === "string" ? parseDuration(json) : undefined;
  const number = bigDecimalOf(json);
  if (number === undefined || size > DECIMAL_MAX_DIGITS) return undefined;
  const { precision, scale } = logical.name === "decimal" ? logical : { ...number, precision: Infinity };
  const unscaled = rescale(number, scale);
  if (unscaled === undefined || digitsOf(unscaled).length > Math.min(precision, DECIMAL_MAX_DIGITS)) return undefined;
  const bytes = toTwosComplement(unscaled, size);
  if (logical.name === "decimal") return bytes;
  const writer = new Writer();
  writer.varint(bytes.length);
  writer.raw(bytes);
  writer.varint(scale);
  return concatBytes(writer.finish().parts);
}

/** A decimal that exceeds its precision is printed too, because that is the number that other readers get. */
export function printLogicalBytes(bytes: Uint8Array, logical: LogicalType): { json?: string; flaw?: string } {
  if (logical.name === "uuid") return { json: `"${printUuid(bytes)}"` };
  if (logical.name === "duration") return { json: `"${printDuration(asBuffer(bytes))}"` };
  const parts = logical.name === "decimal" ? { bytes, scale: logical.scale } : splitBigDecimal(bytes);
  const unscaled = parts && fromTwosComplement(parts.bytes);
  if (parts === undefined || unscaled === undefined) return { flaw: `the bytes cannot be read as a ${logical.name}` };
  const json = decimalText({ unscaled, scale: parts.scale });
  if (logical.name !== "decimal" || digitsOf(unscaled).length <= logical.precision) return { json };
  return { json, flaw: `the decimal has more than the ${logical.precision} digits of its type` };
}

/** A big-decimal holds its unscaled value as Avro bytes, and then its scale as an Avro int. */
function splitBigDecimal(whole: Uint8Array): { bytes: Uint8Array; scale: number } | undefined {
  try {
    const reader = new Reader(whole);
    const length = Number(reader.varlong());
    if (length < 0) return undefined;
    const parts = { bytes: reader.view(length), scale: Number(reader.varlong()) };
    return reader.remaining === 0 ? parts : undefined;
  } catch (error) {
    if (error instanceof ProtocolError) return undefined;
    throw error;
  }
}

/** ISO 8601 to months, days and milliseconds, each an unsigned 32-bit integer. */
function parseDuration(text: string): Uint8Array | undefined {
  const match = DURATION.exec(text);
  if (match === null) return undefined;
  const part = (index: number) => Number(match[index] ?? 0);
  const ms = ((part(5) * 60 + part(6)) * 60 + part(7)) * 1_000 + Number((match[8] ?? "").padEnd(3, "0"));
  const counts = [part(1) * 12 + part(2), part(3) * 7 + part(4), ms];
  if (counts.some((count) => count >= 2 ** 32)) return undefined;
  const bytes = Buffer.alloc(12);
  counts.forEach((count, index) => bytes.writeUInt32LE(count, 4 * index));
  return bytes;
}

function printDuration(bytes: Buffer): string {
  return `P${bytes.readUInt32LE(0)}M${bytes.readUInt32LE(4)}DT${(bytes.readUInt32LE(8) / 1_000).toFixed(3)}S`;
}
