/** Decides which backup a restore uses. */
import { counted } from "../../../base/counted.js";
import { didYouMean } from "../../../base/similar-names.js";
import { CliError } from "../../errors.js";
import { timeText } from "../../options.js";
import { sizeText, someNames } from "../../output/sizes.js";
import { type Catalog, commandFor, readCatalog, requireCatalog } from "../catalog.js";
import type { Header } from "../manifest.js";
import { isWanted, PARTS, type WantedParts } from "../parts.js";
import { byCluster, clusterOf, lastBeforeLoss, unwantedIn } from "../series.js";
import type { Store } from "../store/store.js";
import { optionWords, type Places, restoreAgain } from "./advice.js";

export interface Wanted extends WantedParts {
  readonly untilMs?: number | undefined;
  /** Its id, if the user has chosen. */
  readonly backup?: string | undefined;
  readonly places?: Places;
}

/** @throws CliError */
export async function chooseFrom(store: Store, wanted: Wanted): Promise<{ id: string; notes: readonly string[] }> {
  const catalog = await (wanted.backup === undefined ? requireCatalog(store) : readCatalog(store));
  const { id, notes } =
    wanted.backup === undefined ? chooseAmongAll(store, catalog, wanted) : { id: wanted.backup, notes: [] };
  return { id, notes: [...notes, ...refusalsIn(store, catalog.headers, id, wanted)] };
}

function chooseAmongAll(store: Store, { headers, damaged, archived }: Catalog, wanted: Wanted) {
  const choice = `choose one of ${commandFor(store, "list")} with --backup`;
  if (damaged.length > 0) throw new CliError(`the manifest of ${someNames(damaged)} is damaged: ${choice}`);
  // With a time, any of them may be the first after it.
  const newest = wanted.untilMs === undefined ? (headers.at(-1)?.id ?? "") : "";
  const candidates = archived.filter((id) => id > newest);
  if (candidates.length > 0)
    throw new CliError(`the manifest of ${someNames(candidates)} is archived: retrieve it, or ${choice}`);
  const { chosen, notes } = chooseBackup(headers, wanted);
  if (archived.length > 0) notes.push(`not considered, since the manifest is archived: ${someNames(archived)}`);
  return { id: chosen.id, notes };
}

/** What the cluster had refused to that backup, and how to get it from an earlier one. */
function refusalsIn(store: Store, headers: readonly Header[], id: string, wanted: Wanted): readonly string[] {
  const chosen = headers.find((one) => one.id === id);
  const { places = { store: optionWords("--from", store.location), cluster: [] } } = wanted;
  const earlier = headers.filter((one) => one.id < id && one.scope === null);
  return (chosen?.refused ?? [])
    .filter(({ part }) => isWanted(part, wanted))
    .map(({ part, text }) => {
      const last = earlier.findLast(
        ({ without, clusterId }) => clusterId === chosen?.clusterId && !without.includes(part),
      );
      if (part === "groups" || last === undefined) return `the backup was made ${text}`;
      const without = PARTS.filter((one) => one !== part);
      const command = restoreAgain({ places, topics: null }, { backup: last.id, with: [part], without });
      return `the cluster had refused its ${part} to this backup; ${command} adds those of ${timeText(last.pointMs)}`;
    });
}

const has = (one: Header, name: string) => one.topics.some((topic) => topic.name === name);

/**
 * After a loss the newest backup may be that of the new cluster, from before any restore. Nothing in it tells, so the user chooses among clusters that have records. Pure.
 * @param headers the oldest first
 */
export function chooseBackup(headers: readonly Header[], wanted: Wanted) {
  const choices = [...byCluster(headers).values()].flatMap((own) => chooseInCluster(own, wanted) ?? []);
  choices.sort((a, b) => a.chosen.pointMs - b.chosen.pointMs);
  const withRecords = choices.filter(({ chosen }) => chosen.bytes > 0);
  if (withRecords.length > 1) {
    const lines = withRecords.map(
      ({ chosen }) =>
        `  --backup ${chosen.id}   cluster ${clusterOf(chosen)}, ${timeText(chosen.pointMs)}, ${counted(chosen.topics.length, "topic")}, ${sizeText(chosen.bytes)}`,
    );
    throw new CliError(
      `nothing was restored: there are backups of ${withRecords.length} clusters, and the newest may be from after the loss; choose one:\n${lines.join("\n")}`,
    );
  }
  const choice = withRecords[0] ?? choices.at(-1);
  if (choice === undefined) {
    const absent = wanted.topics?.find((name) => !headers.some((one) => has(one, name)));
    if (absent === undefined) throw new CliError("no one backup has all these topics: restore them one by one");
    const known = new Set(headers.flatMap((one) => one.topics.map(({ name }) => name)));
    throw new CliError(`no backup has topic ${absent}${didYouMean(absent, [...known])}`);
  }
  for (const { chosen } of choices.filter((one) => one !== choice))
    choice.notes.push(
      `the backup of cluster ${clusterOf(chosen)} from ${timeText(chosen.pointMs)} has no records; --backup ${chosen.id} restores that one`,
    );
  return choice;
}

/**
 * The newest that has the topics, and was made --without the fewest parts. With a time, the first after it: retention and compaction have removed the least from that one.
 * A part that was refused does not count: the last backup that has it may be months old.
 */
function chooseInCluster(headers: readonly Header[], wanted: Wanted) {
  const { topics, untilMs = Infinity } = wanted;
  const whole = headers.filter(({ scope }) => scope === null);
  const fitting =
    topics !== null
      ? headers.filter((one) => topics.every((name) => has(one, name)))
      : whole.length > 0
        ? whole
        : headers;
  const lacking = (one: Header) => unwantedIn(one).filter((part) => isWanted(part, wanted));
  const fewest = fitting.reduce((least, one) => Math.min(least, lacking(one).length), Infinity);
  const usable = fitting.filter((one) => lacking(one).length === fewest);
  const nearest = (some: readonly Header[]) => some.find(({ pointMs }) => pointMs >= untilMs) ?? some.at(-1);
  const chosen = nearest(usable);
  if (chosen === undefined) return null;
  const upToChosen = usable.slice(0, usable.indexOf(chosen) + 1);
  const before = lastBeforeLoss(upToChosen) ?? upToChosen.at(-2);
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
