/** Parsers for command-line option values. Each throws a UsageError that describes the accepted syntax. */
import { UsageError } from "../client/cluster/errors.js";
import { parseDuration } from "../platform/format/durations.js";
import { type Moment, parseTime, timeOf, withDay } from "../platform/format/times.js";
import { wallMs } from "../platform/host/disk/read-user-file.js";
import { INT32_MAX, startAt, type StartAt } from "../tools/common/parse-option-values.js";

export { subjectAndVersion } from "../tools/common/parse-schema-subjects.js";

/** Parses a timeout of at most 24 days, the maximum delay of a timer. @returns ms @throws UsageError */
function timerDuration(text: string, bareUnit: "ms" | "s"): number {
  const ms = parseDuration(text, { bareUnit, isUnderAMonth: true });
  if (ms === null) throw new UsageError("must be a duration, such as 90s, 5m or 1h30m");
  if (ms > INT32_MAX) throw new UsageError("must be a duration of at most 24 days");
  return ms;
}

/** A bare number is seconds. @returns ms. @throws UsageError */
export const duration = (text: string): number => timerDuration(text, "s");

/** A bare number is milliseconds. @returns ms. @throws UsageError */
export const latency = (text: string): number => timerDuration(text, "ms");

/** A `duration` that is not 0. @throws UsageError */
export function positiveDuration(text: string): number {
  const ms = duration(text);
  if (ms < 1) throw new UsageError("must be longer than 0, such as 30s");
  return ms;
}

/** Parses a backup retention period, which needs a unit and has no upper limit. @returns ms @throws UsageError */
export function longDuration(text: string): number {
  const isLikeRestic = /\dm(?![a-z]).*[\d\s][dw]/i.test(text); // in restic, 6m15d means 6 months and 15 days
  const ms = isLikeRestic ? null : parseDuration(text);
  if (ms === null || ms === 0)
    throw new UsageError("must be a duration, such as 36h, 30d or 8w; write months as days, such as 180d");
  return ms;
}

/** @throws UsageError */
export function directoryId(text: string): string {
  if (!/^[A-Za-z0-9_-]{22}$/.test(text)) throw new UsageError("must be a directory.id of 22 letters and digits");
  return text;
}

/** Replaces escapes such as '\t', which a shell passes on as two characters. @throws UsageError */
export function separator(text: string): string {
  if (text === "") throw new UsageError("must not be empty; omit the option to use no separator");
  return text.replace(/\\(?:([tnr0])|x([0-9a-fA-F]{2}))/g, (_, sign: string | undefined, code: string | undefined) =>
    sign === undefined ? String.fromCharCode(parseInt(code ?? "", 16)) : (ESCAPES[sign] ?? ""),
  );
}
const ESCAPES: { readonly [sign: string]: string } = { t: "\t", n: "\n", r: "\r", 0: "\0" };

/** Parses a start position. A time without a date means today in the local time zone. @throws UsageError */
export const parseStart = (text: string): StartAt => startAt(withDay(text, wallMs()));

/**
 * Converts a Java duration such as `PT1H30M` to `-1h30m`. An `M` before the `T` means months, which Kafka also rejects.
 */
export function javaDuration(text: string): StartAt {
  if (/^P[^T]*M/i.test(text)) throw new UsageError("must not contain months: use P180D, or PT6M for six minutes");
  return startAt(/^P/i.test(text) ? `-${text.replace(/[PT]/gi, "").toLowerCase()}` : text);
}

/** Slightly below the maximum value of a JavaScript Date. */
const TIME_MAX_MS = 8e15;

/** A point in time. A bare number is seconds or milliseconds since 1970. @throws UsageError */
export function moment(text: string): Moment {
  const sinceMs = /^\s*\d+\s*$/.test(text) ? timeOf(Number(text)) : null;
  const time = sinceMs === null ? parseTime(withDay(text, wallMs())) : { sinceMs, isLocal: false };
  if (time !== null && ("agoMs" in time ? time.agoMs : time.sinceMs) < TIME_MAX_MS) return time;
  throw new UsageError(
    "must be a time such as 2026-12-22T10:00, 2026-12-22T10:00:30+01:00, 2026-12-22T09:00Z, -2h (s, m, h, d), or @1798761599 (seconds or milliseconds since 1970)",
  );
}
