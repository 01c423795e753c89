/**
 * The state of one transactional id, as plain data. The rules beside this file decide: from the state and a request they return the next state, which is one record, and the
 * reply for the producer once that is committed. They change nothing.
 *
 *   begin (22)        add, verify (24)        end (26)            markers written
 *   Empty ──────────▶ Ongoing ──────────────▶ PrepareCommit ────▶ CompleteCommit ──▶ Ongoing, Empty …
 *                        └─ end, fence ─────▶ PrepareAbort ─────▶ CompleteAbort
 */
import { assert } from "../../platform/base/assert.js";
import type { ErrorName } from "../../protocol/wire/errors.js";

export type Status = "Empty" | "Ongoing" | "PrepareCommit" | "PrepareAbort" | "CompleteCommit" | "CompleteAbort";

/** By their codes. The last two are never written: for Kafka they are transient states before an abort, and before an id expires. */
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
/** Only markers have it, after the last transaction of a producer id. */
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
  /** The id before this one, whose epochs were exhausted; else NO_PRODUCER. */
  readonly previousProducerId: bigint;
  /** The id from the next transaction on, if the ending one has exhausted the epochs of this id; else NO_PRODUCER. */
  readonly nextProducerId: bigint;
  readonly timeoutMs: number;
  /** Of the open or ending transaction; none in other states. */
  readonly partitions: Partitions;
  readonly startedMs: number; // wall time; -1 before the first
  readonly changedMs: number;
  /** The epoch is bumped with each transaction (KIP-890). */
  readonly epochRises: boolean;
  /** The epoch that the producer sent when it got this one, to recognize a retry (KIP-360); -1 if none. Not in the log, so a new coordinator does not know it. */
  readonly shownEpoch: number;
}

export interface ProducerIdAndEpoch {
  readonly producerId: bigint;
  readonly producerEpoch: number;
}

/** What a decision needs beside the state and the request. */
export interface DecideContext {
  readonly wallMs: number;
  /** A new producer id; null until a rule needs one. */
  readonly newProducerId: bigint | null;
}

export type Decision<Reply> =
  /** Sent once `next` is committed. */
  | { readonly do: "write"; readonly next: Transaction; readonly reply: Reply }
  /** Nothing changes. */
  | { readonly do: "reply"; readonly reply: Reply }
  /** To be decided again with a new producer id. */
  | { readonly do: "needs-producer-id" };

export const NEEDS_PRODUCER_ID = { do: "needs-producer-id" } as const;

export function refuse<Error extends ErrorName>(error: Error) {
  return { do: "reply", reply: { ok: false, error } } as const;
}

export function isOpen(transaction: Transaction): boolean {
  return transaction.status === "Ongoing";
}

/** Decided, with markers still to be written. */
export function isEnding({ status }: Transaction): boolean {
  return status === "PrepareCommit" || status === "PrepareAbort";
}

/** No producer has an epoch above EPOCH_LAST, whatever it claims. */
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

/** Holds after each event. */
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
