/** Records that wait for one partition, in order: split into batches that fit, and into smaller ones where the leader refuses a batch. Pure. */
import { assert } from "../../platform/base/assert.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { type CodecName, HEADER_BYTES } from "../../protocol/records/batch.js";
import { buildBatch, type NewRecord } from "../../protocol/records/builder.js";
import type { ProducerId } from "../admin/producers.js";
import { maxBytesOf } from "./limits.js";

export interface Answer {
  readonly error: ErrorName;
  readonly message: string | null;
  /** Records of the batch that were refused, where the leader names them. */
  readonly wrong: readonly { readonly index: number; readonly message: string | null }[];
}

export interface Refused<Entry> {
  readonly entry: Entry;
  readonly reason: string;
}

/** Errors about the records themselves: a smaller batch may pass. */
const RECORD_ERRORS: ReadonlySet<ErrorName> = new Set<ErrorName>([
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
]);
const EPOCH_MAX = 0x7fff;

/** Idempotent: a batch keeps its sequence number until it is acknowledged or refused. One batch in flight. */
export class Lane<Entry extends { readonly record: NewRecord }> {
  #waiting: Entry[] = [];
  #flight: { readonly entries: readonly Entry[]; readonly bytes: Uint8Array } | null = null;
  #producer: ProducerId;
  #sequence = 0;
  /** How often the batch was sent. */
  #attempts = 0;
  /** How many records a batch may have, after one was refused. */
  #most = Infinity;

  constructor(
    readonly partition: number,
    producer: ProducerId,
    readonly codec: CodecName = "none",
  ) {
    this.#producer = producer;
  }

  add(entry: Entry): void {
    this.#waiting.push(entry);
  }

  get isEmpty(): boolean {
    return this.#flight === null && this.#waiting.length === 0;
  }

  /** It needs another producer id before its next batch. */
  get isExhausted(): boolean {
    return this.#producer.epoch >= EPOCH_MAX;
  }

  renew(producer: ProducerId): void {
    assert(this.#flight === null && this.#sequence === 0, "a producer id changes between epochs");
    this.#producer = producer;
  }

  /** The batch to send: the same one until it is acknowledged or refused. @param maxBytes of a batch with several records */
  next(maxBytes: number): Uint8Array {
    if (this.#flight === null) {
      let bytes = HEADER_BYTES;
      let count = 0;
      for (const { record } of this.#waiting) {
        bytes += maxBytesOf(record);
        if (count > 0 && (bytes > maxBytes || count >= this.#most)) break;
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

  /** @returns what is in the log now, in the order of its offsets */
  acknowledged(): readonly Entry[] {
    const entries = this.#land();
    this.#sequence = (this.#sequence + entries.length) & 0x7fffffff; // after the largest int32 comes 0
    this.#most *= 2;
    return entries;
  }

  /**
   * No record of the batch is in the log: those that may pass in another batch wait again. Only if the batch was sent before, and the error is not about its
   * records, an earlier attempt may have written it.
   *
   * @returns the refused records; null where the error is not about the records, so that no other batch would pass
   */
  refused({ error, message, wrong }: Answer): readonly Refused<Entry>[] | null {
    const isRepeated = this.#attempts > 1;
    if (!RECORD_ERRORS.has(error)) {
      if (!isRepeated) this.#waiting = [...this.#land(), ...this.#waiting];
      return null;
    }
    const entries = this.#land();
    const reasons = new Map(wrong.map((one) => [one.index, one.message ?? message]));
    const isAtFault = (i: number) => entries.length === 1 || reasons.has(i);
    if (!entries.some((_, i) => isAtFault(i))) this.#most = Math.max(1, Math.floor(entries.length / 2));
    // If the topic's limits have changed between two attempts, the first may be in the log. Other records must not pass as its duplicate.
    else if (isRepeated) this.#nextEpoch();
    this.#waiting = [...entries.filter((_, i) => !isAtFault(i)), ...this.#waiting];
    return entries.flatMap((entry, i) =>
      isAtFault(i) ? [{ entry, reason: `${reasons.get(i) ?? message ?? "the record was rejected"} (${error})` }] : [],
    );
  }

  /** Numbers the waiting records anew, for a leader that does not know the earlier ones. @returns false if a batch may be in the log */
  restart(): boolean {
    if (this.#flight === null) this.#nextEpoch();
    return this.#flight === null;
  }

  /** The same for a topic that was made anew, which has no batch of the old one. */
  rewind(): void {
    this.#waiting = [...this.#land(), ...this.#waiting];
    this.#nextEpoch();
  }

  /** Gives up all records. Later ones have a new epoch, so that they are neither taken for duplicates of these nor overtaken by them. */
  abandon(): { readonly inDoubt: readonly Entry[]; readonly unsent: readonly Entry[] } {
    const inDoubt = this.#land();
    if (inDoubt.length > 0) this.#nextEpoch();
    return { inDoubt, unsent: this.#waiting.splice(0) };
  }

  /** A producer without transactions raises its epoch itself, KIP-360. */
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
