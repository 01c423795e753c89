/** Matches the logs on the disks to the topics of the metadata. A log that the metadata cannot explain casts doubt on it. */
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import { groupBy } from "../../../platform/base/group-by.js";
import type { NodeId, Uuid } from "../../../platform/base/ids.js";
import type { KafkaCluster, KafkaTopic, LogSurvey, NodeSurvey } from "../types.js";
import type { FindingsBuilder } from "./findings.js";
import { derivedTopicId } from "./topic-id.js";

export interface FoundLog extends LogSurvey {
  readonly nodeId: NodeId;
  readonly folder: string;
  readonly stoppedCleanly: boolean;
}

export interface FoundTopic extends KafkaTopic {
  readonly id: Uuid;
  /** By partition: the logs of its replicas. These are taken over, and no others. */
  readonly logs: ReadonlyMap<number, readonly FoundLog[]>;
}

export function logsOf(surveys: readonly NodeSurvey[]): readonly FoundLog[] {
  return surveys.flatMap(({ nodeId, folders }) =>
    folders.flatMap(({ path, stoppedCleanly, logs }) =>
      logs.map((log) => ({ ...log, nodeId, folder: path, stoppedCleanly })),
    ),
  );
}

export function hasRecords({ start, end }: LogSurvey): boolean {
  return end > start;
}

export function matchLogs(
  cluster: KafkaCluster,
  logs: readonly FoundLog[],
  findings: FindingsBuilder,
): readonly FoundTopic[] {
  const byTopic = groupBy(logs, ({ topic }) => topic);
  checkUnknownTopics(cluster, byTopic, findings);
  const topics = cluster.topics.map((topic) => matchTopic(cluster, topic, byTopic.get(topic.name) ?? [], findings));
  for (const same of groupBy(topics, ({ id }) => id).values())
    for (const { name } of same.length > 1 ? same : [])
      findings.refuseFor(name, "topic-id", (names) => `topics share an id: ${names}. Use "kontiki copy"`);
  return topics;
}

function matchTopic(
  { clusterId, origin }: KafkaCluster,
  topic: KafkaTopic,
  logs: readonly FoundLog[],
  findings: FindingsBuilder,
): FoundTopic {
  const isReplica = (log: FoundLog) => topic.partitions[log.partition]?.replicas.includes(log.nodeId) === true;
  // Tools from before 2.8 erase a topic's id in ZooKeeper when they rewrite its node. The folders still have it.
  const stored = new Set(logs.filter(isReplica).flatMap(({ topicId }) => topicId ?? []));
  const id = topic.id ?? [...stored][0] ?? derivedTopicId(clusterId, topic.name);
  if (topic.id === null && stored.size > 1)
    findings.refuseFor(
      topic.name,
      "topic-id",
      (names) =>
        `the folders of one topic have different ids, and ZooKeeper has none: ${names}. Move the folders of the earlier topic of that name out of log.dirs, or use "kontiki copy"`,
    );
  const isOwn = (log: FoundLog) => (log.topicId ?? id) === id;
  for (const log of logs.filter((one) => hasRecords(one) && !(isOwn(one) && isReplica(one)))) {
    if (isOwn(log) && log.partition >= topic.partitions.length)
      findings.refuseFor(
        placeOf(log),
        "unknown-logs",
        (names) =>
          `the metadata has fewer partitions than the disks, so it may be an old copy: ${names}. Give the latest metadata, or move these folders out of log.dirs if they are left over`,
      );
    else findings.noteFor(placeOf(log), (names) => `not carried over: logs that are no replicas any more: ${names}`);
  }
  const own = logs.filter((log) => isOwn(log) && isReplica(log));
  for (const copies of groupBy(own, placeOf).values())
    for (const log of copies.length > 1 ? copies : [])
      findings.refuseFor(
        `${placeOf(log)} in ${log.folder}`,
        "duplicate-log",
        (names) =>
          `a broker has two logs of one partition, and Kafka would not start either: ${names}. Move the older one out of log.dirs`,
      );
  // Kafka elects its last known member. In a Kontiki, that is the replica which has lost records.
  const partitions =
    origin === "kontiki-zookeeper" ? topic.partitions.map((row) => ({ ...row, lastKnownElr: [] })) : topic.partitions;
  return { ...topic, id, partitions, logs: groupBy(own, ({ partition }) => partition) };
}

/** A broker that was down keeps the logs of topics that were deleted meanwhile. But those are few, and never internal. */
function checkUnknownTopics(
  cluster: KafkaCluster,
  byTopic: ReadonlyMap<string, readonly FoundLog[]>,
  findings: FindingsBuilder,
): void {
  const known = new Set(cluster.topics.map(({ name }) => name));
  const unknown = [...byTopic]
    .filter(([name, logs]) => !known.has(name) && logs.some(hasRecords))
    .map(([name]) => name);
  const isSuspicious = unknown.length > known.size || unknown.some(isInternalTopic);
  const source =
    cluster.origin === "kraft" ? "metadata.log.dir" : "zookeeper.connect with its chroot, and ZooKeeper's own data";
  for (const name of unknown.sort()) {
    if (isSuspicious)
      findings.refuseFor(
        name,
        "unknown-logs",
        (names) =>
          `the disks have records of topics that the metadata does not know, so it may be lost or not this cluster's: ${names}. Check ${source}; if these topics were deleted, move their folders out of log.dirs`,
      );
    else findings.noteFor(name, (names) => `not carried over: logs of topics that Kafka has deleted: ${names}`);
  }
}

function placeOf({ topic, partition, nodeId }: FoundLog): string {
  return `${topic}-${partition} on broker ${nodeId}`;
}
