/**
 * Before a producer's transaction begins in a partition, its coordinator has to confirm that the partition is part of
 * it: otherwise no marker would ever end it there (KIP-890). Later batches of the same transaction are not verified
 * again.
 */
import type { VerificationGuard } from "../../log/partition-log.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Replica } from "../replica.js";
import type { Outcome, ProduceOptions } from "../request-types.js";
import type { TransactionalProducer, TransactionVerifier } from "../transaction-verifier.js";
import { idempotentHeader } from "./rejected-sequences.js";

/** The maximum verification attempts while markers keep invalidating the guard. A single client needs no more. */
const ATTEMPTS_MAX = 3;

/** Whether a batch may be appended, and the verification guard to pass to the append. */
export type Admission =
  | { readonly ok: true; readonly guard: VerificationGuard | null }
  | { readonly ok: false; readonly error: ErrorName; readonly message: string };

export const NEEDS_NO_GUARD: Admission = { ok: true, guard: null };

export class TransactionGate {
  /** @param verifiesClassic whether transactions of classic clients are verified, which add partitions themselves */
  constructor(
    readonly verifier: TransactionVerifier,
    readonly verifiesClassic: () => boolean,
  ) {}

  /**
   * Returns a promise only if a coordinator request is needed. All such requests for one Produce start in the same
   * tick.
   */
  admit(replica: Replica, records: Uint8Array, options: ProduceOptions): Admission | Promise<Admission> {
    const { transactionalId, addsPartitions: add = false } = options;
    const header = transactionalId === null ? null : idempotentHeader(records);
    if (transactionalId === null || header?.transactional !== true) return NEEDS_NO_GUARD;
    const { producerId, producerEpoch } = header;
    const { log } = replica;
    if (log.producers.isInTransaction(producerId, producerEpoch)) return NEEDS_NO_GUARD;
    if (!add && !this.verifiesClassic())
      return { ok: true, guard: log.producers.beginVerification({ producerId, producerEpoch, epochRises: false }) };
    const producer = { transactionalId, producerId, producerEpoch };
    return verifyTransaction(this.verifier, replica, producer, { add }).then((verified) =>
      verified.ok ? { ok: true, guard: verified.value } : rejection(verified.error, options),
    );
  }
}

/**
 * Asks the transaction coordinator whether a transaction may begin in this partition. Used for batches from both
 * clients and group coordinators. The first request starts synchronously, so that one Produce's verifications are
 * batched.
 *
 * A producer may begin its next transaction before the previous one's marker arrives. If both have the same epoch, the
 * marker invalidates the guard. The coordinator's response may then refer to the transaction that just ended, so the
 * verification is repeated.
 * @returns the guard to pass to the append; null if the transaction is already open in this partition
 */
export async function verifyTransaction(
  verifier: TransactionVerifier,
  { log, topic, partition }: Pick<Replica, "log" | "topic" | "partition">,
  producer: TransactionalProducer,
  { add }: { readonly add: boolean },
): Promise<Outcome<VerificationGuard | null>> {
  const { producerId, producerEpoch } = producer;
  if (log.producers.isInTransaction(producerId, producerEpoch)) return { ok: true, value: null };
  const begin = () => log.producers.beginVerification({ producerId, producerEpoch, epochRises: add });
  let guard = begin();
  for (let attempt = 1; ; attempt++) {
    const error = await verifier.verify(producer, { topic, partition }, { add });
    if (error !== "NONE") return { ok: false, error };
    const now = begin();
    if (now === guard || attempt === ATTEMPTS_MAX) return { ok: true, value: guard };
    guard = now;
  }
}

/** The same errors as Kafka: clients of all versions retry NOT_ENOUGH_REPLICAS, without looking for another leader. */
function rejection(error: ErrorName, options: ProduceOptions): Admission {
  const rejected = (as: ErrorName, message: string): Admission => ({ ok: false, error: as, message });
  switch (error) {
    case "TRANSACTION_ABORTABLE":
    case "INVALID_TXN_STATE":
      return rejected(
        options.knowsAbortable === true ? "TRANSACTION_ABORTABLE" : "INVALID_TXN_STATE",
        "the partition is not in the producer's transaction",
      );
    case "UNKNOWN_SERVER_ERROR":
    case "POLICY_VIOLATION": // older coordinators use this code for the same limit
      return rejected(
        options.knowsAbortable === true ? "TRANSACTION_ABORTABLE" : "UNKNOWN_SERVER_ERROR",
        "the transaction has reached the maximum number of partitions: abort it and write to fewer partitions",
      );
    case "PRODUCER_FENCED":
      return rejected("INVALID_PRODUCER_EPOCH", "a newer producer uses this transactional id");
    case "CONCURRENT_TRANSACTIONS":
      if (options.addsPartitions === true) return rejected(error, "the previous transaction has not ended yet");
      break;
    case "COORDINATOR_LOAD_IN_PROGRESS":
    case "COORDINATOR_NOT_AVAILABLE":
    case "NOT_COORDINATOR":
    case "NETWORK_EXCEPTION":
    case "REQUEST_TIMED_OUT":
      break;
    default:
      return rejected(error, "rejected by the transaction coordinator");
  }
  return rejected("NOT_ENOUGH_REPLICAS", `the transaction could not be verified yet, retry: ${error}`);
}
