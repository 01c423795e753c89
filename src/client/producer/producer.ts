/**
 * An idempotent producer for one topic, with acks=all. The command line, the console and `kontiki/queue` all use it.
 *
 *     send() ─▶ partition's queue ─▶ one request per leader ─▶ acknowledged or rejected ─▶ settle()
 *                      ▲                              │
 *                      └─ back off, refresh leaders ◀─┘ retriable failure, until `giveUpMs` has passed
 *
 * Records that are sent in one event loop iteration, or while a request is in flight, share a batch. Requests to
 * different leaders are independent. The caller must limit the number of queued records.
 */
import { CoalescedTask } from "../../platform/base/coalesced-task.js";
import { groupBy } from "../../platform/base/group-by.js";
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import { toError } from "../../platform/base/cross-realm-type-checks.js";
import type { CodecName } from "../../protocol/records/batch.js";
import type { NewRecord } from "../../protocol/records/build-batch.js";
import { type ErrorName, errorName } from "../../protocol/wire/errors.js";
import { partitionOfKey } from "../../protocol/wire/partitioning-hashes.js";
import { ProduceRequest, ProduceResponse } from "../../protocol/wire/messages/00-produce.js";
import type { Infer } from "../../protocol/wire/message.js";
import { initProducerId, type ProducerId } from "../admin/producers.js";
import type { ClusterClient } from "../cluster/cluster-client.js";
import { rejectionIn, Retriable, UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { errorOf, grantAdvice, rejectionOf, permissionFor } from "../cluster/error-responses.js";
import { SHORT } from "../cluster/retry.js";
import { PAUSE_MS } from "../cluster/topic-leaders.js";
import { PartitionQueue } from "./partition-queue.js";
import { USUAL_BATCH_BYTES } from "./topic-limit-checks.js";

const ALL_IN_SYNC = -1;
const ACKS_MS = 8_000;
/** Errors that mean that the leader has no state for this producer's earlier records. */
const GAPS: ReadonlySet<ErrorName> = new Set<ErrorName>(["OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID"]);

/** A topic and its cluster, such as TopicLeaders. The cluster's request timeout must exceed 8 s (ACKS_MS). */
export interface Route {
  readonly cluster: ClusterClient;
  readonly topic: string;
  /** Looks up the leaders once. @throws Retriable; any other error fails the queued records */
  refresh(): Promise<void>;
}

export interface Written {
  readonly partition: number;
  /** -1 if an old broker does not return the offset of a duplicate batch. */
  readonly offset: number;
  /** The stored timestamp, which is the broker's time if the topic uses LogAppendTime. */
  readonly timestamp: number;
}

export type Outcome =
  | ({ readonly kind: "written" } & Written)
  /** The topic rejected this record. Other records are not affected. */
  | { readonly kind: "refused"; readonly reason: string }
  /** All queued records of the partition failed with this error. With `isInDoubt`, the record may have been written. */
  | { readonly kind: "failed"; readonly error: Error; readonly isInDoubt: boolean };

export interface Entry {
  readonly record: NewRecord;
  /** Called once with the record's outcome. Must not throw. */
  readonly settle: (outcome: Outcome) => void;
}

export interface ProducerOptions {
  /** How long to retry a failing partition before its records fail. */
  readonly giveUpMs: number;
  /** `initCodecs` must have run for zstd. */
  readonly codec?: CodecName | undefined;
  /** The topic's maximum batch size, if known. */
  readonly maxBytes?: number;
  /** The initial round-robin position for records without a key. Defaults to 0. */
  readonly firstTurn?: number;
  /** The first sequence number in each partition, to continue another process's producer id. Defaults to 0. */
  readonly firstSequence?: number;
  /** Called for each retriable failure, with the time for which the partition has been failing. */
  readonly onRetry?: (error: UserError, lastedMs: number) => void;
  /**
   * Called when a leader has lost the producer's state, which happens after a long idle period or a loss of
   * acknowledged records. The producer then continues. Without this callback, the records fail instead.
   */
  readonly onGap?: (error: UserError) => void;
}

interface Partition {
  readonly partitionQueue: PartitionQueue<Entry>;
  /** All ids that the topic has had while producing. A broker with stale metadata may report an earlier id again. */
  readonly topicIds: Set<Uuid>;
  /** True from the start of a request to the end of the pause after its failure. */
  isBusy: boolean;
  failingSinceMs: number | null;
}

type Result = Infer<typeof ProduceResponse>["responses"][number]["partitionResponses"][number];

export class Producer {
  readonly #partitions = new Map<number, Partition>();
  readonly #busyLeaders = new Set<number>();
  readonly #refreshing = new CoalescedTask(() => this.route.refresh());
  #partitionCount: number;
  #turn: number;
  /** The sticky partition for records without a key, until the next requests are sent. */
  #keyless: number | null = null;
  #isDispatchDue = false;
  #closedBy: Error | null = null;

  /** @param route must already have been refreshed. The caller remains responsible for closing its cluster. */
  constructor(
    readonly route: Route,
    private readonly id: ProducerId,
    private readonly options: ProducerOptions,
  ) {
    this.#partitionCount = route.cluster.partitionCount(route.topic);
    this.#turn = options.firstTurn ?? 0;
  }

  /**
   * Queues a record. The records of one partition are written in call order.
   * @param partition must exist. By default, it is chosen by the key.
   */
  send(entry: Entry, partition = this.#partitionOf(entry.record)): void {
    if (this.#closedBy !== null) return entry.settle({ kind: "failed", error: this.#closedBy, isInDoubt: false });
    let state = this.#partitions.get(partition);
    if (state === undefined) {
      const partitionQueue = new PartitionQueue<Entry>(
        partition,
        this.id,
        this.options.codec,
        this.options.firstSequence,
      );
      state = { partitionQueue, topicIds: new Set(), isBusy: false, failingSinceMs: null };
      this.#partitions.set(partition, state);
    }
    state.partitionQueue.add(entry);
    this.#dispatchSoon();
  }

  /** Synchronously fails all pending records. */
  close(error: Error): void {
    this.#closedBy ??= error;
    for (const state of this.#partitions.values()) this.#abandon(state, error);
  }

  /** Partitions keys like the Java client. Records without a key that are sent together go to the same partition. */
  #partitionOf({ key }: NewRecord): number {
    if (key === null && this.#keyless !== null) return this.#keyless;
    const partitions = this.route.cluster.metadata.topic(this.route.topic)?.partitions ?? [];
    this.#partitionCount = partitions.length || this.#partitionCount; // Stale metadata may lack the topic.
    if (key !== null) return partitionOfKey(key, this.#partitionCount);
    const led = partitions.filter(({ id }) => id >= 0);
    return (this.#keyless = led[this.#turn++ % led.length]?.index ?? 0);
  }

  #dispatchSoon(): void {
    if (this.#isDispatchDue) return;
    this.#isDispatchDue = true;
    void Promise.resolve().then(() => this.#dispatch());
  }

  #dispatch(): void {
    this.#isDispatchDue = false;
    this.#keyless = null;
    const ready = [...this.#partitions.values()].filter(
      ({ partitionQueue, isBusy }) => !isBusy && !partitionQueue.isEmpty,
    );
    const { cluster, topic } = this.route;
    for (const [leader, states] of groupBy(ready, ({ partitionQueue: { partition } }) =>
      cluster.leaderOf({ topic, partition }),
    )) {
      if (leader < 0)
        for (const state of states)
          void this.#recover(state, new Retriable("a partition has no leader"), this.#nowMs());
      else if (!this.#busyLeaders.has(leader)) void this.#attempt(leader, states);
    }
  }

  /** Sends one batch for each partition. It never rejects. */
  async #attempt(leader: number, states: readonly Partition[]): Promise<void> {
    const attempt = { sinceMs: this.#nowMs() };
    this.#busyLeaders.add(leader);
    for (const state of states) state.isBusy = true;
    const faults = await this.#ask(leader, states, attempt).catch((error: unknown) => states.map(() => toError(error)));
    this.#busyLeaders.delete(leader);
    for (const [i, state] of states.entries()) {
      const fault = faults[i] ?? null;
      if (fault === null) [state.isBusy, state.failingSinceMs] = [false, null];
      else void this.#recover(state, fault, attempt.sinceMs);
    }
    this.#dispatchSoon();
  }

  /**
   * @param attempt `sinceMs` is advanced to the upload's last progress, so upload time does not count toward `giveUpMs`
   * @returns an error or null for each partition
   */
  async #ask(
    leader: number,
    states: readonly Partition[],
    attempt: { sinceMs: number },
  ): Promise<readonly (Error | null)[]> {
    const { cluster, topic } = this.route;
    const client = await cluster.connection(leader);
    const topicId = cluster.topicId(topic);
    for (const { partitionQueue, topicIds } of states) {
      if (topicId === NO_UUID || topicIds.has(topicId)) continue;
      if (topicIds.size > 0) partitionQueue.rewind();
      topicIds.add(topicId);
    }
    for (const { partitionQueue } of states)
      if (partitionQueue.isExhausted) partitionQueue.renew(await producerIdOf(client, topic));
    if (this.#closedBy !== null) return [];
    const maxBytes = Math.min(this.options.maxBytes ?? Infinity, USUAL_BATCH_BYTES);
    const partitionData = states.map(({ partitionQueue }) => ({
      index: partitionQueue.partition,
      records: partitionQueue.next(maxBytes),
    }));
    const { responses, throttleTimeMs } = await client
      .ask(ProduceRequest, ProduceResponse, {
        acks: ALL_IN_SYNC,
        timeoutMs: ACKS_MS,
        topicData: [{ name: topic, topicId, partitionData }],
      })
      .finally(() => {
        attempt.sinceMs = Math.max(attempt.sinceMs, client.broker.connection.transferMs);
      });
    const results = new Map((responses[0]?.partitionResponses ?? []).map((result) => [result.index, result]));
    const faults = states.map(({ partitionQueue }) =>
      this.#onResult(partitionQueue, results.get(partitionQueue.partition)),
    );
    // The broker reads no requests while it throttles the client, so a request sent now could time out.
    if (throttleTimeMs > 0 && states.some(({ partitionQueue }) => !partitionQueue.isEmpty))
      await cluster.clock.sleep(throttleTimeMs);
    return faults;
  }

  #onResult(partitionQueue: PartitionQueue<Entry>, result: Result | undefined): Error | null {
    const { topic, cluster } = this.route;
    const { partition } = partitionQueue;
    if (result === undefined) return new Retriable(`the response lacks partition ${partition} of ${topic}`);
    const error = errorName(result.errorCode);
    if (error === "NONE" || error === "DUPLICATE_SEQUENCE_NUMBER") {
      const [base, appendMs] = [Number(result.baseOffset), Number(result.logAppendTimeMs)];
      for (const [i, { record, settle }] of partitionQueue.acknowledged().entries()) {
        const timestamp = appendMs > 0 ? appendMs : record.timestamp;
        settle({ kind: "written", partition, offset: base < 0 ? -1 : base + i, timestamp });
      }
      return null;
    }
    const fault = errorOf(`partition ${partition} of ${topic}`, result, permissionFor(cluster, "Produce", topic));
    if (fault instanceof Retriable || error === "UNKNOWN_SERVER_ERROR") return fault; // the batch may be in the log
    const wrong = result.recordErrors.map((one) => ({ index: one.batchIndex, message: one.batchIndexErrorMessage }));
    const rejected = partitionQueue.rejected({ error, message: result.errorMessage, wrong });
    for (const { entry, reason } of rejected ?? []) entry.settle({ kind: "refused", reason });
    if (rejected !== null) return null;
    if (!GAPS.has(error) || this.options.onGap === undefined || !partitionQueue.restart()) return fault;
    this.options.onGap(fault);
    return new Retriable(fault.message, fault.fault);
  }

  /** Backs off and refreshes the leaders, or fails the partition's records if it cannot retry. Never rejects. */
  async #recover(state: Partition, fault: Error, beganMs: number): Promise<void> {
    state.isBusy = true;
    state.failingSinceMs ??= beganMs;
    const { giveUpMs, onRetry } = this.options;
    const lastedMs = this.#nowMs() - state.failingSinceMs;
    try {
      if (!(fault instanceof Retriable) || this.#closedBy !== null) throw fault;
      onRetry?.(fault, lastedMs);
      if (lastedMs >= giveUpMs)
        throw new NotAcknowledged(`not acknowledged within ${giveUpMs / 1000} s: ${fault.message}`, fault.fault);
      await this.route.cluster.clock.sleep(PAUSE_MS);
      if (this.#closedBy === null)
        await this.#refreshing.run().catch((error: unknown) => {
          if (!(error instanceof Retriable)) throw error;
        });
    } catch (error) {
      this.#abandon(state, toError(error));
    }
    state.isBusy = false;
    this.#dispatchSoon();
  }

  #abandon(state: Partition, error: Error): void {
    const { inDoubt, unsent } = state.partitionQueue.abandon();
    state.failingSinceMs = null;
    for (const { settle } of inDoubt) settle({ kind: "failed", error, isInDoubt: true });
    for (const { settle } of unsent) settle({ kind: "failed", error, isInDoubt: false });
  }

  #nowMs(): number {
    return this.route.cluster.clock.nowMs();
  }
}

export class NotAcknowledged extends UserError {}

/**
 * Allocates a producer id on any broker, retrying for a few seconds in case the cluster has just started.
 * @throws UserError
 */
export function newProducerId({ cluster, topic }: Route): Promise<ProducerId> {
  return cluster.anyBroker((client) => producerIdOf(client, topic), SHORT.forMs);
}

function producerIdOf(client: KafkaClient, topic: string): Promise<ProducerId> {
  const what =
    'cannot get a producer id from the metadata quorum, which requires a majority of its voters ("kontiki status" shows them)';
  return initProducerId(client, what).catch((error: unknown) => {
    const rejection = rejectionIn(error);
    if (rejection?.error !== "CLUSTER_AUTHORIZATION_FAILED") throw error;
    const right = permissionFor(client, "Produce", topic);
    const { message } = rejectionOf("this user is not authorized to write to any topic", rejection);
    throw new UserError(message + grantAdvice(right), { ...rejection, right });
  });
}
