/** Parses the duration arguments of the test cluster API. */
import { parseDuration } from "../../platform/format/durations.js";
import type { Duration } from "./types.js";

/** The maximum duration, which keeps timestamps within the valid date range after repeated advances. */
const LONGEST_MS = 100 * 365 * 86_400_000;

/**
 * @param what the argument's name in error messages
 * @throws RangeError
 */
export function durationMs(given: Duration, what: string): number {
  const ms = typeof given === "string" ? parseDuration(given, { bareUnit: "ms" }) : given;
  if (typeof ms === "number" && ms >= 0 && ms <= LONGEST_MS) return ms;
  const shown = typeof given === "string" ? JSON.stringify(given) : String(given);
  throw new RangeError(
    `${what}: ${shown} is not a duration from 0 to 100 years: use milliseconds, or a string such as "250ms", "30s", "5m", "1h30m" or "7d"`,
  );
}
