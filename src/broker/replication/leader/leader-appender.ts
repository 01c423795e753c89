/**
 * The leader's handling of produced batches: validates and appends them, then waits until they are replicated as `acks`
 * requires (docs/concepts/guarantees.md).
 */
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import type { Eventually, SyncPromise } from "../../../platform/base/sync-promise.js";
import { isPromise } from "../../../platform/base/cross-realm-type-checks.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import {
  needsCodec,
  validateProduce,
  type ProduceRules,
  type Validated,
} from "../../../protocol/records/validate-produced-batch.js";
import { requestValidator } from "../../../protocol/records/validation-worker-job.js";
import { ValidationPool } from "../../../protocol/records/validation-pool.js";
import type { World } from "../../../platform/world/world.js";
import { fullBroker, diskFullMessage } from "../disks/low-space-write-rules.js";
import type { FoundLeader } from "../found-leader.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import type { Replica, Role } from "../replica.js";
import type { TopicRules } from "../topic-rules.js";
import type { ProduceItem, ProduceOptions, ProduceOutcome } from "../request-types.js";
import { schemasUnchecked } from "../schema-verifier.js";
import { isFailure } from "../topic-client-traffic-counters.js";
import { ANY_MOVE, type Awaited, type Purgatory } from "../purgatory.js";
import type { ReplicaChangeNotifier } from "../replica-change-notifier.js";
import { exemptRetry } from "./exempt-retry.js";
import type { LeadershipDrain } from "./leadership-drain.js";
import { LeadershipEvidence } from "./leadership-evidence.js";
import { IsolationDetector } from "./isolation-detector.js";
import { CONFIRM_MS } from "./leader-reader.js";
import { acknowledgement, failed, type Pending, rejected } from "./produce-outcome.js";
import { ProducerAdmission } from "./producer-admission.js";
import { idempotentHeader, RejectedSequences } from "./rejected-sequences.js";
import { skipTo } from "./skip-lost-offsets.js";
import { NEEDS_NO_GUARD, type Admission, type TransactionGate } from "./transaction-gate.js";

export { acknowledgement, failed };

/** The minimum request timeout. Kafka accepts zero and negative timeouts, but even a local write takes time. */
const WRITE_MIN_MS = 100;
/** If a disk does not catch up within this time, each connection may send one more request. */
const BACKPRESSURE_TIMEOUT_MS = 60_000;
const MOVING_MESSAGE = "leadership is moving to another broker, retry";
const ISOLATED_MESSAGE =
  "this broker has lost contact with the controller and all followers, and may no longer be the leader";

export interface Appended {
  /**
   * Resolves when every batch has been appended or rejected and the write queues have capacity again. Only then may the
   * connection's next request start. Null if no wait is required.
   */
  readonly admitted: PromiseLike<void> | null;
  /** One outcome per item, in order. */
  readonly done: Eventually<readonly ProduceOutcome[]>;
  /** Whether the logs have finished with the request's buffers, so that the caller can reuse them. */
  written(): boolean;
}

/** A batch of a request, and the replica that it goes to. */
interface Batch {
  readonly item: ProduceItem;
  readonly leader: FoundLeader;
  /** The replica's role when the request arrived. Null if this broker was not the leader. */
  readonly role: Role | null;
}

type Admissions = readonly Admission[];
/** The admissions of a request without a transactional id, which needs no verification. */
const NOT_TRANSACTIONAL: Admissions = [];
/** An element is null if its batch is validated as it is appended. */
type Validations = readonly (Validated | null)[];
const NOT_VALIDATED: Validations = [];
const LEADER_CHANGED: Admission = {
  ok: false,
  error: "NOT_LEADER_OR_FOLLOWER",
  message: "the leader changed while the transaction was verified",
};

export class LeaderAppender {
  readonly #rejectedSequences: RejectedSequences;
  readonly #producers: ProducerAdmission;
  /** Confirms this broker's lease with the controller. Concurrent callers share a request. */
  readonly #confirmed: CoalescedTask<boolean>;
  /** Detects that this leader has lost contact with both the controller and its followers. */
  readonly #isolation: IsolationDetector;
  readonly #evidence: LeadershipEvidence;
  readonly #pool: ValidationPool;

  constructor(
    readonly world: World,
    readonly replicas: Pick<LocalReplicas, "findLeader" | "all" | "count">,
    readonly waiting: Purgatory,
    readonly gate: TransactionGate,
    readonly signal: ReplicaChangeNotifier,
    readonly parts: Pick<ReplicaManagerParts, "directories" | "coordination" | "schemas">,
    readonly drain: Pick<LeadershipDrain, "holds" | "released">,
  ) {
    this.#rejectedSequences = new RejectedSequences(world.clock);
    this.#producers = new ProducerAdmission(world, replicas, parts.coordination);
    this.#confirmed = new CoalescedTask(() => parts.coordination.confirmLease(CONFIRM_MS));
    this.#isolation = new IsolationDetector(world, parts.coordination, waiting);
    this.#evidence = new LeadershipEvidence(world, parts.coordination, waiting);
    this.#pool = new ValidationPool(world);
  }

  close(): void {
    this.#isolation.close();
    this.#evidence.close();
    this.#pool.close();
  }

  append(items: readonly ProduceItem[], options: ProduceOptions): Appended {
    const batches = items.map((item): Batch => {
      const leader = this.replicas.findLeader(item.ref);
      return { item, leader, role: leader.ok ? leader.replica.role : null };
    });
    const admissions = options.transactionalId === null ? NOT_TRANSACTIONAL : this.#admitAll(batches, options);
    const validations = batches.some(isHeavyBatch) ? this.#validateAll(batches, options) : NOT_VALIDATED;
    const appendAll = (checked: Validations, admitted: Admissions) =>
      batches.map((batch, i) => this.#append(batch, options, checked[i] ?? null, admitted[i]));
    const mayBeHeld = options.acks === 1;
    const isHeld = ({ leader }: Batch) => leader.ok && this.drain.holds(leader.replica);
    if (!isPromise(validations) && !isPromise(admissions) && !(mayBeHeld && batches.some(isHeld))) {
      const pending = appendAll(validations, admissions);
      return {
        admitted: this.#waitForQueueCapacity(pending),
        done: this.#outcomes(pending, options),
        written: () => pending.every(isWritten),
      };
    }
    let appended: readonly Pending[] | null = null;
    const appending = Promise.all([validations, admissions]).then(async (results) => {
      if (mayBeHeld && batches.some(isHeld))
        await this.drain.released(
          batches.flatMap(({ leader }) => (leader.ok ? leader.replica : [])),
          options.timeoutMs,
        );
      return (appended = appendAll(...results));
    });
    return {
      admitted: appending.then((pending) => this.#waitForQueueCapacity(pending) ?? undefined),
      done: appending.then((pending) => this.#outcomes(pending, options)),
      written: () => appended?.every(isWritten) ?? false,
    };
  }

  /** Back-pressure for any `acks`: resolves when the logs' write queues have capacity. Null if they already do. */
  #waitForQueueCapacity(pending: readonly Pending[]): SyncPromise<void> | null {
    const isQueueFull = () =>
      pending.some((batch) => batch.wait !== null && batch.wait.replica.log.isWriteQueueFull && !isWritten(batch));
    if (!isQueueFull()) return null;
    return this.waiting.until<void>({
      tryComplete: () => (isQueueFull() ? null : undefined),
      onExpiration: () => undefined,
      awaited: pending.flatMap(({ wait }) => (wait === null ? [] : { replica: wait.replica, end: ANY_MOVE })),
      timeoutMs: BACKPRESSURE_TIMEOUT_MS,
    });
  }

  /**
   * Validates compressed batches, in time slices or worker threads, and looks up the schemas that their topics require.
   * This finishes before any batch of the request is appended. Other batches are validated as they are appended.
   */
  #validateAll(batches: readonly Batch[], options: ProduceOptions): Validations | Promise<Validations> {
    const validate = requestValidator(this.world, this.#pool);
    return allOf(
      batches.map((batch) => {
        const { item, leader } = batch;
        if (item.records === null || !leader.ok || !isHeavyBatch(batch)) return null;
        const validated = validate(item.records, this.#rules(leader.replica, options));
        return needsSchemas(leader.replica.rules) ? this.#verifySchemas(leader.replica, validated) : validated;
      }),
    );
  }

  async #verifySchemas({ topic }: Replica, validating: Validated | Promise<Validated>): Promise<Validated> {
    const validated = await validating;
    if (!validated.ok || validated.schemas === undefined) return validated;
    if (this.parts.schemas === undefined) return schemasUnchecked("this broker has no schema registry");
    return (await this.parts.schemas.verify(topic, validated.schemas)) ?? validated;
  }

  /**
   * Verifies that each batch belongs to an open transaction. Returns a promise only if that requires a request to the
   * coordinator, as it does for a transaction's first batch in a partition.
   */
  #admitAll(batches: readonly Batch[], options: ProduceOptions): Admissions | Promise<Admissions> {
    const admissions = batches.map(({ item, leader }): Admission | Promise<Admission> => {
      const { records } = item;
      if (!leader.ok || records === null) return NEEDS_NO_GUARD;
      // The rejection stands even if its cause ends before the append, because the batch has not been verified.
      const outcome = checkWritable(leader.replica, options)?.outcome;
      if (outcome !== undefined) return { ok: false, error: outcome.error, message: outcome.message ?? "" };
      // Check memory first: verification can add the partition to the transaction, and the transaction marker would
      // then create the producer state regardless of the limit.
      const message = this.#lacksMemory(leader.replica, idempotentHeader(records), options);
      if (message !== null) return { ok: false, error: "NOT_ENOUGH_REPLICAS", message };
      return this.gate.admit(leader.replica, records, options);
    });
    return allOf(admissions);
  }

  /**
   * Returns an error message if no memory is available for a new producer's state, otherwise null. The message is sent
   * with NOT_ENOUGH_REPLICAS, because all clients then retry the same batch on the same leader.
   */
  #lacksMemory(replica: Replica, header: BatchHeader | null, { sender }: ProduceOptions) {
    if (sender === undefined || header === null || header.producerId < 0n) return null;
    if (replica.log.producers.has(header.producerId)) return null;
    return this.#producers.check(replica, header, sender.memoryClient);
  }

  #rules(replica: Replica, options: ProduceOptions): ProduceRules {
    const { rules } = replica;
    return {
      maxMessageBytes: rules.log.maxMessageBytes,
      maxRecordBytes: rules.maxRecordBytes,
      compacted: rules.compacted,
      keyNeedsSchema: rules.keyNeedsSchema,
      valueNeedsSchema: rules.valueNeedsSchema,
      logAppendTime: rules.logAppendTime,
      timestampBeforeMaxMs: rules.timestampBeforeMaxMs,
      timestampAfterMaxMs: rules.timestampAfterMaxMs,
      nowMs: this.world.clock.wallMs(),
      compression: rules.compression,
      zstd: options.zstd,
      transactional: options.transactionalId !== null,
    };
  }

  #append(
    { item, leader, role }: Batch,
    options: ProduceOptions,
    checked: Validated | null,
    admitted: Admission = NEEDS_NO_GUARD,
  ): Pending {
    // Another broker may have become leader while the batch was validated. The response then names it.
    const current = leader.ok && leader.replica.role.name === "leader" ? leader : this.replicas.findLeader(item.ref);
    if (!current.ok) {
      this.#rejectedSequences.settle(item, current.topicId, current.error, options.connectedMs);
      return rejected(current.error, null, [], current.currentLeader);
    }
    const { traffic, topicId } = current.replica;
    // A transaction is not verified for a leadership that began after the request arrived.
    const admission = options.transactionalId === null || current.replica.role === role ? admitted : LEADER_CHANGED;
    let pending: Pending;
    try {
      pending = this.#appendTo(current.replica, item, options, { checked, admission });
    } catch (error) {
      if (!this.parts.directories.absorbs(current.replica.log, error)) throw error;
      pending = rejected("KAFKA_STORAGE_ERROR", "the disk that stores this partition has failed");
    }
    this.#rejectedSequences.settle(item, topicId, pending.outcome.error, options.connectedMs);
    traffic.produceRequests++;
    if (isFailure(pending.outcome.error)) traffic.failedProduceRequests++;
    return pending;
  }

  #appendTo(
    replica: Replica,
    item: ProduceItem,
    options: ProduceOptions,
    { checked, admission }: { readonly checked: Validated | null; readonly admission: Admission },
  ): Pending {
    const { role, traffic } = replica;
    if (role.name !== "leader") return rejected("NOT_LEADER_OR_FOLLOWER", null, [], null);
    if (this.#isolation.isCutOff(replica, "new")) return rejected("NOT_LEADER_OR_FOLLOWER", ISOLATED_MESSAGE);
    if (options.acks === 1 && this.drain.holds(replica)) return rejected("NOT_LEADER_OR_FOLLOWER", MOVING_MESSAGE);
    const rejection = checkWritable(replica, options);
    if (rejection !== null) return withDiskCause(rejection, replica, this.parts.coordination.image);
    if (!admission.ok) return rejected(admission.error, admission.message);
    if (item.records === null) return rejected("INVALID_RECORD", "the request has no records");

    // Schemas are unchecked if this broker became leader, or validation was enabled, while the request waited.
    const isUnchecked = needsSchemas(replica.rules) && (checked === null || (checked.ok && !checked.schemas));
    const decision = isUnchecked
      ? schemasUnchecked("the batch's schemas have not been looked up yet")
      : (checked ?? validateProduce(item.records, this.#rules(replica, options)));
    const validated = decision.ok ? decision : exemptRetry(decision, item.records, replica.log);
    if (!validated.ok) return rejected(validated.error, validated.message, validated.recordErrors);
    const { batch, header } = validated;
    const memoryError = this.#lacksMemory(replica, header, options);
    if (memoryError !== null) return rejected("NOT_ENOUGH_REPLICAS", memoryError);
    const countBefore = replica.log.producers.count;
    const nowMs = this.world.clock.wallMs();
    if (replica.log.end < replica.rules.firstProducedOffset) skipTo(replica, replica.rules.firstProducedOffset, nowMs);
    const result = replica.log.appendAsLeader(batch, {
      epoch: role.view.epoch as Replica["log"]["lastEpoch"],
      nowMs,
      origin: "client",
      header,
      guard: admission.guard,
      orderFacts: () => this.#rejectedSequences.orderFacts(item, replica.topicId, role, options),
      awaitsSync: replica.rules.durable && options.acks === -1,
    });
    if (!result.ok && result.isPrecaution === true)
      this.#rejectedSequences.expectRetry(item, replica.topicId, header.baseSequence, options.connectedMs);
    if (!result.ok && (result.error === "OUT_OF_ORDER_SEQUENCE_NUMBER" || result.error === "INVALID_TXN_STATE"))
      return { ...rejected(result.error, result.message), conflict: { replica, role } };
    if (!result.ok) return rejected(result.error, result.message);
    if (replica.log.producers.count > countBefore && options.sender)
      this.#producers.charge(replica, options.sender.memoryClient);
    this.#isolation.onAppend(replica);
    if (options.acks === 1) role.view.acknowledgedEnd = replica.log.end;
    traffic.messagesIn += result.last - result.base + 1;
    traffic.bytesIn += batch.length;
    traffic.history.countIn(nowMs, result.last - result.base + 1, batch.length);
    if (replica.rules.durable) replica.log.requestSync();
    const outcome: ProduceOutcome = {
      error: "NONE",
      message: null,
      recordErrors: [],
      baseOffset: result.base,
      appendTimeMs: replica.rules.logAppendTime ? result.appendTimeMs : -1,
      logStart: replica.log.visibleStart,
      currentLeader: null,
    };
    return { outcome, wait: { replica, epoch: role.view.epoch, end: result.last + 1 } };
  }

  /**
   * Returns the outcomes, but reports a conflict with a producer's state only after the controller has confirmed that
   * this broker is still the leader. A stale leader is missing the batches and transaction markers that its successor
   * accepted, and a false error would make producers reset their sequence or fail.
   */
  #outcomes(pending: readonly Pending[], options: ProduceOptions): Eventually<readonly ProduceOutcome[]> {
    const outcomes = this.#await(pending, options);
    if (!pending.some(isConflict)) return outcomes;
    return Promise.all([outcomes, this.#confirmed.run()]).then(([all, isConfirmed]) =>
      all.map((outcome, i) => {
        const conflict = pending[i]?.conflict;
        const isFinal = conflict === undefined || (isConfirmed && conflict.replica.role === conflict.role);
        return isFinal ? outcome : failed("NOT_LEADER_OR_FOLLOWER");
      }),
    );
  }

  /** The outcomes, once every batch is acknowledged as `acks` requires, or the request has timed out. */
  #await(pending: readonly Pending[], options: ProduceOptions): Eventually<readonly ProduceOutcome[]> {
    options.trace?.follow(
      pending.flatMap(({ wait }) => wait ?? []),
      options,
      this.signal,
    );
    const outcomes = pending.map((batch) => batch.outcome);
    // An element becomes null when its batch has a final outcome.
    const open = pending.map((batch) => batch.wait);
    const tryComplete = () => {
      let isComplete = true;
      for (let i = 0; i < open.length; i++) {
        const wait = open[i];
        if (wait == null) continue;
        let status = acknowledgement(wait, options.acks, this.#evidence);
        if (status === "waits" && options.acks !== 0 && this.#isolation.isCutOff(wait.replica, "appended"))
          status = "NOT_LEADER_OR_FOLLOWER";
        if (status === "waits") isComplete = false;
        else open[i] = null;
        if (status !== "waits" && status !== "NONE") outcomes[i] = failed(status);
      }
      return isComplete ? outcomes : null;
    };
    if (tryComplete() !== null) return outcomes;
    const onExpiration = () => outcomes.map((outcome, i) => (open[i] === null ? outcome : failed("REQUEST_TIMED_OUT")));
    const awaited: Awaited[] = [];
    for (const wait of open)
      if (wait !== null) awaited.push(options.acks === -1 ? wait : { replica: wait.replica, end: ANY_MOVE });
    return this.waiting.until({
      tryComplete,
      onExpiration,
      awaited,
      timeoutMs: Math.max(WRITE_MIN_MS, options.timeoutMs),
    });
  }
}

/** Like `Promise.all`, but synchronous if it can be, so that pipelined requests are appended in the same turn. */
function allOf<T>(values: readonly (T | Promise<T>)[]): readonly T[] | Promise<readonly T[]> {
  if (!values.some((value) => isPromise(value))) return values as readonly T[];
  return Promise.all(values.map((value) => Promise.resolve(value)));
}

const isConflict = ({ conflict }: Pending) => conflict !== undefined;

const needsSchemas = (rules: TopicRules) => rules.keyNeedsSchema || rules.valueNeedsSchema;

/** Whether validation may have to wait, because it requires a schema lookup, compression or decompression. */
function isHeavyBatch({ item: { records }, leader }: Batch): boolean {
  if (records === null || !leader.ok) return false;
  return needsSchemas(leader.replica.rules) || needsCodec(records, leader.replica.rules);
}

/** Returns a rejection if the partition cannot accept this request regardless of its records, otherwise null. */
function checkWritable(replica: Replica, options: ProduceOptions): Pending | null {
  const { role, topic } = replica;
  if (!options.internalTopics && isInternalTopic(topic))
    return rejected("INVALID_TOPIC_EXCEPTION", `${topic} is an internal topic: only coordinators write to it`);
  const full = fullBroker(replica);
  if (full !== null) return rejected("KAFKA_STORAGE_ERROR", diskFullMessage(full));
  if (role.name !== "leader" || role.view.isr.length >= role.view.minIsr) return null;
  // A follower that lacks a corrupt range cannot fetch past it. Batches after it would never be committed, and would
  // prevent the handover that ends the outage (decide-repair.ts).
  const isBlocked = replica.log.repair.ranges.some(({ next }) => next > replica.highWatermark);
  if (options.acks !== -1 && !isBlocked) return null;
  const message = `${role.view.isr.length} replicas are in sync, min.insync.replicas is ${role.view.minIsr}`;
  return rejected("NOT_ENOUGH_REPLICAS", isBlocked ? `${message}, and uncommitted records are corrupt` : message);
}

/** Adds the cause to a NOT_ENOUGH_REPLICAS message if a follower's disk is full or has failed. */
function withDiskCause(rejection: Pending, { topicId, partition }: Replica, image: MetadataImage): Pending {
  const { error, message } = rejection.outcome;
  const p = error === "NOT_ENOUGH_REPLICAS" ? image.topicById(topicId)?.partition(partition) : null;
  const id = p?.replicas.find((broker) => ["full", "offline"].includes(conditionOf(p, broker)));
  if (p === null || p === undefined || id === undefined) return rejection;
  return rejected(
    error,
    `${message}: ${conditionOf(p, id) === "full" ? diskFullMessage(id) : `a disk of broker ${id} has failed`}`,
  );
}

/** Whether the log no longer uses the request's bytes, because the batch was rejected, written or discarded. */
function isWritten({ wait }: Pending): boolean {
  return wait === null || wait.replica.log.writtenEnd >= wait.end || wait.replica.log.queuedBytes === 0;
}
