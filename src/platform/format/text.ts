/** Amounts, names and words of commands as people read them. How they write them is in options.ts. */

/** `1.4 GiB`. */
export function sizeText(bytes: number): string {
  const power = bytes < 1_024 ? 0 : Math.min(4, Math.floor(Math.log2(bytes) / 10));
  const value = bytes / 1_024 ** power;
  return `${power === 0 || value >= 100 ? Math.round(value) : value.toFixed(1).replace(/\.0$/, "")} ${["bytes", "KiB", "MiB", "GiB", "TiB"][power] ?? ""}`;
}

const UNITS = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["min", 60_000],
  ["s", 1_000],
] as const;

/** In the largest unit that fits twice: `90 s`, `36 h`. */
export function durationText(ms: number): string {
  const [unit, size] = UNITS.find(([, one]) => ms >= 2 * one) ?? ["s", 1_000];
  return `${Math.max(0, Math.floor(ms / size))} ${unit}`;
}

/** `a, b`, `a, b and 7 more`. */
export function someNames(names: readonly string[], most = 5): string {
  return names.slice(0, most).join(", ") + (names.length > most ? ` and ${names.length - most} more` : "");
}

/** A word of a command, as a shell takes it. One with control characters is written as `$'a\x0ab'`, which can be copied from a terminal. */
export function quoted(word: string): string {
  const bytes = (sign: string) => Buffer.from(sign).toString("hex").replace(/../g, "\\x$&");
  if (/\p{Cc}/u.test(word)) return `$'${word.replace(/[\p{Cc}'"\\]/gu, bytes)}'`;
  return /^[\w@+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** `broker 3`, `brokers 3, 4`. */
export function named(noun: string, ids: readonly number[]): string {
  return `${noun}${ids.length === 1 ? "" : "s"} ${ids.join(", ")}`;
}
