/**
 * A transactional producer that behaves like real clients (KIP-98, KIP-360, KIP-890). A new epoch fences the previous
 * producer with the same transactional id. Transactions run one at a time, and any unknown outcome leads to a new
 * epoch. Classic clients send AddPartitionsToTxn first. With transaction protocol v2, leaders add the partitions, and
 * every EndTxn bumps the epoch.
 */
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import { InitProducerIdRequest, InitProducerIdResponse } from "../../../protocol/wire/messages/22-init-producer-id.js";
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from "../../../protocol/wire/messages/24-add-partitions-to-txn.js";
import {
  AddOffsetsToTxnRequest,
  AddOffsetsToTxnResponse,
} from "../../../protocol/wire/messages/25-add-offsets-to-txn.js";
import { EndTxnRequest, EndTxnResponse } from "../../../protocol/wire/messages/26-end-txn.js";
import {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from "../../../protocol/wire/messages/28-txn-offset-commit.js";
import type { Message } from "../../../protocol/wire/message.js";
import type { Commit, Identity, Transaction, Writer } from "../oracle/client-operation-history.js";
import type { Completion, Partition } from "../oracle/client-operation-types.js";
import { getOrInsert } from "../map-helpers.js";
import { isRejection } from "../oracle/error-outcomes.js";
import { indexesByTopic, offsetsByTopic } from "./request-building-helpers.js";
import type { MetadataCache } from "./metadata-cache.js";
import type { ClientProcess } from "./client-context.js";
import { CoordinatorClient } from "./coordinator-client.js";
import { type Draft, TransactionalPartitionWriter } from "./transactional-partition-writer.js";

/** The steps of one transaction, in order. */
export interface Work {
  /** Rounds run sequentially. The batches of a round are sent concurrently, each to a different partition. */
  readonly rounds: readonly (readonly Draft[])[];
  readonly thinkMs: number;
  readonly offsets: GroupOffsets | null;
  /** "never" leaves the transaction open until the coordinator aborts it on timeout. */
  readonly end: "commit" | "abort" | "never";
}

export interface GroupOffsets {
  readonly group: CoordinatorClient;
  /** The consumed offset to commit for each partition. */
  readonly read: ReadonlyMap<Partition, number>;
}

export interface TransactionalOptions {
  /** The transaction timeout, after which the coordinator aborts an open transaction. */
  readonly timeoutMs: number;
  readonly requestTimeoutMs: number;
}

const PER_BATCH = 100_000;
const RETRY_MS = 100;
const SECOND_SINCE = 5;
const CLASSIC_MAX_VERSION = 4; // the highest version of EndTxn and TxnOffsetCommit before transaction protocol v2

export class TransactionalProducer {
  readonly coordinator: CoordinatorClient;
  readonly #writers = new Map<Partition, TransactionalPartitionWriter>();
  #identity: Identity | null = null;
  /** Whether the producer needs a new epoch, because an outcome is unknown or its epoch has ended. */
  #stale = true;
  #writer: Writer | null = null;
  /**
   * Whether this epoch uses transaction protocol v2. Switching protocols requires a new epoch, because a classic EndTxn
   * does not bump the epoch.
   */
  #second: boolean | null = null;
  #transaction: Transaction | null = null;
  #commits: readonly Commit[] = [];

  constructor(
    readonly body: ClientProcess,
    readonly view: MetadataCache,
    readonly transactionalId: string,
    readonly options: TransactionalOptions,
  ) {
    this.coordinator = new CoordinatorClient(body, view, transactionalId, "transaction");
  }

  get isReady(): boolean {
    return this.#identity !== null && !this.#stale;
  }

  died(): void {
    const transaction = this.#transaction;
    if (transaction === null) return;
    for (const write of transaction.writes) this.body.context.endWrite(write, "info", "its producer died");
    this.#settle(transaction, transaction.asked === "commit" ? "info" : "fail", "its producer died");
  }

  // ---- epochs

  /** Sends InitProducerId. @returns "NONE" if the producer has a new epoch. Otherwise, the caller may retry. */
  async identify(): Promise<"NONE" | "fenced" | "later"> {
    const { context, versions, draws } = this.body;
    const { transactionalId } = this;
    const { timeoutMs, requestTimeoutMs } = this.options;
    const raised = versions.initProducerId >= 3 && draws.chance(0.5) ? this.#identity : null;
    const invokedMs = context.nowMs();
    const reply = await this.coordinator.ask(
      InitProducerIdRequest,
      InitProducerIdResponse,
      versions.initProducerId,
      {
        transactionalId,
        transactionTimeoutMs: timeoutMs,
        ...(raised === null ? {} : { producerId: raised.producerId, producerEpoch: raised.epoch }),
      },
      requestTimeoutMs,
    );
    context.tally(!reply.ok ? "info" : reply.body.errorCode === 0 ? "ok" : "fail");
    if (!reply.ok) return "later";
    const error = await this.coordinator.handleError(reply.body.errorCode);
    if (error === "NONE") {
      this.#goOnAs(reply.body.producerId, reply.body.producerEpoch, invokedMs);
      return "NONE";
    }
    if (!FENCED.has(error)) return "later";
    this.#identity = null;
    return "fenced";
  }

  #goOnAs(producerId: bigint, epoch: number, invokedMs: number): void {
    const { context, name } = this.body;
    const before = this.#identity;
    this.#stale = false;
    if (before?.producerId === producerId && before.epoch === epoch) return;
    const { transactionalId } = this;
    this.#identity = { transactionalId, producerId, epoch, invokedMs, givenMs: context.nowMs() };
    this.#second = null;
    this.#writer = context.writer(name, { idempotent: true, perBatch: PER_BATCH });
    this.#writers.clear();
    context.add({ f: "identity", identity: this.#identity });
  }

  // ---- transactions

  /** Runs one transaction. @returns the transaction with its outcome, or null if the producer has no valid epoch */
  async perform(work: Work): Promise<Transaction | null> {
    const [identity, writer] = [this.#identity, this.#writer];
    if (identity === null || writer === null || this.#stale) return null;
    const { context } = this.body;
    const transaction = context.transaction(this.body.name, identity);
    this.#transaction = transaction;
    const asked = [this.coordinator, ...(work.offsets === null ? [] : [work.offsets.group])];
    const countLostResponses = () => asked.reduce((sum, one) => sum + one.lostResponses, 0);
    const before = countLostResponses();
    const done = await this.#fill(transaction, writer, work);
    if (!done) this.#stale = true;
    if (work.end === "never") {
      this.#stale = true;
      this.#settle(transaction, "fail", "it was left open");
    } else await this.#end(transaction, work.end === "commit" && done, work.offsets);
    // A classic EndTxn does not bump the epoch, so a delayed request would be attributed to the next transaction.
    if (this.#second !== true && countLostResponses() > before) this.#stale = true;
    return transaction;
  }

  /** Performs all steps of the transaction except EndTxn. @returns whether they all succeeded */
  async #fill(transaction: Transaction, writer: Writer, work: Work): Promise<boolean> {
    const { identity } = transaction;
    const second = (this.#second ??= await this.#speaksSecond());
    const partitions = [...new Set(work.rounds.flat().map(({ partition }) => partition))];
    if (!second && !(await this.#addPartitions(identity, partitions))) return false;
    for (const [i, round] of work.rounds.entries()) {
      if (i > 0) await this.body.world.clock.sleep(work.thinkMs);
      const done = await Promise.all(
        round.map((draft) => this.#writerOf(draft.partition).write({ ...draft, transaction, writer, second })),
      );
      if (done.includes(false)) return false;
    }
    const { offsets } = work;
    if (offsets === null) return true;
    if (!second && !(await this.#addOffsets(identity, offsets.group.key))) return false;
    return this.#commitOffsets(identity, offsets, second);
  }

  #writerOf(partition: Partition): TransactionalPartitionWriter {
    const { requestTimeoutMs, timeoutMs: giveUpMs } = this.options;
    return getOrInsert(
      this.#writers,
      partition,
      () => new TransactionalPartitionWriter(this.body, this.view, partition, { requestTimeoutMs, giveUpMs }),
    );
  }

  /** Whether both the client and the cluster support transaction protocol v2. */
  async #speaksSecond(): Promise<boolean> {
    const { versions } = this.body;
    return versions.endTxn >= SECOND_SINCE && (await this.coordinator.transactionVersion()) >= 2;
  }

  #addPartitions({ transactionalId, producerId, epoch }: Identity, partitions: readonly Partition[]): Promise<boolean> {
    return this.#insist(
      this.coordinator,
      AddPartitionsToTxnRequest,
      AddPartitionsToTxnResponse,
      this.body.versions.addPartitionsToTxn,
      {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: epoch,
        v3AndBelowTopics: indexesByTopic(partitions),
      },
      ({ resultsByTopicV3AndBelow: topics }) => {
        const codes = topics.flatMap((topic) => topic.resultsByPartition.map((one) => one.partitionErrorCode));
        return (
          codes.find((code) => code !== 0 && errorName(code) !== "OPERATION_NOT_ATTEMPTED") ?? Math.max(0, ...codes)
        );
      },
    );
  }

  #addOffsets(identity: Identity, groupId: string): Promise<boolean> {
    return this.#insist(
      this.coordinator,
      AddOffsetsToTxnRequest,
      AddOffsetsToTxnResponse,
      this.body.versions.addOffsetsToTxn,
      { ...inRequest(identity), groupId },
      ({ errorCode }) => errorCode,
    );
  }

  #commitOffsets(identity: Identity, { group, read }: GroupOffsets, second: boolean): Promise<boolean> {
    const { txnOffsetCommit: newest } = this.body.versions;
    return this.#insist(
      group,
      TxnOffsetCommitRequest,
      TxnOffsetCommitResponse,
      second ? newest : Math.min(newest, CLASSIC_MAX_VERSION),
      { ...inRequest(identity), groupId: group.key, memberId: "", topics: offsetsByTopic(read) },
      ({ topics }) =>
        topics.flatMap(({ partitions }) => partitions.map((one) => one.errorCode)).find((code) => code !== 0) ?? 0,
    );
  }

  /**
   * Sends a request, and retries after retriable errors until the transaction timeout.
   * @returns whether it succeeded
   */
  async #insist<Q, QIn, R, RIn>(
    coordinator: CoordinatorClient,
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    version: number,
    value: QIn,
    codeOf: (body: R) => number,
  ): Promise<boolean> {
    const { context, world, draws } = this.body;
    const { timeoutMs, requestTimeoutMs } = this.options;
    const untilMs = context.nowMs() + timeoutMs;
    while (context.nowMs() < untilMs) {
      const reply = await coordinator.ask(request, response, version, value, requestTimeoutMs);
      const code = reply.ok ? codeOf(reply.body) : null;
      context.tally(code === null ? "info" : code === 0 ? "ok" : "fail");
      if (code === 0) return true;
      if (code !== null) {
        const error = await coordinator.handleError(code);
        if (isRejection("end", error) || FENCED.has(error)) return false;
      }
      await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS));
    }
    return false;
  }

  // ---- commit and abort

  async #end(transaction: Transaction, commit: boolean, offsets: GroupOffsets | null): Promise<void> {
    const { context, versions, world, draws } = this.body;
    const version = this.#second === true ? versions.endTxn : Math.min(versions.endTxn, CLASSIC_MAX_VERSION);
    context.askEnd(transaction, commit ? "commit" : "abort");
    this.#commits =
      !commit || offsets === null
        ? []
        : [...offsets.read].map(([partition, offset]) =>
            context.invokeCommit({ member: offsets.group.member, generation: -1, partition, offset }),
          );
    const untilMs = context.nowMs() + this.options.timeoutMs;
    let unknowns = 0;
    while (context.nowMs() < untilMs) {
      transaction.attempts++;
      const invokedMs = context.nowMs();
      const reply = await this.coordinator.ask(
        EndTxnRequest,
        EndTxnResponse,
        version,
        { ...inRequest(transaction.identity), committed: commit },
        this.options.requestTimeoutMs,
      );
      context.tally(!reply.ok ? "info" : reply.body.errorCode === 0 ? "ok" : "fail");
      if (reply.ok) {
        const { errorCode, producerId, producerEpoch } = reply.body;
        if (errorCode === 0) {
          this.#settle(transaction, "ok", "");
          if (version >= SECOND_SINCE && !this.#stale) this.#goOnAs(producerId, producerEpoch, invokedMs);
          return;
        }
        const error = await this.coordinator.handleError(errorCode);
        if (isRejection("end", error)) {
          this.#stale = true;
          return this.#settle(transaction, unknowns === 0 ? "fail" : "info", error);
        }
        if (!UNDONE.has(error)) unknowns++;
      } else if (reply.sent) unknowns++;
      await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS));
    }
    this.#stale = true;
    this.#settle(transaction, unknowns === 0 ? "fail" : "info", "it took too long");
  }

  #settle(transaction: Transaction, outcome: Completion, why: string): void {
    const { context } = this.body;
    this.#transaction = null;
    context.endTransaction(transaction, outcome, why);
    for (const commit of this.#commits) context.endCommit(commit, outcome, why);
    this.#commits = [];
  }
}

function inRequest({ transactionalId, producerId, epoch }: Identity) {
  return { transactionalId, producerId, producerEpoch: epoch };
}

/** Errors that mean that another producer has taken over the transactional id. */
const FENCED: ReadonlySet<ErrorName> = new Set<ErrorName>(["PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"]);
/** Errors that guarantee that the request had no effect. */
const UNDONE: ReadonlySet<ErrorName> = new Set<ErrorName>(["CONCURRENT_TRANSACTIONS", "COORDINATOR_LOAD_IN_PROGRESS"]);
