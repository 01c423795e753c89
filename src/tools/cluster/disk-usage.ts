/** The disks of all brokers, and how much of them each topic takes. */
import { describeLogDirs, type LogDir, mayDescribeLogDirs } from "../../client/admin/log-dirs.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { grantAdvice, permissionFor } from "../../client/cluster/refusals.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";

/** By broker. */
export type ClusterDisks = ReadonlyMap<number, readonly LogDir[]>;

export interface TopicSize {
  /** Each partition counted once, by its largest replica. */
  readonly bytes: number;
  /** Of all replicas, and of copies that are on their way to another disk. */
  readonly diskBytes: number;
}

/** Brokers whose disks this user may not see are left out. */
export async function disksOf(clients: ReadonlyMap<number, KafkaClient>): Promise<ClusterDisks> {
  const disks = new Map<number, readonly LogDir[]>();
  for (const [id, client] of [...clients].sort(([a], [b]) => a - b))
    if (await mayDescribeLogDirs(client)) disks.set(id, (await describeLogDirs(client)).dirs);
  return disks;
}

/** `missing`: brokers that are down or do not answer. */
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
      const { bytes, diskBytes } = sizes.get(replica.topic) ?? { bytes: 0, diskBytes: 0 };
      largest.set(key, Math.max(known, replica.bytes));
      sizes.set(replica.topic, {
        bytes: bytes + Math.max(0, replica.bytes - known),
        diskBytes: diskBytes + replica.bytes,
      });
    }
  return sizes;
}
