/**
 * Open transactions in partitions. A transaction hangs if it is open in a partition but unknown to every coordinator:
 * no marker will end it, and read_committed consumers wait for ever.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { describeProducers, type ProducerState } from "../../client/admin/producers.js";
import { describeTopic, describeTopics } from "../../client/admin/topics.js";
import { isOpen } from "../../client/admin/transactions.js";
import type { ClusterConnections, LedPartition } from "../../client/cluster/cluster-client.js";
import { Retriable } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { byPartition, partitionKey } from "../../client/cluster/topic-partition.js";
import { describeTransactions, listTransactions } from "./query-coordinators.js";

export interface OpenTransaction extends LedPartition, ProducerState {
  readonly startOffset: number;
}

const STATE_TOPIC = "__transaction_state";

/** All partitions that have a leader, of all topics or of one. */
export async function partitionsOf(client: KafkaClient, topic: string | null): Promise<readonly LedPartition[]> {
  const topics = await describeTopics(client, topic === null ? null : [topic]);
  return topics.flatMap(({ partitions }) => partitions.filter(({ leader }) => leader >= 0));
}

/** Partitions whose leader returns an error are left out. */
export async function openTransactions(
  clients: ReadonlyMap<number, KafkaClient>,
  partitions: readonly LedPartition[],
): Promise<readonly OpenTransaction[]> {
  const byLeader = groupBy(partitions, ({ leader }) => leader);
  const found = await concurrentFlatMap(byLeader, async ([leader, led]) => {
    const client = clients.get(leader);
    const described = client === undefined ? [] : await describeProducers(client, led);
    return described.flatMap(({ topic, partition, error, producers }) =>
      producers.flatMap(({ startOffset, ...producer }) =>
        error !== "NONE" || startOffset === null ? [] : { topic, partition, startOffset, ...producer, leader },
      ),
    );
  });
  return [...found].sort((a, b) => byPartition(a, b) || a.startOffset - b.startOffset);
}

/**
 * Queries the partitions both before and after the coordinators. A transaction that ends in between is then either
 * missing from the second response or known to its coordinator.
 *
 * @throws Retriable if a possible coordinator does not respond, or a coordinator moves
 */
export async function hangingTransactions(
  client: KafkaClient,
  connections: ClusterConnections,
  partitions: readonly LedPartition[],
): Promise<readonly OpenTransaction[]> {
  const { clients } = connections;
  const before = await openTransactions(clients, partitions);
  if (before.length === 0) return [];
  const producerIds = [...new Set(before.map((one) => one.producerId))];
  const coordinators = await coordinatorsOf(client);
  const { found: theirs, offline } = await listTransactions(connections, { producerId: producerIds });
  if (offline !== null) throw new Retriable(offline);
  const known = new Set(
    (await describeTransactions(clients, theirs.filter(isOpen))).flatMap((one) =>
      one.partitions.map((topicPartition) => `${one.producerId} ${partitionKey(topicPartition)}`),
    ),
  );
  // Both the old and the new coordinator may have omitted a transaction.
  if ((await coordinatorsOf(client)) !== coordinators) throw new Retriable("the transaction coordinators are moving");
  const suspects = new Map(
    before.filter((one) => !known.has(`${one.producerId} ${partitionKey(one)}`)).map((one) => [keyOf(one), one]),
  );
  const topicPartitions = new Map([...suspects.values()].map((one) => [partitionKey(one), one]));
  const after = await openTransactions(clients, [...topicPartitions.values()]);
  return after.filter((one) => suspects.has(keyOf(one)));
}

/** A text that changes whenever a coordinator moves. */
async function coordinatorsOf(client: KafkaClient): Promise<string> {
  const { partitions } = await describeTopic(client, STATE_TOPIC);
  if (partitions.some(({ leader }) => leader < 0)) throw new Retriable("some transactions have no coordinator");
  return partitions.map(({ leader, epoch }) => `${leader}:${epoch}`).join();
}

const keyOf = (one: OpenTransaction): string => `${one.producerId} ${partitionKey(one)} ${one.startOffset}`;
