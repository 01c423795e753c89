/** Durations, as people write and read them: `250ms`, `1h30m`, `7 days`. */

export const TIME_UNITS: readonly (readonly [short: string, spellings: RegExp, ms: number])[] = [
  ["w", /^(w|weeks?)$/, 604_800_000],
  ["d", /^(d|days?)$/, 86_400_000],
  ["h", /^(h|hrs?|hours?)$/, 3_600_000],
  ["min", /^(m|mins?|minutes?)$/, 60_000],
  ["s", /^(s|secs?|seconds?)$/, 1_000],
  ["ms", /^(ms|millis|milliseconds?)$/, 1],
];
const TIME_PART = /(\d+(?:\.\d+)?)\s*([a-z]+)\s*/g;

/** NaN for a text that is no such time. */
export function timeMs(given: string): number {
  const text = given.toLowerCase();
  if (text === "" || text.replace(TIME_PART, "") !== "" || /\d\s*M\b/.test(given)) return NaN; // 6M may be months
  let ms = 0;
  for (const [, count, unit = ""] of text.matchAll(TIME_PART))
    ms += Number(count) * (TIME_UNITS.find(([, spellings]) => spellings.test(unit))?.[2] ?? NaN);
  return Math.round(ms);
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
