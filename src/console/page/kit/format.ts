/** Formats amounts and times for the page, with the same units as the CLI and in the browser's time zone. */
import { durationText } from "../../../platform/format/durations.js";

export { briefSizeText as bytes } from "../../../platform/format/sizes.js";
export {
  clockText as clock,
  dateTimeText as dateTime,
  dayText as day,
  isDate,
} from "../../../platform/format/times.js";
export { durationText as duration };

const WHOLE = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const BRIEF = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

/** Formats a whole number, such as `12,345`. */
export const count = (n: number) => WHOLE.format(n);

/** Formats a number compactly, such as `12.3k` or `0.25`. */
export const brief = (n: number) => BRIEF.format(Math.round(n * 100) / 100).replace("K", "k");

/** `1 record`, `2,000 records`. */
export const plural = (n: number, singular: string, many = `${singular}s`) =>
  `${count(n)} ${n === 1 ? singular : many}`;

/** Formats an age, truncated to whole seconds so that table columns do not jitter. */
export const ago = (ms: number) => (ms < 2_000 ? "just now" : `${durationText(ms - (ms % 1_000))} ago`);
