/** Parses what people type into an option or a form. Each function throws a UsageError that says what it accepts. */
import { UsageError } from "../../client/cluster/errors.js";
import type { Address } from "../../client/cluster/kafka-client.js";
import { numberRanges } from "../../platform/format/lists.js";
import { asMs } from "../../platform/format/times.js";
import { readAddress } from "../../platform/world/address.js";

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

const NODES_MOST = 10_000;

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

export const UNIT_MS: { readonly [unit: string]: number } = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
};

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
