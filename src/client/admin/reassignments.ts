/** Lists and alters partition reassignments (KIP-455). */
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from "../../protocol/wire/messages/45-alter-partition-reassignments.js";
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../protocol/wire/messages/46-list-partition-reassignments.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import type { TopicPartition } from "../cluster/topic-partition.js";
import { byTopic, type Result, resultOf } from "./results.js";

const TIMEOUT_MS = 30_000;

export interface Reassignment extends TopicPartition {
  /** Brokers that get a replica, and those that lose theirs. */
  readonly adding: readonly number[];
  readonly removing: readonly number[];
  /** The replicas after the reassignment. */
  readonly target: readonly number[];
}

/**
 * Whether the broker supports the API and the user is authorized. Checking first avoids a denial in the broker's log.
 */
export async function mayListReassignments(client: KafkaClient): Promise<boolean> {
  return client.speaks(ListPartitionReassignmentsRequest) && client.may("describe");
}

/** Lists the ongoing reassignments. The list is empty on error. @param partitions null for all partitions */
export async function listPartitionReassignments(
  client: KafkaClient,
  partitions: readonly TopicPartition[] | null = null,
): Promise<Result & { readonly reassignments: readonly Reassignment[] }> {
  const nested = partitions && byTopic(partitions, ({ partition }) => partition);
  const response = await client.ask(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, {
    timeoutMs: TIMEOUT_MS,
    topics: nested && nested.map(({ name, partitions }) => ({ name, partitionIndexes: partitions })),
  });
  const reassignments = response.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, replicas, addingReplicas: adding, removingReplicas: removing }) => {
      return { topic, partition, adding, removing, target: replicas.filter((id) => !removing.includes(id)) };
    }),
  );
  return { ...resultOf(response), reassignments };
}

export interface ReassignmentTarget extends TopicPartition {
  /** The preferred leader comes first. Null cancels the partition's reassignment. */
  readonly replicas: readonly number[] | null;
}

/**
 * @param keepsFactor asks brokers that support KIP-860 to reject a change of the replication factor
 * @returns the request-level result and, if that is a success, the result of each partition
 */
export async function alterPartitionReassignments(
  client: KafkaClient,
  targets: readonly ReassignmentTarget[],
  keepsFactor = false,
): Promise<Result & { readonly partitions: readonly (TopicPartition & Result)[] }> {
  const response = await client.ask(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, {
    timeoutMs: TIMEOUT_MS,
    allowReplicationFactorChange:
      !keepsFactor || client.broker.versions.newest(AlterPartitionReassignmentsRequest) === 0,
    topics: byTopic(targets, ({ partition, replicas }) => ({ partitionIndex: partition, replicas })),
  });
  const partitions = response.responses.flatMap(({ name: topic, partitions }) =>
    partitions.map((result) => ({ topic, partition: result.partitionIndex, ...resultOf(result) })),
  );
  return { ...resultOf(response), partitions };
}
