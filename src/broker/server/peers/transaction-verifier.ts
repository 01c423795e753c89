/** Requests from this broker's partition leaders to transaction coordinators. */
import { boundedDelayMs } from "../../../platform/base/clamp-timer-delay.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from "../../../protocol/wire/messages/24-add-partitions-to-txn.js";
import type { TransactionalProducer, TransactionVerifier } from "../../replication/transaction-verifier.js";
import type { TransactionCoordinator } from "../../transactions/coordinator.js";
import type { TopicPartition } from "../../transactions/transaction.js";
import type { World } from "../../../platform/world/world.js";
import { messagesOf } from "../../../protocol/wire/supported-apis.js";
import type { KnownTransaction } from "../../transactions/hanging-transactions.js";
import type { SettingsReader } from "../../../controller/metadata/broker-settings.js";
import { RequestBatcher, type Pending } from "./request-batcher.js";
import type { PeerLinks } from "./peer-links.js";

const VERSION = 5;
const DEADLINE_MS = 5_000;
/** Maximum partitions per request. */
const QUESTIONS_MAX = 5_000;
/** Maximum pending verifications per coordinator. */
const WAITING_MAX = 200_000;
const RETRY_MIN_MS = 1;

interface Question {
  readonly producer: TransactionalProducer;
  readonly where: TopicPartition;
  readonly add: boolean;
}
type Questions = readonly Pending<Question, ErrorName>[];

export interface TransactionVerifierParts {
  readonly nodeId: NodeId;
  readonly links: Pick<PeerLinks, "ask" | "renew">;
  readonly settings: SettingsReader<"number">;
  /** A function, since the coordinator is created after the replicas, which use this class. */
  readonly transactions: () => TransactionCoordinator;
}

/**
 * Verifies for a partition leader that a producer's transaction may write to the partition. A local coordinator is
 * called directly, and a remote one with AddPartitionsToTxn (KIP-890). Retries briefly while the producer's previous
 * transaction is still completing.
 */
export class PeerTransactionVerifier implements TransactionVerifier {
  readonly #batches = new Map<NodeId, RequestBatcher<Question, ErrorName>>();

  constructor(
    readonly world: World,
    readonly parts: TransactionVerifierParts,
  ) {}

  async verify(
    producer: TransactionalProducer,
    { topic, partition }: TopicPartition,
    { add }: { readonly add: boolean },
  ): Promise<ErrorName> {
    const { clock } = this.world;
    const { settings } = this.parts;
    const untilMs = clock.nowMs() + settings.number("add.partitions.to.txn.retry.backoff.max.ms");
    const backoffMs = boundedDelayMs(settings.number("add.partitions.to.txn.retry.backoff.ms"), RETRY_MIN_MS);
    while (true) {
      const error = await this.#ask({ producer, where: { topic, partition }, add });
      if (error !== "CONCURRENT_TRANSACTIONS" || clock.nowMs() + backoffMs > untilMs) return error;
      await clock.sleep(backoffMs);
    }
  }

  async #ask(question: Question): Promise<ErrorName> {
    const coordinator = this.parts.transactions().coordinatorOf(question.producer.transactionalId);
    if (coordinator === null) return "COORDINATOR_NOT_AVAILABLE";
    let batches = this.#batches.get(coordinator);
    if (batches === undefined) {
      const isHere = coordinator === this.parts.nodeId;
      batches = new RequestBatcher<Question, ErrorName>(this.world.clock, QUESTIONS_MAX, (questions) =>
        isHere ? this.#askHere(questions) : this.#askThere(coordinator, questions),
      );
      this.#batches.set(coordinator, batches);
    }
    return batches.waiting >= WAITING_MAX ? "COORDINATOR_NOT_AVAILABLE" : await batches.add(question);
  }

  /** Resolves each producer's result as soon as it is available. */
  #askHere(questions: Questions): Promise<void> {
    for (const { producer, add, items } of byProducer(questions)) {
      const partitions = items.map(({ item }) => item.where);
      const verified = this.parts.transactions().verifyPartitions(producer, partitions, { add });
      this.world.own(
        verified.then((errors) => items.forEach(({ resolve }, i) => resolve(errors[i] ?? "UNKNOWN_SERVER_ERROR"))),
        "verifying a transaction",
      );
    }
    return Promise.resolve();
  }

  async #askThere(coordinator: NodeId, questions: Questions): Promise<void> {
    const groups = byProducer(questions);
    const value = { transactions: groups.map(transactionOf) };
    const question = {
      request: AddPartitionsToTxnRequest,
      response: AddPartitionsToTxnResponse,
      version: VERSION,
      value,
    };
    const response = await this.parts.links.ask(coordinator, "questions", question, DEADLINE_MS);
    const rejection = response === null ? "NETWORK_EXCEPTION" : this.#rejectionOf(response, coordinator);
    groups.forEach(({ items }, i) => {
      const errors = new Map<string, ErrorName>();
      for (const { name, resultsByPartition } of response?.resultsByTransaction[i]?.topicResults ?? [])
        for (const { partitionIndex, partitionErrorCode } of resultsByPartition)
          errors.set(`${name} ${partitionIndex}`, errorName(partitionErrorCode));
      for (const { item, resolve } of items) {
        const error = errors.get(`${item.where.topic} ${item.where.partition}`);
        resolve(error ?? (rejection === "NONE" ? "COORDINATOR_NOT_AVAILABLE" : rejection));
      }
    });
  }

  /** The coordinator may not know this broker's registration yet. The producer gets a retriable error in that case. */
  #rejectionOf({ errorCode }: AddPartitionsToTxnResponse, coordinator: NodeId): ErrorName {
    const error = errorName(errorCode);
    if (error !== "CLUSTER_AUTHORIZATION_FAILED") return error;
    this.parts.links.renew(coordinator, "questions");
    return "COORDINATOR_NOT_AVAILABLE";
  }
}

interface OfProducer {
  readonly producer: TransactionalProducer;
  readonly add: boolean;
  readonly items: Pending<Question, ErrorName>[];
}

function byProducer(questions: Questions): readonly OfProducer[] {
  const groups = new Map<string, OfProducer>();
  for (const question of questions) {
    const { producer, add } = question.item;
    const key = `${producer.producerId} ${producer.producerEpoch} ${add} ${producer.transactionalId}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, { producer, add, items: [question] });
    else group.items.push(question);
  }
  return [...groups.values()];
}

function transactionOf({ producer, add, items }: OfProducer) {
  const topics = new Map<string, number[]>();
  for (const { item } of items) {
    const { topic, partition } = item.where;
    const partitions = topics.get(topic);
    if (partitions === undefined) topics.set(topic, [partition]);
    else partitions.push(partition);
  }
  return {
    ...producer,
    verifyOnly: !add,
    topics: [...topics].map(([name, partitions]) => ({ name, partitions })),
  };
}

const LOOKUP_DEADLINE_MS = 10_000;

/**
 * Looks up producers' transactions at their coordinator on another broker, with Kafka's ListTransactions and
 * DescribeTransactions (KIP-664). Each broker gets one call at a time.
 * @returns null unless the broker has responded for all transactions that it coordinates
 */
export async function findTransactions(
  links: PeerLinks,
  at: NodeId,
  producerIds: readonly bigint[],
): Promise<readonly KnownTransaction[] | null> {
  const list = {
    ...messagesOf("ListTransactions"),
    version: 1,
    value: { stateFilters: [], producerIdFilters: [...producerIds] },
  };
  const listed = await links.ask(at, "lookups", list, LOOKUP_DEADLINE_MS);
  if (listed === null) return null;
  if (listed.errorCode !== 0) {
    links.renew(at, "lookups"); // the peer may not know this broker's registration yet, or be a different broker
    return null;
  }
  if (listed.transactionStates.length === 0) return [];
  const describe = {
    ...messagesOf("DescribeTransactions"),
    version: 0,
    value: { transactionalIds: listed.transactionStates.map(({ transactionalId }) => transactionalId) },
  };
  const described = await links.ask(at, "lookups", describe, LOOKUP_DEADLINE_MS);
  if (described === null || described.transactionStates.some(({ errorCode }) => errorCode !== 0)) return null;
  return described.transactionStates.map(({ transactionState, transactionStartTimeMs, topics, ...producer }) => ({
    state: transactionState,
    startedMs: Number(transactionStartTimeMs),
    producerId: producer.producerId,
    producerEpoch: producer.producerEpoch,
    partitions: topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition }))),
  }));
}
