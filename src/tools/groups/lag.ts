/** The lag of a group in a partition, and the offsets of the partition's log that it is measured against. */
import { groupBy } from "../../platform/base/group-by.js";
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

export function progress(committed: number | null, bounds: Pick<Bounds, "start" | "end"> | null): Progress {
  const { start, end } = bounds ?? { start: null, end: null };
  if (start === null || end === null || committed === null)
    return { committed, start, end, lag: null, outOfRange: false };
  const lag = Math.max(0, end - Math.max(committed, start));
  return { committed, start, end, lag, outOfRange: committed < start || committed > end };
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
