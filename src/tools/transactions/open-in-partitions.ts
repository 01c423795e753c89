/**
 * Open transactions in partitions: by producer, with the first offset. A transaction hangs if it is open in a partition but unknown to every coordinator: no marker will
 * end it, and read_committed consumers wait for ever.
 */
import { groupBy } from "../../platform/base/group-by.js";
import {
  DescribeProducersRequest,
  DescribeProducersResponse,
} from "../../protocol/wire/messages/61-describe-producers.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { ClusterConnections } from "../../client/cluster/cluster-client.js";
import { Retriable } from "../../client/cluster/errors.js";
import { gather } from "../../client/cluster/gather.js";
import { byPartition, partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { describeTransactions, isOpen, listTransactions } from "./coordinated.js";

export interface OpenTransaction extends TopicPartition {
  readonly startOffset: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  /** -1 where no coordinator has written a marker yet. */
  readonly coordinatorEpoch: number;
  readonly lastWriteMs: number;
  readonly leader: number;
}

interface LedPartition extends TopicPartition {
  readonly leader: number;
}

const STATE_TOPIC = "__transaction_state";
/** Partitions in one request: the response has all their producers. */
const PARTITIONS_AT_ONCE = 1_000;

/** All partitions that have a leader, of all topics or of one. */
export async function partitionsOf(client: KafkaClient, topic: string | null): Promise<readonly LedPartition[]> {
  const { topics } = await client.metadata(topic === null ? null : [topic]);
  return topics.flatMap((one) =>
    one.partitions
      .filter(({ leaderId }) => leaderId >= 0)
      .map(({ partitionIndex, leaderId }) => ({ topic: one.name ?? "", partition: partitionIndex, leader: leaderId })),
  );
}

/** Partitions whose leader returns an error are left out. */
export async function openTransactions(
  clients: ReadonlyMap<number, KafkaClient>,
  partitions: readonly LedPartition[],
): Promise<readonly OpenTransaction[]> {
  const byLeader = groupBy(partitions, (one) => one.leader);
  const found = await gather(byLeader, async ([leader, led]) => {
    const client = clients.get(leader);
    const open: OpenTransaction[] = [];
    if (!client?.speaks(DescribeProducersRequest)) return open;
    for (let at = 0; at < led.length; at += PARTITIONS_AT_ONCE) {
      const asked = groupBy(led.slice(at, at + PARTITIONS_AT_ONCE), (one) => one.topic);
      const answer = await client.ask(DescribeProducersRequest, DescribeProducersResponse, {
        topics: [...asked].map(([name, ones]) => ({ name, partitionIndexes: ones.map((one) => one.partition) })),
      });
      for (const { name: topic, partitions: answered } of answer.topics)
        for (const { partitionIndex: partition, errorCode, activeProducers } of answered)
          for (const one of errorCode === 0 ? activeProducers : [])
            if (one.currentTxnStartOffset >= 0n)
              open.push({
                topic,
                partition,
                startOffset: Number(one.currentTxnStartOffset),
                producerId: Number(one.producerId),
                producerEpoch: one.producerEpoch,
                coordinatorEpoch: one.coordinatorEpoch,
                lastWriteMs: Number(one.lastTimestamp),
                leader,
              });
    }
    return open;
  });
  return [...found].sort((a, b) => byPartition(a, b) || a.startOffset - b.startOffset);
}

/**
 * Asks the partitions before the coordinators and again after them: a transaction that ends in between is missing in the second answer, or known to its coordinator.
 *
 * @throws Retriable where a broker that may coordinate transactions does not answer, or another one takes over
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
  const theirs = await listTransactions(connections, { producerId: producerIds });
  const known = new Set(
    (await describeTransactions(clients, theirs.filter(isOpen))).flatMap((one) =>
      one.partitions.map((place) => `${one.producerId} ${partitionKey(place)}`),
    ),
  );
  if ((await coordinatorsOf(client)) !== coordinators)
    throw new Retriable("the coordinators of transactions are moving"); // the old and the new one may both have left them out
  const suspects = new Map(
    before.filter((one) => !known.has(`${one.producerId} ${partitionKey(one)}`)).map((one) => [keyOf(one), one]),
  );
  const places = new Map([...suspects.values()].map((one) => [partitionKey(one), one]));
  const after = await openTransactions(clients, [...places.values()]);
  return after.filter((one) => suspects.has(keyOf(one)));
}

/** A text that changes whenever a coordinator moves. */
async function coordinatorsOf(client: KafkaClient): Promise<string> {
  const partitions = (await client.metadata([STATE_TOPIC])).topics.flatMap((one) => one.partitions);
  if (partitions.some((one) => one.leaderId < 0)) throw new Retriable("some transactions have no coordinator");
  return partitions
    .map((one) => `${one.partitionIndex}:${one.leaderId}:${one.leaderEpoch}`)
    .sort()
    .join();
}

const keyOf = (one: OpenTransaction): string => `${one.producerId} ${partitionKey(one)} ${one.startOffset}`;
