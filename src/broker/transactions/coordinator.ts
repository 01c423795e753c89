/**
 * The transaction coordinator, and the entry point of `transactions/`. It takes requests as plain data, and routes each
 * to the shard (the partition of `__transaction_state`) of its transactional id.
 */
import type { MemoryClient } from "../../platform/world/memory-budget.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import { OnDemandFeatureUpgrade } from "../../controller/coordination/on-demand-feature-upgrade.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { coordinatorPartition } from "../../protocol/wire/partitioning-hashes.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { TransactionalProducer } from "../replication/transaction-verifier.js";
import { findCoordinator, coordinatorUnknown, type CoordinatorLocation } from "../shards/find-coordinator.js";
import { InternalTopicCreation } from "../shards/internal-topic-creation.js";
import { CLIENT_ERRORS } from "../shards/pending-replies.js";
import { CoordinatorRuntime, type Outcome, type Unavailable } from "../shards/coordinator-runtime.js";
import { within } from "../../platform/world/promise-timeout.js";
import type { World } from "../../platform/world/world.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import { begin } from "./init-producer-id.js";
import { CommitHolds, HOLD_MAX_MS, unmarkedAfter } from "./commit-holds.js";
import {
  describeTransaction,
  matches,
  type InitProducerRequest,
  type BeginError,
  type AddError,
  type VerifyError,
  type EndError,
  type DescribeError,
  type ProducerOutcome,
  type TransactionDescription,
  type TransactionFilter,
  type ListedTransaction,
} from "./requests.js";
import { abortOpen, end, isOverdue } from "./end-transaction.js";
import { TransactionExpiration } from "./transaction-expiration.js";
import { HangingTransactions, type CoordinatorLinks } from "./hanging-transactions.js";
import { markersFit } from "./producer-state-memory-check.js";
import { MarkerWriter, type MarkerLinks } from "./marker-writer.js";
import { addPartitions, verifyPartitions } from "./add-partitions.js";
import {
  NEEDS_PRODUCER_ID,
  reject,
  type DecideContext,
  type Decision,
  type Transaction,
  type TopicPartition,
} from "./transaction.js";
import { TransactionShard } from "./transaction-shard.js";
import { TRANSACTIONS_TOPIC } from "./transactions-topic.js";

/** Leaves space for the batch header below the default `max.message.bytes`. */
const BATCH_MAX_BYTES = 1_000_000;
/** No longer than the shortest request timeout of clients. */
const COMMIT_TIMEOUT_MS = 5_000;
/**
 * How long a request may wait for the previous transaction's markers. A request from another broker blocks all of that
 * broker's producers, because they share a connection.
 */
const ENDING_WAIT_MS = { client: 500, broker: 20 };

type Rule<Reply> = (transaction: Transaction | null, context: DecideContext) => Decision<Reply>;

export interface TransactionParts {
  readonly nodeId: NodeId;
  readonly replicas: ReplicaManager;
  readonly coordination: Coordination;
  readonly settings: SettingsReader<"number" | "flag">;
  readonly producerIds: {
    next(): Promise<{ readonly ok: true; readonly id: bigint } | { readonly ok: false; readonly error: Unavailable }>;
  };
  /** Requests to other brokers. */
  readonly links: MarkerLinks & CoordinatorLinks;
}

export class TransactionCoordinator {
  readonly holds: CommitHolds;
  readonly #world: World;
  readonly #replicas: ReplicaManager;
  readonly #housekeeping: TransactionExpiration;
  readonly #coordination: Coordination;
  readonly #producerIds: TransactionParts["producerIds"];
  readonly #runtime: CoordinatorRuntime<TransactionShard>;
  readonly #topic: InternalTopicCreation;
  readonly #features: OnDemandFeatureUpgrade;
  readonly #work: readonly { close(): void }[];
  readonly #timeoutMaxMs: number;

  constructor(world: World, parts: TransactionParts) {
    const { replicas, coordination, settings, producerIds } = parts;
    const markers = new MarkerWriter(world, parts);
    this.#world = world;
    this.#replicas = replicas;
    this.#coordination = coordination;
    this.#producerIds = producerIds;
    this.#timeoutMaxMs = settings.number("transaction.max.timeout.ms");
    this.#runtime = new CoordinatorRuntime(world, replicas, coordination, {
      topic: TRANSACTIONS_TOPIC,
      share: "transactions",
      shard: (memory) => new TransactionShard(world, markers, memory),
      loadBytes: settings.number("transaction.state.log.load.buffer.size"),
      batchMaxBytes: BATCH_MAX_BYTES,
      commitTimeoutMs: COMMIT_TIMEOUT_MS,
    });
    this.#topic = new InternalTopicCreation(world, coordination, {
      name: TRANSACTIONS_TOPIC,
      contents: "transactions",
      consequence: "transaction coordinator is unavailable",
      partitions: settings.number("transaction.state.log.num.partitions"),
      factorSetting: "transaction.state.log.replication.factor",
      brokerSettings: settings,
      segmentBytes: settings.number("transaction.state.log.segment.bytes"),
      minIsrSetting: "transaction.state.log.min.isr",
    });
    this.#features = new OnDemandFeatureUpgrade(world, coordination, "transactions");
    this.holds = new CommitHolds(world.clock);
    this.#housekeeping = new TransactionExpiration(world, this.#runtime, settings, (id) => this.#abortOverdue(id));
    this.#work = [this.holds, markers, this.#housekeeping, new HangingTransactions(world, parts, this)];
  }

  /**
   * Returns the coordinator of a transactional id on the client's listener. The first call creates
   * `__transaction_state`.
   */
  find(transactionalId: string, listener: string): CoordinatorLocation {
    const missing = this.#features.missing();
    if (missing !== null) return coordinatorUnknown("COORDINATOR_NOT_AVAILABLE", missing);
    const coordinator = findCoordinator(this.#coordination.image, TRANSACTIONS_TOPIC, transactionalId, listener);
    return coordinator ?? coordinatorUnknown("COORDINATOR_NOT_AVAILABLE", this.#topic.begin());
  }

  /** Returns the coordinator's node id for partition verification requests, or null if there is no coordinator. */
  coordinatorOf(transactionalId: string): NodeId | null {
    const topic = this.#coordination.image.topic(TRANSACTIONS_TOPIC);
    return topic?.partition(coordinatorPartition(transactionalId, topic.partitionCount))?.leader ?? null;
  }

  /** See `CoordinatorRuntime.whenLoaded`. */
  whenLoaded(transactionalIds: readonly string[], self: number): Promise<void> | null {
    return this.#runtime.whenLoaded(transactionalIds, self);
  }

  // ---- producers

  /** InitProducerId: fences the producer that had the id before, and aborts what it left open. */
  async begin({
    transactionalId,
    timeoutMs,
    current,
    client,
  }: InitProducerRequest): Promise<ProducerOutcome<BeginError>> {
    if (transactionalId === "") return failure("INVALID_REQUEST");
    if (timeoutMs <= 0 || timeoutMs > this.#timeoutMaxMs) return failure("INVALID_TRANSACTION_TIMEOUT");
    return await this.#decide<ProducerOutcome<BeginError>>(
      transactionalId,
      (transaction, context) => begin(transaction, { timeoutMs, current }, context),
      failure,
      "client",
      client,
    );
  }

  /** Handles AddPartitionsToTxn atomically: if one partition fails, all fail. */
  async addPartitions(
    producer: TransactionalProducer,
    partitions: readonly TopicPartition[],
  ): Promise<"NONE" | AddError> {
    const local = { replicas: this.#replicas, image: this.#coordination.image };
    if (!markersFit(this.#world, local, producer.producerId, partitions)) {
      const client = { principal: "transactional id", clientId: producer.transactionalId, host: "" };
      this.#world.memoryBudget.shares.producers.noteRejection(client);
      return "COORDINATOR_LOAD_IN_PROGRESS";
    }
    return await this.#add({ producer, partitions, epochRises: false }, "client");
  }

  /**
   * Verifies for a leader that partitions are in the transaction, and returns an error code for each. With `add`, they
   * are added first (KIP-890).
   */
  async verifyPartitions(
    producer: TransactionalProducer,
    partitions: readonly TopicPartition[],
    { add }: { readonly add: boolean },
  ): Promise<readonly ("NONE" | VerifyError)[]> {
    const { transactionalId } = producer;
    const all = (error: "NONE" | VerifyError) => partitions.map(() => error);
    if (add) return all(await this.#add({ producer, partitions, epochRises: true }, "broker"));
    if (transactionalId === "") return all("INVALID_REQUEST");
    const verified = await this.#runtime.read(transactionalId, (shard) =>
      verifyPartitions(shard.flushed(transactionalId), producer, partitions),
    );
    return verified.ok ? verified.value : all(verified.error);
  }

  async #add(
    request: Parameters<typeof addPartitions>[1] & { readonly producer: TransactionalProducer },
    from: keyof typeof ENDING_WAIT_MS,
  ): Promise<"NONE" | AddError> {
    return await this.#decide<"NONE" | AddError>(
      request.producer.transactionalId,
      (transaction, context) => addPartitions(transaction, request, context),
      (error) => error,
      from,
    );
  }

  /** EndTxn: resolves once the decision is committed. The markers follow. */
  async end(
    producer: TransactionalProducer,
    { commit, epochRises }: { readonly commit: boolean; readonly epochRises: boolean },
  ): Promise<ProducerOutcome<EndError>> {
    const isHeld = () => commit && this.holds.isHeld;
    if (isHeld()) await this.holds.wait();
    return await this.#decide<ProducerOutcome<EndError>>(
      producer.transactionalId,
      (transaction, context) =>
        isHeld() ? reject("CONCURRENT_TRANSACTIONS") : end(transaction, { producer, commit, epochRises }, context),
      failure,
    );
  }

  async #abortOverdue(transactionalId: string): Promise<void> {
    const rule: Rule<null> = (transaction, context) => {
      if (transaction === null || !isOverdue(transaction, context.wallMs)) return { do: "reply", reply: null };
      const next = abortOpen(transaction, context);
      return next === null ? NEEDS_PRODUCER_ID : { do: "write", next, reply: null };
    };
    await this.#decide(transactionalId, rule, () => null); // On failure, the next timeout check retries.
  }

  // ---- admin requests

  /** Null for an unknown id. */
  async describe(transactionalId: string): Promise<Outcome<TransactionDescription | null, DescribeError>> {
    if (transactionalId === "") return failure("INVALID_REQUEST");
    return await this.#runtime.read(transactionalId, (shard) => {
      const transaction = shard.flushed(transactionalId);
      return transaction && describeTransaction(transaction);
    });
  }

  /** Lists the transactional ids that this broker coordinates. */
  async list(filter: TransactionFilter): Promise<Outcome<readonly ListedTransaction[], Unavailable>> {
    const read = await this.collect(
      filter,
      (): ListedTransaction[] => [],
      (list, one) => void list.push(one),
    );
    return read.ok ? { ok: true, value: read.value.flat() } : read;
  }

  /** Collects the matching transactions into one list per shard, yielding to the event loop periodically. */
  async collect<List>(
    filter: TransactionFilter,
    create: () => List,
    add: (list: List, transaction: ListedTransaction) => void,
  ): Promise<Outcome<readonly List[], Unavailable>> {
    const { clock, slices } = this.#world;
    const producerIds = new Set(filter.producerIds);
    const slice = slices.task("ListTransactions");
    return await this.#runtime.readAll(async ({ all }) => {
      const list = create();
      for (const transactionalId of all.ids()) {
        if (slice.isOver()) await slice.next();
        const transaction = all.get(transactionalId);
        if (transaction === null || !matches(transaction, filter, producerIds, clock.wallMs())) continue;
        add(list, { transactionalId, producerId: transaction.producerId, state: transaction.status });
      }
      return list;
    });
  }

  /**
   * Waits until the markers of all prepared commits are written.
   * @returns null on success, or the reason for failure
   */
  async whenMarked(withinMs: number): Promise<string | null> {
    const before = this.#runtime.contexts();
    if (before.some(({ loaded }) => !loaded)) return "a transaction coordinator is loading";
    for (const { shard } of before) shard.log.flush();
    const shards = before.map(({ shard }) => shard);
    const unmarked = await unmarkedAfter(this.#world.clock, Math.min(withinMs, HOLD_MAX_MS), shards);
    if (unmarked !== null) return unmarked;
    const errors = await Promise.all(before.map((context) => this.#runtime.confirm(context)));
    const isSame = this.#runtime.contexts().every((context) => before.includes(context));
    return isSame && errors.every((error) => error === null) ? null : "a transaction coordinator has moved";
  }

  /** Returns the partitions of `__transaction_state` that this broker leads, with epoch -1 for those still loading. */
  coordinated(): readonly { readonly partition: number; readonly leaderEpoch: number }[] {
    return this.#runtime
      .contexts()
      .map(({ partition, loaded, shard }) => ({ partition, leaderEpoch: loaded ? shard.log.epoch : -1 }));
  }

  /** Returns diagnostic counters for each partition that this broker leads. */
  inspect() {
    return this.#runtime.contexts().map(({ partition, loaded, shard }) => ({
      partition,
      loaded,
      ids: shard.all.size,
      open: shard.open.size,
      ending: shard.ending.size,
    }));
  }

  close(): void {
    for (const one of this.#work) one.close();
    this.#runtime.close();
  }

  /**
   * Runs `rule` on the shard, allocating a producer id if needed, and replies once the result is committed or
   * confirmed. If the previous transaction's markers are being written, the request waits for those few milliseconds,
   * because a client's retry backoff would take much longer.
   */
  async #decide<Reply>(
    transactionalId: string,
    rule: Rule<Reply>,
    errorReply: (error: Unavailable | "INVALID_REQUEST" | "UNKNOWN_SERVER_ERROR") => Reply,
    from: keyof typeof ENDING_WAIT_MS = "client",
    client: MemoryClient | null = null,
  ): Promise<Reply> {
    if (transactionalId === "") return errorReply("INVALID_REQUEST");
    const untilMs = this.#world.clock.nowMs() + ENDING_WAIT_MS[from];
    let newProducerId: bigint | null = null;
    while (true) {
      const found = this.#runtime.find(transactionalId);
      if (!found.ok) return errorReply(found.error);
      const { context } = found;
      const decided = await context.shard.decide(transactionalId, rule, newProducerId, client);
      const leftMs = untilMs - this.#world.clock.nowMs();
      if ("reply" in decided && errorOf(decided.reply) === "CONCURRENT_TRANSACTIONS" && leftMs > 0) {
        if (context.shard.ending.has(transactionalId)) {
          await within(this.#world.clock, leftMs, context.shard.whenEnded(transactionalId), undefined);
          continue;
        }
      }
      switch (decided.kind) {
        case "needs-producer-id": {
          const drawn = await this.#producerIds.next();
          if (!drawn.ok) return errorReply(drawn.error);
          newProducerId = drawn.id;
          break;
        }
        case "lacks-memory":
          this.#housekeeping.expireEarly();
          return errorReply("COORDINATOR_LOAD_IN_PROGRESS");
        case "committed":
          return decided.reply;
        case "refused":
          return errorReply(CLIENT_ERRORS[decided.error] ?? "COORDINATOR_NOT_AVAILABLE");
        case "read": {
          const error = await this.#runtime.confirm(context);
          return error === null ? decided.reply : errorReply(error);
        }
      }
    }
  }
}

function failure<Error extends ErrorName>(error: Error) {
  return { ok: false, error } as const;
}

function errorOf(reply: unknown): unknown {
  if (typeof reply === "string") return reply;
  return typeof reply === "object" && reply !== null && "error" in reply ? reply.error : null;
}
