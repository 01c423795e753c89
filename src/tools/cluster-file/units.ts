/** Numbers as people write them: `7d`, `1h30m`, `10MiB`, `1_000_000`. The name of a setting says what it counts. */
import { TIME_UNITS, timeMs } from "../../platform/format/durations.js";

const SIZE = /^(\d+(?:\.\d+)?)\s*(?:([kmgt])(i?))?(?:b|bytes?)?(?:\/s)?$/i;
const TEXT_MAX = 60;
/** Kafka's value for "no limit", and the float that Helm and JavaScript round it to, however they write that. */
const LONG_MAX = "9223372036854775807";
const ROUNDED_LONG_MAX = 2 ** 63;

/** Milliseconds of one unit of the setting; null where it is no time. */
function unitMsOf(name: string): number | null {
  const last = /\.(ms|seconds|minutes|hours)$/.exec(name)?.[1] ?? "";
  return TIME_UNITS.find(([, spellings]) => spellings.test(last))?.[2] ?? null;
}

const isSize = (name: string): boolean => /(^|[._])bytes?([._]|$)/.test(name);

/** @returns its digits, or null */
export function wholeNumber(given: string): string | null {
  const text = given.trim();
  if (text === String(ROUNDED_LONG_MAX)) return LONG_MAX;
  if (/^[+-]?\d+(_\d+)*$/.test(text) || /^\d{1,3}(,\d{3}){2,}$/.test(text)) return text.replace(/[_,+]/g, "");
  if (!/^\d+(\.0|(\.\d+)?e\+?\d+)$/i.test(text)) return null; // 1.000 may be one or a thousand
  return Number(text) === ROUNDED_LONG_MAX ? LONG_MAX : digits(Number(text));
}

/** The value of a setting or a quota in the unit of its name. @returns digits, or null */
export function amountOf(name: string, given: string): string | null {
  const text = given.trim();
  if (text.length > TEXT_MAX) return null;
  if (/^(log\.)?retention\./.test(name) && /^(forever|unlimited|infinite)$/i.test(text)) return "-1";
  const unitMs = unitMsOf(name);
  return wholeNumber(text) ?? digits(unitMs !== null ? timeMs(text) / unitMs : isSize(name) ? sizeBytes(text) : NaN);
}

/** To follow "must be". */
export function expectedAmount(name: string): string {
  if (unitMsOf(name) !== null) return "a whole number, or a time such as 30s, 5min, 12h or 7d";
  return isSize(name) ? "a whole number of bytes, or a size such as 10MiB or 1GB" : "a whole number";
}

/** With a unit where that is exact: `amountOf` reads it back. */
export function amountText(name: string, value: string): string {
  const n = Number(value);
  if (!/^[1-9]\d*$/.test(value) || !Number.isSafeInteger(n)) return value;
  const times = TIME_UNITS.slice(1, -1).map(([short, , ms]) => [short, ms] as const);
  const sizes = ["TiB", "GiB", "MiB", "KiB"].map((short, i) => [short, 1_024 ** (4 - i)] as const);
  const unit = (unitMsOf(name) === 1 ? times : isSize(name) ? sizes : []).find(([, size]) => n % size === 0);
  return unit === undefined ? value : `${n / unit[1]}${unit[0]}`;
}

/** As on the command line: MiB and Mi count by 1,024, MB and M by 1,000. */
function sizeBytes(text: string): number {
  const [, count, prefix = "", binary = ""] = SIZE.exec(text) ?? [];
  const power = ["", "k", "m", "g", "t"].indexOf(prefix.toLowerCase());
  if (power === 0 && count?.includes(".") === true) return NaN;
  return Math.round(Number(count) * (binary === "" ? 1_000 : 1_024) ** power);
}

const digits = (n: number): string | null => (Number.isSafeInteger(n) ? String(n) : null);
