/** Detects the format of a record's key or value, and converts its bytes for display. */
import { isFix, latin1, latin1TextOf } from "../../../platform/format/latin1-detection.js";
import type { ShownBytes, ShownRecord } from "../../../protocol/reports/record-view-types.js";

const LINE_BYTES = 16;
/** The maximum fraction of control characters in data that is treated as text. */
const CONTROLS_SHARE = 0.1;
const SCHEMA_PREFIX_BYTES = 5;
const SCHEMA_ID_MAX = 1 << 24;
const UTF8_LETTER = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}/g;

export function bytesOf({ data }: Pick<ShownBytes, "data">): Uint8Array<ArrayBuffer> {
  if (typeof data === "string") return new TextEncoder().encode(data);
  const binary = atob(data.base64);
  return new Uint8Array(binary.length).map((_, i) => binary.charCodeAt(i));
}

/**
 * Returns the data as text, or null if it looks binary. Valid UTF-8 is not enough, because small integers are valid
 * too.
 */
export function textOf({ data }: Pick<ShownBytes, "data">): string | null {
  if (typeof data !== "string") return latin1TextOf(bytesOf({ data }));
  if (isFix(data)) return data;
  if (data.includes("\0")) return null;
  const controls = data.length - data.replace(/[^\P{Cc}\t\n\r]/gu, "").length;
  return controls > Math.max(1, data.length * CONTROLS_SHARE) || (controls > 0 && data.length <= 4) ? null : data;
}

/** Decodes arbitrary bytes: UTF-8 sequences as UTF-8, and all other bytes as Latin-1. */
export function anyTextOf(bytes: Uint8Array): string {
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  return latin1(bytes).replace(UTF8_LETTER, (some) =>
    decoder.decode(Uint8Array.from(some, (one) => one.charCodeAt(0))),
  );
}

/** Truncates text without splitting a surrogate pair. */
export const first = (text: string, maxLength: number) => text.slice(0, maxLength).replace(/[\ud800-\udbff]$/, "");

/**
 * Detects the schema registry wire format: a zero byte and the schema id. An 8-byte value is assumed to be a number.
 */
export function schemaOf(bytes: Uint8Array): { readonly id: number; readonly text: string | null } | null {
  if (bytes.length <= SCHEMA_PREFIX_BYTES || bytes.length === 8 || bytes[0] !== 0) return null;
  const id = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
  if (id === 0 || id >= SCHEMA_ID_MAX) return null;
  const rest = new TextDecoder().decode(bytes.subarray(SCHEMA_PREFIX_BYTES));
  return { id, text: /^[{[]/.test(rest) && !rest.includes("\ufffd") ? textOf({ data: rest }) : null };
}

/** Returns the schema-decoded form of a key or value, or null if it was not decoded with a schema. */
export const decodedOf = ({ schema }: ShownBytes) => (schema !== undefined && "json" in schema ? schema : null);

export const hex = (bytes: Uint8Array, between = " ") =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(between);

/** Formats bytes like `hexdump -C`. */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += LINE_BYTES) {
    const line = bytes.subarray(at, at + LINE_BYTES);
    const letters = Array.from(line, (byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "."));
    lines.push(`${at.toString(16).padStart(4, "0")}  ${hex(line).padEnd(3 * LINE_BYTES)} ${letters.join("")}`);
  }
  return lines.join("\n");
}

/** Formats a record as a line of `kontiki consume --json`. The record must not be truncated. */
export function jsonLine(topic: string, { partition, offset, timestamp, key, value, headers }: ShownRecord): string {
  const dataOf = (part: ShownBytes | null) => part?.data ?? null;
  const fields = {
    ...{ topic, partition, offset, timestamp, key: dataOf(key), value: dataOf(value) },
    headers: headers.map((one) => ({ key: one.key, value: dataOf(one.value) })),
  };
  return `${JSON.stringify(fields)}\n`;
}
