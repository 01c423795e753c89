/** The lag of a group in a partition, and the offsets of the partition's log that it is measured against. */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { consumerLag } from "../../protocol/records/consumer-lag.js";
import type { GroupType } from "../../protocol/reports/group-view-types.js";
import { listTopicOffsets } from "../../client/admin/list-offsets.js";
import { nullOnError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { TopicLeaders } from "../../client/cluster/topic-leaders.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

export interface Bounds {
  readonly start: number;
  readonly end: number;
  /** The first offset with a timestamp at or after `sinceMs`. The end offset if there is none or no time was given. */
  readonly since: number;
}

export interface Progress {
  readonly committed: number | null;
  readonly start: number | null;
  readonly end: number | null;
  /** The number of unconsumed records, excluding deleted records. */
  readonly lag: number | null;
  /** Whether the committed offset is below the log start offset or above the log end offset. */
  readonly outOfRange: boolean;
}

/** @param offset the committed offset; null or negative if there is none */
export function progress(
  offset: number | null,
  bounds: Pick<Bounds, "start" | "end"> | null,
  type: GroupType = "classic",
): Progress {
  const committed = offset === null || offset < 0 ? null : offset;
  const { start, end } = bounds ?? { start: null, end: null };
  // A share group without a start offset has no defined lag: the broker sets the offset at the first fetch.
  if (start === null || end === null || (committed === null && type === "share"))
    return { committed, start, end, lag: null, outOfRange: false };
  const outOfRange = committed !== null && (committed < start || committed > end);
  return { committed, start, end, lag: consumerLag(committed, { start, end }), outOfRange };
}

/** Whether the lag is only an upper bound. */
export const isAssumed = ({ committed, lag }: Pick<Progress, "committed" | "lag">): boolean =>
  committed === null && (lag ?? 0) > 0;

/** Returns a note if any lag is counted from the log start because the partition has no committed offset. */
export function assumptionNotes(partitions: readonly Pick<Progress, "committed" | "lag">[]): readonly string[] {
  const assumed = partitions.filter(isAssumed);
  if (assumed.length === 0) return [];
  const records = assumed.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
  return [
    `the lag includes ${counted(records, "record")} in ${counted(assumed.length, "partition")} with no committed offset, counted from the log start: consumers that started at the latest offset have less to read`,
  ];
}

/**
 * @param partitions null for all partitions of the topic
 * @returns the offsets by partition, omitting partitions that have no leader or do not exist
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
      const ends = await listTopicOffsets(at, topic, led, "latest"); // read last, so that no other offset exceeds it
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

/** Omits partitions whose leader does not respond. */
export async function knownBounds(
  client: KafkaClient,
  wanted: readonly TopicPartition[],
): Promise<ReadonlyMap<string, Bounds>> {
  const found = new Map<string, Bounds>();
  for (const [topic, ofTopic] of groupBy(wanted, ({ topic }) => topic)) {
    const partitions = ofTopic.map(({ partition }) => partition);
    for (const [partition, bounds] of (await nullOnError(boundsOf(client, topic, partitions))) ?? [])
      found.set(partitionKey({ topic, partition }), bounds);
  }
  return found;
}
