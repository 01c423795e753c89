/** Asks the brokers what the bucket has. */
import { askTier, type StoredPartition, type StoredPrefix, type TierReports } from "../../client/admin/tier-restore.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { counted } from "../../platform/base/plurals.js";
import type { ProgressLine } from "../common/prompts-and-progress.js";

const CONNECTIONS = 8;

export interface TierSession {
  readonly cluster: ClusterClient;
  readonly show: ProgressLine["show"];
}

export async function storedPrefixes({ cluster, show }: TierSession): Promise<readonly StoredPrefix[]> {
  const found = new Map<string, StoredPrefix>();
  for (let next: string | null = ""; next !== null;) {
    const after: string = next;
    const page: TierReports["list"] = await cluster.anyBroker((broker) => askTier(broker, "list", { after }));
    for (const one of page.prefixes)
      if (one.partitionCount > (found.get(one.prefix)?.partitionCount ?? 0)) found.set(one.prefix, one);
    show(() => `listing the bucket: ${counted(found.size, "topic")}`);
    next = page.next;
  }
  return [...found.values()];
}

/** Runs the work for several partitions at a time, each on its own connection. @param count may grow meanwhile */
export async function eachPartition<T>(
  count: () => number,
  work: (partition: number, connection: number) => Promise<T>,
) {
  const results: T[] = [];
  while (results.length < count()) {
    const length = Math.min(CONNECTIONS, count() - results.length);
    results.push(...(await Promise.all(Array.from({ length }, (_, i) => work(results.length + i, i)))));
  }
  return results;
}

export function withLeader<T>(
  cluster: ClusterClient,
  where: TopicPartition,
  connection: number,
  requests: (leader: KafkaClient) => Promise<T>,
) {
  const { topic } = where;
  return cluster.withRetries({ topic, topicId: cluster.topicId(topic) }, () =>
    cluster.atLeader(where, requests, connection),
  );
}

/** @param choice cluster ids and manifests, separated by commas, for a prefix with several histories */
export async function inspectTopic(
  { cluster, show }: TierSession,
  stored: StoredPrefix,
  choice = "",
): Promise<readonly StoredPartition[]> {
  const { prefix, topic, use } = stored;
  if (use === "used") await cluster.lookUp([topic]);
  const existing = use === "used" ? cluster.partitionCount(topic) : 0;
  const brokers = await liveBrokers(cluster);
  let count = stored.partitionCount;
  return eachPartition(
    () => count,
    async (partition, connection) => {
      show(() => `${topic}: inspecting partition ${partition + 1} of ${count}`);
      const inspect = (broker: KafkaClient) => askTier(broker, "inspect", { prefix, topic, partition, after: choice });
      const report = await (partition < existing
        ? withLeader(cluster, { topic, partition }, connection, inspect)
        : cluster.atBroker(brokers[partition % brokers.length] ?? -1, inspect, connection));
      count = Math.max(count, report.described?.partitionCount ?? 0);
      return report;
    },
  );
}

/** Sorted by id. */
export async function liveBrokers(cluster: ClusterClient): Promise<readonly number[]> {
  const { brokers } = (await cluster.describe()).cluster;
  return brokers.flatMap(({ isFenced, brokerId }) => (isFenced ? [] : brokerId)).sort((a, b) => a - b);
}
