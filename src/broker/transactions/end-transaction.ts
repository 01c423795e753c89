/**
 * EndTxn, and the other ways in which a transaction ends. The decision is one record; once that is committed, the
 * markers are written.
 *
 * Where the epoch is bumped with each transaction (KIP-890), the decision bumps it, and markers carry the new one: late
 * requests of the old transaction are recognized by their epoch, and so is a retried EndTxn.
 */
import { assert } from "../../platform/base/assert.js";
import type { EndError, ProducerOutcome } from "./requests.js";
import {
  NEEDS_PRODUCER_ID,
  EPOCH_LAST,
  EPOCH_MAX,
  completed,
  isEnding,
  isOpen,
  isProducer,
  NO_PARTITIONS,
  NO_PRODUCER,
  reject,
  nextProducer,
  type DecideContext,
  type Decision,
  type ProducerIdAndEpoch,
  type Transaction,
} from "./transaction.js";

export interface End {
  readonly producer: ProducerIdAndEpoch;
  readonly commit: boolean;
  /** The client takes its next epoch from the response (transaction.version 2). */
  readonly epochRises: boolean;
}

export function end(
  transaction: Transaction | null,
  request: End,
  context: DecideContext,
): Decision<ProducerOutcome<EndError>> {
  if (transaction === null) return reject("INVALID_PRODUCER_ID_MAPPING");
  const repeated = request.epochRises && isRepeated(transaction, request.producer);
  if (!repeated) {
    const early =
      isEnding(transaction) && isProducer({ ...transaction, ...nextProducer(transaction) }, request.producer);
    if (request.epochRises && early) return reject("CONCURRENT_TRANSACTIONS");
    if (transaction.producerId !== request.producer.producerId) return reject("INVALID_PRODUCER_ID_MAPPING");
    if (!isProducer(transaction, request.producer)) return reject("PRODUCER_FENCED");
  }
  if (!isOpen(transaction)) {
    if (repeated || !request.epochRises) return respondAgain(transaction, request);
    // The transaction is empty. There is nothing to commit, but a producer may abort to reach a known state (KIP-890).
    if (request.commit) return reject("INVALID_TXN_STATE");
  }
  const next = decide(transaction, request, context);
  return next === null ? NEEDS_PRODUCER_ID : { do: "write", next, reply: { ok: true, ...nextProducer(next) } };
}

/** A retried EndTxn gets the same response, if the transaction ended that way. */
function respondAgain(transaction: Transaction, { commit }: End): Decision<ProducerOutcome<EndError>> {
  const { status } = transaction;
  if (status === (commit ? "PrepareCommit" : "PrepareAbort")) return reject("CONCURRENT_TRANSACTIONS");
  if (status !== (commit ? "CompleteCommit" : "CompleteAbort")) return reject("INVALID_TXN_STATE");
  return { do: "reply", reply: { ok: true, ...nextProducer(transaction) } };
}

/** @returns null if a new producer id is needed and the context has none */
function decide(
  transaction: Transaction,
  { commit, epochRises }: Pick<End, "commit" | "epochRises">,
  { wallMs, newProducerId }: DecideContext,
): Transaction | null {
  const runsOut = epochRises && transaction.producerEpoch >= EPOCH_LAST;
  if (runsOut && newProducerId === null) return null;
  const decided: Transaction = {
    ...transaction,
    status: commit ? "PrepareCommit" : "PrepareAbort",
    producerEpoch: transaction.producerEpoch + (epochRises ? 1 : 0),
    nextProducerId: runsOut && newProducerId !== null ? newProducerId : NO_PRODUCER,
    startedMs: isOpen(transaction) ? transaction.startedMs : wallMs,
    changedMs: wallMs,
    epochRises,
    shownEpoch: epochRises ? transaction.producerEpoch : transaction.shownEpoch,
  };
  return decided.partitions.size === 0 ? complete(decided, wallMs) : decided; // no markers to write
}

/**
 * Aborts an open transaction because a new producer has taken the transactional id, or the transaction has timed out.
 * The epoch is bumped for every client version, so that the client's own late abort looks like a retry: the client
 * receives the next epoch and continues with it (KAFKA-19367).
 *
 * @returns null if a new producer id is needed and the context has none
 */
export function abortOpen(transaction: Transaction, context: DecideContext): Transaction | null {
  assert(isOpen(transaction), "only an open transaction is aborted");
  return decide(transaction, { commit: false, epochRises: true }, context);
}

/** Whether the transaction has been open for longer than its timeout. */
export function isOverdue(transaction: Transaction, wallMs: number): boolean {
  return isOpen(transaction) && wallMs - transaction.startedMs >= transaction.timeoutMs;
}

/** Returns the state after all markers have been written. */
export function complete(transaction: Transaction, wallMs: number): Transaction {
  const { producerId, nextProducerId, previousProducerId } = transaction;
  return {
    ...transaction,
    ...nextProducer(transaction),
    status: completed(transaction.status),
    previousProducerId: nextProducerId === NO_PRODUCER ? previousProducerId : producerId,
    nextProducerId: NO_PRODUCER,
    partitions: NO_PARTITIONS,
    changedMs: wallMs,
  };
}

/**
 * Whether the request is a retry of the EndTxn that bumped the epoch. This applies only if ending a transaction bumps
 * the epoch. Otherwise the previous epoch belongs to a fenced producer, which must not learn its successor's epoch.
 */
function isRepeated(transaction: Transaction, { producerId, producerEpoch }: ProducerIdAndEpoch): boolean {
  const { status } = transaction;
  if (!transaction.epochRises || status === "Empty" || status === "Ongoing") return false;
  if (transaction.producerEpoch === 0)
    return producerId === transaction.previousProducerId && producerEpoch === EPOCH_LAST;
  // Older coordinators may leave a producer at EPOCH_MAX without a next id: no producer may write with that.
  const isOver = transaction.producerEpoch === EPOCH_MAX && transaction.nextProducerId === NO_PRODUCER;
  return !isOver && producerId === transaction.producerId && producerEpoch + 1 === transaction.producerEpoch;
}
