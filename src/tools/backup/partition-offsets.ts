/** Looks up the start and end offsets of partitions at their leaders. */
import { Retriable } from "../../client/cluster/errors.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { errorOf, permissionFor } from "../../client/cluster/error-responses.js";
import { listOffsets } from "../../client/admin/list-offsets.js";

export interface Position {
  readonly offset: number;
  readonly epoch: number;
}

/**
 * Sends one request to each leader. The end offset is the high watermark.
 * @returns offsets by `partitionKey`
 * @throws Retriable
 */
export async function positions(
  side: ClusterClient,
  partitions: readonly TopicPartition[],
  which: "start" | "end",
): Promise<ReadonlyMap<string, Position>> {
  const spec = which === "start" ? "earliest" : "latest";
  const listed = await side.atLeaders(partitions, async (leader, led) =>
    (await listOffsets(leader, led, spec)).map((partition) => {
      const key = partitionKey(partition);
      if (partition.error !== "NONE") throw errorOf(key, partition, permissionFor(leader, "Metadata", partition.topic));
      return [key, { offset: partition.offset, epoch: partition.leaderEpoch }] as const;
    }),
  );
  return new Map(listed.flat());
}

export function positionOf(found: ReadonlyMap<string, Position>, where: TopicPartition): Position {
  const position = found.get(partitionKey(where));
  if (position === undefined) throw new Retriable(`the response lacks ${partitionKey(where)}`);
  return position;
}
