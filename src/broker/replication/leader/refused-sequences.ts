/**
 * Remembers batches that were rejected a moment ago and will be retried. An idempotent producer has up to five in flight. If the first is rejected while its partition is
 * being created, and the second is appended a moment later, the first could never be written (KAFKA-15591). So a producer that is new to the log has to start with that one.
 */
import type { Uuid } from "../../../platform/base/ids.js";
import { precedes } from "../../log/producers/producer-state.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { HEADER_BYTES, MAGIC, readBatchHeader, type BatchHeader } from "../../../protocol/records/batch.js";
import type { Clock } from "../../../platform/world/clock.js";
import { keyOf } from "../replica.js";
import type { PartitionRef, ProduceItem } from "../replicas.js";

/** Batches that were in flight with the rejected one have arrived by then. Later the producer may have given up the batch. */
export const REMEMBERED_MS = 5_000;
/** Producers by partition. The oldest entry makes room for a new one. */
export const REMEMBERED_MAX = 10_000;

/** Twice the Java client's request timeout, after which it no longer waits for the previous leader. */
export const NEW_LEADER_MS = 60_000;

/**
 * Whether an unknown producer's earlier batch may still be in flight to the previous leader. The producer may instead
 * have expired, so its batch is rejected only once. That is sufficient, because clients retry in sequence order.
 * Transactional producers are exempt, because a failed batch aborts all of their transaction.
 * @param since the first leader epoch of this broker's current leadership
 */
export function mayOvertake(
  { producerId, baseSequence, transactional }: BatchHeader,
  { since, sinceMs }: { readonly since: number; readonly sinceMs: number },
  clock: Pick<Clock, "nowMs">,
): boolean {
  return since > 0 && producerId >= 0n && baseSequence > 0 && !transactional && clock.nowMs() - sinceMs < NEW_LEADER_MS;
}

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

interface Refused {
  readonly sequence: number;
  readonly atMs: number;
}

export class RefusedSequences {
  /** The oldest first. */
  readonly #refused = new Map<string, Refused>();
  /** When each producer was rejected as a precaution, the oldest first. */
  readonly #overtakingMs = new Map<string, number>();

  constructor(readonly clock: Pick<Clock, "nowMs">) {}

  /** The first sequence that the batch's producer has to retry; null if there is none. */
  before({ ref, records }: ProduceItem, topicId: Uuid): number | null {
    this.#forgetOld();
    if (this.#refused.size === 0) return null;
    return this.#keysOf(ref, topicId, records).reduce<number | null>((first, key) => {
      const sequence = this.#refused.get(key)?.sequence;
      return sequence === undefined || (first !== null && precedes(first, sequence)) ? first : sequence;
    }, null);
  }

  /** @param topicId null while this broker does not know the topic: then it is remembered by name */
  settle({ ref, records }: ProduceItem, topicId: Uuid | null, error: ErrorName): void {
    if (error === "NONE") {
      if (this.#refused.size > 0) for (const key of this.#keysOf(ref, topicId, records)) this.#refused.delete(key);
      return;
    }
    const sequence = RETRIED.has(error) ? idempotentHeader(records)?.baseSequence : undefined;
    const [key] = this.#keysOf(ref, topicId, records);
    if (sequence === undefined || key === undefined) return;
    this.#forgetOld();
    const before = this.#refused.get(key)?.sequence ?? sequence;
    this.#refused.delete(key); // so that it becomes the newest
    const [longest] = this.#refused.size < REMEMBERED_MAX ? [] : this.#refused.keys();
    if (longest !== undefined) this.#refused.delete(longest);
    this.#refused.set(key, { sequence: precedes(sequence, before) ? sequence : before, atMs: this.clock.nowMs() });
  }

  /**
   * Returns true once a minute per producer, partition and leadership, which exceeds a retry backoff. Returns false
   * if too many rejections are remembered, so that the batch is accepted as in Kafka.
   */
  claimRejection({ ref, records }: ProduceItem, topicId: Uuid, leaderEpoch: number): boolean {
    const nowMs = this.clock.nowMs();
    for (const [key, atMs] of this.#overtakingMs) {
      if (nowMs - atMs < NEW_LEADER_MS) break;
      this.#overtakingMs.delete(key);
    }
    const key = `${this.#keysOf(ref, topicId, records)[0]} ${leaderEpoch}`;
    if (this.#overtakingMs.has(key) || this.#overtakingMs.size >= REMEMBERED_MAX) return false;
    this.#overtakingMs.set(key, nowMs);
    return true;
  }

  /** By topic id where it is known: a topic that was deleted and created again has the same name. */
  #keysOf(ref: PartitionRef, topicId: Uuid | null, records: Uint8Array | null): string[] {
    const header = idempotentHeader(records);
    if (header === null) return [];
    const producer = `${header.producerId} ${header.producerEpoch}`;
    const known = topicId === null ? [] : [`${producer} ${keyOf(topicId, ref.partition)}`];
    return "topicId" in ref ? known : [...known, `${producer} ${ref.partition} ${ref.topic}`];
  }

  #forgetOld(): void {
    if (this.#refused.size === 0) return;
    const oldestMs = this.clock.nowMs() - REMEMBERED_MS;
    for (const [key, { atMs }] of this.#refused) {
      if (atMs > oldestMs) return;
      this.#refused.delete(key);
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
