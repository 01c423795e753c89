/** Parses and formats dates and times. */
import { parseDuration } from "./durations.js";

/** Milliseconds since 1970, or before now. `isLocal` says that the text had no zone, so this machine's was used. */
export type Moment = { readonly sinceMs: number; readonly isLocal: boolean } | { readonly agoMs: number };

const DATE_TIME =
  /^(\d{4})-(\d{1,2})-(\d{1,2})(?:[T ](\d{1,2}):(\d{2})(?::(\d{2})(?:[.,](\d{1,9}))?)?)?\s*(Z|UTC|[+-]\d{2}(?::?\d{2})?)?$/i;
/** Numbers from this value up are milliseconds. As seconds, it would be in the year 5138. */
const MS_FROM = 1e11;

/**
 * `2026-12-31`, `2026-12-31T23:59:59Z`, `@1798761599` in seconds or milliseconds since 1970, or a duration before
 * now, with or without a minus: `-1h30m`. Null for anything else.
 */
export function parseTime(given: string): Moment | null {
  const text = given.trim();
  const since1970 = /^@(\d{1,15}(?:\.\d+)?)$/.exec(text)?.[1];
  if (since1970 !== undefined) return { sinceMs: asMs(Number(since1970)), isLocal: false };
  const agoMs = parseDuration(text.replace(/^-/, ""));
  return agoMs === null ? parseDateTime(text) : { agoMs };
}

/** Puts the day of `nowMs` in front of a time of day, such as `14:05`. Other text stays as it is. */
export const withDay = (text: string, nowMs: number): string =>
  /^\s*\d{1,2}:\d{2}/.test(text) ? `${dayText(nowMs)}T${text.trim()}` : text;

/** Also returns null for a nonexistent date or time. */
function parseDateTime(text: string): Moment | null {
  const match = DATE_TIME.exec(text);
  if (match === null) return null;
  const [, year, month, day, hour = "0", minute = "0", second = "0", fraction = "0", zone] = match;
  const [y = 0, mo = 0, d = 0, h = 0, mi = 0, s = 0] = [year, month, day, hour, minute, second].map(Number);
  const wall = new Date(Date.UTC(y, mo - 1, d, h, mi, s));
  if (wall.getUTCMonth() !== mo - 1 || wall.getUTCDate() !== d || h > 23 || mi > 59 || s > 59) return null;
  const ms = Math.floor(Number(`0.${fraction}`) * 1_000);
  if (zone === undefined) return { sinceMs: new Date(y, mo - 1, d, h, mi, s).getTime() + ms, isLocal: true };
  const [, sign, hours = "0", minutes = "0"] = /^([+-])(\d{2}):?(\d{2})?$/.exec(zone) ?? [];
  const aheadMs = (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  return { sinceMs: wall.getTime() + ms - aheadMs, isLocal: false };
}

const asMs = (n: number): number => Math.round(n >= MS_FROM ? n : n * 1_000);

/** Reads a number as seconds or milliseconds since 1970. @returns milliseconds; null outside the years 2001 to 2099 */
export function timeOf(n: number): number | null {
  const ms = asMs(n);
  return ms >= 1e12 && ms < 4.1e12 ? ms : null;
}

/** ISO 8601 in this machine's time zone: `2026-03-01T14:05:09+01:00`. */
export function timeText(ms: number): string {
  const aheadMinutes = -new Date(ms).getTimezoneOffset();
  const [hours, minutes] = [Math.floor(Math.abs(aheadMinutes) / 60), Math.abs(aheadMinutes) % 60];
  const zone = aheadMinutes === 0 ? "Z" : `${aheadMinutes < 0 ? "-" : "+"}${padded(hours)}:${padded(minutes)}`;
  return `${new Date(ms + aheadMinutes * 60_000).toISOString().replace(/\.000Z$|Z$/, "")}${zone}`;
}

/** The time of day in this machine's time zone: `14:05:09`. */
export function clockText(ms: number): string {
  const at = new Date(ms);
  return `${padded(at.getHours())}:${padded(at.getMinutes())}:${padded(at.getSeconds())}`;
}

/** The day in this machine's time zone: `2026-03-01`. */
export function dayText(ms: number): string {
  const at = new Date(ms);
  return `${at.getFullYear()}-${padded(at.getMonth() + 1)}-${padded(at.getDate())}`;
}

/** A record's timestamp can be any number. */
export const isDate = (ms: number): boolean => !Number.isNaN(new Date(ms).getTime());

/** The local date and time: `2026-03-01 14:05:09.120`. A value outside the date range is printed as a number. */
export function dateTimeText(ms: number): string {
  return isDate(ms) ? `${dayText(ms)} ${clockText(ms)}.${padded(new Date(ms).getMilliseconds(), 3)}` : `${ms} ms`;
}

const padded = (n: number, digits = 2): string => String(n).padStart(digits, "0");
