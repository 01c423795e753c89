/**
 * Parses the values of command-line options and form fields. On invalid input, each function throws a `UsageError` that
 * describes the accepted format.
 */
import { UsageError } from "../../client/cluster/errors.js";
import type { Address } from "../../client/cluster/kafka-client.js";
import { commaList, numberRanges } from "../../platform/format/lists.js";
import { parseSize } from "../../platform/format/sizes.js";
import { type Moment, parseTime } from "../../platform/format/times.js";
import { readAddress } from "../../platform/world/host-port-format.js";

export const INT32_MAX = 2 ** 31 - 1;
export const INT16_MAX = 2 ** 15 - 1;

/** @throws UsageError */
export function wholeNumber(text: string, [min, max]: readonly [number, number]): number {
  const value = /^\d+$/.test(text.trim()) ? Number(text) : NaN;
  if (value >= min && value <= max) return value;
  throw new UsageError(
    max >= INT32_MAX
      ? `must be a whole number of at least ${min}${value > max ? ` and at most ${max}` : ""}`
      : `must be a whole number from ${min} to ${max}`,
  );
}

/** Returns a parser that accepts one of `words`, ignoring case. @throws UsageError */
export function oneOf<Word extends string>(...words: readonly Word[]): Reader<Word> {
  const read = (text: string) => {
    const found = words.find((word) => word.toLowerCase() === text.trim().toLowerCase());
    if (found === undefined) throw new UsageError(`must be ${words.join(" or ")}`);
    return found;
  };
  return Object.assign(read, { words });
}

/** Parses a command-line value. `words` are the candidates for shell completion. */
export type Reader<T> = ((text: string) => T) & { readonly words?: readonly string[] | undefined };

const NODES_MAX = 10_000;

/** @throws UsageError */
export function nodeIds(text: string): readonly number[] {
  const ids = numberRanges(text);
  if (ids === null || ids.length > NODES_MAX) throw new UsageError("must be node ids, such as 1,2,3 or 0-2,100-105");
  return ids;
}

/** A size of at least one byte. @throws UsageError */
export function byteCount(text: string): number {
  const bytes = parseSize(text) ?? 0;
  if (bytes < 1 || bytes > Number.MAX_SAFE_INTEGER)
    throw new UsageError("must be a size in bytes, such as 50MiB, 50M or 52428800");
  return bytes;
}

const PORT = 9092;

/** Parses `host:port,host:port`. The port and a prefix such as `PLAINTEXT://` are optional. @throws UsageError */
export function addresses(text: string): readonly Address[] {
  const parts = commaList(text);
  if (parts.length === 0) throw new UsageError("must be host:port, or several separated by commas");
  return parts.map((part) => {
    const address = readAddress(part, PORT);
    if (address === null) throw new UsageError(`${part} is not host:port`);
    return address;
  });
}

/** Where to start reading. A number is an offset, or a time if no partition has that offset: see `timeOf`. */
export type StartAt = "beginning" | "latest" | number | Moment;

/** @throws UsageError */
export function startAt(given: string): StartAt {
  const text = given.trim();
  if (text === "beginning" || text === "latest") return text;
  if (text === "earliest") return "beginning"; // the spelling that Kafka's tools and clients use
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  const time = parseTime(text);
  if (time !== null) return time;
  throw new UsageError(
    "must be earliest (or beginning), latest, an offset, or a time such as 2026-12-31, 2026-12-31T23:59, 2026-12-31T23:59:59Z, -1h (s, m, h, d), or @1798761599 (seconds or milliseconds since 1970)",
  );
}
