/**
 * Kafka 4 can treat a partition without a leader as deleted, and complete a transaction without writing its marker
 * there. Partitions lose their leaders during a shutdown. The records would stay open until the producer's next marker,
 * which could abort an acknowledged commit. The plan therefore lists the missing markers, and the build appends them.
 * If the logs do not prove the outcome, the plan reports a loss.
 */
import { TRANSACTIONS_TOPIC } from "../../../broker/transactions/transactions-topic.js";
import { recordsKey } from "../logs/completed-transactions.js";
import type {
  ExpectedMarker,
  KafkaCluster,
  NodeSurvey,
  PendingMarker,
  PlannedMarker,
  PlannedPartition,
  PlannedTopic,
} from "../types.js";
import type { FindingsBuilder } from "./findings.js";
import type { FoundLog, FoundTopic } from "./found-logs.js";
import { VERIFIES_TRANSACTIONS } from "./survey-settings.js";

interface Coordinators {
  /** By `recordsKey`. "Reliable" means that the coordinator's log lists every transaction that wrote records. */
  readonly expected: ReadonlyMap<string, { readonly marker: ExpectedMarker; readonly isReliable: boolean }>;
  readonly pending: ReadonlyMap<string, PendingMarker>;
}

export function withMissingMarkers(
  { cluster, surveys, found }: { cluster: KafkaCluster; surveys: readonly NodeSurvey[]; found: readonly FoundTopic[] },
  topics: readonly PlannedTopic[],
  findings: FindingsBuilder,
): readonly PlannedTopic[] {
  if (cluster.ranKafka4 !== true) return topics;
  const logs = new Map(found.map((topic) => [topic.name, topic.logs]));
  // The logs of the planned ISR all end at the same offset.
  const leaderLog = (topic: string, index: number, { isr }: PlannedPartition) => {
    const inSync = (logs.get(topic)?.get(index) ?? []).filter(({ nodeId }) => isr.includes(nodeId));
    return inSync.find(({ stoppedCleanly }) => stoppedCleanly) ?? inSync[0];
  };
  const settings = [...surveys.map((survey) => survey.settings.kafka), ...cluster.kept.map(({ values }) => values)];
  const statePartitions = topics.find(({ name }) => name === TRANSACTIONS_TOPIC)?.partitions ?? [];
  const coordinators = coordinatorsOf(
    statePartitions.flatMap((partition, index) => leaderLog(TRANSACTIONS_TOPIC, index, partition) ?? []),
    settings.every((values) => values[VERIFIES_TRANSACTIONS]?.trim().toLowerCase() !== "false"),
  );
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((partition, index) => {
      const log = leaderLog(topic.name, index, partition);
      return log === undefined ? partition : repair(partition, log, coordinators, findings);
    }),
  }));
}

function coordinatorsOf(logs: readonly FoundLog[], verifies: boolean): Coordinators {
  const expected = logs.flatMap(({ expectedMarkers = [], stoppedCleanly }) =>
    expectedMarkers.map((marker) => {
      const key = recordsKey(marker.producerId, marker.recordsEpoch, marker);
      return [key, { marker, isReliable: verifies && stoppedCleanly }] as const;
    }),
  );
  const pending = logs.flatMap((log) => log.pendingMarkers ?? []);
  return { expected: new Map(expected), pending: new Map(pending.map((marker) => [marker.key, marker])) };
}

function repair(
  partition: PlannedPartition,
  log: FoundLog,
  coordinators: Coordinators,
  findings: FindingsBuilder,
): PlannedPartition {
  const name = `${log.topic}-${log.partition}`;
  const { leaderEpoch } = partition;
  const markers: PlannedMarker[] = [];
  for (const { producerId, epoch, coordinatorEpoch } of log.openTransactions) {
    const outcome = outcomeOf(recordsKey(producerId, epoch, log), log, coordinators);
    if (outcome === "unknown")
      findings.lose({ cause: "transaction-outcome", subject: log.topic, detail: `${name} (producer ${producerId})` });
    if (typeof outcome === "string") continue;
    const { producerEpoch, commit, timestampMs } = outcome;
    markers.push({
      producerId,
      producerEpoch,
      commit,
      timestampMs,
      leaderEpoch,
      coordinatorEpoch: Math.max(0, coordinatorEpoch),
    });
  }
  if (markers.length === 0) return partition;
  findings.noteFor(
    name,
    (names) => `Kafka completed transactions without writing their markers, which the takeover adds: ${names}`,
  );
  // The markers have a leader epoch of their own, so other replicas truncate whatever they have at these offsets.
  return { ...partition, markers, leaderEpoch: leaderEpoch + 1 };
}

/** Before transaction version 2, transactions share an epoch, so open records can belong to any of them. */
function outcomeOf(
  key: string,
  log: FoundLog,
  { expected, pending }: Coordinators,
): ExpectedMarker | "pending" | "unknown" {
  const completed = expected.get(key);
  if (pending.has(key))
    return completed === undefined && pending.get(key)?.sharesEpoch === false ? "pending" : "unknown";
  if (completed === undefined) return "unknown";
  const { marker, isReliable } = completed;
  // A committed transaction wrote to the partition. An aborted one may have only added it after it lost its leader.
  return !marker.sharesEpoch || (marker.commit && isReliable && log.stoppedCleanly) ? marker : "unknown";
}
