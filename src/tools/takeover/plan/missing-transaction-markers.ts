/**
 * Since 4.3, Kafka can treat a leaderless partition as deleted, and complete a transaction without writing its marker
 * there. Partitions lose their leaders during a shutdown. The records would stay open until the producer's next marker,
 * which could abort an acknowledged commit. The plan therefore lists the missing markers, and the build appends them.
 * If the logs do not prove the outcome, the plan reports a loss.
 */
import { TRANSACTIONS_TOPIC } from "../../../broker/transactions/transactions-topic.js";
import { recordsKey } from "../logs/completed-transactions.js";
import type {
  ExpectedMarker,
  KafkaCluster,
  OpenTransaction,
  PendingMarker,
  PlannedMarker,
  PlannedPartition,
  PlannedTopic,
} from "../types.js";
import type { FindingsBuilder } from "./findings-builder.js";
import type { FoundLog, FoundTopic } from "./match-logs.js";

/** Both maps are keyed by `recordsKey`. */
interface Coordinators {
  readonly expected: ReadonlyMap<string, ExpectedMarker>;
  readonly pending: ReadonlyMap<string, PendingMarker>;
}

export function withMissingMarkers(
  { cluster, found }: { cluster: KafkaCluster; found: readonly FoundTopic[] },
  topics: readonly PlannedTopic[],
  findings: FindingsBuilder,
): readonly PlannedTopic[] {
  if (cluster.maySkipMarkers !== true) return topics;
  const logs = new Map(found.map((topic) => [topic.name, topic.logs]));
  // The logs of the planned ISR all end at the same offset.
  const leaderLog = (topic: string, index: number, { isr }: PlannedPartition) =>
    logs
      .get(topic)
      ?.get(index)
      ?.find(({ nodeId }) => isr.includes(nodeId));
  const statePartitions = topics.find(({ name }) => name === TRANSACTIONS_TOPIC)?.partitions ?? [];
  const coordinators = coordinatorsOf(
    statePartitions.flatMap((partition, index) => leaderLog(TRANSACTIONS_TOPIC, index, partition) ?? []),
  );
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((partition, index) => {
      const log = leaderLog(topic.name, index, partition);
      return log === undefined ? partition : repair(partition, log, coordinators, findings);
    }),
  }));
}

/** Several errors advise restarting Kafka, and a takeover that stops prints no notes. */
export function warnBeforeRestart(topics: readonly PlannedTopic[], findings: FindingsBuilder): void {
  if (findings.build().refusals.every(({ code }) => code === "transaction-outcome")) return;
  const sentence = (names: string) =>
    `Kafka skipped transaction markers in ${names}. The takeover adds them once the other errors are fixed, but restarting Kafka can abort committed records there. Before a restart, copy those partition directories, and stop all transactional producers until the takeover is complete`;
  for (const { name, partitions } of topics)
    for (const [index, { markers }] of partitions.entries())
      if (markers !== undefined) findings.rejectFor(`${name}-${index}`, "missing-markers", sentence);
}

function coordinatorsOf(logs: readonly FoundLog[]): Coordinators {
  const expected = logs.flatMap((log) => log.expectedMarkers ?? []);
  const pending = logs.flatMap((log) => log.pendingMarkers ?? []);
  return {
    expected: new Map(expected.map((marker) => [recordsKey(marker.producerId, marker.recordsEpoch, marker), marker])),
    pending: new Map(pending.map((marker) => [marker.key, marker])),
  };
}

function repair(
  partition: PlannedPartition,
  log: FoundLog,
  coordinators: Coordinators,
  findings: FindingsBuilder,
): PlannedPartition {
  const { leaderEpoch } = partition;
  const markers: PlannedMarker[] = [];
  for (const open of log.openTransactions) {
    const { producerId, coordinatorEpoch, firstOffset } = open;
    const { marker, isProven } = outcomeOf(open, log, coordinators);
    const detail = `${log.topic}-${log.partition} (producer ${producerId}, from offset ${firstOffset})`;
    if (!isProven) findings.lose({ cause: "transaction-outcome", subject: log.topic, detail });
    if (marker === null) continue;
    findings.noteFor(detail, repairNote);
    const { producerEpoch, commit, timestampMs } = marker;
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
  // The markers have a leader epoch of their own, so other replicas truncate whatever they have at these offsets.
  return { ...partition, markers, leaderEpoch: leaderEpoch + 1 };
}

const repairNote = (names: string) =>
  `Kafka completed transactions without writing their markers, which the takeover adds: ${names}. If you start Kafka again, it can give these records the wrong outcome`;

/**
 * A marker ends all open records of its producer, so the outcome is proven only if they belong to one transaction.
 * That requires transaction version 2, in which each transaction has its own epoch, and records of a single epoch.
 */
function outcomeOf(
  { producerId, epoch, firstEpoch }: OpenTransaction,
  log: FoundLog,
  coordinators: Coordinators,
): { readonly marker: ExpectedMarker | null; readonly isProven: boolean } {
  const key = recordsKey(producerId, epoch, log);
  const [completed, pending] = [coordinators.expected.get(key), coordinators.pending.get(key)];
  const isProven = firstEpoch === epoch && (pending ?? completed)?.sharesEpoch === false;
  if (completed === undefined) return { marker: null, isProven };
  if (pending !== undefined) return { marker: null, isProven: false };
  // If the operator accepts an unproven outcome, the marker still preserves the last acknowledged commit.
  return { marker: isProven || completed.commit ? completed : null, isProven };
}
