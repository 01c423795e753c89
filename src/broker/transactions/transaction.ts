/**
 * The state of one transactional id. Pure functions in the neighboring files map the state and a request to the next
 * state, which is one record, and to the reply that is sent once that record is committed.
 *
 *   InitProducerId    AddPartitionsToTxn      EndTxn              markers written
 *   Empty ──────────▶ Ongoing ──────────────▶ PrepareCommit ────▶ CompleteCommit ──▶ Ongoing, Empty …
 *                        └─ abort, fence ───▶ PrepareAbort ─────▶ CompleteAbort
 */
import { assert } from "../../platform/base/assert.js";
import type { ErrorName } from "../../protocol/wire/errors.js";

export type Status = "Empty" | "Ongoing" | "PrepareCommit" | "PrepareAbort" | "CompleteCommit" | "CompleteAbort";

/**
 * The states, indexed by their code in the log. Kontiki never writes the last two, which Kafka uses transiently before
 * an id expires and before an abort.
 */
export const STATUS_NAMES = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
  "Dead",
  "PrepareEpochFence",
] as const;

/** The last epoch that a producer can have. */
export const EPOCH_LAST = 0x7ffe;
/** Reserved for the markers of a producer id's last transaction. */
export const EPOCH_MAX = 0x7fff;
export const NO_PRODUCER = -1n;

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/** Topics, each with its partitions. */
export type Partitions = ReadonlyMap<string, ReadonlySet<number>>;

export interface Transaction {
  readonly status: Status;
  readonly producerId: bigint;
  readonly producerEpoch: number;
  /** The previous producer id, whose epochs were exhausted, or NO_PRODUCER. */
  readonly previousProducerId: bigint;
  /**
   * The producer id for the next transaction if the ending one exhausts the current id's epochs, otherwise NO_PRODUCER.
   */
  readonly nextProducerId: bigint;
  readonly timeoutMs: number;
  /** The partitions of the open or ending transaction. Empty in other states. */
  readonly partitions: Partitions;
  readonly startedMs: number; // Wall-clock time, or -1 before the first transaction.
  readonly changedMs: number;
  /** The epoch is bumped with each transaction (KIP-890). */
  readonly epochRises: boolean;
  /**
   * The epoch that the producer sent in the request that bumped the epoch, or -1. It identifies a retry (KIP-360). It
   * is not persisted, so a new coordinator does not know it.
   */
  readonly shownEpoch: number;
}

export interface ProducerIdAndEpoch {
  readonly producerId: bigint;
  readonly producerEpoch: number;
}

/** The inputs of a state transition other than the state and the request. */
export interface DecideContext {
  readonly wallMs: number;
  /** A new producer id; null until a rule needs one. */
  readonly newProducerId: bigint | null;
}

export type Decision<Reply> =
  /** Write `next`, and send the reply once it is committed. */
  | { readonly do: "write"; readonly next: Transaction; readonly reply: Reply }
  /** Nothing changes. */
  | { readonly do: "reply"; readonly reply: Reply }
  /** Allocate a producer id and run the transition again. */
  | { readonly do: "needs-producer-id" };

export const NEEDS_PRODUCER_ID = { do: "needs-producer-id" } as const;

export function reject<Error extends ErrorName>(error: Error) {
  return { do: "reply", reply: { ok: false, error } } as const;
}

export function isOpen(transaction: Transaction): boolean {
  return transaction.status === "Ongoing";
}

/** Whether the commit or abort is prepared, but its markers are not all written. */
export function isEnding({ status }: Transaction): boolean {
  return status === "PrepareCommit" || status === "PrepareAbort";
}

/** Whether the id and epoch belong to the current producer. An epoch above EPOCH_LAST is never valid. */
export const isProducer = (transaction: Transaction, { producerId, producerEpoch }: ProducerIdAndEpoch): boolean =>
  transaction.producerId === producerId && transaction.producerEpoch === producerEpoch && producerEpoch <= EPOCH_LAST;

/** The producer's id and epoch once the ending transaction is complete. */
export function nextProducer({ producerId, producerEpoch, nextProducerId }: Transaction): ProducerIdAndEpoch {
  return nextProducerId === NO_PRODUCER
    ? { producerId, producerEpoch }
    : { producerId: nextProducerId, producerEpoch: 0 };
}

export const NO_PARTITIONS: ReadonlyMap<string, ReadonlySet<number>> = new Map();

export function countPartitions(partitions: Partitions): number {
  let count = 0;
  for (const some of partitions.values()) count += some.size;
  return count;
}

export function* eachPartition(partitions: Partitions): IterableIterator<TopicPartition> {
  for (const [topic, some] of partitions) for (const partition of some) yield { topic, partition };
}

/** Asserts the invariants of a state transition. */
export function checkTransaction(transaction: Transaction, before: Transaction | null): void {
  const { status, producerEpoch, partitions, nextProducerId } = transaction;
  assert(producerEpoch >= 0 && producerEpoch <= EPOCH_MAX, "an epoch is an int16 from 0 up");
  assert(
    partitions.size > 0 === (isOpen(transaction) || isEnding(transaction)),
    "partitions belong to an open or ending transaction",
  );
  assert(
    nextProducerId === NO_PRODUCER || isEnding(transaction),
    "a producer id changes with the end of a transaction",
  );
  assert(producerEpoch < EPOCH_MAX || status !== "Ongoing", "no producer writes with the last epoch");
  if (before === null) return;
  assert(
    before.producerId !== transaction.producerId || before.producerEpoch <= producerEpoch,
    "a producer's epoch never goes back",
  );
  assert(!isEnding(before) || status === completed(before.status), "a decision is completed before anything else");
}

/** The state once all markers are written. */
export function completed(status: Status): Status {
  return status === "PrepareCommit" ? "CompleteCommit" : "CompleteAbort";
}
