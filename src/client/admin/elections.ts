/** Preferred leader election (KIP-183), and why partitions have no leader. */
import type { ElectionWait } from "../../platform/base/election-wait.js";
import { ElectLeadersRequest, ElectLeadersResponse } from "../../protocol/wire/messages/43-elect-leaders.js";
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from "../../protocol/wire/messages/75-describe-topic-partitions.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { byPartition, partitionKey, type TopicPartition } from "../cluster/topic-partition.js";
import { byTopic, type Result, resultOf } from "./results.js";

const TIMEOUT_MS = 25_000;
/** Kafka's default limit of partitions per DescribeTopicPartitions response. */
const PAGE = 2_000;
const KNOWN_REASONS: readonly ElectionWait["why"][] = ["down", "crashed", "discarded", "lost", "reports"];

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

/** The state of a partition without a leader. */
export interface Election {
  /** The ISR and the eligible leader replicas (KIP-966). */
  readonly eligible: readonly number[];
  /** Replicas whose broker is down or whose log is unavailable. */
  readonly offline: readonly number[];
  /** Null if the controller gave no reason: it is unavailable, or runs Apache Kafka or Kontiki 0.6.0. */
  readonly wait: ElectionWait | null;
}

/** By `partitionKey`. */
export type Elections = ReadonlyMap<string, Election>;

/**
 * Omits the partitions that have a leader by now, and all if the broker lacks DescribeTopicPartitions.
 * @param hasController false avoids waiting for a controller that is known not to answer
 */
export async function describeElections(
  client: KafkaClient,
  leaderless: readonly TopicPartition[],
  hasController = true,
): Promise<Elections> {
  const found = new Map<string, Election>();
  let rest = client.speaks(DescribeTopicPartitionsRequest) ? leaderless.toSorted(byPartition) : [];
  let asksElections = hasController;
  for (let first = rest[0]; first !== undefined; first = rest[0]) {
    const { topics, nextCursor } = await client.ask(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, {
      topics: Array.from(new Set(rest.slice(0, PAGE).map(({ topic }) => topic)), (name) => ({ name })),
      responsePartitionLimit: rest.length === 1 ? 1 : PAGE,
      cursor: { topicName: first.topic, partitionIndex: first.partition },
      asksElections,
    });
    const page = topics.flatMap(({ name, partitions }) =>
      partitions.filter(({ leaderId }) => leaderId < 0).map((one) => ({ topic: name ?? "", ...one })),
    );
    for (const {
      topic,
      partitionIndex: partition,
      isrNodes,
      eligibleLeaderReplicas,
      offlineReplicas,
      election,
    } of page) {
      const [given] = election;
      const why = KNOWN_REASONS.find((one) => one === given?.why);
      found.set(partitionKey({ topic, partition }), {
        eligible: [...isrNodes, ...(eligibleLeaderReplicas ?? [])].sort((a, b) => a - b),
        offline: offlineReplicas,
        wait: given === undefined || why === undefined ? null : { ...given, why },
      });
    }
    // A controller that hangs would otherwise delay every page.
    if (page.length > 0 && page.every(({ election }) => election.length === 0)) asksElections = false;
    const next = nextCursor && { topic: nextCursor.topicName, partition: nextCursor.partitionIndex };
    rest = rest.filter((one, i) => (next === null ? i >= PAGE : i > 0 && byPartition(one, next) >= 0));
  }
  return found;
}
