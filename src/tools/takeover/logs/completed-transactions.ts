/**
 * Collects the markers that a partition of `__transaction_state` claims were written: see
 * plan/missing-transaction-markers.ts.
 */
import type { TransactionRecord } from "../../../broker/transactions/transaction-records.js";
import {
  completed,
  eachPartition,
  isEnding,
  isOpen,
  type TopicPartition,
  type Transaction,
} from "../../../broker/transactions/transaction.js";
import type { ExpectedMarker, PendingMarker } from "../types.js";

/** The maximum number of markers that a scan reports. Markers that Kafka skips at shutdown are among the newest. */
export const MARKERS_MAX = 10_000;

const producerKey = (producerId: bigint, { topic, partition }: TopicPartition) => `${producerId} ${topic} ${partition}`;

/** Identifies the records that a producer wrote to a partition in one epoch. */
export const recordsKey = (producerId: bigint, epoch: number, where: TopicPartition): string =>
  `${epoch} ${producerKey(producerId, where)}`;

interface Pending {
  readonly transaction: Transaction;
  readonly recordsEpoch: number;
  /** The producer does not use transaction version 2, so its earlier transactions may have the same epoch. */
  readonly sharesEpoch: boolean;
}

export class CompletedTransactions {
  /** By transactional id. The record that completes a transaction no longer lists its partitions. */
  readonly #pending = new Map<string, Pending>();
  /** The last commit and the last abort of each producer in each partition, oldest first. */
  #markers = new Map<string, ExpectedMarker>();

  get markers(): readonly ExpectedMarker[] {
    return [...this.#markers.values()].slice(-MARKERS_MAX);
  }

  /** The markers that the coordinator has yet to write. */
  get pending(): readonly PendingMarker[] {
    return [...this.#pending.values()].flatMap(
      ({ transaction: { producerId, partitions }, recordsEpoch, sharesEpoch }) =>
        [...eachPartition(partitions)].map((where) => ({
          key: recordsKey(producerId, recordsEpoch, where),
          sharesEpoch,
        })),
    );
  }

  add({ transactionalId, transaction }: TransactionRecord): void {
    const before = this.#pending.get(transactionalId);
    this.#pending.delete(transactionalId);
    if (transaction === null) return;
    const { producerEpoch, epochRises, status } = transaction;
    if (isOpen(transaction))
      this.#pending.set(transactionalId, { transaction, recordsEpoch: producerEpoch, sharesEpoch: !epochRises });
    else if (isEnding(transaction)) {
      // A fencing abort bumps the epoch in every transaction version, so the previous record is the better source.
      const recordsEpoch = before?.recordsEpoch ?? producerEpoch - (epochRises ? 1 : 0);
      this.#pending.set(transactionalId, {
        transaction,
        recordsEpoch,
        sharesEpoch: before?.sharesEpoch ?? (!epochRises || status === "PrepareAbort"),
      });
    } else if (before !== undefined && isEnding(before.transaction) && status === completed(before.transaction.status))
      this.#complete(before);
  }

  #complete({ transaction, recordsEpoch, sharesEpoch }: Pending): void {
    const { producerId, producerEpoch, status, changedMs: timestampMs, partitions } = transaction;
    const commit = status === "PrepareCommit";
    for (const where of eachPartition(partitions)) {
      const key = `${status} ${producerKey(producerId, where)}`;
      const { topic, partition } = where;
      this.#markers.delete(key);
      this.#markers.set(key, {
        topic,
        partition,
        producerId,
        producerEpoch,
        recordsEpoch,
        commit,
        sharesEpoch,
        timestampMs,
      });
    }
    if (this.#markers.size >= 2 * MARKERS_MAX) this.#markers = new Map([...this.#markers].slice(-MARKERS_MAX));
  }
}
