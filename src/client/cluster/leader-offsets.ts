/** Offsets of the partitions of many topics, with one request to each leader. */
import { groupBy } from "../../platform/base/group-by.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../protocol/wire/messages/02-list-offsets.js";
import { partitionKey, type TopicPartition } from "./topic-partition.js";
import type { ClusterClient, LedPartition } from "./cluster-client.js";
import type { KafkaClient } from "./kafka-client.js";

export const [EARLIEST, LATEST] = [-2, -1] as const;

export type Led = LedPartition;

/** By `partitionKey`. Without partitions whose leader does not answer. */
export async function offsetsOf(
  cluster: ClusterClient,
  partitions: readonly Led[],
  timestampOf: (topic: string) => number,
) {
  const offsets = new Map<string, number>();
  const ask = (leader: KafkaClient, led: readonly TopicPartition[]) =>
    leader.ask(ListOffsetsRequest, ListOffsetsResponse, {
      replicaId: -1,
      timeoutMs: leader.timeoutMs,
      topics: [...groupBy(led, ({ topic }) => topic)].map(([name, some]) => ({
        name,
        partitions: some.map((one) => ({
          partitionIndex: one.partition,
          timestamp: BigInt(Math.floor(timestampOf(name))),
        })),
      })),
    });
  for (const [id, led] of groupBy(partitions, ({ leader }) => leader))
    for (const { name: topic, partitions: some } of (await cluster.tryBroker(id, (one) => ask(one, led)))?.topics ?? [])
      for (const { partitionIndex: partition, errorCode, offset } of some)
        if (errorCode === 0) offsets.set(partitionKey({ topic, partition }), Number(offset));
  return offsets;
}
