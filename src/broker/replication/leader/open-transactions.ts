/** Lists the open transactions of the partitions that this broker leads, to detect hanging transactions. */
import type { ProducerState } from "../../log/partition-log.js";
import type { Replica } from "../replica.js";

export interface OpenTransaction extends Pick<
  ProducerState,
  "producerId" | "producerEpoch" | "coordinatorEpoch" | "lastTimestampMs"
> {
  readonly topic: string;
  readonly partition: number;
  readonly openSince: number;
}

export function* openTransactions(replicas: Iterable<Replica>): IterableIterator<OpenTransaction> {
  for (const { role, topic, partition, log, highWatermark } of replicas) {
    // Checking for an open transaction first avoids scanning all producers.
    if (role.name !== "leader" || log.producers.unstableFrom(highWatermark) === null) continue;
    for (const producer of log.producers.describe(0)) {
      const { openSince } = producer;
      if (openSince !== null) yield { ...producer, topic, partition, openSince };
    }
  }
}
