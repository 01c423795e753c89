/** Lists and describes transactions, writes abort markers, and pauses commits for backups. */
import { type ErrorName, errorName } from "../../protocol/wire/errors.js";
import { HoldCommitsRequest, HoldCommitsResponse } from "../../protocol/wire/internal/backup-restore-apis.js";
import { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from "../../protocol/wire/messages/27-write-txn-markers.js";
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from "../../protocol/wire/messages/65-describe-transactions.js";
import {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from "../../protocol/wire/messages/66-list-transactions.js";
import { Retriable, UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { errorOf } from "../cluster/error-responses.js";
import { partitionKey, type TopicPartition } from "../cluster/topic-partition.js";
import type { ProducerState } from "./producers.js";

const TIME_FILTER_SINCE = 1;
const PATTERN_FILTER_SINCE = 2;

export interface ListedTransaction {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly state: string;
  readonly coordinator: number;
}

export interface TransactionDescription extends ListedTransaction {
  readonly producerEpoch: number;
  readonly timeoutMs: number;
  /** When the transaction started, or null if none is open. */
  readonly startedMs: number | null;
  /** The partitions of the open transaction that have no marker yet. */
  readonly partitions: readonly TopicPartition[];
}

export interface TransactionFilters {
  readonly state?: readonly string[];
  readonly producerId?: readonly number[];
  /** Only transactions that have been open for longer, in ms. */
  readonly openFor?: number;
  /** A regular expression that the whole id matches. */
  readonly pattern?: string;
}

const OPEN_STATES: ReadonlySet<string> = new Set(["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"]);
export const isOpen = ({ state }: Pick<ListedTransaction, "state">): boolean => OPEN_STATES.has(state);

/**
 * Lists the transactional ids that one broker coordinates, and any filter states that it does not recognize.
 *
 * @param coordinator the id of that broker
 * @throws UserError, such as INVALID_REGULAR_EXPRESSION
 */
export async function listTransactions(
  client: KafkaClient,
  coordinator: number,
  { state, producerId, openFor, pattern }: TransactionFilters = {},
): Promise<{ readonly transactions: readonly ListedTransaction[]; readonly unknownStates: readonly string[] }> {
  if (!client.speaks(ListTransactionsRequest)) throw tooOld(coordinator, "does not support transactions");
  const response = await client.ask(ListTransactionsRequest, ListTransactionsResponse, (version) => {
    const needed = pattern !== undefined ? PATTERN_FILTER_SINCE : openFor !== undefined ? TIME_FILTER_SINCE : 0;
    if (version < needed) throw tooOld(coordinator, "does not support this filter");
    return {
      stateFilters: state,
      producerIdFilters: producerId?.map(BigInt),
      durationFilter: openFor === undefined ? undefined : BigInt(openFor),
      transactionalIdPattern: pattern,
    };
  });
  if (response.errorCode !== 0) throw errorOf(`transactions of broker ${coordinator}`, response);
  const transactions = response.transactionStates.map(({ transactionalId, producerId: id, transactionState }) => {
    return { transactionalId, producerId: Number(id), state: transactionState, coordinator };
  });
  return { transactions, unknownStates: response.unknownStateFilters };
}

const tooOld = (broker: number, lack: string): UserError =>
  new UserError(`the version that broker ${broker} runs ${lack}; upgrade first`);

/** Returns per-id errors instead of throwing them. On error, only the id in `transaction` is meaningful. */
export async function describeTransactions(
  client: KafkaClient,
  coordinator: number,
  transactionalIds: readonly string[],
): Promise<readonly { readonly error: ErrorName; readonly transaction: TransactionDescription }[]> {
  if (!client.speaks(DescribeTransactionsRequest)) throw tooOld(coordinator, "does not support transactions");
  const response = await client.ask(DescribeTransactionsRequest, DescribeTransactionsResponse, { transactionalIds });
  return response.transactionStates.map((found) => ({
    error: errorName(found.errorCode),
    transaction: {
      transactionalId: found.transactionalId,
      producerId: Number(found.producerId),
      producerEpoch: found.producerEpoch,
      state: found.transactionState,
      coordinator,
      timeoutMs: found.transactionTimeoutMs,
      startedMs: found.transactionStartTimeMs < 0n ? null : Number(found.transactionStartTimeMs),
      partitions: found.topics.flatMap(({ topic, partitions }) =>
        partitions.toSorted((a, b) => a - b).map((partition) => ({ topic, partition })),
      ),
    },
  }));
}

/** Aborts a transaction in one partition, bypassing its coordinator. @param what the prefix for error messages */
export async function writeAbortMarker(
  leader: KafkaClient,
  open: TopicPartition & ProducerState,
  what = `cannot abort the transaction in ${partitionKey(open)}`,
): Promise<void> {
  const marker = {
    producerId: BigInt(open.producerId),
    producerEpoch: open.producerEpoch,
    coordinatorEpoch: Math.max(0, open.coordinatorEpoch),
    transactionResult: false,
    topics: [{ name: open.topic, partitionIndexes: [open.partition] }],
  };
  const response = await leader.ask(WriteTxnMarkersRequest, WriteTxnMarkersResponse, { markers: [marker] });
  const result = response.markers[0]?.topics[0]?.partitions[0];
  if (result === undefined) throw new Retriable(`the response lacks ${partitionKey(open)}`);
  if (result.errorCode !== 0) throw errorOf(what, result);
}

export interface CommitHold {
  /** REQUEST_TIMED_OUT means that markers were not written in time, or that the hold had expired. */
  readonly error: ErrorName;
  readonly message: string | null;
  /** The number of partitions of __transaction_state; 0 before it exists. */
  readonly partitionCount: number;
  /** The partitions of `__transaction_state` that this broker leads. */
  readonly coordinated: readonly { readonly partition: number; readonly leaderEpoch: number }[];
}

/**
 * Pauses the commits of the transactions that this broker coordinates. The pause, or hold, is tied to the connection.
 *
 * @param forMs the duration, or 0 to end the hold. A negative value only waits that long for pending markers.
 * @returns null if the broker does not support the API
 */
export async function holdCommits(broker: KafkaClient, forMs: number): Promise<CommitHold | null> {
  const response = await broker.askOwn(HoldCommitsRequest, HoldCommitsResponse, { forMs });
  if (response === null) return null;
  const { errorCode, errorMessage: message, partitionCount, coordinated } = response;
  return { error: errorName(errorCode), message, partitionCount, coordinated };
}
