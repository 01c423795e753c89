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
    if (role.name !== "leader" || log.unstableFrom(highWatermark) === null) continue; // avoids scanning all producers
    for (const producer of log.producers(0)) {
      const { openSince } = producer;
      if (openSince !== null) yield { ...producer, topic, partition, openSince };
    }
  }
}
