/** Queries partition leaders with ListOffsets. */
import { groupBy } from "../../platform/base/group-by.js";
import { type ErrorName, errorName } from "../../protocol/wire/errors.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../protocol/wire/messages/02-list-offsets.js";
import type { ClusterClient, LedPartition } from "../cluster/cluster-client.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { Retriable } from "../cluster/errors.js";
import { errorOf } from "../cluster/error-responses.js";
import { partitionKey, type TopicPartition } from "../cluster/topic-partition.js";

const TIMESTAMPS = {
  latest: -1,
  earliest: -2,
  "max-timestamp": -3,
  "earliest-local": -4,
  "latest-tiered": -5,
} as const;

/** "latest" is the high watermark. A number is a time in ms, and finds the first record from then on. */
export type OffsetSpec = keyof typeof TIMESTAMPS | number;

export interface OffsetOptions {
  /** The log ends at its last stable offset, as for read_committed consumers. */
  readonly committed?: boolean;
  /** Followers respond too. Kontiki supports this only for "earliest-local". */
  readonly anyReplica?: boolean;
}

export interface ListedOffset extends TopicPartition {
  readonly error: ErrorName;
  /** -1 if no record has a timestamp at or after the requested time. */
  readonly offset: number;
  readonly timestamp: number;
  readonly leaderEpoch: number;
}

/** Sends one request, and returns partition errors instead of throwing them. @param spec may differ by topic */
export async function listOffsets(
  leader: KafkaClient,
  partitions: readonly TopicPartition[],
  spec: OffsetSpec | ((topic: string) => OffsetSpec),
  { committed = false, anyReplica = false }: OffsetOptions = {},
): Promise<readonly ListedOffset[]> {
  const { topics } = await leader.ask(ListOffsetsRequest, ListOffsetsResponse, {
    replicaId: anyReplica ? -2 : -1,
    isolationLevel: committed ? 1 : 0,
    topics: Array.from(
      groupBy(partitions, ({ topic }) => topic),
      ([name, ofTopic]) => {
        const timestamp = timestampOf(typeof spec === "function" ? spec(name) : spec);
        return { name, partitions: ofTopic.map(({ partition }) => ({ partitionIndex: partition, timestamp })) };
      },
    ),
    timeoutMs: leader.timeoutMs,
  });
  return topics.flatMap(({ name: topic, partitions: listed }) =>
    listed.map(({ partitionIndex: partition, errorCode, offset, timestamp, leaderEpoch }) => ({
      topic,
      partition,
      error: errorName(errorCode),
      offset: Number(offset),
      timestamp: Number(timestamp),
      leaderEpoch,
    })),
  );
}

const timestampOf = (spec: OffsetSpec): bigint =>
  BigInt(typeof spec === "number" ? Math.max(0, Math.floor(spec)) : TIMESTAMPS[spec]);

/** @returns offsets by `partitionKey`, without the partitions that have an error */
export async function listKnownOffsets(...request: Parameters<typeof listOffsets>): Promise<Map<string, number>> {
  const known = (await listOffsets(...request)).filter(({ error }) => error === "NONE");
  return new Map(known.map((listed) => [partitionKey(listed), listed.offset]));
}

/** Lists offsets from each leader in turn, omitting the partitions of leaders that do not respond. */
export async function listOffsetsAtLeaders(
  cluster: ClusterClient,
  partitions: readonly LedPartition[],
  spec: OffsetSpec | ((topic: string) => OffsetSpec),
): Promise<ReadonlyMap<string, number>> {
  const offsets = new Map<string, number>();
  for (const [id, led] of groupBy(partitions, ({ leader }) => leader))
    for (const [key, offset] of (await cluster.tryBroker(id, (leader) => listKnownOffsets(leader, led, spec))) ?? [])
      offsets.set(key, offset);
  return offsets;
}

/** @returns offsets by partition. @throws UserError for any partition; Retriable if the broker no longer leads it */
export async function listTopicOffsets(
  leader: KafkaClient,
  topic: string,
  partitions: readonly number[],
  spec: OffsetSpec,
  options: OffsetOptions = {},
): Promise<ReadonlyMap<number, number>> {
  const asked = partitions.map((partition) => ({ topic, partition }));
  const listed = await listOffsets(leader, asked, spec, options);
  const failed = listed.find(({ error }) => error !== "NONE");
  if (failed !== undefined) throw errorOf(`partition ${failed.partition} of ${topic}`, failed);
  return new Map(listed.map(({ partition, offset }) => [partition, offset]));
}

/** A request with a replica id returns the log end offset instead of the high watermark. */
export async function logEndAt(leader: KafkaClient, where: TopicPartition): Promise<number> {
  const topics = [{ name: where.topic, partitions: [{ partitionIndex: where.partition, timestamp: -1n }] }];
  const request = { replicaId: 0, topics, timeoutMs: leader.timeoutMs };
  const found = (await leader.ask(ListOffsetsRequest, ListOffsetsResponse, request)).topics[0]?.partitions[0];
  if (found === undefined) throw new Retriable(`the response lacks ${partitionKey(where)}`);
  if (found.errorCode !== 0) throw errorOf(partitionKey(where), found);
  return Number(found.offset);
}

/**
 * Whether the offset is below the leader's local log. A fetch that returns neither records nor an error there is still
 * waiting for tiered storage, and has not found a gap or the end of the log.
 */
export async function isRemote(leader: KafkaClient, where: TopicPartition, offset: number): Promise<boolean> {
  const [local] = await listOffsets(leader, [where], "earliest-local");
  if (local === undefined || local.error === "UNSUPPORTED_VERSION") return false;
  if (local.error !== "NONE") throw errorOf(partitionKey(where), local);
  return offset < local.offset;
}

export const notDownloaded = (where: TopicPartition, offset: number): Retriable =>
  new Retriable(`offset ${offset} of ${partitionKey(where)} has not arrived from tiered storage`);
