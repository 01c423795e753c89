/**
 * Filters out aborted records for read_committed consumers. As in every Kafka client, the Fetch response lists the
 * aborted transactions, and an abort marker in the log ends each of them.
 */
import type { BatchHeader } from "./batch.js";
import { readControlRecord } from "./control-records.js";
import type { RecordView } from "./record-reader.js";

export interface AbortedTransaction {
  readonly producerId: bigint;
  readonly firstOffset: bigint;
}

/** Tracks aborted transactions in one partition of a Fetch response. Batches must be passed in offset order. */
export class AbortedRecords {
  readonly #coming: AbortedTransaction[];
  readonly #open = new Set<bigint>();

  constructor(aborted: readonly AbortedTransaction[]) {
    this.#coming = [...aborted].sort((a, b) => Number(a.firstOffset - b.firstOffset));
  }

  /** Whether the batch belongs to an aborted transaction. */
  hides(batch: BatchHeader): boolean {
    this.#reach(batch);
    return batch.transactional && this.#open.has(batch.producerId);
  }

  /** After an abort marker, the producer's next records belong to a new transaction. */
  onMarker(batch: BatchHeader, marker: Pick<RecordView, "key" | "value">): void {
    this.#reach(batch); // needed if compaction has removed all records of the transaction
    if (readControlRecord(marker).type === "abort") this.#open.delete(batch.producerId);
  }

  #reach({ lastOffset }: BatchHeader): void {
    for (let next = this.#coming[0]; next !== undefined && next.firstOffset <= lastOffset; next = this.#coming[0]) {
      this.#open.add(next.producerId);
      this.#coming.shift();
    }
  }
}
