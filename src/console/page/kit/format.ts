/** Amounts and times as the page shows them. Units are those of the commands; times are the browser's. */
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

/** `12,345`. */
export const count = (n: number) => WHOLE.format(n);

/** `12.3k`, `0.25`. */
export const brief = (n: number) => BRIEF.format(Math.round(n * 100) / 100).replace("K", "k");

/** `1 record`, `2,000 records`. */
export const plural = (n: number, singular: string, many = `${singular}s`) =>
  `${count(n)} ${n === 1 ? singular : many}`;

/** Ages are whole seconds at least, so that a column of them keeps still. */
export const ago = (ms: number) => (ms < 2_000 ? "just now" : `${durationText(ms - (ms % 1_000))} ago`);
