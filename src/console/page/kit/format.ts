/** Amounts and times as people read them. Units are those of the commands; times are the browser's. */

const WHOLE = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const BRIEF = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

/** `12,345`. */
export const count = (n: number) => WHOLE.format(n);

/** `12.3k`, `0.25`. */
export const brief = (n: number) => BRIEF.format(Math.round(n * 100) / 100).replace("K", "k");

/** `1 record`, `2,000 records`. */
export const plural = (n: number, one: string, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;

/** `1.4 GiB`. */
export function bytes(n: number): string {
  const power = n < 1_024 ? 0 : Math.min(5, Math.floor(Math.log2(n) / 10));
  const value = n / 1_024 ** power;
  const digits = power === 0 || value >= 100 ? 0 : 1;
  return `${Number(value.toFixed(digits))} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
}

const UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
] as const;

/** In the largest unit that fits twice: `340 ms`, `4.2 s`, `90 s`, `36 h`. */
export function duration(ms: number): string {
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 10_000) return `${Number((ms / 1_000).toFixed(1))} s`;
  const [unit, size] = UNITS.find(([, one]) => ms >= 2 * one) ?? ["s", 1_000];
  return `${count(Math.floor(ms / size))} ${unit}`;
}

/** In whole seconds at least, so that a column of them keeps still. */
export const ago = (ms: number) => (ms < 2_000 ? "just now" : `${duration(ms - (ms % 1_000))} ago`);

const padded = (n: number, digits = 2) => String(n).padStart(digits, "0");

/** `14:05:09`. */
export function clock(atMs: number): string {
  const at = new Date(atMs);
  return `${padded(at.getHours())}:${padded(at.getMinutes())}:${padded(at.getSeconds())}`;
}

/** `2026-03-01`. */
export function day(atMs: number): string {
  const at = new Date(atMs);
  return `${at.getFullYear()}-${padded(at.getMonth() + 1)}-${padded(at.getDate())}`;
}

/** A record's timestamp can be any number. */
export const isDate = (atMs: number) => !Number.isNaN(new Date(atMs).getTime());

/** `2026-03-01 14:05:09.120`. */
export const dateTime = (atMs: number) =>
  isDate(atMs) ? `${day(atMs)} ${clock(atMs)}.${padded(new Date(atMs).getMilliseconds(), 3)}` : `${atMs} ms`;
