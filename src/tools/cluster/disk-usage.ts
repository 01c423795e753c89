/** Reads the log directories of all brokers, and computes each topic's disk usage. */
import { describeLogDirs, type LogDir, type LogDirs, mayDescribeLogDirs } from "../../client/admin/log-dirs.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { grantAdvice, permissionFor } from "../../client/cluster/error-responses.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";

/** Log directories by broker id. */
export type ClusterDisks = ReadonlyMap<number, readonly LogDir[]>;

export interface TopicSize {
  /** The size before replication: the sum of each partition's largest replica. */
  readonly bytes: number;
  /** The size of all replicas, including future replicas that are moving to another log directory. */
  readonly diskBytes: number;
  /** The size in the bucket. Present only for a tiered topic. */
  readonly remoteBytes?: number;
}

/** Omits brokers whose log directories this user may not describe. */
export async function logDirsOf(clients: ReadonlyMap<number, KafkaClient>): Promise<ReadonlyMap<number, LogDirs>> {
  const described = new Map<number, LogDirs>();
  for (const [id, client] of [...clients].sort(([a], [b]) => a - b))
    if (await mayDescribeLogDirs(client)) described.set(id, await describeLogDirs(client));
  return described;
}

export const disksIn = (described: ReadonlyMap<number, LogDirs>): ClusterDisks =>
  new Map(Array.from(described, ([id, { dirs }]) => [id, dirs]));

export async function disksOf(clients: ReadonlyMap<number, KafkaClient>): Promise<ClusterDisks> {
  return disksIn(await logDirsOf(clients));
}

/** `missing` lists the brokers that are down or do not respond. */
export async function topicSizes(
  client: KafkaClient,
): Promise<{ readonly sizes: ReadonlyMap<string, TopicSize>; readonly missing: readonly number[] }> {
  if (!(await client.may("describe")))
    throw new UserError(
      `cannot show sizes: this user is not authorized to describe the cluster${grantAdvice(permissionFor(client, "DescribeLogDirs"))}`,
    );
  return withConnections(client, async ({ clients, cluster }) => {
    const disks = await disksOf(clients);
    const missing = cluster.brokers.map(({ brokerId }) => brokerId).filter((id) => !disks.has(id));
    return { sizes: sizesIn([...disks.values()].flat()), missing };
  });
}

export function sizesIn(directories: readonly LogDir[]): ReadonlyMap<string, TopicSize> {
  const sizes = new Map<string, TopicSize>();
  const largest = new Map<string, number>();
  for (const { replicas } of directories)
    for (const replica of replicas) {
      const key = partitionKey(replica);
      const known = largest.get(key) ?? 0;
      const addedBytes = largest.has(key) ? 0 : (replica.remoteBytes ?? 0);
      const { bytes, diskBytes, remoteBytes } = sizes.get(replica.topic) ?? { bytes: 0, diskBytes: 0 };
      largest.set(key, Math.max(known, replica.bytes));
      sizes.set(replica.topic, {
        bytes: bytes + Math.max(0, replica.bytes - known),
        diskBytes: diskBytes + replica.bytes,
        ...((remoteBytes ?? replica.remoteBytes) !== undefined && { remoteBytes: (remoteBytes ?? 0) + addedBytes }),
      });
    }
  return sizes;
}
