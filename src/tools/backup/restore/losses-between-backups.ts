/** For --until: detects data that the last backup before that time contains, but the chosen backup has lost. */
import { groupBy } from "../../../platform/base/group-by.js";
import { UserError } from "../../../client/cluster/errors.js";
import { someNames } from "../../../platform/format/lists.js";
import { partitionKey } from "../../../client/cluster/topic-partition.js";
import { readCatalog, readManifest } from "../catalog.js";
import { CorruptBackupError, type Manifest } from "../manifest.js";
import type { Store } from "../store/store.js";
import type { TopicPlan } from "./types.js";
import { isThinned } from "./point-in-time-omissions.js";

/**
 * @param wanted.backup if the user specified a backup, it is restored regardless of losses
 * @returns notes
 * @throws UserError if a topic or partition may have no records from that time
 */
export async function compareWithEarlier(
  store: Store,
  { header }: Manifest,
  topics: readonly TopicPlan[],
  wanted: { readonly untilMs: number; readonly backup?: string | undefined },
): Promise<readonly string[]> {
  const before = (await readCatalog(store)).headers.filter(
    ({ pointMs, clusterId }) => pointMs <= wanted.untilMs && clusterId === header.clusterId,
  );
  const lastWith = new Map(before.flatMap(({ id, topics }) => topics.map(({ name }) => [name, id] as const)));
  const notes: string[] = [];
  for (const [id, some] of groupBy(topics, ({ stored }) => lastWith.get(stored.name))) {
    if (id === undefined) continue;
    const earlier = await readManifest(store, id).catch((error: unknown) => {
      if (!(error instanceof CorruptBackupError)) throw error;
      notes.push(`${error.message}, so it is unknown whether records were deleted after that backup`);
    });
    if (earlier === undefined) continue;
    const losses = lossesSince(earlier, some);
    const grave = losses.filter(({ isAll }) => isAll).map(({ text }) => text);
    if (grave.length > 0 && wanted.backup === undefined)
      throw new UserError(
        `nothing was restored: the first backup after --until may contain no records from that time: ${someNames(grave, 3)}\n  use --backup ${id} to restore the last backup before that time, or --backup ${header.id} to restore the later backup anyway`,
      );
    const texts = losses.map(({ text }) => text);
    if (texts.length > 0)
      notes.push(`${someNames(texts)}; use --backup ${id} to restore the last backup before --until`);
  }
  return notes;
}

function lossesSince(earlier: Manifest, topics: readonly TopicPlan[]) {
  const ids = new Set(earlier.topics.map(({ id }) => id));
  const starts = new Map(earlier.logs.map((log) => [partitionKey(log), log.start]));
  const filled = new Set(earlier.logs.flatMap(({ topic, chunks }) => (chunks.length > 0 ? topic : [])));
  return topics.flatMap((topic) => {
    const { stored, cuts } = topic;
    if (!ids.has(stored.id)) return [{ isAll: true, text: `${stored.name} was deleted and recreated` }];
    if (topic.isEmptied && isThinned(topic) && filled.has(stored.name))
      return [{ isAll: true, text: `compaction has removed the records of ${stored.name}` }];
    return cuts.flatMap(({ log, end }) => {
      const from = starts.get(partitionKey(log)) ?? 0;
      const text = `offsets ${from} to ${log.start - 1} of ${partitionKey(log)} were deleted`;
      return log.start > from ? [{ isAll: end <= log.start, text }] : [];
    });
  });
}
