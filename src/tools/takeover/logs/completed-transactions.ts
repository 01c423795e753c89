/** Collects the markers that a partition of `__transaction_state` claims to have written: see plan/missing-markers.ts. */
import type { TransactionRecord } from "../../../broker/transactions/transaction-records.js";
import { completed, eachPartition, isEnding, type Transaction } from "../../../broker/transactions/transaction.js";
import type { ExpectedMarker } from "../types.js";

/** The survey reports this many markers. Those that Kafka skips during its shutdown are among the most recent. */
export const MARKERS_MAX = 10_000;

export const markerKey = (producerId: bigint, where: { readonly topic: string; readonly partition: number }): string =>
  `${producerId} ${where.topic} ${where.partition}`;

export class CompletedTransactions {
  /** By transactional id. The record that completes a transaction no longer lists its partitions. */
  readonly #prepared = new Map<string, Transaction>();
  /** The last marker of each producer in each partition, oldest first. */
  #markers = new Map<string, ExpectedMarker>();

  get markers(): readonly ExpectedMarker[] {
    return [...this.#markers.values()].slice(-MARKERS_MAX);
  }

  add({ transactionalId, transaction }: TransactionRecord): void {
    const prepared = this.#prepared.get(transactionalId);
    this.#prepared.delete(transactionalId);
    if (transaction === null) return;
    if (prepared !== undefined && transaction.status === completed(prepared.status)) this.#complete(prepared);
    else if (isEnding(transaction)) this.#prepared.set(transactionalId, transaction);
    else if (transaction.status === "Ongoing") this.#reopen(transaction);
  }

  #complete({ producerId, producerEpoch, status, epochRises, changedMs, partitions }: Transaction): void {
    const commit = status === "PrepareCommit";
    for (const { topic, partition } of eachPartition(partitions)) {
      const marker = { topic, partition, producerId, producerEpoch, commit, epochRises, timestampMs: changedMs };
      const key = markerKey(producerId, marker);
      this.#markers.delete(key);
      this.#markers.set(key, marker);
    }
    if (this.#markers.size >= 2 * MARKERS_MAX) this.#markers = new Map([...this.#markers].slice(-MARKERS_MAX));
  }

  /** Without an epoch bump, the partition's open records may belong to the new transaction. */
  #reopen({ producerId, partitions }: Transaction): void {
    for (const where of eachPartition(partitions)) {
      const key = markerKey(producerId, where);
      if (this.#markers.get(key)?.epochRises === false) this.#markers.delete(key);
    }
  }
}
