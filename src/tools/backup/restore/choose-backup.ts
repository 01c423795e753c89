/** Decides which backup a restore uses. */
import { counted } from "../../../platform/base/plurals.js";
import { didYouMean } from "../../../platform/base/similar-names.js";
import { UserError } from "../../../client/cluster/errors.js";
import { timeText } from "../../../platform/format/times.js";
import { someNames } from "../../../platform/format/lists.js";
import { quoted } from "../../../platform/format/shell-quoting.js";
import { sizeText } from "../../../platform/format/sizes.js";
import { commandFor, readCatalog, requireCatalog, withRecordBytes } from "../catalog.js";
import type { Header, Measured } from "../manifest.js";
import { isWanted, PARTS, type WantedParts } from "../include-exclude-options.js";
import { byCluster, clusterOf, hasRecords, lastBeforeLoss, ofCluster, unwantedIn } from "../retention-policy.js";
import type { Store } from "../store/store.js";
import { restoreAgain } from "./suggested-commands.js";
import type { LocatedRestoreOptions } from "./types.js";

export interface Wanted extends WantedParts {
  readonly untilMs?: number | undefined;
  /** The backup's id, if the user specified one. */
  readonly backup?: string | undefined;
  readonly cluster?: string | undefined;
}

/** @throws UserError */
export async function chooseFrom(store: Store, wanted: Wanted): Promise<{ id: string; notes: readonly string[] }> {
  if (wanted.backup !== undefined) return { id: wanted.backup, notes: [] };
  const catalog = await requireCatalog(store);
  const { damaged: corrupt, archived } = catalog;
  const choice = `choose a backup from ${commandFor(store, "list")} with --backup`;
  if (corrupt.length > 0) throw new UserError(`the manifest of ${someNames(corrupt)} is corrupt: ${choice}`);
  const { cluster } = wanted;
  const headers =
    cluster === undefined || catalog.headers.length === 0 ? catalog.headers : ofCluster(catalog.headers, cluster);
  // With --until, any archived backup may be the first one after that time.
  const newest = wanted.untilMs === undefined ? (headers.at(-1)?.id ?? "") : "";
  const candidates = archived.filter((id) => id > newest);
  if (candidates.length > 0)
    throw new UserError(`the manifest of ${someNames(candidates)} is archived: retrieve it, or ${choice}`);
  const { chosen, notes } = chooseBackup(await withRecordBytes(store, headers), wanted);
  if (archived.length > 0) notes.push(`ignoring backups whose manifest is archived: ${someNames(archived)}`);
  return { id: chosen.id, notes };
}

/** @throws UserError if --backup and --cluster disagree */
export function requireCluster(chosen: Header, { cluster }: Wanted): void {
  if (cluster !== undefined && cluster !== clusterOf(chosen))
    throw new UserError(
      `nothing was restored: backup ${chosen.id} belongs to cluster ${clusterOf(chosen)}, not ${cluster}`,
    );
}

/** Describes the parts that the backup was denied access to, and how to restore them from an earlier backup. */
export async function deniedPartNotes(
  store: Store,
  chosen: Header,
  wanted: LocatedRestoreOptions,
): Promise<readonly string[]> {
  const denied = (chosen.refused ?? []).filter(({ part }) => isWanted(part, wanted));
  if (denied.length === 0) return [];
  const { headers } = await readCatalog(store).catch((error: unknown) => {
    if (!(error instanceof UserError)) throw error;
    return { headers: [] }; // the restore needs no other manifest
  });
  const earlier = headers.filter(
    (one) => one.id < chosen.id && one.scope === null && one.clusterId === chosen.clusterId,
  );
  return denied.map(({ part, text }) => {
    const last = earlier.findLast(({ without }) => !without.includes(part));
    if (part === "groups" || last === undefined) return `the backup was made ${text}`;
    const without = PARTS.filter((one) => one !== part);
    const command = restoreAgain(
      { locationArguments: wanted.locationArguments, topics: null },
      { backup: last.id, with: [part], without },
    );
    return `this backup was denied access to the cluster's ${part}; run ${command} to add them from the backup of ${timeText(last.pointMs)}`;
  });
}

const has = (one: Header, name: string) => one.topics.some((topic) => topic.name === name);

/**
 * After data loss, the newest backup may come from the replacement cluster, before anything was restored. The backup
 * does not reveal this, so the user must choose if several clusters have backups with records.
 * @param headers oldest first
 */
export function chooseBackup(headers: readonly Measured[], wanted: Wanted) {
  const choices = [...byCluster(headers).values()].flatMap((own) => chooseInCluster(own, wanted) ?? []);
  choices.sort((a, b) => a.chosen.pointMs - b.chosen.pointMs);
  const withRecords = choices.filter(({ filled }) => filled !== undefined);
  if (withRecords.length > 1) {
    const lines = withRecords.map(({ chosen, filled = chosen }) => `  ${offerText(chosen, filled)}`);
    throw new UserError(
      `nothing was restored: the location contains backups of ${withRecords.length} clusters, and the newest backup may have been made after the data loss; choose one:\n${lines.join("\n")}`,
    );
  }
  const choice = withRecords[0] ?? choices.at(-1);
  if (choice === undefined) {
    const absent = wanted.topics?.find((name) => !headers.some((one) => has(one, name)));
    if (absent === undefined)
      throw new UserError("no single backup contains all these topics: restore them separately");
    const known = new Set(headers.flatMap((one) => one.topics.map(({ name }) => name)));
    throw new UserError(`no backup contains topic ${absent}${didYouMean(absent, [...known])}`);
  }
  for (const { chosen, notes } of choices.filter((one) => one !== choice))
    choice.notes.push(
      `the backup of cluster ${clusterOf(chosen)} from ${timeText(chosen.pointMs)} has no records; use --backup ${chosen.id} to restore it instead`,
      ...notes.map((note) => `in cluster ${clusterOf(chosen)}: ${note}`),
    );
  const newest = headers.at(-1);
  if (newest !== undefined && !choices.some(({ chosen }) => chosen.clusterId === newest.clusterId))
    choice.notes.push(
      `this backup belongs to cluster ${clusterOf(choice.chosen)}, and is from ${timeText(choice.chosen.pointMs)}; the newest backup belongs to cluster ${clusterOf(newest)}, which has no backup with ${someNames(wanted.topics ?? [])}`,
    );
  return choice;
}

/** Describes one choice. If --cluster would select a backup without records, suggests --backup with `filled`. */
function offerText(chosen: Header, filled: Measured): string {
  const cluster = quoted(clusterOf(filled));
  const facts = `${timeText(filled.pointMs)}, ${counted(filled.topics.length, "topic")}, ${sizeText(filled.recordBytes)}`;
  return filled === chosen
    ? `--cluster ${cluster}   backup ${filled.id}, ${facts}`
    : `--backup ${filled.id}   cluster ${cluster}, ${facts}; its backup of ${timeText(chosen.pointMs)} has no records`;
}

/**
 * Chooses the newest backup that contains the topics and excludes the fewest parts with --without. With --until,
 * chooses the first backup after that time, which has lost the least to retention and compaction. Parts with denied
 * access do not count, because the last backup that has them may be months old.
 * @returns also `filled`: the chosen backup if it has records, or else the cluster's last backup with records
 */
function chooseInCluster(headers: readonly Measured[], wanted: Wanted) {
  const { topics, untilMs = Infinity } = wanted;
  const whole = headers.filter(({ scope }) => scope === null);
  const fitting =
    topics !== null
      ? headers.filter((one) => topics.every((name) => has(one, name)))
      : whole.length > 0
        ? whole
        : headers;
  const lacking = (one: Header) => unwantedIn(one).filter((part) => isWanted(part, wanted));
  const fewest = fitting.reduce((min, one) => Math.min(min, lacking(one).length), Infinity);
  const usable = fitting.filter((one) => lacking(one).length === fewest);
  const nearest = (some: readonly Measured[]) => some.find(({ pointMs }) => pointMs >= untilMs) ?? some.at(-1);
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
          `topics deleted or recreated since ${timeText(before.pointMs)}: ${someNames(gone.map(({ name }) => name))}; use --backup ${before.id} to restore their earlier contents`,
        ];
  const passed = nearest(fitting);
  if (passed !== undefined && passed.pointMs > chosen.pointMs)
    notes.push(
      `the backup of ${timeText(passed.pointMs)} is newer, but has no ${lacking(passed).join(", ")}; use --backup ${passed.id} to restore it instead`,
    );
  const lastMs = Math.max(chosen.pointMs, passed?.pointMs ?? 0);
  const filled = hasRecords(chosen) ? chosen : fitting.findLast((one) => one.pointMs <= lastMs && hasRecords(one));
  return { chosen, filled, notes };
}
