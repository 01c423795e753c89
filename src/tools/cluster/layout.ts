/** Where the partitions of a cluster are, as far as their health depends on it. */
import type { MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../protocol/wire/messages/46-list-partition-reassignments.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { describeSettings, TOPIC } from "./settings.js";

/** Partitions that are placed alike may share one. */
export interface Placement {
  readonly leaderId: number;
  readonly replicaNodes: readonly number[];
  readonly isrNodes: readonly number[];
  /** Replicas that a reassignment is still copying. */
  readonly adding: readonly number[];
}

export interface TopicLayout {
  readonly name: string;
  readonly isInternal: boolean;
  /** 1 where this user may not see it. */
  readonly minIsr: number;
  /** How many of its partitions are being reassigned. */
  readonly moving: number;
  /** By number. */
  readonly partitions: readonly Placement[];
}

export type Layout = readonly TopicLayout[];

const MIN_ISR = "min.insync.replicas";

/** By Kafka's APIs. @param names of topics; null: all that this user may describe */
export async function readLayout(
  client: KafkaClient,
  names: readonly string[] | null,
): Promise<{ readonly layout: Layout; readonly metadata: MetadataResponse }> {
  const metadata = await client.metadata(names, "with-rights");
  const readable = metadata.topics
    .filter((topic) => isAuthorized(topic.topicAuthorizedOperations, "describe-configs"))
    .map((topic) => topic.name ?? "")
    .filter((name) => name !== "");
  const moves = await movesInProgress(client);
  const settings = await describeSettings(client, TOPIC, readable, [MIN_ISR]);
  const layout = metadata.topics.map(({ name, isInternal, partitions }): TopicLayout => {
    const adding = new Map(moves.get(name ?? "")?.map((one) => [one.partitionIndex, one.addingReplicas]));
    return {
      name: name ?? "",
      isInternal,
      minIsr: Number(settings.get(name ?? "")?.get(MIN_ISR) ?? 1),
      moving: adding.size,
      partitions: [...partitions]
        .sort((a, b) => a.partitionIndex - b.partitionIndex)
        .map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => {
          return { leaderId, replicaNodes, isrNodes, adding: adding.get(partitionIndex) ?? [] };
        }),
    };
  });
  return { layout, metadata };
}

async function movesInProgress(client: KafkaClient) {
  const isAsked = client.speaks(ListPartitionReassignmentsRequest) && (await client.may("describe"));
  const answer = isAsked
    ? await client.ask(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, { topics: null })
    : null;
  return new Map(answer?.topics.map(({ name, partitions }) => [name, partitions]));
}
