/**
 * Kafka 4.3 and 4.4 treat a partition without a leader as deleted, and complete a transaction without writing its marker
 * there. Partitions lose their leaders during a shutdown. The records would stay open until the producer's next marker,
 * which could abort an acknowledged commit. The plan therefore lists the missing markers, and the build appends them.
 */
import { TRANSACTIONS_TOPIC } from "../../../broker/transactions/transactions-topic.js";
import { markerKey } from "../logs/completed-transactions.js";
import type { ExpectedMarker, KafkaCluster, PlannedMarker, PlannedPartition, PlannedTopic } from "../types.js";
import type { FindingsBuilder } from "./findings.js";
import type { FoundLog, FoundTopic } from "./found-logs.js";

/** From this release, Kafka rejects records for a partition that is not in the producer's transaction (KIP-890). */
const VERIFIES_SINCE = 3.6;

export function withMissingMarkers(
  { version }: Pick<KafkaCluster, "version">,
  found: readonly FoundTopic[],
  topics: readonly PlannedTopic[],
  findings: FindingsBuilder,
): readonly PlannedTopic[] {
  const logs = new Map(found.map((topic) => [topic.name, topic.logs]));
  // The logs of the planned ISR all end at the same offset.
  const leaderLog = (topic: string, index: number, { isr }: PlannedPartition) =>
    logs
      .get(topic)
      ?.get(index)
      ?.find(({ nodeId }) => isr.includes(nodeId));
  const coordinators = topics.find(({ name }) => name === TRANSACTIONS_TOPIC)?.partitions ?? [];
  const expected = expectedMarkers(
    coordinators.flatMap((partition, index) => leaderLog(TRANSACTIONS_TOPIC, index, partition) ?? []),
    Number.parseFloat(version ?? "") >= VERIFIES_SINCE,
  );
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((partition, index) => {
      const log = leaderLog(topic.name, index, partition);
      const markers = log === undefined ? [] : missingIn(log, expected, partition.leaderEpoch);
      if (markers.length === 0) return partition;
      findings.noteFor(
        `${topic.name}-${index}`,
        (names) => `Kafka completed transactions without writing their markers, which the takeover adds: ${names}`,
      );
      // The markers have a leader epoch of their own, so other replicas truncate whatever they have at these offsets.
      return { ...partition, markers, leaderEpoch: partition.leaderEpoch + 1 };
    }),
  }));
}

function expectedMarkers(coordinators: readonly FoundLog[], verifies: boolean): ReadonlyMap<string, ExpectedMarker> {
  const expected = new Map<string, ExpectedMarker>();
  for (const { expectedMarkers: markers = [], stoppedCleanly } of coordinators)
    for (const marker of markers)
      // Without an epoch bump, only a complete coordinator log proves that no later transaction wrote the records.
      if (marker.epochRises || (stoppedCleanly && verifies)) expected.set(markerKey(marker.producerId, marker), marker);
  return expected;
}

function missingIn(log: FoundLog, expected: ReadonlyMap<string, ExpectedMarker>, leaderEpoch: number): PlannedMarker[] {
  return log.openTransactions.flatMap(({ producerId, epoch, coordinatorEpoch }) => {
    const marker = expected.get(markerKey(producerId, log));
    if (marker === undefined || marker.producerEpoch !== epoch + (marker.epochRises ? 1 : 0)) return [];
    const { producerEpoch, commit, timestampMs } = marker;
    return {
      producerId,
      producerEpoch,
      commit,
      timestampMs,
      leaderEpoch,
      coordinatorEpoch: Math.max(0, coordinatorEpoch),
    };
  });
}
