/** Preferred leader election (KIP-183). */
import { ElectLeadersRequest, ElectLeadersResponse } from "../../protocol/wire/messages/43-elect-leaders.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import type { TopicPartition } from "../cluster/topic-partition.js";
import { byTopic, type Result, resultOf } from "./results.js";

const TIMEOUT_MS = 25_000;

/** @returns the result of the whole request, and of each partition */
export async function electPreferredLeaders(
  client: KafkaClient,
  wanted: readonly TopicPartition[],
): Promise<Result & { readonly partitions: readonly (TopicPartition & Result)[] }> {
  const response = await client.ask(ElectLeadersRequest, ElectLeadersResponse, {
    timeoutMs: TIMEOUT_MS,
    topicPartitions: byTopic(wanted, (one) => one.partition).map(({ name, partitions }) => ({
      topic: name,
      partitions,
    })),
  });
  const partitions = response.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult.map((result) => ({ topic, partition: result.partitionId, ...resultOf(result) })),
  );
  return { ...resultOf(response), partitions };
}
