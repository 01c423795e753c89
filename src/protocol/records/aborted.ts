/** Aborted records, which read_committed consumers leave out. As in every Kafka client, the broker lists the aborted transactions, and markers in the log end them. */
import type { BatchHeader } from "./batch.js";
import { readControlRecord } from "./control.js";
import type { RecordView } from "./record.js";

export interface AbortedTransaction {
  readonly producerId: bigint;
  readonly firstOffset: bigint;
}

/** For the response of one partition, whose batches it gets in order. */
export class AbortedRecords {
  readonly #coming: AbortedTransaction[];
  readonly #open = new Set<bigint>();

  constructor(aborted: readonly AbortedTransaction[]) {
    this.#coming = [...aborted].sort((a, b) => Number(a.firstOffset - b.firstOffset));
  }

  /** True for a batch that was aborted. */
  hides(batch: BatchHeader): boolean {
    this.#reach(batch);
    return batch.transactional && this.#open.has(batch.producerId);
  }

  /** After an abort marker the next records of the producer are another transaction. */
  onMarker(batch: BatchHeader, marker: Pick<RecordView, "key" | "value">): void {
    this.#reach(batch); // also where compaction has removed all records of the transaction
    if (readControlRecord(marker).type === "abort") this.#open.delete(batch.producerId);
  }

  #reach({ lastOffset }: BatchHeader): void {
    for (let next = this.#coming[0]; next !== undefined && next.firstOffset <= lastOffset; next = this.#coming[0]) {
      this.#open.add(next.producerId);
      this.#coming.shift();
    }
  }
}
