/**
 * Detects when --until restores less than the user expects: an out-of-order timestamp ends a partition early, or a
 * topic gets no records.
 */
import { counted } from "../../../platform/base/plurals.js";
import { eachRecord } from "../../../protocol/records/record-reader.js";
import { UserError } from "../../../client/cluster/errors.js";
import { timeText } from "../../../platform/format/times.js";
import { someNames } from "../../../platform/format/lists.js";
import { partitionKey } from "../../../client/cluster/topic-partition.js";
import { loadChunk } from "../data-file.js";
import { CorruptBackupError, isCompacted } from "../manifest.js";
import { type Store, StoreError } from "../store/store.js";
import { beside, restoreAgain } from "./suggested-commands.js";
import type { LeftOut, LocatedRestoreOptions, TopicPlan } from "./types.js";
import { committedBatches, type Cut, mayLackKeys } from "./committed-batches.js";

/** Clock skew and batching in producers reorder timestamps by less than this. */
const JITTER_MS = 60_000;

export async function leftOutBy(store: Store, { log, untilMs, end }: Cut): Promise<LeftOut> {
  let [records, oldestMs] = [0, Infinity];
  let isNextRead = true;
  for (const [i, chunk] of log.chunks.filter((one) => one.end > end).entries()) {
    if (!isNextRead && (chunk.oldestMs ?? Infinity) > untilMs) continue;
    const before = records;
    const batches = await loadChunk(store, log, chunk).catch((error: unknown) => {
      // The restore itself does not need this file.
      if (error instanceof CorruptBackupError || (error instanceof StoreError && error.code === "archived")) return [];
      throw error;
    });
    for (const { header, bytes } of batches) {
      if (header.control || header.transactional || header.lastOffset < end) continue;
      for (const { offset, timestamp } of eachRecord(bytes)) {
        if (offset < end || timestamp < 0 || timestamp > untilMs) continue;
        records++;
        oldestMs = Math.min(oldestMs, timestamp);
      }
    }
    isNextRead = i === 0 || records > before;
  }
  return { records, oldestMs };
}

/** Whether --until excludes some of a topic's data and leaves no records to restore. */
export async function isEmptiedBy(store: Store, cuts: readonly Cut[]): Promise<boolean> {
  if (cuts.every(({ log, end }) => end >= log.end)) return false;
  for (const cut of cuts.filter(({ log, end }) => end > log.start))
    for await (const { batches } of committedBatches(store, cut, cut.log.start))
      if (batches.some(({ header }) => header.recordCount > 0)) return false;
  return true;
}

export const isThinned = ({ stored, cuts }: TopicPlan): boolean => isCompacted(stored) && cuts.some(mayLackKeys);

interface Context {
  readonly options: LocatedRestoreOptions;
  readonly backup: string;
  /** The topics of the cluster. */
  readonly there: ReadonlySet<string | null>;
}

/**
 * Unless the user specified --backup, rejects a restore that would create only empty topics, or replace a live topic
 * with partial data.
 * @throws UserError
 */
export function rejectOmissions(topics: readonly TopicPlan[], untilMs: number, context: Context): void {
  const { options, backup, there } = context;
  if (options.backup !== undefined) return;
  const stored = topics.filter(({ cuts }) => cuts.some(({ log }) => log.end > log.start));
  const isAllEmptied = stored.length > 0 && stored.every(({ isEmptied }) => isEmptied);
  const replaced = topics.filter(({ action }) => action === "replace" && options.replace === true);
  const stopped = (isAllEmptied ? topics : replaced).filter(({ cuts }) =>
    cuts.some(({ leftOut }) => leftOut.oldestMs < untilMs - JITTER_MS),
  );
  const thinned = (isAllEmptied ? topics : replaced).filter((one) => one.isEmptied && isThinned(one));
  const [first] = [...stopped, ...thinned];
  if (first !== undefined)
    throw new UserError(
      [
        `nothing was restored: ${stopped.length > 0 ? stoppedText(stopped) : thinnedText(thinned)}`,
        wholeAdvice(first, { options, backup, there }),
        `${restoreAgain(options, { backup })} performs this partial restore anyway`,
      ].join("\n  "),
    );
  // A mistyped year would otherwise make empty topics.
  if (isAllEmptied)
    throw new UserError(
      `nothing was restored: all records are later than --until ${timeText(untilMs)}; check the time, or add --backup ${backup} to get empty topics`,
    );
}

export function omissionNotes(topics: readonly TopicPlan[], context: Context): readonly string[] {
  const stopped = topics.filter(({ cuts }) => cuts.some(({ leftOut }) => leftOut.records > 0));
  const thinned = topics.filter((one) => one.isEmptied && isThinned(one));
  const later = topics.filter((one) => one.isEmptied && !isThinned(one) && !stopped.includes(one));
  const thin = topics.filter((one) => !one.isEmptied && isThinned(one));
  return [
    ...stopped.slice(0, 1).map((first) => `${stoppedText(stopped)}; ${wholeAdvice(first, context)}`),
    ...thinned.slice(0, 1).map((first) => `${thinnedText(thinned)}; ${wholeAdvice(first, context)}`),
    ...(later.length === 0 ? [] : [`no records to restore for ${namesOf(later)}: all are later than --until`]),
    ...(thin.length === 0
      ? []
      : [
          `${namesOf(thin)}: compacted before the backup, so a key that changed after --until may be missing or have an older value`,
        ]),
  ];
}

const namesOf = (topics: readonly TopicPlan[]) => someNames(topics.map(({ name }) => name));

function stoppedText(topics: readonly TopicPlan[]): string {
  const cuts = topics.flatMap(({ cuts }) => cuts).filter(({ leftOut }) => leftOut.records > 0);
  const texts = cuts
    .sort((a, b) => b.leftOut.records - a.leftOut.records)
    .map(
      ({ log, end, leftOut }) =>
        `${partitionKey(log)} ends at offset ${end}, omitting at least ${counted(leftOut.records, "record")} dated ${timeText(leftOut.oldestMs)} or later`,
    );
  return `some records from before --until are omitted, because they follow a record with a later timestamp: ${someNames(texts, 3)}`;
}

const thinnedText = (topics: readonly TopicPlan[]) =>
  `no records to restore for ${namesOf(topics)}: compaction ran before the backup, and left no records from before --until`;

function wholeAdvice({ stored, name }: TopicPlan, { options, backup, there }: Context): string {
  const changes = { ...beside(stored.name, new Set([...there, name])), backup, untilMs: undefined };
  return `${restoreAgain(options, changes)} restores all backed-up records of ${stored.name} under another topic name`;
}
