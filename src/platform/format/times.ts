/** Points in time, as people write and read them. */

/** From here on a number is milliseconds: as seconds it would be in the year 5138. */
const MS_FROM = 1e11;
export const asMs = (n: number): number => Math.round(n >= MS_FROM ? n : n * 1_000);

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
