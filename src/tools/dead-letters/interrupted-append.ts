/**
 * Finds the records that an interrupted run appended to one partition, and fences the batch that it may still have in
 * flight, whether delayed in the network or appended but not committed.
 *
 * A run has one batch in flight per partition, which continues the sequence of its committed batches. The resuming run
 * appends one missing record under the same producer id and sequence number. The log accepts only one batch with that
 * number. So once the append succeeds, the delayed batch is either committed, and the next scan finds it, or can never
 * be appended. The interrupted run sends no further batch, because its lock has lapsed.
 */
import type { BatchHeader } from "../../protocol/records/batch.js";
import type { RecordView } from "../../protocol/records/record-reader.js";
import type { GroupLock } from "../../client/admin/group-lock.js";
import { isRejectedWith, Retriable } from "../../client/cluster/errors.js";
import { LONG, retryFor } from "../../client/cluster/retry.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { type BatchId, type Line, type PartitionClient, type Rejected, sequenceAfter } from "./partition-client.js";
import type { TargetEnd } from "./redrive-checkpoint.js";

export class InterruptedAppend {
  #end: TargetEnd;
  /** The records from `#end.offset` up to this offset have been scanned. */
  #scanned: number;
  /** The successor of the interrupted run's last scanned batch. Null until the scan finds one. */
  #next: BatchId | null = null;

  constructor(
    readonly logs: PartitionClient,
    readonly where: TopicPartition,
    end: TargetEnd,
    readonly onRecord: (record: RecordView) => void,
  ) {
    [this.#end, this.#scanned] = [end, end.offset];
  }

  /** Lower than the saved offset if the interrupted run's records may precede that. Save it before `fence`. */
  get end(): TargetEnd {
    return this.#end;
  }

  /** Reports the records that the interrupted run has committed so far. */
  async find(): Promise<void> {
    const { producerId, sequence } = this.#end;
    // Versions before 0.6.0 continue in a recreated topic, where their records may precede the saved offset.
    if (sequence === null)
      for (let at = 0; at < this.#end.offset;) {
        const { next, batches } = await this.logs.read(this.where, at);
        const first = batches.find((batch) => batch.producerId === producerId);
        if (first !== undefined) this.#rewind(Math.min(this.#end.offset, first.baseOffset));
        at = next;
      }
    await this.#scan();
  }

  /**
   * Afterwards, the scan has reported every record that the interrupted run will ever append here.
   * @param firstMissing returns the first record to append that the scan has not reported, if any
   */
  fence(firstMissing: () => Line | undefined, lock: GroupLock): Promise<Rejected | null> {
    const { logs, where } = this;
    // The log lacks the last batch if the saved sequence is unknown, or if retention or compaction removed that batch.
    let isLogEnough = this.#end.sequence !== null;
    return retryFor(logs.cluster.clock, LONG, async () => {
      const { producerId: id, sequence } = this.#end;
      const expected = isLogEnough ? null : await logs.expectedBatch(where, id);
      // The leader counts uncommitted batches, whose records the scan must report before one is chosen as missing.
      if (expected !== null) await logs.awaitCommit(where);
      await this.#scan();
      const line = firstMissing();
      if (line === undefined) return null;
      try {
        const batch = expected ?? this.#next ?? { id, epoch: 0, sequence: sequence ?? 0 };
        const rejected = await logs.appendAs(batch, where, line, lock);
        // Only the scan tells whose batch the leader has acknowledged.
        await this.#scan();
        return rejected;
      } catch (error) {
        if (!isRejectedWith(error, "OUT_OF_ORDER_SEQUENCE_NUMBER", "INVALID_PRODUCER_EPOCH")) throw error;
        isLogEnough = false;
        throw new Retriable(`an interrupted redrive is still appending to ${partitionKey(where)}`);
      }
    });
  }

  /** Reports the records that were committed since the last scan. */
  async #scan(): Promise<void> {
    const latest = await this.logs.offset(this.where, "latest");
    // An unclean election can shorten the log.
    if (latest < this.#scanned) this.#rewind(Math.min(latest, this.#end.offset));
    while (this.#scanned < latest) {
      const { next, records, batches } = await this.logs.read(this.where, this.#scanned);
      if (next === Infinity) return;
      for (const record of records) this.onRecord(record);
      for (const batch of batches) this.#pass(batch);
      this.#scanned = next;
    }
  }

  #pass({ producerId: id, producerEpoch: epoch, baseSequence, lastOffsetDelta }: BatchHeader): void {
    if (id === this.#end.producerId)
      this.#next = { id, epoch, sequence: sequenceAfter(baseSequence, lastOffsetDelta + 1) };
  }

  #rewind(offset: number): void {
    [this.#end, this.#scanned, this.#next] = [{ ...this.#end, offset }, offset, null];
  }
}
