/**
 * Rebuilds a log's producer state from its batches. Kafka's snapshots override the preceding batches, because only
 * snapshots reflect expired producers and deleted or compacted batches. The log supplies each producer's last five
 * batches.
 */
import { snapshotFiles, type DerivedFile } from "../../../broker/log/files/derived-files.js";
import { readSmallFile } from "../../../broker/log/files/small-files.js";
import { decodeSnapshot } from "../../../broker/log/producers/producer-snapshot.js";
import { ProducerStateManager } from "../../../broker/log/producers/producer-state-manager.js";
import type { AbortedTransaction, Marker } from "../../../broker/log/producers/aborted-transaction-index-format.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { OpenTransaction } from "../types.js";
import type { SegmentFile } from "./segment-files.js";

/** With this time of last use, expiry counts from the start of the broker that loads the snapshot. */
export const UNKNOWN_MS = 0;

export class ProducerReplay {
  highestId = -1n;
  #producers = new ProducerStateManager();
  /** Kafka's snapshots that the replay has not reached yet, newest first. */
  readonly #ahead: SegmentFile[];
  /** The offset after the last added batch. */
  #next: number;

  constructor(
    private readonly disk: Disk,
    private readonly log: {
      readonly snapshots: readonly SegmentFile[];
      readonly first: number;
      readonly highWatermark: number;
    },
  ) {
    this.#ahead = log.snapshots.toReversed();
    this.#next = log.first;
  }

  get openTransactions(): readonly Omit<OpenTransaction, "firstEpoch">[] {
    return [...this.#producers.entries()].flatMap(([producerId, { epoch, coordinatorEpoch, openSince }]) =>
      openSince === null ? [] : [{ producerId, epoch, coordinatorEpoch, firstOffset: openSince }],
    );
  }

  /** @returns the aborted transaction that the batch ends */
  add(header: BatchHeader, marker: Marker | null): AbortedTransaction | null {
    this.advanceTo(header.baseOffset);
    this.#next = header.lastOffset + 1;
    if (header.producerId < 0n) return null;
    if (header.producerId > this.highestId) this.highestId = header.producerId;
    if (!header.control) return this.#producers.apply(header, null, UNKNOWN_MS);
    const aborted = this.#producers.apply(header, marker, UNKNOWN_MS);
    // Drops transactions that no longer hold back the last stable offset.
    this.#producers.transactions.unstableFrom(this.log.highWatermark);
    return aborted;
  }

  /** Applies Kafka's snapshots up to `offset`. All batches below it must have been added. */
  advanceTo(offset: number): void {
    for (
      let snapshot = this.#ahead.at(-1);
      snapshot !== undefined && snapshot.base <= offset;
      snapshot = this.#ahead.at(-1)
    ) {
      this.#ahead.pop();
      const bytes = snapshot.base < this.#next ? null : readSmallFile(this.disk, snapshot.path);
      const kafkas = bytes === null ? null : decodeSnapshot(bytes, UNKNOWN_MS);
      if (kafkas !== null) this.#adopt(kafkas);
    }
  }

  /** Encodes a producer snapshot at `offset`. An empty snapshot at the log's first offset is omitted. */
  filesAt(offset: number): readonly DerivedFile[] {
    this.advanceTo(offset);
    return offset === this.log.first && this.#producers.size === 0 ? [] : snapshotFiles(offset, this.#producers);
  }

  #adopt(kafkas: ProducerStateManager): void {
    for (const [id, producer] of kafkas.entries()) {
      if (id > this.highestId) this.highestId = id;
      const seen = this.#producers.get(id);
      if (seen?.epoch === producer.epoch && seen.batches.at(-1)?.lastOffset === producer.batches.at(-1)?.lastOffset)
        kafkas.set(id, { ...producer, batches: seen.batches });
    }
    for (const ended of this.#producers.transactions.ended) kafkas.transactions.restoreEnded(ended);
    this.#producers = kafkas;
  }
}
