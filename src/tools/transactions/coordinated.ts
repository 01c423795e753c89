/** Transactional ids and their state, from their coordinators. */
import { groupBy } from "../../platform/base/group-by.js";
import { errorName } from "../../protocol/wire/errors.js";
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from "../../protocol/wire/messages/65-describe-transactions.js";
import {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from "../../protocol/wire/messages/66-list-transactions.js";
import { errorOf } from "../../client/cluster/missing-right.js";
import { silenceText } from "../../client/cluster/fault-text.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { ClusterConnections } from "../../client/cluster/cluster-client.js";
import { UserError, Retriable, UsageError } from "../../client/cluster/errors.js";
import { gather } from "../../client/cluster/gather.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";

export interface Listed {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly state: string;
  readonly coordinator: number;
}

export interface Described extends Listed {
  readonly producerEpoch: number;
  readonly timeoutMs: number;
  /** Null while no transaction is open. */
  readonly startedMs: number | null;
  /** Partitions of the open transaction that have no marker yet. */
  readonly partitions: readonly TopicPartition[];
}

/** As `kontiki transactions list` takes them. */
export interface Filters {
  readonly state?: readonly string[];
  readonly producerId?: readonly number[];
  /** Only transactions that have been open for longer, in ms. */
  readonly openFor?: number;
  /** A regular expression that the whole id matches. */
  readonly pattern?: string;
}

/** Versions of ListTransactions that brought these filters. */
const BY_TIME = 1;
const BY_PATTERN = 2;

/** States with an open transaction. */
const OPEN: ReadonlySet<string> = new Set(["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"]);
export const isOpen = ({ state }: Pick<Listed, "state">): boolean => OPEN.has(state);

/** @throws UserError; Retriable where a broker does not answer, since it may coordinate some */
export async function listTransactions(
  connections: ClusterConnections,
  filters: Filters = {},
): Promise<readonly Listed[]> {
  const silence = silenceText(connections, "and may coordinate transactions");
  if (silence !== null) throw new Retriable(silence);
  const found = await gather(connections.clients, ([coordinator, client]) =>
    transactionsAt(client, coordinator, filters),
  );
  return [...found].sort(byId);
}

/** Those that one broker coordinates. @throws UserError */
export async function transactionsAt(
  client: KafkaClient,
  coordinator: number,
  { state, producerId, openFor, pattern }: Filters,
): Promise<readonly Listed[]> {
  if (!client.speaks(ListTransactionsRequest)) throw tooOld(coordinator);
  const answer = await client.ask(ListTransactionsRequest, ListTransactionsResponse, (version) => {
    if ((openFor !== undefined && version < BY_TIME) || (pattern !== undefined && version < BY_PATTERN))
      throw new UserError(`the version that broker ${coordinator} runs cannot filter like this; upgrade first`);
    return {
      stateFilters: state,
      producerIdFilters: producerId?.map(BigInt),
      durationFilter: openFor === undefined ? undefined : BigInt(openFor),
      transactionalIdPattern: pattern,
    };
  });
  if (errorName(answer.errorCode) === "INVALID_REGULAR_EXPRESSION")
    throw new UsageError(`--pattern: ${pattern} is not a regular expression`);
  if (answer.errorCode !== 0) throw errorOf(`transactions of broker ${coordinator}`, answer);
  if (answer.unknownStateFilters.length > 0)
    throw new UsageError(
      `--state: there is no state ${answer.unknownStateFilters.join(", ")}; the states are ${STATES}`,
    );
  return answer.transactionStates.map(({ transactionalId, producerId, transactionState }): Listed => {
    return { transactionalId, producerId: Number(producerId), state: transactionState, coordinator };
  });
}

const STATES = "Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit and CompleteAbort";
const byId = (a: Listed, b: Listed): number => (a.transactionalId < b.transactionalId ? -1 : 1);

function tooOld(broker: number): UserError {
  return new UserError(`the version that broker ${broker} runs has no transactions; upgrade first`);
}

/** Ids that expired meanwhile are left out. */
export async function describeTransactions(
  clients: ReadonlyMap<number, KafkaClient>,
  listed: readonly Listed[],
): Promise<readonly Described[]> {
  const byCoordinator = groupBy(listed, (one) => one.coordinator);
  const found = await gather(byCoordinator, async ([coordinator, ones]) => {
    const ids = ones.map((one) => one.transactionalId);
    const answers = await describeAt(clients.get(coordinator), ids);
    return answers.flatMap((one) => {
      if (errorName(one.errorCode) === "TRANSACTIONAL_ID_NOT_FOUND") return [];
      if (one.errorCode !== 0) throw errorOf(`transactional id ${one.transactionalId}`, one);
      return [described(one, coordinator)];
    });
  });
  return [...found].sort(byId);
}

/**
 * Asks every broker: FindCoordinator would name the right one, but create __transaction_state where it does not exist.
 *
 * @throws UserError where no coordinator knows the id
 */
export async function findTransaction(connections: ClusterConnections, transactionalId: string): Promise<Described> {
  const answers = await gather(connections.clients, async ([broker, client]) => {
    if (!client.speaks(DescribeTransactionsRequest)) throw tooOld(broker);
    const [answer] = await describeAt(client, [transactionalId]);
    return answer === undefined ? [] : [{ broker, answer, error: errorName(answer.errorCode) }];
  });
  const found = answers.find((one) => one.error !== "NOT_COORDINATOR");
  if (found === undefined)
    throw new Retriable(
      `no broker coordinates ${transactionalId}: ${silenceText(connections, "and may coordinate it") ?? "there is no such id, or its coordinator is moving"}`,
    );
  if (found.error === "TRANSACTIONAL_ID_NOT_FOUND")
    throw new UserError(
      `there is no transactional id ${transactionalId}; "kontiki transactions list" shows all of them`,
    );
  if (found.error !== "NONE") throw errorOf(`transactional id ${transactionalId}`, found.answer);
  return described(found.answer, found.broker);
}

type Answer = DescribeTransactionsResponse["transactionStates"][number];

async function describeAt(client: KafkaClient | undefined, transactionalIds: string[]): Promise<readonly Answer[]> {
  const answer = await client?.ask(DescribeTransactionsRequest, DescribeTransactionsResponse, { transactionalIds });
  return answer?.transactionStates ?? [];
}

function described(one: Answer, coordinator: number): Described {
  return {
    transactionalId: one.transactionalId,
    producerId: Number(one.producerId),
    producerEpoch: one.producerEpoch,
    state: one.transactionState,
    coordinator,
    timeoutMs: one.transactionTimeoutMs,
    startedMs: one.transactionStartTimeMs < 0n ? null : Number(one.transactionStartTimeMs),
    partitions: one.topics.flatMap(({ topic, partitions }) =>
      [...partitions].sort((a, b) => a - b).map((partition) => ({ topic, partition })),
    ),
  };
}
