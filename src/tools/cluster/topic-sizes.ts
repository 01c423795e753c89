/** How much of the brokers' disks each topic takes. */
import type { DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import { allowedBy } from "../../client/cluster/missing-right.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { disksOf } from "./disk-notes.js";

type Directory = DescribeLogDirsResponse["results"][number];

export interface TopicSize {
  /** Each partition counted once, by its largest replica. */
  readonly bytes: number;
  /** Of all replicas, and of copies that are on their way to another disk. */
  readonly diskBytes: number;
}

/** `missing`: brokers that are down or do not answer. */
export async function topicSizes(
  client: KafkaClient,
): Promise<{ readonly sizes: ReadonlyMap<string, TopicSize>; readonly missing: readonly number[] }> {
  if (!(await client.may("describe")))
    throw new UserError(
      `cannot show sizes: this user may not describe the cluster${allowedBy("--cluster --operation describe")}`,
    );
  return withConnections(client, async ({ clients, cluster }) => {
    const disks = await disksOf(clients);
    const missing = cluster.brokers.map(({ brokerId }) => brokerId).filter((id) => !disks.has(id));
    return { sizes: sizesIn([...disks.values()].flatMap(({ results }) => results)), missing };
  });
}

export function sizesIn(directories: readonly Directory[]): ReadonlyMap<string, TopicSize> {
  const sizes = new Map<string, TopicSize>();
  const largest = new Map<string, number>();
  for (const { name, partitions } of directories.flatMap(({ topics }) => topics))
    for (const { partitionIndex, partitionSize } of partitions) {
      const [key, size] = [`${name}/${partitionIndex}`, Number(partitionSize)];
      const known = largest.get(key) ?? 0;
      const { bytes, diskBytes } = sizes.get(name) ?? { bytes: 0, diskBytes: 0 };
      largest.set(key, Math.max(known, size));
      sizes.set(name, { bytes: bytes + Math.max(0, size - known), diskBytes: diskBytes + size });
    }
  return sizes;
}
