/**
 * The parsers of released builds, from before the common grammar. Do not change them: any input that they accepted must
 * keep its value. Each returns null for input that it rejected.
 */

const OPTION_UNITS: { readonly [unit: string]: number } = {
  ms: 1,
  s: 1e3,
  m: 6e4,
  min: 6e4,
  h: 36e5,
  d: 864e5,
  w: 6048e5,
};
const FILE_UNITS: readonly (readonly [spellings: RegExp, ms: number])[] = [
  [/^(w|weeks?)$/, 604_800_000],
  [/^(d|days?)$/, 86_400_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(ms|millis|milliseconds?)$/, 1],
];

/** `--wait` and the like. */
export function duration(text: string): number | null {
  const [, number, unit = "s"] = /^\s*(\d+(?:\.\d+)?)\s*([a-z]+)?\s*$/i.exec(text) ?? [];
  const ms = Math.round(Number(number) * (OPTION_UNITS[unit.toLowerCase()] ?? NaN));
  return ms <= 2 ** 31 - 1 ? ms : null;
}

/** `trace slow --over`. */
export const latency = (text: string) => duration(/[a-z]/i.test(text) ? text : `${text}ms`);

/** `--keep-within`. */
export function longDuration(text: string): number | null {
  const [, number, unit = ""] = /^\s*(\d+(?:\.\d+)?)\s*([a-z]+)\s*$/.exec(text) ?? [];
  const ms = Math.round(Number(number) * (OPTION_UNITS[unit] ?? NaN));
  return ms > 0 ? ms : null;
}

/** `--from -1h`. It did not round to whole milliseconds. */
export function ago(text: string): number | null {
  const parts = /^-?((?:\d+(?:\.\d+)?(?:ms|s|m|h|d|w))+)$/.exec(text.trim())?.[1]?.matchAll(/([\d.]+)([a-z]+)/g);
  if (parts === undefined) return null;
  return [...parts].reduce((sum, [, count, unit = ""]) => sum + Number(count) * (OPTION_UNITS[unit] ?? 0), 0);
}

/** `--throttle` and the like. */
export function byteCount(text: string): number | null {
  const [, number = "0", prefix = "", binary = ""] =
    /^\s*(\d+(?:\.\d+)?)\s*(?:([kmgt])(i?))?b?(?:\/s)?\s*$/i.exec(text) ?? [];
  const power = ["", "k", "m", "g", "t"].indexOf(prefix.toLowerCase());
  const bytes = Math.round(Number(number) * (binary === "" ? 1_000 : 1_024) ** power);
  return bytes < 1 || bytes > Number.MAX_SAFE_INTEGER ? null : bytes;
}

/** `advance()` of the test kit. */
export function kitDuration(given: string): number | null {
  const text = given.trim();
  const ms = /^\d+$/.test(text) ? Number(text) : timeMs(text);
  return ms <= 100 * 365 * 86_400_000 ? ms : null;
}

/** A setting in cluster.yaml. @param unit the setting's unit in milliseconds, or "bytes" */
export function amount(unit: number | "bytes", given: string): string | null {
  const text = given.trim();
  if (text.length > 60) return null;
  return wholeNumber(text) ?? digits(unit === "bytes" ? sizeBytes(text) : timeMs(text) / unit);
}

export function wholeNumber(text: string): string | null {
  if (text === String(2 ** 63)) return "9223372036854775807";
  if (/^[+-]?\d+(_\d+)*$/.test(text) || /^\d{1,3}(,\d{3}){2,}$/.test(text)) return text.replace(/[_,+]/g, "");
  if (!/^\d+(\.0|(\.\d+)?e\+?\d+)$/i.test(text)) return null;
  return Number(text) === 2 ** 63 ? "9223372036854775807" : digits(Number(text));
}

function timeMs(given: string): number {
  const part = /(\d+(?:\.\d+)?)\s*([a-z]+)\s*/g;
  const text = given.toLowerCase();
  if (text === "" || text.replace(part, "") !== "" || /\d\s*M\b/.test(given)) return NaN;
  let ms = 0;
  for (const [, count, unit = ""] of text.matchAll(part))
    ms += Number(count) * (FILE_UNITS.find(([spellings]) => spellings.test(unit))?.[1] ?? NaN);
  return Math.round(ms);
}

function sizeBytes(text: string): number {
  const [, count, prefix = "", binary = ""] =
    /^(\d+(?:\.\d+)?)\s*(?:([kmgt])(i?))?(?:b|bytes?)?(?:\/s)?$/i.exec(text) ?? [];
  const power = ["", "k", "m", "g", "t"].indexOf(prefix.toLowerCase());
  if (power === 0 && count?.includes(".") === true) return NaN;
  return Math.round(Number(count) * (binary === "" ? 1_000 : 1_024) ** power);
}

const digits = (n: number): string | null => (Number.isSafeInteger(n) ? String(n) : null);
