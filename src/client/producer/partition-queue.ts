/**
 * The producer's queue of records for one partition. It builds batches within the size limit, and splits a batch that
 * the leader rejects. It performs no I/O.
 */
import { assert } from "../../platform/base/assert.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { type CodecName, HEADER_BYTES } from "../../protocol/records/batch.js";
import { buildBatch, type NewRecord } from "../../protocol/records/build-batch.js";
import type { ProducerId } from "../admin/producers.js";
import { maxBytesOf } from "./topic-limit-checks.js";

export interface BatchError {
  readonly error: ErrorName;
  readonly message: string | null;
  /** The invalid records of the batch, if the leader identifies them. */
  readonly wrong: readonly { readonly index: number; readonly message: string | null }[];
}

export interface RejectedRecord<Entry> {
  readonly entry: Entry;
  readonly reason: string;
}

/** Errors caused by the records themselves, so that a smaller batch may succeed. */
const RECORD_ERRORS: ReadonlySet<ErrorName> = new Set<ErrorName>([
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
]);
const EPOCH_MAX = 0x7fff;

/**
 * One batch is in flight at a time. For idempotence, it keeps its sequence number until it is acknowledged or rejected.
 */
export class PartitionQueue<Entry extends { readonly record: NewRecord }> {
  #waiting: Entry[] = [];
  #flight: { readonly entries: readonly Entry[]; readonly bytes: Uint8Array } | null = null;
  #producer: ProducerId;
  #sequence: number;
  /** How many times the in-flight batch has been sent. */
  #attempts = 0;
  /** The maximum number of records per batch. It is halved when a batch is split, and doubled after each success. */
  #maxRecords = Infinity;

  constructor(
    readonly partition: number,
    producer: ProducerId,
    readonly codec: CodecName = "none",
    firstSequence = 0,
  ) {
    this.#producer = producer;
    this.#sequence = firstSequence;
  }

  add(entry: Entry): void {
    this.#waiting.push(entry);
  }

  get isEmpty(): boolean {
    return this.#flight === null && this.#waiting.length === 0;
  }

  /** Whether the producer epoch is exhausted, so that the next batch needs a new producer id. */
  get isExhausted(): boolean {
    return this.#producer.epoch >= EPOCH_MAX;
  }

  renew(producer: ProducerId): void {
    assert(this.#flight === null && this.#sequence === 0, "a producer id changes between epochs");
    this.#producer = producer;
  }

  /**
   * Returns the batch to send, which stays the same until it is acknowledged or rejected.
   * @param maxBytes the size limit, which a batch with a single record may exceed
   */
  next(maxBytes: number): Uint8Array {
    if (this.#flight === null) {
      let bytes = HEADER_BYTES;
      let count = 0;
      for (const { record } of this.#waiting) {
        bytes += maxBytesOf(record);
        if (count > 0 && (bytes > maxBytes || count >= this.#maxRecords)) break;
        count++;
      }
      assert(count > 0, "a batch is built only while records wait");
      const entries = this.#waiting.splice(0, count);
      const records = entries.map(({ record }) => record);
      const producer = { ...this.#producer, sequence: this.#sequence };
      this.#flight = { entries, bytes: buildBatch(records, { producer, codec: this.codec }) };
    }
    this.#attempts++;
    return this.#flight.bytes;
  }

  /** Completes the in-flight batch. @returns its entries, in offset order */
  acknowledged(): readonly Entry[] {
    const entries = this.#land();
    this.#sequence = (this.#sequence + entries.length) & 0x7fffffff; // Wraps to 0 after the largest int32.
    this.#maxRecords *= 2;
    return entries;
  }

  /**
   * Handles the rejection of the in-flight batch, and requeues the records that may succeed in another batch. If the
   * batch was a retry and the error is not about its records, it stays in flight, because an earlier attempt may have
   * written it.
   *
   * @returns the rejected records, or null if the error is not about the records, so that any other batch would also
   *   fail
   */
  rejected({ error, message, wrong }: BatchError): readonly RejectedRecord<Entry>[] | null {
    const isRepeated = this.#attempts > 1;
    if (!RECORD_ERRORS.has(error)) {
      if (!isRepeated) this.#waiting = [...this.#land(), ...this.#waiting];
      return null;
    }
    const entries = this.#land();
    const reasons = new Map(wrong.map((one) => [one.index, one.message ?? message]));
    const isAtFault = (i: number) => entries.length === 1 || reasons.has(i);
    if (!entries.some((_, i) => isAtFault(i))) this.#maxRecords = Math.max(1, Math.floor(entries.length / 2));
    // If the topic's limits changed between attempts, the first attempt may be in the log. A new epoch prevents other
    // records from being dropped as its duplicate.
    else if (isRepeated) this.#nextEpoch();
    this.#waiting = [...entries.filter((_, i) => !isAtFault(i)), ...this.#waiting];
    return entries.flatMap((entry, i) =>
      isAtFault(i) ? [{ entry, reason: `${reasons.get(i) ?? message ?? "the record was rejected"} (${error})` }] : [],
    );
  }

  /**
   * Restarts the sequence numbers in a new epoch, after the leader has lost the producer's state.
   * @returns false if an in-flight batch may be in the log
   */
  restart(): boolean {
    if (this.#flight === null) this.#nextEpoch();
    return this.#flight === null;
  }

  /** Requeues the in-flight batch and restarts the sequence numbers, after the topic was recreated. */
  rewind(): void {
    this.#waiting = [...this.#land(), ...this.#waiting];
    this.#nextEpoch();
  }

  /**
   * Removes all records. If a batch was in flight, the epoch is bumped, so that later records are neither mistaken for
   * its duplicates nor written before it.
   */
  abandon(): { readonly inDoubt: readonly Entry[]; readonly unsent: readonly Entry[] } {
    const inDoubt = this.#land();
    if (inDoubt.length > 0) this.#nextEpoch();
    return { inDoubt, unsent: this.#waiting.splice(0) };
  }

  /** A non-transactional producer bumps its own epoch (KIP-360). */
  #nextEpoch(): void {
    this.#producer = { ...this.#producer, epoch: this.#producer.epoch + 1 };
    this.#sequence = 0;
  }

  #land(): readonly Entry[] {
    const entries = this.#flight?.entries ?? [];
    this.#flight = null;
    this.#attempts = 0;
    return entries;
  }
}
