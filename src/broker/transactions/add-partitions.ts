/**
 * AddPartitionsToTxn: a partition is added to the transaction before anything is written to it, so that it gets a
 * marker in the end.
 */
import type { AddError, VerifyError } from "./requests.js";
import {
  countPartitions,
  type DecideContext,
  type Decision,
  isEnding,
  isOpen,
  isProducer,
  nextProducer,
  type Partitions,
  type ProducerIdAndEpoch,
  type TopicPartition,
  type Transaction,
} from "./transaction.js";

/** A generous limit on the partitions of one transaction. Each addition rewrites a record that lists them all. */
export const PARTITIONS_MAX = 50_000;

export function addPartitions(
  transaction: Transaction | null,
  request: {
    readonly producer: ProducerIdAndEpoch;
    readonly partitions: readonly TopicPartition[];
    readonly epochRises: boolean;
  },
  { wallMs }: Pick<DecideContext, "wallMs">,
): Decision<"NONE" | AddError> {
  const error = producerError(transaction, request.producer);
  if (error !== null || transaction === null) return { do: "reply", reply: error ?? "INVALID_PRODUCER_ID_MAPPING" };
  const partitions = withAll(transaction.partitions, request.partitions);
  if (partitions === transaction.partitions) return { do: "reply", reply: "NONE" };
  if (countPartitions(partitions) > PARTITIONS_MAX) return { do: "reply", reply: "UNKNOWN_SERVER_ERROR" };
  const open = isOpen(transaction);
  return {
    do: "write",
    next: {
      ...transaction,
      status: "Ongoing",
      partitions,
      startedMs: open ? transaction.startedMs : wallMs,
      changedMs: wallMs,
      epochRises: request.epochRises || (open && transaction.epochRises),
      shownEpoch: -1, // a producer that writes has received its epoch
    },
    reply: "NONE",
  };
}

/** Checks that the partitions are in the transaction, before a leader appends the first batch (KIP-890). */
export function verifyPartitions(
  transaction: Transaction | null,
  producer: ProducerIdAndEpoch,
  partitions: readonly TopicPartition[],
): readonly ("NONE" | VerifyError)[] {
  const error = producerError(transaction, producer);
  return partitions.map(
    ({ topic, partition }) =>
      error ?? (transaction?.partitions.get(topic)?.has(partition) === true ? "NONE" : "TRANSACTION_ABORTABLE"),
  );
}

function producerError(transaction: Transaction | null, producer: ProducerIdAndEpoch): AddError | null {
  if (transaction === null) return "INVALID_PRODUCER_ID_MAPPING";
  // The next transaction begins while the markers of the last one are still being written.
  if (isEnding(transaction) && isProducer({ ...transaction, ...nextProducer(transaction) }, producer))
    return "CONCURRENT_TRANSACTIONS";
  if (transaction.producerId !== producer.producerId) return "INVALID_PRODUCER_ID_MAPPING";
  return isProducer(transaction, producer) ? null : "PRODUCER_FENCED";
}

/** Returns the same map if all are in it already. */
function withAll(partitions: Partitions, more: readonly TopicPartition[]): Partitions {
  const missing = more.filter(({ topic, partition }) => partitions.get(topic)?.has(partition) !== true);
  if (missing.length === 0) return partitions;
  const topics = new Set(missing.map(({ topic }) => topic));
  const extended = new Map([...topics].map((topic) => [topic, new Set(partitions.get(topic))]));
  for (const { topic, partition } of missing) extended.get(topic)?.add(partition);
  return new Map([...partitions, ...extended]);
}
