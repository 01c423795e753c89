/** Parses the values of options. Each function throws a UsageError that says what it accepts. */

import { readAddress } from "../platform/world/address.js";
import { UsageError } from "../client/cluster/errors.js";
import type { Address } from "../client/cluster/kafka-client.js";

export const INT32_MOST = 2 ** 31 - 1;
export const INT16_MOST = 2 ** 15 - 1;

/** @throws UsageError */
export function wholeNumber(text: string, [least, most]: readonly [number, number]): number {
  const value = /^\d+$/.test(text.trim()) ? Number(text) : NaN;
  if (value >= least && value <= most) return value;
  throw new UsageError(
    most >= INT32_MOST
      ? `must be a whole number of at least ${least}${value > most ? ` and at most ${most}` : ""}`
      : `must be a whole number from ${least} to ${most}`,
  );
}

/** One of these words, whatever the case of its letters. @throws UsageError */
export function oneOf<Word extends string>(...words: readonly Word[]): Reader<Word> {
  const read = (text: string) => {
    const found = words.find((word) => word.toLowerCase() === text.trim().toLowerCase());
    if (found === undefined) throw new UsageError(`must be ${words.join(" or ")}`);
    return found;
  };
  return Object.assign(read, { words });
}

/** Parses a value of the command line. `words` are what a shell offers for it. */
export type Reader<T> = ((text: string) => T) & { readonly words?: readonly string[] | undefined };

/** More than a topic has partitions, and than a cluster has nodes, so that a typing error such as `0-20000000` is refused. */
const RANGE_MOST = 100_000;
const NODES_MOST = 10_000;

/** `1,2,3`, `0-2,100-105`: each number once. Null for anything else. */
export function numberRanges(text: string): readonly number[] | null {
  const numbers = new Set<number>();
  for (const part of text.split(",")) {
    const [, first, last = first] = /^\s*(\d+)(?:\s*-\s*(\d+))?\s*$/.exec(part) ?? [];
    const [from, to] = [Number(first), Number(last)];
    if (!(from <= to) || to > INT32_MOST || to - from >= RANGE_MOST) return null;
    for (let i = from; i <= to; i++) numbers.add(i);
  }
  return [...numbers];
}

/** @throws UsageError */
export function nodeIds(text: string): readonly number[] {
  const ids = numberRanges(text);
  if (ids === null || ids.length > NODES_MOST) throw new UsageError("must be node ids, such as 1,2,3 or 0-2,100-105");
  return ids;
}

/** `50MiB` and Kubernetes' `50Mi` are 52,428,800 bytes, `50M` and `50 MB` are 50,000,000; letters of any case, `/s` may follow. @throws UsageError */
export function byteCount(text: string): number {
  const [, number = "0", prefix = "", binary = ""] =
    /^\s*(\d+(?:\.\d+)?)\s*(?:([kmgt])(i?))?b?(?:\/s)?\s*$/i.exec(text) ?? [];
  const power = ["", "k", "m", "g", "t"].indexOf(prefix.toLowerCase());
  const bytes = Math.round(Number(number) * (binary === "" ? 1_000 : 1_024) ** power);
  if (bytes < 1 || bytes > Number.MAX_SAFE_INTEGER)
    throw new UsageError("must be a size in bytes, such as 50MiB, 50M or 52428800");
  return bytes;
}

const UNIT_MS: { readonly [unit: string]: number } = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

/** `90s`, `5m`, `1.5h`, `2d`, `500ms`; a bare number is seconds. @returns ms. @throws UsageError */
export function duration(text: string): number {
  const [, number, unit = "s"] = /^\s*(\d+(?:\.\d+)?)\s*([a-z]+)?\s*$/i.exec(text) ?? [];
  const ms = Math.round(Number(number) * (UNIT_MS[unit.toLowerCase()] ?? NaN));
  if (!(ms <= INT32_MOST)) throw new UsageError("must be a duration, such as 90s, 5m or 1h");
  return ms;
}

/** The same, and not 0. @throws UsageError */
export function positiveDuration(text: string): number {
  const ms = duration(text);
  if (ms < 1) throw new UsageError("must be longer than 0, such as 30s");
  return ms;
}

/** The same without an upper limit, and never without a unit. @returns ms. @throws UsageError */
export function longDuration(text: string): number {
  const [, number, unit = ""] = /^\s*(\d+(?:\.\d+)?)\s*([a-z]+)\s*$/.exec(text) ?? [];
  const ms = Math.round(Number(number) * (UNIT_MS[unit] ?? NaN));
  if (!(ms > 0)) throw new UsageError("must be a duration, such as 36h, 30d or 8w");
  return ms;
}

const PORT = 9092;

/** `host:port,host:port`; the port may be left out, `PLAINTEXT://` may stand in front. @throws UsageError */
export function addresses(text: string): readonly Address[] {
  const parts = text
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
  if (parts.length === 0) throw new UsageError("must be host:port, or several separated by commas");
  return parts.map((part) => {
    const address = readAddress(part, PORT);
    if (address === null) throw new UsageError(`${part} is not host:port`);
    return address;
  });
}

/** @throws UsageError */
export function directoryId(text: string): string {
  if (!/^[A-Za-z0-9_-]{22}$/.test(text)) throw new UsageError("must be a directory.id of 22 letters and digits");
  return text;
}

/** Replaces escapes such as '\t', which a shell passes on as two characters. @throws UsageError */
export function separator(text: string): string {
  if (text === "") throw new UsageError("must not be empty; leave the option out to use no separator");
  return text.replace(/\\(?:([tnr0])|x([0-9a-fA-F]{2}))/g, (_, sign: string | undefined, code: string | undefined) =>
    sign === undefined ? String.fromCharCode(parseInt(code ?? "", 16)) : (ESCAPES[sign] ?? ""),
  );
}
const ESCAPES: { readonly [sign: string]: string } = { t: "\t", n: "\n", r: "\r", 0: "\0" };

/** Where to start reading. A number is an offset, or a time if no partition has that offset: see `timeOf`. */
export type StartAt =
  | "beginning"
  | "latest"
  | number
  | { readonly sinceMs: number; readonly isLocal: boolean }
  | { readonly agoMs: number };

const AGO = /^-?((?:\d+(?:\.\d+)?(?:ms|s|m|h|d|w))+)$/;
const DATE_TIME =
  /^(\d{4})-(\d{1,2})-(\d{1,2})(?:[T ](\d{1,2}):(\d{2})(?::(\d{2})(?:[.,](\d{1,9}))?)?)?\s*(Z|UTC|[+-]\d{2}(?::?\d{2})?)?$/i;

/** @throws UsageError */
export function startAt(given: string): StartAt {
  const text = given.trim();
  if (text === "beginning" || text === "latest") return text;
  if (text === "earliest") return "beginning"; // as Kafka's own tools and clients have it
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  const seconds = /^@(\d{1,15}(?:\.\d+)?)$/.exec(text)?.[1];
  if (seconds !== undefined) return { sinceMs: asMs(Number(seconds)), isLocal: false };
  const ago = AGO.exec(text)?.[1];
  if (ago !== undefined) {
    const parts = [...ago.matchAll(/([\d.]+)([a-z]+)/g)];
    return { agoMs: parts.reduce((sum, [, count, unit = ""]) => sum + Number(count) * (UNIT_MS[unit] ?? 0), 0) };
  }
  const moment = DATE_TIME.exec(text);
  const sinceMs = moment === null ? null : msOf(moment);
  if (sinceMs !== null) return { sinceMs, isLocal: moment?.[8] === undefined };
  throw new UsageError(
    "must be earliest (or beginning), latest, an offset, or a time such as 2026-12-31, 2026-12-31T23:59, 2026-12-31T23:59:59Z, -1h (s, m, h, d), or @1798761599 (seconds or milliseconds since 1970)",
  );
}

export type Moment = Extract<StartAt, object>;

/** The times of `startAt`. @throws UsageError */
export function moment(text: string): Moment {
  const sinceMs = /^\s*\d+\s*$/.test(text) ? timeOf(Number(text)) : null;
  if (sinceMs !== null) return { sinceMs, isLocal: false };
  try {
    const found = startAt(text);
    if (typeof found === "object" && ("agoMs" in found ? found.agoMs : found.sinceMs) < 8e15) return found;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
  }
  throw new UsageError(
    "must be a time such as 2026-12-22T10:00, 2026-12-22T10:00:30+01:00, 2026-12-22T09:00Z, -2h (s, m, h, d), or @1798761599 (seconds or milliseconds since 1970)",
  );
}

/** Null for a day or an hour that does not exist. Without a zone it is this machine's time. */
function msOf([, year, month, day, hour = "0", minute = "0", second = "0", fraction = "0", zone]: readonly (
  string | undefined
)[]): number | null {
  const [y = 0, mo = 0, d = 0, h = 0, mi = 0, s = 0] = [year, month, day, hour, minute, second].map(Number);
  const wall = new Date(Date.UTC(y, mo - 1, d, h, mi, s));
  if (wall.getUTCMonth() !== mo - 1 || wall.getUTCDate() !== d || h > 23 || mi > 59 || s > 59) return null;
  const ms = Math.floor(Number(`0.${fraction}`) * 1_000);
  if (zone === undefined) return new Date(y, mo - 1, d, h, mi, s).getTime() + ms;
  const [, sign, hours = "0", minutes = "0"] = /^([+-])(\d{2}):?(\d{2})?$/.exec(zone) ?? [];
  return wall.getTime() + ms - (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/** From here on a number is milliseconds: as seconds it would be in the year 5138. */
const MS_FROM = 1e11;
const asMs = (n: number): number => Math.round(n >= MS_FROM ? n : n * 1_000);

/** A number that could be a time since 2001 and before 2100, in seconds or milliseconds. @returns milliseconds, or null */
export function timeOf(n: number): number | null {
  const ms = asMs(n);
  return ms >= 1e12 && ms < 4.1e12 ? ms : null;
}

/** ISO 8601 in this machine's time zone. */
export function timeText(ms: number): string {
  const aheadMinutes = -new Date(ms).getTimezoneOffset();
  const zone =
    aheadMinutes === 0
      ? "Z"
      : `${aheadMinutes < 0 ? "-" : "+"}${two(Math.floor(Math.abs(aheadMinutes) / 60))}:${two(Math.abs(aheadMinutes) % 60)}`;
  return `${new Date(ms + aheadMinutes * 60_000).toISOString().replace(/\.000Z$|Z$/, "")}${zone}`;
}
const two = (n: number): string => String(n).padStart(2, "0");
