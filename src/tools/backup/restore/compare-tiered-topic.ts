/**
 * Recognizes a topic that `kontiki tier restore` has brought back. Unlike a restored one, it has the source's batches
 * unchanged, so one equal batch proves that both have the same history up to there. It keeps its records and settings,
 * and gets only the backup's newer records.
 */
import { configValues } from "../../../client/admin/configs.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { nullOnError } from "../../../client/cluster/errors.js";
import { counted } from "../../../platform/base/plurals.js";
import { someNames } from "../../../platform/format/lists.js";
import { TIERING } from "../../cluster-file/topics-risking-data-loss.js";
import type { TargetLog } from "../../copy/target-log.js";
import { type Batch, loadChunk } from "../data-file.js";
import { type StoredGroup, sum } from "../manifest.js";
import type { Store } from "../store/store.js";
import { markOf } from "./batch-origin-marks.js";
import { committedBatches, type Cut } from "./committed-batches.js";
import { batchAt, type Tail } from "./read-target-log.js";
import type { Continuation } from "./resume-check.js";
import { beside, restoreAgain } from "./suggested-commands.js";
import type { LocatedRestoreOptions, TopicPlan } from "./types.js";

export async function tieredAmong(side: ClusterClient, topics: readonly string[]): Promise<ReadonlySet<string>> {
  if (topics.length === 0) return new Set();
  const configs = await nullOnError(side.anyBroker((client) => configValues(client, "topic", topics, [TIERING])));
  return new Set(topics.filter((topic) => configs?.get(topic)?.get(TIERING) === "true"));
}

/** @param found the result of comparing the partition, assuming that only restores have written to it */
export async function compareTiered(store: Store, target: TargetLog, cut: Cut, found: Continuation) {
  const { tail } = found;
  const { log } = cut;
  const keep = (isVerified: boolean, displaced = 0): Continuation => ({ do: "keep", tail, isVerified, displaced });
  // An earlier run has appended the newer records.
  const isResumed = found.do !== "refuse";
  const end = isResumed ? await firstRestored(target, tail) : tail.end;
  if (isResumed && end === tail.start) return found;
  const [from, to] = [Math.max(tail.start, log.start), Math.min(end, cut.end)];
  if (from >= to) return isResumed || tail.start === tail.end || tail.end >= cut.end ? keep(isResumed) : found;
  let loaded: readonly Batch[] = [];
  for (let at = to - 1; at >= from;) {
    const { header } = await batchAt(target, at);
    const chunk = log.chunks.find(({ base, end }) => base <= at && at < end);
    if (chunk !== undefined && chunk.base !== loaded[0]?.header.baseOffset) loaded = await loadChunk(store, log, chunk);
    if (loaded.some((one) => one.header.baseOffset === header.baseOffset && one.header.crc === header.crc))
      return keep(true, await committedRecords(store, { ...cut, end: to }, at + 1));
    // The new leader has aborted the transactions that continued after the bucket's end, with markers of its own.
    if (!header.control && header.recordCount > 0) return isResumed ? keep(true) : found;
    at = Math.min(at, header.baseOffset) - 1;
  }
  return keep(isResumed, await committedRecords(store, { ...cut, end: to }, from));
}

/** The bucket's batches have no origin mark, and precede all that have one. */
async function firstRestored(target: TargetLog, { start, end }: Tail): Promise<number> {
  let [low, high] = [start, end];
  for (let at = low; low < high; at = Math.floor((low + high) / 2))
    if (markOf((await batchAt(target, at)).header) === null) low = at + 1;
    else high = at;
  return low;
}

async function committedRecords(store: Store, cut: Cut, from: number): Promise<number> {
  let records = 0;
  if (from < cut.end)
    for await (const { batches } of committedBatches(store, cut, from))
      records += sum(batches, ({ header }) => header.recordCount);
  return records;
}

/** With an offset below the start, a consumer would apply `auto.offset.reset`, and might skip all records. */
export function raisedToStarts(groups: readonly StoredGroup[], topics: readonly TopicPlan[]): readonly StoredGroup[] {
  const kept = new Map(topics.flatMap(({ name, action, cuts }) => (action === "keep" ? [[name, cuts] as const] : [])));
  return groups.map(({ offsets, ...group }) => ({
    ...group,
    offsets: offsets.map((one) => ({
      ...one,
      offset: Math.max(one.offset, kept.get(one.topic)?.[one.partition]?.tail?.start ?? 0),
    })),
  }));
}

const partitionNames = (name: string, cuts: TopicPlan["cuts"]) =>
  someNames(cuts.map(({ log }) => `${name}-${log.partition}`));

const alongside = ({ stored }: TopicPlan, options: LocatedRestoreOptions, there: ReadonlySet<string | null>) =>
  `${restoreAgain(options, beside(stored.name, there))} restores the backup's version alongside`;

export function keptNotes(
  topics: readonly TopicPlan[],
  options: LocatedRestoreOptions,
  there: ReadonlySet<string | null>,
): string[] {
  const kept = topics.filter(({ action }) => action === "keep");
  if (kept.length === 0) return [];
  const lacks = kept.flatMap((topic) => {
    const later = topic.cuts.filter(({ tail, log, end }) => Math.min(tail?.start ?? 0, end) > log.start);
    if (later.length === 0) return [];
    return `the bucket lacks the backup's oldest records of ${partitionNames(topic.name, later)}: ${alongside(topic, options, there)}`;
  });
  const names = someNames(kept.map(({ name }) => name));
  return [`these topics keep their records and settings from the bucket: ${names}`, ...lacks];
}

/** Appending these records at other offsets would shift all later ones, and invalidate the committed offsets. */
export function displacedRecords(
  topics: readonly TopicPlan[],
  options: LocatedRestoreOptions,
  there: ReadonlySet<string | null>,
): string[] {
  return topics.flatMap((topic) => {
    const cuts = topic.cuts.filter(({ displaced }) => displaced > 0);
    const records = sum(cuts, ({ displaced }) => displaced);
    if (records === 0) return [];
    return `${counted(records, "record")} of ${partitionNames(topic.name, cuts)} cannot be restored, because the markers that ended the bucket's last transactions have the same offsets: ${alongside(topic, options, there)}`;
  });
}
