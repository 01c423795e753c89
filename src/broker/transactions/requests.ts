/**
 * The requests that a transaction coordinator serves and their results, as plain data; and how a transaction is
 * described and filtered for DescribeTransactions and ListTransactions (KIP-664).
 */
import type { MemoryClient } from "../../platform/world/memory-budget.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { Unavailable } from "../shards/coordinator-runtime.js";
import { eachPartition, isEnding, isOpen, type Transaction, type TopicPartition } from "./transaction.js";

export interface InitProducerRequest {
  readonly transactionalId: string;
  readonly timeoutMs: number;
  /** The producer's current id and epoch (KIP-360), or null for a new producer. */
  readonly current: { readonly producerId: bigint; readonly producerEpoch: number } | null;
  /** The client that is charged for the memory of a new transactional id. */
  readonly client?: MemoryClient;
}

/**
 * Errors that any write can return. UNKNOWN_SERVER_ERROR means that the transaction's partitions do not fit in a
 * record.
 */
type ChangeError =
  Unavailable | "INVALID_REQUEST" | "PRODUCER_FENCED" | "CONCURRENT_TRANSACTIONS" | "UNKNOWN_SERVER_ERROR";
export type BeginError = ChangeError | "INVALID_TRANSACTION_TIMEOUT";
export type AddError = ChangeError | "INVALID_PRODUCER_ID_MAPPING";
export type VerifyError = AddError | "TRANSACTION_ABORTABLE";
export type EndError = ChangeError | "INVALID_PRODUCER_ID_MAPPING" | "INVALID_TXN_STATE";
export type DescribeError = Unavailable | "INVALID_REQUEST";

/** On success, contains the id and epoch that the producer must use next. */
export type ProducerOutcome<Error extends ErrorName> =
  | { readonly ok: true; readonly producerId: bigint; readonly producerEpoch: number }
  | { readonly ok: false; readonly error: Error };

export interface TransactionDescription {
  /**
   * Kafka's name: Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort, PrepareEpochFence, Dead.
   */
  readonly state: string;
  readonly timeoutMs: number;
  readonly startedMs: number; // Wall-clock time, or -1 if no transaction has started.
  readonly producerId: bigint;
  readonly producerEpoch: number;
  readonly partitions: readonly TopicPartition[];
}

export interface TransactionFilter {
  readonly states: readonly string[];
  readonly producerIds: readonly bigint[];
  /** Matches only transactions that have run for longer; -1 matches all. */
  readonly longerThanMs: number;
}

export interface ListedTransaction {
  readonly transactionalId: string;
  readonly producerId: bigint;
  readonly state: string;
}

export function describeTransaction(transaction: Transaction): TransactionDescription {
  const { status, timeoutMs, startedMs, producerId, producerEpoch, partitions } = transaction;
  return { state: status, timeoutMs, startedMs, producerId, producerEpoch, partitions: [...eachPartition(partitions)] };
}

/** An empty filter matches everything. */
export function matches(
  transaction: Transaction,
  { states, longerThanMs }: TransactionFilter,
  producerIds: ReadonlySet<bigint>,
  wallMs: number,
): boolean {
  const { status, producerId, startedMs } = transaction;
  if (states.length > 0 && !states.includes(status)) return false;
  if (producerIds.size > 0 && !producerIds.has(producerId)) return false;
  return longerThanMs < 0 || ((isOpen(transaction) || isEnding(transaction)) && wallMs - startedMs > longerThanMs);
}
