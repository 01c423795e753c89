/** Matches the logs on disk to the topics in the metadata. An unexplained log suggests that the metadata is stale. */
import { groupBy } from "../../../platform/base/group-by.js";
import type { NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { lostRecords } from "../data-loss-acceptance.js";
import type { KafkaCluster, KafkaTopic, LogInventory, NodeInventory } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import type { FindingsBuilder } from "./findings-builder.js";
import { derivedTopicId } from "./derive-missing-topic-id.js";

export interface FoundLog extends LogInventory {
  readonly nodeId: NodeId;
  readonly logDir: string;
  readonly stoppedCleanly: boolean;
  readonly activeMs: number | undefined;
}

export interface FoundTopic extends KafkaTopic {
  readonly id: Uuid;
  /** The logs of the assigned replicas, by partition. Only these logs are migrated. */
  readonly logs: ReadonlyMap<number, readonly FoundLog[]>;
}

export function logsOf(inventories: readonly NodeInventory[]): readonly FoundLog[] {
  return inventories.flatMap(({ nodeId, folders: directories }) =>
    directories.flatMap(({ path, stoppedCleanly, activeMs, logs }) =>
      logs.map((log) => ({ ...log, nodeId, logDir: path, stoppedCleanly, activeMs })),
    ),
  );
}

export function hasRecords({ start, end }: LogInventory): boolean {
  return end > start;
}

export function matchLogs(
  cluster: KafkaCluster,
  inventories: readonly NodeInventory[],
  logs: readonly FoundLog[],
  findings: FindingsBuilder,
): readonly FoundTopic[] {
  const byTopic = groupBy(logs, ({ topic }) => topic);
  const topics = cluster.topics.map((topic) => matchTopic(cluster, topic, byTopic.get(topic.name) ?? [], findings));
  for (const same of groupBy(topics, ({ id }) => id).values())
    for (const { name } of same.length > 1 ? same : [])
      findings.rejectFor(name, "topic-id", (names) => `topics share an id: ${names}. Use "kontiki copy"`);
  checkLeftovers(topics, logs, deletedTopics(cluster, inventories), findings);
  return topics;
}

function matchTopic(
  { clusterId, origin }: KafkaCluster,
  topic: KafkaTopic,
  logs: readonly FoundLog[],
  findings: FindingsBuilder,
): FoundTopic {
  const isReplica = (log: FoundLog) => topic.partitions[log.partition]?.replicas.includes(log.nodeId) === true;
  // Tools before Kafka 2.8 erase a topic's id when they rewrite its znode. The partition directories still have it.
  const stored = new Set(logs.filter(isReplica).flatMap(({ topicId }) => topicId ?? []));
  const id = topic.id ?? [...stored][0] ?? derivedTopicId(clusterId, topic.name);
  if (topic.id === null && stored.size > 1)
    findings.rejectFor(
      topic.name,
      "topic-id",
      (names) =>
        `the partition directories of one topic have different topic ids, and ZooKeeper has no id for the topic: ${names}. Move the directories of the earlier topic with that name out of log.dirs, or use "kontiki copy"`,
    );
  const isOwn = (log: FoundLog) => (log.topicId ?? id) === id;
  const own = logs.filter((log) => isOwn(log) && isReplica(log));
  for (const copies of groupBy(own, replicaText).values())
    for (const log of copies.length > 1 ? copies : [])
      findings.rejectFor(
        `${replicaText(log)} in ${log.logDir}`,
        "duplicate-log",
        (names) =>
          `a broker has two logs for the same partition, which would also prevent Kafka from starting: ${names}. Move the older log out of log.dirs`,
      );
  // Kafka elects a last known ELR member. In Kontiki, such a replica has lost records, so the list is ignored.
  const partitions =
    origin === "kontiki-zookeeper" ? topic.partitions.map((row) => ({ ...row, lastKnownElr: [] })) : topic.partitions;
  return { ...topic, id, partitions, logs: groupBy(own, ({ partition }) => partition) };
}

/**
 * Ids or names that prove a deletion if the current metadata lacks them. A KRaft broker that was down during a deletion
 * still has the topic in its own, older copy of the metadata.
 */
function deletedTopics(cluster: KafkaCluster, inventories: readonly NodeInventory[]): ReadonlySet<string> {
  if (cluster.origin !== "kraft") return new Set(cluster.deleted);
  const copies = inventories.flatMap((inventory) => inventory.cluster ?? []);
  return new Set(copies.flatMap(({ deleted = [], topics }) => [...deleted, ...topics.flatMap(({ id }) => id ?? [])]));
}

/** A log with records that is not taken over is a loss, unless the metadata shows that Kafka had discarded it. */
function checkLeftovers(
  topics: readonly FoundTopic[],
  logs: readonly FoundLog[],
  deleted: ReadonlySet<string>,
  findings: FindingsBuilder,
): void {
  const byName = new Map(topics.map((topic) => [topic.name, topic]));
  for (const log of logs.filter(hasRecords)) {
    const topic = byName.get(log.topic);
    if (topic?.logs.get(log.partition)?.includes(log) === true) continue;
    const loss = lostRecords("unknown-logs", log, log.end - log.start);
    const isCurrent = topic !== undefined && (log.topicId ?? topic.id) === topic.id;
    const isExplained = isCurrent
      ? log.lastEpoch <= (topic.partitions[log.partition]?.leaderEpoch ?? -Infinity)
      : deleted.has(log.topic) || deleted.has(log.topicId ?? "");
    if (!isExplained) {
      findings.lose(loss);
      continue;
    }
    findings.explained.push(loss);
    const what = isCurrent ? "that are no longer assigned to their broker" : "of topics that Kafka has deleted";
    findings.noteFor(
      isCurrent ? replicaText(log) : log.topic,
      (names) => `${WARNING.notCarriedOver}: logs ${what}: ${names}`,
    );
  }
}

function replicaText({ topic, partition, nodeId }: FoundLog): string {
  return `${topic}-${partition} on broker ${nodeId}`;
}
