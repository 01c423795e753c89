/** The lag of a group in a partition, and the offsets of the partition's log that it is measured against. */
import { counted } from "../../platform/base/counted.js";
import { groupBy } from "../../platform/base/group-by.js";
import { consumerLag } from "../../protocol/records/consumer-lag.js";
import type { GroupType } from "../../protocol/reports/groups.js";
import { listTopicOffsets } from "../../client/admin/offsets.js";
import { answered } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { TopicLeaders } from "../../client/cluster/topic-leaders.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

export interface Bounds {
  readonly start: number;
  readonly end: number;
  /** The first record of `sinceMs` or later; the end offset where there is none, or no time is given. */
  readonly since: number;
}

export interface Progress {
  readonly committed: number | null;
  readonly start: number | null;
  readonly end: number | null;
  /** Records that are not consumed yet, without those that were deleted. */
  readonly lag: number | null;
  /** True where the partition does not have the committed offset: its log starts after it, or ends before it. */
  readonly outOfRange: boolean;
}

/** @param offset null or negative if the group has none */
export function progress(
  offset: number | null,
  bounds: Pick<Bounds, "start" | "end"> | null,
  type: GroupType = "classic",
): Progress {
  const committed = offset === null || offset < 0 ? null : offset;
  const { start, end } = bounds ?? { start: null, end: null };
  // The broker sets a share group's start offset at the first fetch, so there is nothing to assume.
  if (start === null || end === null || (committed === null && type === "share"))
    return { committed, start, end, lag: null, outOfRange: false };
  const outOfRange = committed !== null && (committed < start || committed > end);
  return { committed, start, end, lag: consumerLag(committed, { start, end }), outOfRange };
}

/** Whether the lag is only an upper bound. */
export const isAssumed = ({ committed, lag }: Pick<Progress, "committed" | "lag">): boolean =>
  committed === null && (lag ?? 0) > 0;

/** States what the lag of these partitions assumes, if anything. */
export function assumptionNotes(partitions: readonly Pick<Progress, "committed" | "lag">[]): readonly string[] {
  const assumed = partitions.filter(isAssumed);
  if (assumed.length === 0) return [];
  const records = assumed.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
  return [
    `the lag includes ${counted(records, "record")} in ${counted(assumed.length, "partition")} with no committed offset, counted from the log start: consumers that started at the latest offset have less to read`,
  ];
}

/**
 * @param partitions null: all of the topic
 * @returns by partition; without those that have no leader or do not exist
 * @throws UnknownTopic, UserError
 */
export async function boundsOf(
  client: KafkaClient,
  topic: string,
  partitions: readonly number[] | null,
  sinceMs: number | null = null,
): Promise<ReadonlyMap<number, Bounds>> {
  const leaders = new TopicLeaders(client, topic, "Fetch");
  try {
    await leaders.refresh();
    const found = new Map<number, Bounds>();
    const wanted = leaders.partitions.map(({ index }) => index).filter((index) => partitions?.includes(index) ?? true);
    for (const [leader, led] of leaders.byLeader(wanted, (index) => index)) {
      const at = await leaders.client(leader);
      const starts = await listTopicOffsets(at, topic, led, "earliest");
      const since = sinceMs === null ? null : await listTopicOffsets(at, topic, led, sinceMs);
      const ends = await listTopicOffsets(at, topic, led, "latest"); // last, so that no other offset is beyond it
      for (const [partition, end] of ends) {
        const first = since?.get(partition) ?? -1;
        found.set(partition, { start: Math.min(starts.get(partition) ?? 0, end), end, since: first < 0 ? end : first });
      }
    }
    return found;
  } finally {
    leaders.close();
  }
}

/** Partitions whose leader does not answer are left out. */
export async function knownBounds(
  client: KafkaClient,
  wanted: readonly TopicPartition[],
): Promise<ReadonlyMap<string, Bounds>> {
  const found = new Map<string, Bounds>();
  for (const [topic, ofTopic] of groupBy(wanted, ({ topic }) => topic)) {
    const partitions = ofTopic.map(({ partition }) => partition);
    for (const [partition, bounds] of (await answered(boundsOf(client, topic, partitions))) ?? [])
      found.set(partitionKey({ topic, partition }), bounds);
  }
  return found;
}
