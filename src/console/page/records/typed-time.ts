/** A time without a zone is meant in the browser's, where the server would take its own. `14:05` is today. Other text stays as it is. */
import { day } from "../kit/format.js";

const LOCAL = /^(?:(\d{4})-(\d\d?)-(\d\d?))?[T ]?(?:(\d\d?):(\d\d)(?::\d\d(?:[.,]\d+)?)?)?$/;

export function withZone(typed: string): string {
  const text = typed.trim();
  const found = text === "" ? null : LOCAL.exec(text);
  if (found === null) return text;
  const [, year, month, date, hour = 0, minute = 0] = found;
  if (year === undefined)
    return found[4] === undefined ? text : withZone(`${day(Date.now())} ${text.replace("T", "")}`);
  const ahead = -new Date(+year, Number(month) - 1, Number(date), +hour, +minute).getTimezoneOffset();
  const parts = [Math.floor(Math.abs(ahead) / 60), Math.abs(ahead) % 60];
  return `${text}${ahead < 0 ? "-" : "+"}${parts.map((part) => String(part).padStart(2, "0")).join(":")}`;
}
