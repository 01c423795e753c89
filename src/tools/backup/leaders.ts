/** Requests to leaders that outlast a failover. */
import { groupBy } from "../../platform/base/group-by.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../protocol/wire/messages/02-list-offsets.js";
import { errorOf } from "../../client/cluster/missing-right.js";
import { Retriable } from "../../client/cluster/errors.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

export interface Position {
  readonly offset: number;
  readonly epoch: number;
}

const TIMESTAMPS = { start: -2n, end: -1n } as const;

/** With one request to each leader; the end is the high watermark. @returns by `partitionKey`. @throws Retriable */
export async function positions(
  side: ClusterClient,
  partitions: readonly TopicPartition[],
  which: keyof typeof TIMESTAMPS,
): Promise<ReadonlyMap<string, Position>> {
  const found = new Map<string, Position>();
  const asked = [...groupBy(partitions, (one) => side.leaderOf(one)).values()].map((ones) =>
    side.atLeader(ones[0] as TopicPartition, async (leader) => {
      const topics = [...groupBy(ones, (one) => one.topic)].map(([name, some]) => ({
        name,
        partitions: some.map(({ partition }) => ({ partitionIndex: partition, timestamp: TIMESTAMPS[which] })),
      }));
      const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: leader.timeoutMs };
      for (const { name, partitions } of (await leader.ask(ListOffsetsRequest, ListOffsetsResponse, request)).topics)
        for (const one of partitions) {
          const key = partitionKey({ topic: name, partition: one.partitionIndex });
          if (one.errorCode !== 0) throw errorOf(key, one);
          found.set(key, { offset: Number(one.offset), epoch: one.leaderEpoch });
        }
    }),
  );
  await Promise.all(asked);
  return found;
}

export function positionOf(found: ReadonlyMap<string, Position>, where: TopicPartition): Position {
  const position = found.get(partitionKey(where));
  if (position === undefined) throw new Retriable(`the response lacks ${partitionKey(where)}`);
  return position;
}
