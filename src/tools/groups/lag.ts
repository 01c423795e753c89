/** First and last offsets of the partitions of a topic, and the offset for a time, from their leaders. */
import { groupBy } from "../../platform/base/group-by.js";
import { answered } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { listOffsets } from "../../client/cluster/list-offsets.js";
import { TopicLeaders } from "../../client/cluster/topic-leaders.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

export interface Bounds {
  readonly start: number;
  readonly end: number;
  /** The first record of `sinceMs` or later; the end offset where there is none, or no time is given. */
  readonly since: number;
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
    const wanted = leaders.partitions.map((one) => one.index).filter((index) => partitions?.includes(index) ?? true);
    for (const [leader, led] of leaders.byLeader(wanted, (index) => index)) {
      const at = await leaders.client(leader);
      const starts = await listOffsets(at, topic, led, "earliest");
      const since = sinceMs === null ? null : await listOffsets(at, topic, led, sinceMs);
      const ends = await listOffsets(at, topic, led, "latest"); // last, so that no other offset is beyond it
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
  places: readonly TopicPartition[],
): Promise<ReadonlyMap<string, Bounds>> {
  const found = new Map<string, Bounds>();
  for (const [topic, ones] of groupBy(places, (one) => one.topic)) {
    const partitions = ones.map((one) => one.partition);
    for (const [partition, bounds] of (await answered(boundsOf(client, topic, partitions))) ?? [])
      found.set(partitionKey({ topic, partition }), bounds);
  }
  return found;
}
