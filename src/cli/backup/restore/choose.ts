/** Decides which backup a restore uses. Pure. */
import { didYouMean } from "../../../base/similar-names.js";
import { CliError } from "../../errors.js";
import { timeText } from "../../options.js";
import { someNames } from "../../output/sizes.js";
import type { Header } from "../manifest.js";
import { isWanted, type WantedParts } from "../parts.js";

export interface Wanted extends WantedParts {
  readonly untilMs?: number | undefined;
}

/**
 * The newest that has the topics, and lacks the fewest parts. With a time, the first after it: retention and compaction have removed the least from that one.
 * @param headers the oldest first
 */
export function chooseBackup(headers: readonly Header[], wanted: Wanted) {
  const { topics, untilMs = Infinity } = wanted;
  const has = (one: Header, name: string) => one.topics.some((topic) => topic.name === name);
  const whole = headers.filter(({ scope }) => scope === null);
  const fitting =
    topics !== null
      ? headers.filter((one) => topics.every((name) => has(one, name)))
      : whole.length > 0
        ? whole
        : headers;
  const lacking = ({ without }: Header) => without.filter((part) => isWanted(part, wanted));
  const fewest = fitting.reduce((least, one) => Math.min(least, lacking(one).length), Infinity);
  const usable = fitting.filter((one) => lacking(one).length === fewest);
  const nearest = (some: readonly Header[]) => some.find(({ pointMs }) => pointMs >= untilMs) ?? some.at(-1);
  const chosen = nearest(usable);
  if (chosen === undefined) {
    const absent = topics?.find((name) => !headers.some((one) => has(one, name)));
    if (absent === undefined) throw new CliError("no one backup has all these topics: restore them one by one");
    const known = new Set(headers.flatMap((one) => one.topics.map(({ name }) => name)));
    throw new CliError(`no backup has topic ${absent}${didYouMean(absent, [...known])}`);
  }
  const before = usable[usable.indexOf(chosen) - 1];
  const ids = new Set(chosen.topics.map(({ id }) => id));
  const gone = (before?.topics ?? []).filter(({ name, id }) => !ids.has(id) && topics?.includes(name) !== false);
  const notes =
    before === undefined || gone.length === 0
      ? []
      : [
          `deleted, or made anew, since ${timeText(before.pointMs)}: ${someNames(gone.map(({ name }) => name))}; --backup ${before.id} has what was there`,
        ];
  const passed = nearest(fitting);
  if (passed !== undefined && passed.pointMs > chosen.pointMs)
    notes.push(
      `the backup of ${timeText(passed.pointMs)} is newer, but has no ${lacking(passed).join(", ")}; --backup ${passed.id} restores that one`,
    );
  return { chosen, notes };
}
