/**
 * InitProducerId with a transactional id: the previous producer is fenced, and its open transaction is aborted first.
 */
import type { BeginError, ProducerOutcome } from "./requests.js";
import { abortOpen } from "./end-transaction.js";
import {
  NEEDS_PRODUCER_ID,
  EPOCH_LAST,
  isEnding,
  isOpen,
  isProducer,
  NO_PARTITIONS,
  NO_PRODUCER,
  reject,
  type DecideContext,
  type Decision,
  type ProducerIdAndEpoch,
  type Transaction,
} from "./transaction.js";

export interface Begin {
  readonly timeoutMs: number;
  /** The producer's current id and epoch (KIP-360), or null for a new producer. */
  readonly current: ProducerIdAndEpoch | null;
}

/** @param transaction null for an unknown transactional id: never used, or expired */
export function begin(
  transaction: Transaction | null,
  { timeoutMs, current }: Begin,
  context: DecideContext,
): Decision<ProducerOutcome<BeginError>> {
  const { wallMs, newProducerId } = context;
  const shownEpoch = current?.producerEpoch ?? -1;
  const given = (producer: ProducerIdAndEpoch, previousProducerId: bigint): Decision<ProducerOutcome<BeginError>> => ({
    do: "write",
    next: {
      ...producer,
      status: "Empty",
      previousProducerId,
      nextProducerId: NO_PRODUCER,
      timeoutMs,
      partitions: NO_PARTITIONS,
      startedMs: -1,
      changedMs: wallMs,
      epochRises: transaction?.epochRises ?? false,
      shownEpoch,
    },
    reply: { ok: true, ...producer },
  });

  if (transaction === null)
    return newProducerId === null
      ? NEEDS_PRODUCER_ID
      : given({ producerId: newProducerId, producerEpoch: 0 }, current?.producerId ?? NO_PRODUCER);

  const { producerId, producerEpoch, previousProducerId } = transaction;
  const repeated = current !== null && isRepeated(transaction, current);
  if (current !== null && !repeated && !isProducer(transaction, current)) return reject("PRODUCER_FENCED");
  if (isEnding(transaction)) return reject("CONCURRENT_TRANSACTIONS");
  if (isOpen(transaction)) {
    const next = abortOpen(transaction, context);
    // The producer retries once the abort is complete.
    return next === null
      ? NEEDS_PRODUCER_ID
      : { do: "write", next, reply: { ok: false, error: "CONCURRENT_TRANSACTIONS" } };
  }
  if (repeated && transaction.status === "Empty" && producerEpoch <= EPOCH_LAST)
    return { do: "reply", reply: { ok: true, producerId, producerEpoch } };
  if (producerEpoch > EPOCH_LAST || (producerEpoch === EPOCH_LAST && !repeated))
    return newProducerId === null
      ? NEEDS_PRODUCER_ID
      : given({ producerId: newProducerId, producerEpoch: 0 }, producerId);
  return given({ producerId, producerEpoch: repeated ? producerEpoch : producerEpoch + 1 }, previousProducerId);
}

/** Whether this is a retry of the previous request, whose response was lost. */
function isRepeated(transaction: Transaction, current: ProducerIdAndEpoch): boolean {
  const { producerId, producerEpoch, previousProducerId, shownEpoch } = transaction;
  return (
    current.producerEpoch === shownEpoch &&
    current.producerId === (producerEpoch === 0 ? previousProducerId : producerId)
  );
}
