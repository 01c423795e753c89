/** Plans a topic's initial state in the new cluster, or reports why the topic cannot be migrated. */
import { REPLICAS_MAX } from "../../../controller/metadata/packed-partition-table.js";
import { topicNameFault } from "../../../controller/metadata/topic-name.js";
import { named } from "../../../platform/format/lists.js";
import type { PlannedPartition, PlannedTopic } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { type Cleanup, completeReplicas } from "./detect-replica-gaps.js";
import { type FindingsBuilder, RUN_KAFKA_AGAIN } from "./findings-builder.js";
import type { FoundTopic } from "./match-logs.js";
import { type Attendance, type Doubt, chooseInitialIsr } from "./initial-isr.js";

/** Derived from the topic's effective settings. */
export interface TopicPolicy extends Cleanup {
  readonly minIsr: number;
  readonly electsUnclean: boolean;
}

const DOUBTS: { readonly [doubt in Doubt]: (partitions: string, brokers: string) => string } = {
  "missing-log": (partitions, brokers) =>
    `logs that Kafka's metadata expects on ${brokers} are missing or have a different topic id: ${partitions}. Check that log.dirs lists all log directories, and that their disks are mounted; otherwise ${RUN_KAFKA_AGAIN}`,
  "only-left-out": (partitions, brokers) =>
    `without ${brokers}, no replica has all committed records of ${partitions}: include ${brokers} in the takeover, or first discard those records in Kafka, by an unclean leader election or by deleting the topic`,
  "left-out-after-crash": (partitions, brokers) =>
    `without ${brokers}, committed records of ${partitions} may be lost, because no other in-sync replica was shut down cleanly: include ${brokers} in the takeover, or run Kafka on the other brokers until these partitions have leaders, and shut Kafka down cleanly`,
  "no-candidate": (partitions) =>
    `Kafka's metadata has no replica that is eligible to lead ${partitions}: ${RUN_KAFKA_AGAIN}`,
  "old-metadata": (partitions, brokers) =>
    `the logs on ${brokers} have a later leader epoch than the metadata, so the metadata may be out of date: ${partitions}. Use the latest metadata, or ${RUN_KAFKA_AGAIN}`,
};

export function planTopic(
  topic: FoundTopic,
  policy: TopicPolicy,
  attendance: Attendance,
  findings: FindingsBuilder,
): PlannedTopic {
  checkShape(topic, findings);
  const partitions = topic.partitions.map((partition, index): PlannedPartition => {
    const name = `${topic.name}-${index}`;
    const logs = topic.logs.get(index) ?? [];
    const { replicas, leaderEpoch, partitionEpoch } = partition;
    // A replica that is being added may have no log yet, and `checkShape` has already rejected the reassignment.
    const settled = partition.isMoving ? null : chooseInitialIsr(partition, logs, attendance);
    if (settled?.ok === false)
      findings.rejectFor(name, settled.doubt, (names) =>
        DOUBTS[settled.doubt](names, named("broker", settled.brokers)),
      );
    const planned = {
      replicas,
      ...completeReplicas({ partition, logs, isr: settled?.ok === true ? settled.isr : [] }, policy, findings),
      leaderEpoch: Math.max(leaderEpoch, ...logs.map(({ highestEpoch }) => highestEpoch)) + 1,
      partitionEpoch: Math.max(0, partitionEpoch + 1),
    };
    if (settled?.ok === true) noteRisks(name, planned, policy, attendance, findings);
    return planned;
  });
  return { name: topic.name, id: topic.id, isCompacted: policy.isCompacted, partitions };
}

function checkShape({ name, partitions }: FoundTopic, findings: FindingsBuilder): void {
  if (partitions.some(({ isMoving }) => isMoving))
    findings.rejectFor(
      name,
      "reassignment",
      (names) =>
        `a partition reassignment is in progress: ${names}. Start Kafka again, and let the reassignment finish or cancel it`,
    );
  if (partitions.some(({ replicas }) => replicas.length > REPLICAS_MAX))
    findings.rejectFor(
      name,
      "too-many-replicas",
      (names) => `a partition can have at most ${REPLICAS_MAX} replicas: ${names}. Reassign them in Kafka first`,
    );
  const isMalformed =
    topicNameFault(name) !== null ||
    partitions.length === 0 ||
    partitions.some(({ replicas }) => replicas.length === 0 || new Set(replicas).size < replicas.length);
  if (isMalformed)
    findings.rejectFor(
      name,
      "malformed-topic",
      (names) => `topics have an invalid name, no partitions or invalid replicas: ${names}. Delete them in Kafka first`,
    );
}

function noteRisks(
  name: string,
  { replicas, isr }: PlannedPartition,
  { minIsr, electsUnclean }: TopicPolicy,
  { without }: Attendance,
  findings: FindingsBuilder,
): void {
  const remaining = replicas.filter((id) => !without.includes(id));
  if (remaining.length < Math.min(minIsr, replicas.length))
    findings.noteFor(
      name,
      (names) =>
        `${WARNING.fewerReplicasRemain} than min.insync.replicas, so no records are committed until the excluded broker is replaced: ${names}`,
    );
  if (electsUnclean && isr.length < replicas.length)
    findings.noteFor(
      name,
      (names) =>
        `despite unclean.leader.election.enable=true, only ${named("broker", isr)} can be the first leader of ${names}`,
    );
}
