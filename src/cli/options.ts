/** Parses the values that only options take. Each function throws a UsageError that says what it accepts. */
import { UsageError } from "../client/cluster/errors.js";
import { timeOf } from "../platform/format/times.js";
import { INT32_MOST, startAt, type StartAt, UNIT_MS } from "../tools/common/input-values.js";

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
