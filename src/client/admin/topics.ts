/**
 * Describes, creates and deletes topics, adds partitions, deletes records, and accepts the loss of a partition's data.
 */
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import { errorName, type ErrorName } from "../../protocol/wire/errors.js";
import {
  GiveUpPartitionRequest,
  GiveUpPartitionResponse,
} from "../../protocol/wire/internal/force-partition-recovery-api.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../protocol/wire/messages/19-create-topics.js";
import { DeleteTopicsRequest, DeleteTopicsResponse } from "../../protocol/wire/messages/20-delete-topics.js";
import { DeleteRecordsRequest, DeleteRecordsResponse } from "../../protocol/wire/messages/21-delete-records.js";
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from "../../protocol/wire/messages/37-create-partitions.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { partitionKey, type TopicPartition } from "../cluster/topic-partition.js";
import { byTopic, type ChangeOptions, indexBy, type PerItem, perItem, type Result, resultOf } from "./results.js";

export {
  FIRST_NEW_OFFSET_MAX,
  FIRST_PRODUCED_OFFSET,
  offsetAfterLoss,
} from "../../protocol/wire/internal/force-partition-recovery-api.js";

/** The broker-side timeout. It is below the client's request timeout, so that the response arrives in time. */
const TIMEOUT_MS = 25_000;
const DELETES_BY_ID_SINCE = 6;

export interface TopicOptions extends ChangeOptions {
  /** How long the broker may wait for the change; 25 seconds if left out. */
  readonly timeoutMs?: number;
}

export interface TopicDescription extends Result {
  readonly name: string;
  readonly id: Uuid;
  readonly isInternal: boolean;
  /** Sorted by partition number. Empty on error. */
  readonly partitions: readonly PartitionDescription[];
  /** The user's authorized operations on the topic, as a bit field for `isAuthorized`. */
  readonly rights: number;
}

export interface PartitionDescription extends TopicPartition {
  /** The leader's broker id, or -1 if there is no leader. */
  readonly leader: number;
  readonly epoch: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly offline: readonly number[];
}

export interface Metadata {
  /** The ids of the live brokers. */
  readonly brokers: readonly number[];
  /** The controller's id, or -1. A cluster without ZooKeeper reports an arbitrary broker. */
  readonly controller: number;
  /** In the order of the broker's response. */
  readonly topics: readonly TopicDescription[];
}

/** Never auto-creates topics. @param names null for all topics that the user may describe */
export async function describeMetadata(
  client: KafkaClient,
  names: readonly string[] | null,
  rights?: "with-rights",
): Promise<Metadata> {
  const response = await client.metadata(names, rights);
  const topics = response.topics.map((topic) => {
    const name = topic.name ?? "";
    const partitions = topic.partitions.map((partition) => ({
      topic: name,
      partition: partition.partitionIndex,
      leader: partition.leaderId,
      epoch: partition.leaderEpoch,
      replicas: partition.replicaNodes,
      isr: partition.isrNodes,
      offline: partition.offlineReplicas,
    }));
    partitions.sort((a, b) => a.partition - b.partition);
    const { topicId: id, isInternal, topicAuthorizedOperations } = topic;
    return { ...resultOf(topic), name, id, isInternal, partitions, rights: topicAuthorizedOperations };
  });
  return { brokers: response.brokers.map(({ nodeId }) => nodeId), controller: response.controllerId, topics };
}

export async function describeTopics(client: KafkaClient, names: readonly string[] | null, rights?: "with-rights") {
  return (await describeMetadata(client, names, rights)).topics;
}

export async function describeTopic(
  client: KafkaClient,
  name: string,
  rights?: "with-rights",
): Promise<TopicDescription> {
  const missing = { ...resultOf(undefined), name, id: NO_UUID, isInternal: false, partitions: [], rights: 0 };
  const [topic = missing] = await describeTopics(client, [name], rights);
  return topic;
}

export interface NewTopic {
  readonly name: string;
  /** If `partitions` or `replicas` is omitted, null or -1, the cluster's default applies. */
  readonly partitions?: number | null;
  readonly replicas?: number | null;
  readonly configs?: Iterable<readonly [name: string, value: string | null]>;
}

export interface CreatedTopic extends Result {
  readonly name: string;
  readonly id: Uuid;
  /** `partitions` and `replicas` are -1, and `configs` is empty, if the user may not describe the topic's settings. */
  readonly partitions: number;
  readonly replicas: number;
  /** The effective settings, including defaults. */
  readonly configs: ReadonlyMap<string, string | null>;
  /** Why `configs` could not be returned, or "NONE". */
  readonly configsError: ErrorName;
}

export async function createTopics<const Topics extends readonly NewTopic[]>(
  client: KafkaClient,
  topics: Topics,
  { validateOnly = false, timeoutMs = TIMEOUT_MS }: TopicOptions = {},
): Promise<PerItem<Topics, CreatedTopic>> {
  const response = await client.ask(CreateTopicsRequest, CreateTopicsResponse, {
    topics: topics.map(({ name, partitions, replicas, configs = [] }) => ({
      name,
      numPartitions: partitions ?? -1,
      replicationFactor: replicas ?? -1,
      configs: Array.from(configs, ([name, value]) => ({ name, value })),
    })),
    validateOnly,
    timeoutMs,
  });
  const byName = indexBy(response.topics, ({ name }) => name);
  return perItem(topics, ({ name }) => {
    const created = byName.get(name);
    return {
      ...resultOf(created),
      name,
      id: created?.topicId ?? NO_UUID,
      partitions: created?.numPartitions ?? -1,
      replicas: created?.replicationFactor ?? -1,
      configs: new Map(created?.configs?.map(({ name, value }) => [name, value])),
      configsError: errorName(created?.topicConfigErrorCode ?? 0),
    };
  });
}

/** @param topics names, or ids: a retry by id cannot delete a new topic of the same name */
export async function deleteTopics<const Topics extends readonly (string | { readonly id: Uuid })[]>(
  client: KafkaClient,
  topics: Topics,
  { timeoutMs = TIMEOUT_MS }: Pick<TopicOptions, "timeoutMs"> = {},
): Promise<PerItem<Topics, Result>> {
  const names = topics.filter((topic) => typeof topic === "string");
  const entries = topics.map((topic) =>
    typeof topic === "string" ? { name: topic, topicId: NO_UUID } : { name: null, topicId: topic.id },
  );
  const { responses } = await client.ask(DeleteTopicsRequest, DeleteTopicsResponse, (version) =>
    version < DELETES_BY_ID_SINCE && names.length === topics.length
      ? { topicNames: names, timeoutMs }
      : { topics: entries, timeoutMs },
  );
  const [byName, byId] = [indexBy(responses, ({ name }) => name), indexBy(responses, ({ topicId }) => topicId)];
  return perItem(topics, (topic) => resultOf(typeof topic === "string" ? byName.get(topic) : byId.get(topic.id)));
}

export const canDeleteById = (client: KafkaClient): boolean =>
  (client.broker.versions.newest(DeleteTopicsRequest) ?? 0) >= DELETES_BY_ID_SINCE;

/** @param topics each with its new total partition count */
export async function createPartitions<
  const Topics extends readonly { readonly name: string; readonly partitions: number }[],
>(
  client: KafkaClient,
  topics: Topics,
  { validateOnly = false, timeoutMs = TIMEOUT_MS }: TopicOptions = {},
): Promise<PerItem<Topics, Result>> {
  const { results } = await client.ask(CreatePartitionsRequest, CreatePartitionsResponse, {
    topics: topics.map(({ name, partitions }) => ({ name, count: partitions, assignments: null })),
    validateOnly,
    timeoutMs,
  });
  const byName = indexBy(results, ({ name }) => name);
  return perItem(topics, ({ name }) => resultOf(byName.get(name)));
}

/**
 * Deletes the records below an offset of each partition. Offset -1 means the high watermark.
 *
 * @returns the new log start offsets
 */
export async function deleteRecords<const Partitions extends readonly (TopicPartition & { readonly offset: number })[]>(
  leader: KafkaClient,
  partitions: Partitions,
  { timeoutMs = TIMEOUT_MS }: Pick<TopicOptions, "timeoutMs"> = {},
): Promise<PerItem<Partitions, Result & { readonly start: number }>> {
  const { topics } = await leader.ask(DeleteRecordsRequest, DeleteRecordsResponse, {
    topics: byTopic(partitions, ({ partition, offset }) => ({ partitionIndex: partition, offset: BigInt(offset) })),
    timeoutMs,
  });
  const byKey = indexBy(
    topics.flatMap(({ name, partitions }) => partitions.map((it) => ({ ...it, topic: name }))),
    ({ topic, partitionIndex }) => partitionKey({ topic, partition: partitionIndex }),
  );
  return perItem(partitions, (partition) => {
    const deleted = byKey.get(partitionKey(partition));
    return { ...resultOf(deleted), start: Number(deleted?.lowWatermark ?? -1) };
  });
}

/**
 * One broker's view of a partition before or after `kontiki topics give-up`, which accepts data loss to restore
 * availability. POLICY_VIOLATION means that the partition does not qualify.
 */
export interface LostPartition extends Result {
  readonly partitionEpoch: number;
  /** The leader's broker id, or -1 if there is no leader. */
  readonly leader: number;
  /** The minimum offset for new records that an earlier give-up set, or 0. */
  readonly firstNewOffset: number;
  /** `state` is up, down, gone or failed disk. A complete replica is in the ISR or the ELR. */
  readonly replicas: readonly { readonly broker: number; readonly state: string; readonly isComplete: boolean }[];
  /** The responding broker's replica, if it has one. */
  readonly copy: ReplicaCopy | null;
  /** The uploaded records of a tiered partition. */
  readonly bucket?: ReplicaCopy;
}

export interface ReplicaCopy {
  readonly lastEpoch: number;
  readonly start: number;
  readonly end: number;
  readonly intactEnd: number;
  /** The first offset of each open transaction. */
  readonly openTransactions: readonly number[];
  /** The corrupt offset ranges. Only a leader reports them. */
  readonly corrupt: readonly { readonly base: number; readonly next: number; readonly isKept: boolean }[];
}

/**
 * The data loss that the operator accepted. The broker rejects it if the partition has changed since it was described.
 */
export interface AcceptedLoss {
  readonly partitionEpoch: number;
  /** The broker whose replica is to lead; null: a new, empty replica. */
  readonly keep: number | null;
  /** The minimum offset for new records. */
  readonly firstNewOffset: number;
  readonly corruptOffsets: number;
}

/** A Kontiki-specific API that accepts data loss to restore a partition. @param loss if omitted, only describes it */
export async function giveUpPartition(
  broker: KafkaClient,
  { topic, partition }: TopicPartition,
  loss?: AcceptedLoss,
): Promise<LostPartition | null> {
  const response = await broker.askOwn(GiveUpPartitionRequest, GiveUpPartitionResponse, {
    topic,
    partition,
    partitionEpoch: loss?.partitionEpoch ?? -1,
    keep: loss?.keep ?? -1,
    firstNewOffset: BigInt(loss?.firstNewOffset ?? 0),
    corruptOffsets: BigInt(loss?.corruptOffsets ?? 0),
  });
  if (response === null) return null;
  const { partitionEpoch, leader, firstNewOffset, replicas } = response;
  const [copy = null, bucket] = response.copies.map(
    ({ lastEpoch, start, end, intactEnd, openTransactions, corrupt }) => ({
      lastEpoch,
      start: Number(start),
      end: Number(end),
      intactEnd: Number(intactEnd),
      openTransactions: openTransactions.map(Number),
      corrupt: corrupt.map(({ base, next, isKept }) => ({ base: Number(base), next: Number(next), isKept })),
    }),
  );
  return {
    ...resultOf(response),
    partitionEpoch,
    leader,
    firstNewOffset: Number(firstNewOffset),
    replicas,
    copy,
    ...(bucket && { bucket }),
  };
}
