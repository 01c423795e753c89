/**
 * Remembers the first sequence of each producer that a partition rejected with a retriable error.
 * log/producers/sequence-and-epoch-checks.ts uses it to keep later batches from overtaking the retry.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { precedes } from "../../log/producers/producer-state-manager.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { HEADER_BYTES, MAGIC, readBatchHeader, type BatchHeader } from "../../../protocol/records/batch.js";
import type { Clock } from "../../../platform/world/clock.js";
import { keyOf } from "../replica.js";
import type { PartitionRef, ProduceItem, ProduceOptions } from "../request-types.js";
import type { OrderFacts } from "../../log/types.js";

/**
 * For this long after a rejection, later sequences count as out of order. After that, the producer may have discarded
 * the rejected batch.
 */
export const REMEMBERED_MS = 5_000;
/**
 * For this long after a rejection, later sequences must be retried. This is librdkafka's maximum `socket.timeout.ms`.
 */
export const IN_FLIGHT_MS = 300_000;
/** The maximum number of tracked (producer, partition) pairs. `expectRetry` may use twice as many. */
export const REMEMBERED_MAX = 10_000;

/** Errors after which clients retry the same batch. After others they reset their sequences, or drop the batch. */
const RETRIED: ReadonlySet<ErrorName> = new Set([
  "UNKNOWN_TOPIC_OR_PARTITION",
  "UNKNOWN_TOPIC_ID",
  "NOT_LEADER_OR_FOLLOWER",
  "NOT_ENOUGH_REPLICAS",
  "CONCURRENT_TRANSACTIONS",
  "CORRUPT_MESSAGE",
  "KAFKA_STORAGE_ERROR",
  "REQUEST_TIMED_OUT",
]);

/** The Java client splits a batch that is too large, and retries the parts with the same sequences. */
const isRetried = (error: ErrorName, { lastOffsetDelta }: BatchHeader): boolean =>
  RETRIED.has(error) || (error === "MESSAGE_TOO_LARGE" && lastOffsetDelta > 0);

/** A longer name can never become a topic, and would only use memory. */
const TOPIC_NAME_MAX = 249;

interface RejectedBatch {
  readonly sequence: number;
  readonly atMs: number;
  /** When the batch's connection was accepted. */
  readonly connectedMs: number;
}

export class RejectedSequences {
  /** The rejected sequences by producer and partition, oldest first. */
  readonly #rejected = new Map<string, RejectedBatch>();
  /** The time of the latest rejection that is missing from `#rejected` because the map was full. */
  #untrackedMs = -Infinity;

  constructor(readonly clock: Pick<Clock, "nowMs">) {}

  /** The first sequence of the batch's producer that was rejected within `withinMs`; null if there is none. */
  before({ ref, records }: ProduceItem, topicId: Uuid | null, withinMs = REMEMBERED_MS): number | null {
    this.#forgetOld();
    if (this.#rejected.size === 0) return null;
    return this.#keysOf(ref, topicId, records).reduce<number | null>((first, key) => {
      const entry = this.#rejected.get(key);
      if (entry === undefined || this.clock.nowMs() - entry.atMs >= withinMs) return first;
      return first !== null && precedes(first, entry.sequence) ? first : entry.sequence;
    }, null);
  }

  /** Whether a batch in flight may follow a rejected one that is not remembered. */
  get isIncomplete(): boolean {
    return this.clock.nowMs() - this.#untrackedMs < IN_FLIGHT_MS;
  }

  /** @param leadership the leader epoch and the time at which this broker became the partition's leader */
  orderFacts(
    item: ProduceItem,
    topicId: Uuid,
    leadership: { readonly since: number; readonly sinceMs: number },
    { retriesInOrder = false, connectedMs = 0 }: Pick<ProduceOptions, "retriesInOrder" | "connectedMs">,
  ): OrderFacts {
    return {
      rejected: this.before(item, topicId, IN_FLIGHT_MS),
      recentlyRejected: this.before(item, topicId),
      isConnectionReplaced: this.#isAbandoned(this.#keysOf(item.ref, topicId, item.records), connectedMs),
      isIncomplete: this.isIncomplete,
      isNewLeader: leadership.since > 0 && this.clock.nowMs() - leadership.sinceMs < IN_FLIGHT_MS,
      retriesInOrder,
    };
  }

  /**
   * Remembers a batch that was rejected as a precaution. Its retry must be recognized even while the producers of
   * unavailable partitions occupy all other entries.
   */
  expectRetry({ ref, records }: ProduceItem, topicId: Uuid, sequence: number, connectedMs = 0): void {
    const [key] = this.#keysOf(ref, topicId, records);
    if (key !== undefined) this.#add(key, { sequence, atMs: this.clock.nowMs(), connectedMs }, 2 * REMEMBERED_MAX);
  }

  /** Records the result of an append. @param topicId null for an unknown topic, which is then tracked by name */
  settle(item: ProduceItem, topicId: Uuid | null, error: ErrorName, connectedMs = 0): void {
    const { ref, records } = item;
    this.#forgetOld();
    if (error === "NONE") {
      if (this.#rejected.size > 0) for (const key of this.#keysOf(ref, topicId, records)) this.#rejected.delete(key);
      return;
    }
    const header = idempotentHeader(records);
    if (header === null || !isRetried(error, header)) return;
    const keys = this.#keysOf(ref, topicId, records);
    if (keys[0] === undefined || this.#isAbandoned(keys, connectedMs)) return;
    const before = this.before(item, topicId);
    const sequence = before === null || precedes(header.baseSequence, before) ? header.baseSequence : before;
    const limit = keys.some((key) => this.#rejected.has(key)) ? Infinity : REMEMBERED_MAX;
    for (const key of keys) this.#rejected.delete(key); // reinsertion makes the entry the newest
    this.#add(keys[0], { sequence, atMs: this.clock.nowMs(), connectedMs }, limit);
  }

  /** A late batch from a connection that the client has replaced says nothing about the order of its retries. */
  #isAbandoned(keys: readonly string[], connectedMs: number): boolean {
    return keys.some((key) => connectedMs < (this.#rejected.get(key)?.connectedMs ?? -Infinity));
  }

  /** Recent entries are never evicted: producers that retry in turn would otherwise evict each other forever. */
  #add(key: string, entry: RejectedBatch, limit: number): void {
    const [oldest] = this.#rejected.size < limit ? [] : this.#rejected;
    if (oldest !== undefined) {
      const [oldestKey, { atMs }] = oldest;
      const isRecent = entry.atMs - atMs < REMEMBERED_MS;
      this.#untrackedMs = Math.max(this.#untrackedMs, isRecent ? entry.atMs : atMs);
      if (isRecent) return;
      this.#rejected.delete(oldestKey);
    }
    this.#rejected.set(key, entry);
  }

  /** Returns the batch's map keys. The topic id is preferred, because a recreated topic has the same name. */
  #keysOf(ref: PartitionRef, topicId: Uuid | null, records: Uint8Array | null): string[] {
    const header = idempotentHeader(records);
    if (header === null) return [];
    const producer = `${header.producerId} ${header.producerEpoch}`;
    const known = topicId === null ? [] : [`${producer} ${keyOf(topicId, ref.partition)}`];
    return "topicId" in ref || ref.topic.length > TOPIC_NAME_MAX
      ? known
      : [...known, `${producer} ${ref.partition} ${ref.topic}`];
  }

  #forgetOld(): void {
    if (this.#rejected.size === 0) return;
    const oldestMs = this.clock.nowMs() - IN_FLIGHT_MS;
    for (const [key, { atMs }] of this.#rejected) {
      if (atMs > oldestMs) return;
      this.#rejected.delete(key);
    }
  }
}

/** The header of an idempotent producer's batch; null for other batches, and for those that validation will reject. */
export function idempotentHeader(records: Uint8Array | null): BatchHeader | null {
  if (records === null || records.length < HEADER_BYTES || records[16] !== MAGIC) return null;
  const header = readBatchHeader(records);
  const { control, producerId, producerEpoch, baseSequence } = header;
  return !control && producerId >= 0n && producerEpoch >= 0 && baseSequence >= 0 ? header : null;
}
