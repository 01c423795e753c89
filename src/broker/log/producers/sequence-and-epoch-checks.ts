/**
 * The rule that decides whether the leader appends a producer's batch (compare Kafka's ProducerAppendInfo). It applies
 * once the partition is writable, the batch is valid, and memory is available for its producer's state.
 *
 * Each batch must continue the sequence of its producer's previous batch (KIP-98). If the partition has no previous
 * batch, because the producer expired or the topic was recreated, any sequence is valid. Such a *resuming* batch looks
 * the same as one that has overtaken the producer's first batch, which could then never be appended (KAFKA-15591).
 * librdkafka would even report it as delivered, because it treats an acknowledgement as covering all earlier batches.
 * Clients retry in sequence order, so the leader tells the two apart by remembering which sequences it has rejected.
 *
 * The first row that applies decides. A batch without a producer id is subject only to row 2. A coordinator's batch has
 * no sequence and cannot be split, so it is subject only to rows 5 and 7.
 *
 *   1  resuming, and an earlier batch may be in flight         NOT_ENOUGH_REPLICAS or NOT_LEADER_OR_FOLLOWER
 *   2  larger than a segment, and not a retry                  RECORD_LIST_TOO_LARGE
 *   3  a retry of one of the last five batches                 the offsets of the original
 *   4  not the next sequence, which is 0 in a new epoch        OUT_OF_ORDER_SEQUENCE_NUMBER
 *   5  an older producer epoch                                 INVALID_PRODUCER_EPOCH
 *   6  as row 7, but its verification guard has ended          NOT_ENOUGH_REPLICAS
 *   7  outside the open transaction, or in an unverified one   INVALID_TXN_STATE
 *   8  resuming after a recently rejected sequence             OUT_OF_ORDER_SEQUENCE_NUMBER
 *   9  resuming, although each transaction has a new epoch     OUT_OF_ORDER_SEQUENCE_NUMBER
 *
 * NOT_ENOUGH_REPLICAS is used because all clients respond to it by retrying the same batch on the same leader.
 */
import type { BatchHeader } from "../../../protocol/records/batch.js";
import type { AppendError, LeaderAppend, OrderFacts } from "../types.js";
import { addSequence, firstSequence, precedes, type Producer, type SequenceCheck } from "./producer-state-manager.js";
import type { VerificationGuards } from "./verification-guards.js";

export interface ProducerLookup {
  get(id: bigint): Readonly<Producer> | undefined;
  readonly guards: Pick<VerificationGuards, "holds">;
}

export type BatchContext = Pick<LeaderAppend, "origin" | "guard" | "orderFacts">;

/** The result for row 1 of the table above. `isPrecaution` means that no rejection of this producer is on record. */
type Retry = {
  readonly kind: "retry";
  readonly error: AppendError;
  readonly message: string;
  readonly isPrecaution: boolean;
};

const APPEND: SequenceCheck = { kind: "append" };

/** Applies the table above. Has no side effects. */
export function decideBatch(
  header: BatchHeader,
  producers: ProducerLookup,
  context: BatchContext,
  segmentBytes: number,
): SequenceCheck | Retry {
  const hasProducer = header.producerId >= 0n;
  const known = hasProducer ? producers.get(header.producerId) : undefined;
  if (context.origin === "coordinator")
    return hasProducer ? (checkTransaction(header, known, producers, context) ?? APPEND) : APPEND;

  // A transaction marker does not count as a previous batch: a coordinator may repeat it after the producer expired.
  const isFirst = known === undefined || (known.epoch === header.producerEpoch && known.batches.length === 0);
  const order = hasProducer && isFirst && header.baseSequence > 0 ? context.orderFacts?.() : undefined;
  if (order !== undefined && mayOvertake(header.baseSequence, order)) return retry(order);
  if (header.bytes > segmentBytes && !isDuplicate(header, known))
    return reject("RECORD_LIST_TOO_LARGE", `a batch of ${header.bytes} bytes exceeds segment.bytes (${segmentBytes})`);
  if (!hasProducer) return APPEND;
  if (isFirst)
    return checkTransaction(header, known, producers, context) ?? checkFirstSequence(header, context, order) ?? APPEND;
  return checkNextSequence(header, known) ?? checkTransaction(header, known, producers, context) ?? APPEND;
}

/** Whether row 3 applies, so that the batch would be answered without being appended. */
export function isDuplicate(header: BatchHeader, known: Readonly<Producer> | undefined): boolean {
  return known !== undefined && checkNextSequence(header, known)?.kind === "duplicate";
}

/** Whether the batch may have overtaken an earlier batch that is still in flight (row 1). */
function mayOvertake(sequence: number, order: OrderFacts): boolean {
  // The earlier batch may have gone to the previous leader, or its rejection may not have been remembered.
  if (order.rejected === null) return order.retriesInOrder && (order.isNewLeader || order.isIncomplete);
  if (order.isConnectionReplaced) return true;
  // A batch that does not follow the rejected one is the oldest that the client has. Row 8 covers recent rejections.
  return precedes(order.rejected, sequence) && order.recentlyRejected === null;
}

/** Detects duplicates and out-of-order sequences (rows 3 and 4). */
function checkNextSequence(header: BatchHeader, known: Readonly<Producer>): SequenceCheck | null {
  const { producerEpoch, baseSequence } = header;
  if (producerEpoch !== known.epoch)
    return producerEpoch > known.epoch && known.epoch >= 0 && baseSequence !== 0
      ? outOfOrder(header, `started epoch ${producerEpoch} with sequence ${baseSequence}, expected 0`)
      : null;
  const lastSequence = addSequence(baseSequence, header.lastOffsetDelta);
  for (const batch of known.batches) {
    if (batch.lastSequence !== lastSequence || firstSequence(batch) !== baseSequence) continue;
    const base = batch.lastOffset - batch.offsetDelta;
    return { kind: "duplicate", base, last: batch.lastOffset, timestampMs: batch.timestampMs };
  }
  const previous = known.batches.at(-1)?.lastSequence ?? -1;
  const expected = previous === -1 ? 0 : addSequence(previous, 1);
  if (baseSequence === expected) return null;
  return outOfOrder(header, `sent sequence ${baseSequence}, expected ${expected}`);
}

/** Checks the producer epoch and the transaction state (rows 5 to 7, KIP-890). */
function checkTransaction(
  header: BatchHeader,
  known: Readonly<Producer> | undefined,
  { guards }: ProducerLookup,
  { origin, guard = null }: BatchContext,
): SequenceCheck | null {
  const { producerId: id, producerEpoch: epoch, transactional } = header;
  if (known !== undefined && epoch < known.epoch)
    return reject("INVALID_PRODUCER_EPOCH", `epoch ${epoch} of producer ${id} is older than ${known.epoch}`);
  const isOpen = known !== undefined && known.openSince !== null;
  const isValid = isOpen ? transactional && epoch === known.epoch : !transactional || guards.holds(guard, header);
  if (isValid) return null;
  // A repeated marker or an eviction ended the guard while the request waited. The retry is verified again.
  if (origin === "client" && guard !== null && !guards.holds(guard, header))
    return reject("NOT_ENOUGH_REPLICAS", "the transaction must be verified again, retry");
  return transactional
    ? reject("INVALID_TXN_STATE", `producer ${id} has no verified transaction on this partition`)
    : reject("INVALID_TXN_STATE", `producer ${id} has an open transaction on this partition`);
}

/** Checks the sequence of a producer that has no previous batch in this partition (rows 8 and 9). */
function checkFirstSequence(header: BatchHeader, { guard }: BatchContext, order?: OrderFacts): SequenceCheck | null {
  const { baseSequence } = header;
  const rejected = order?.recentlyRejected ?? null;
  if (rejected !== null && precedes(rejected, baseSequence))
    return outOfOrder(
      header,
      `sent sequence ${baseSequence}, but sequence ${rejected} was recently rejected and must be retried first`,
    );
  if (header.transactional && guard?.epochRises === true && baseSequence !== 0)
    return outOfOrder(header, `started its transaction with sequence ${baseSequence}, expected 0`);
  return null;
}

function retry({ isNewLeader, rejected }: OrderFacts): Retry {
  const error = isNewLeader ? "NOT_LEADER_OR_FOLLOWER" : "NOT_ENOUGH_REPLICAS";
  const message = isNewLeader
    ? "the leader changed and lacks this producer's earlier batches, retry"
    : "an earlier batch of this producer may have been rejected, retry in sequence";
  return { kind: "retry", error, message, isPrecaution: rejected === null };
}

function outOfOrder({ producerId }: BatchHeader, reason: string): SequenceCheck {
  return reject("OUT_OF_ORDER_SEQUENCE_NUMBER", `producer ${producerId} ${reason}`);
}

function reject(error: AppendError, message: string): SequenceCheck {
  return { kind: "refused", error, message };
}
