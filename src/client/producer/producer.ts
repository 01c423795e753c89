/**
 * The one producer: idempotent, with acks=all, for one topic. The command line, the console and `kontiki/queue` write through it.
 *
 *     send() ─▶ lane of its partition (lane.ts) ─▶ one request a leader ─▶ acknowledged, or refused ─▶ settle()
 *                         ▲                                │
 *                         └─── pause, look up leaders ◀────┘ any other failure, until `giveUpMs` is over
 *
 * Records that are sent in one turn of the event loop, or while a request is under way, share a batch. Leaders do not wait for each other.
 * The caller limits how many records wait.
 */
import { Coalesced } from "../../platform/base/coalesced.js";
import { groupBy } from "../../platform/base/group-by.js";
import { NO_UUID, type Uuid } from "../../platform/base/ids.js";
import { toError } from "../../platform/base/realm.js";
import type { CodecName } from "../../protocol/records/batch.js";
import type { NewRecord } from "../../protocol/records/builder.js";
import { type ErrorName, errorName } from "../../protocol/wire/errors.js";
import { partitionOfKey } from "../../protocol/wire/hashes.js";
import { ProduceRequest, ProduceResponse } from "../../protocol/wire/messages/00-produce.js";
import type { Infer } from "../../protocol/wire/schema.js";
import { initProducerId, type ProducerId } from "../admin/producers.js";
import type { ClusterClient } from "../cluster/cluster-client.js";
import { refusalIn, Retriable, UserError } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { errorOf, grantAdvice, refusalOf, rightTo } from "../cluster/refusals.js";
import { SHORT } from "../cluster/retry.js";
import { PAUSE_MS } from "../cluster/topic-leaders.js";
import { Lane } from "./lane.js";
import { USUAL_BATCH_BYTES } from "./limits.js";

const ALL_IN_SYNC = -1;
const ACKS_MS = 8_000;
/** The leader does not know this producer's earlier records. */
const GAPS: ReadonlySet<ErrorName> = new Set<ErrorName>(["OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID"]);

/** A topic in a cluster, such as TopicLeaders. Requests to its brokers must have a deadline of more than 8 s. */
export interface Route {
  readonly cluster: ClusterClient;
  readonly topic: string;
  /** Looks up the leaders once. @throws Retriable; any other error fails the records that wait */
  refresh(): Promise<void>;
}

export interface Written {
  readonly partition: number;
  /** -1 where an old broker does not repeat it for a batch that was sent again. */
  readonly offset: number;
  /** As it is stored: the broker's in a topic with LogAppendTime. */
  readonly timestamp: number;
}

export type Outcome =
  | ({ readonly kind: "written" } & Written)
  /** The topic does not accept this record. Others go on. */
  | { readonly kind: "refused"; readonly reason: string }
  /** All records that waited for the partition fail with the same error. Those in doubt may be in the log. */
  | { readonly kind: "failed"; readonly error: Error; readonly isInDoubt: boolean };

export interface Entry {
  readonly record: NewRecord;
  /** Is called once, and must not throw. */
  readonly settle: (outcome: Outcome) => void;
}

export interface ProducerOptions {
  /** How long a partition may fail before its records are given up. */
  readonly giveUpMs: number;
  /** `initCodecs` must have run for zstd. */
  readonly codec?: CodecName | undefined;
  /** The topic's limit, where it is known. */
  readonly maxBytes?: number;
  /** Picks the partition of the first records without a key. Left out: 0. */
  readonly firstTurn?: number;
  /** Is called for each failure that is retried, with how long the partition has been failing. */
  readonly onRetry?: (error: UserError, lastedMs: number) => void;
  /**
   * Is called when a leader has forgotten the producer, and the producer goes on. That happens after a long silence, and when
   * acknowledged records were lost. Left out: the records fail.
   */
  readonly onGap?: (error: UserError) => void;
}

interface Partition {
  readonly lane: Lane<Entry>;
  /** Of the topics of this name that it has sent to. A broker that is behind may report an earlier one again. */
  readonly topicIds: Set<Uuid>;
  /** True from the start of a request to the end of the pause after its failure. */
  isBusy: boolean;
  failingSinceMs: number | null;
}

type Result = Infer<typeof ProduceResponse>["responses"][number]["partitionResponses"][number];

export class Producer {
  readonly #partitions = new Map<number, Partition>();
  readonly #busyLeaders = new Set<number>();
  readonly #refreshing = new Coalesced(() => this.route.refresh());
  #partitionCount: number;
  #turn: number;
  /** The partition for records without a key, until the next requests leave. */
  #keyless: number | null = null;
  #isDispatchDue = false;
  #closedBy: Error | null = null;

  /** @param route was refreshed; its cluster stays the caller's to close */
  constructor(
    readonly route: Route,
    private readonly id: ProducerId,
    private readonly options: ProducerOptions,
  ) {
    this.#partitionCount = route.cluster.partitionCount(route.topic);
    this.#turn = options.firstTurn ?? 0;
  }

  /** The records of one partition are written in the order of these calls. @param partition must exist. Left out: by the key */
  send(entry: Entry, partition = this.#partitionOf(entry.record)): void {
    if (this.#closedBy !== null) return entry.settle({ kind: "failed", error: this.#closedBy, isInDoubt: false });
    let state = this.#partitions.get(partition);
    if (state === undefined) {
      const lane = new Lane<Entry>(partition, this.id, this.options.codec);
      state = { lane, topicIds: new Set(), isBusy: false, failingSinceMs: null };
      this.#partitions.set(partition, state);
    }
    state.lane.add(entry);
    this.#dispatchSoon();
  }

  /** Fails all records that have no outcome yet, before it returns. */
  close(error: Error): void {
    this.#closedBy ??= error;
    for (const state of this.#partitions.values()) this.#abandon(state, error);
  }

  /** Keys go to the same partitions as with Java's client. Records without a key that are sent together stay together. */
  #partitionOf({ key }: NewRecord): number {
    if (key === null && this.#keyless !== null) return this.#keyless;
    const partitions = this.route.cluster.metadata.topic(this.route.topic)?.partitions ?? [];
    this.#partitionCount = partitions.length || this.#partitionCount; // a broker that is behind does not know the topic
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
    const ready = [...this.#partitions.values()].filter(({ lane, isBusy }) => !isBusy && !lane.isEmpty);
    const { cluster, topic } = this.route;
    for (const [leader, states] of groupBy(ready, ({ lane: { partition } }) =>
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
   * @param attempt its start moves to the last progress of the upload, whose duration does not count towards `giveUpMs`
   * @returns for each partition why it has failed, or null
   */
  async #ask(
    leader: number,
    states: readonly Partition[],
    attempt: { sinceMs: number },
  ): Promise<readonly (Error | null)[]> {
    const { cluster, topic } = this.route;
    const client = await cluster.connection(leader);
    const topicId = cluster.topicId(topic);
    for (const { lane, topicIds } of states) {
      if (topicId === NO_UUID || topicIds.has(topicId)) continue;
      if (topicIds.size > 0) lane.rewind();
      topicIds.add(topicId);
    }
    for (const { lane } of states) if (lane.isExhausted) lane.renew(await producerIdOf(client, topic));
    if (this.#closedBy !== null) return [];
    const maxBytes = Math.min(this.options.maxBytes ?? Infinity, USUAL_BATCH_BYTES);
    const partitionData = states.map(({ lane }) => ({ index: lane.partition, records: lane.next(maxBytes) }));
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
    const faults = states.map(({ lane }) => this.#onResult(lane, results.get(lane.partition)));
    // The broker reads no request during a quota's delay, so one that was sent now might time out.
    if (throttleTimeMs > 0 && states.some(({ lane }) => !lane.isEmpty)) await cluster.clock.sleep(throttleTimeMs);
    return faults;
  }

  #onResult(lane: Lane<Entry>, result: Result | undefined): Error | null {
    const { topic, cluster } = this.route;
    const { partition } = lane;
    if (result === undefined) return new Retriable(`the response lacks partition ${partition} of ${topic}`);
    const error = errorName(result.errorCode);
    if (error === "NONE" || error === "DUPLICATE_SEQUENCE_NUMBER") {
      const [base, appendMs] = [Number(result.baseOffset), Number(result.logAppendTimeMs)];
      for (const [i, { record, settle }] of lane.acknowledged().entries()) {
        const timestamp = appendMs > 0 ? appendMs : record.timestamp;
        settle({ kind: "written", partition, offset: base < 0 ? -1 : base + i, timestamp });
      }
      return null;
    }
    const fault = errorOf(`partition ${partition} of ${topic}`, result, rightTo(cluster, "Produce", topic));
    if (fault instanceof Retriable || error === "UNKNOWN_SERVER_ERROR") return fault; // the batch may be in the log
    const wrong = result.recordErrors.map((one) => ({ index: one.batchIndex, message: one.batchIndexErrorMessage }));
    const refused = lane.refused({ error, message: result.errorMessage, wrong });
    for (const { entry, reason } of refused ?? []) entry.settle({ kind: "refused", reason });
    if (refused !== null) return null;
    if (!GAPS.has(error) || this.options.onGap === undefined || !lane.restart()) return fault;
    this.options.onGap(fault);
    return new Retriable(fault.message, fault.fault);
  }

  /** Gives up, or pauses and looks up the leaders. It never rejects. */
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
    const { inDoubt, unsent } = state.lane.abandon();
    state.failingSinceMs = null;
    for (const { settle } of inDoubt) settle({ kind: "failed", error, isInDoubt: true });
    for (const { settle } of unsent) settle({ kind: "failed", error, isInDoubt: false });
  }

  #nowMs(): number {
    return this.route.cluster.clock.nowMs();
  }
}

export class NotAcknowledged extends UserError {}

/** A producer id from any broker, with a few seconds of patience for a cluster that has just started. @throws UserError */
export function newProducerId({ cluster, topic }: Route): Promise<ProducerId> {
  return cluster.anyBroker((client) => producerIdOf(client, topic), SHORT.forMs);
}

function producerIdOf(client: KafkaClient, topic: string): Promise<ProducerId> {
  const what =
    'cannot get a producer id from the metadata quorum, which requires a majority of its voters ("kontiki status" shows them)';
  return initProducerId(client, what).catch((error: unknown) => {
    const refusal = refusalIn(error);
    if (refusal?.error !== "CLUSTER_AUTHORIZATION_FAILED") throw error;
    const right = rightTo(client, "Produce", topic);
    const { message } = refusalOf("this user is not authorized to write to any topic", refusal);
    throw new UserError(message + grantAdvice(right), { ...refusal, right });
  });
}
