/**
 * Implements `queue.send()` with shared connections and one Producer per topic. Nothing is opened before the first
 * send.
 */
import { toError } from "../../platform/base/cross-realm-type-checks.js";
import { errorName } from "../../protocol/wire/errors.js";
import { isDenied, rejectionIn, Retriable, UserError } from "../cluster/errors.js";
import { errorOf, permissionFor } from "../cluster/error-responses.js";
import { retryFor } from "../cluster/retry.js";
import { maxBytesOf, missingPartition } from "../producer/topic-limit-checks.js";
import { type Entry, newProducerId, NotAcknowledged, type Outcome, Producer } from "../producer/producer.js";
import type { RecordToWrite } from "../producer/write-record.js";
import { isPassing } from "./error-messages.js";
import { BrokerConnections } from "./broker-connections.js";
import { type LoopWorld, WARN_AFTER_MS, WARN_EVERY_MS } from "./outage-tracker.js";
import type { LoopHost } from "./worker-loop.js";
import type { ClientSettings } from "./options.js";
import { QueueError } from "./queue-error.js";
import { missingText, NEWS_MS } from "./startup-checks.js";
import type { Sent } from "./types.js";

/** The maximum total size of unacknowledged jobs, which is below a broker's request size limit. */
const UNSENT_MAX_BYTES = 64 * 1024 * 1024;
/** The memory overhead per job, so that the limit also bounds the number of empty jobs. */
const JOB_BYTES = 200;
/** The metadata age after which a send triggers a refresh, to discover added partitions. */
const REFRESH_MS = 60_000;
const PAUSE_MS = 50;

interface Topic {
  readonly name: string;
  producer: Producer | null;
  /** The jobs that await a metadata lookup, in order, or null if no lookup is in progress. */
  waiting: (Entry & { readonly partition: number | undefined })[] | null;
  refreshedMs: number;
}

export class Sender {
  readonly #world: LoopWorld;
  readonly #brokers: BrokerConnections;
  readonly #topics = new Map<string, Topic>();
  #unsentBytes = 0;
  #onDrained: () => void = () => undefined;
  #closed: Promise<void> | null = null;
  /** The unexpected error that halted the sender's World. */
  #fault: Error | null = null;
  #warnAtMs = -Infinity;

  constructor(
    private readonly host: LoopHost,
    private readonly settings: ClientSettings,
  ) {
    this.#world = host.makeWorld((cause) => this.#onFault(toError(cause)));
    this.#brokers = new BrokerConnections({ world: this.#world, settings });
  }

  send(name: string, { partition, key, value, headers = [], timestamp }: RecordToWrite): Promise<Sent> {
    if (this.#fault !== null) return Promise.reject(this.#fault);
    const record = { key, value, headers, timestamp: timestamp ?? this.#world.clock.wallMs() };
    const bytes = JOB_BYTES + maxBytesOf(record);
    if (bytes > UNSENT_MAX_BYTES)
      return Promise.reject(
        new QueueError("refused", "a job must be at most 64 MiB, and a topic accepts at most 1 MiB by default"),
      );
    if (this.#unsentBytes + bytes > UNSENT_MAX_BYTES)
      return Promise.reject(
        new QueueError("full", "64 MiB of jobs are not acknowledged yet: await earlier sends first"),
      );
    this.#unsentBytes += bytes;
    return new Promise((resolve, reject) => {
      const settle = (outcome: Outcome) => {
        if (outcome.kind !== "written") reject(sendError(name, outcome));
        else
          resolve({ topic: name, partition: outcome.partition, offset: outcome.offset, timestamp: outcome.timestamp });
        this.#unsentBytes -= bytes;
        if (this.#unsentBytes === 0) this.#onDrained();
      };
      this.#route(name, { record, settle, partition });
    });
  }

  /** Waits for the outcome of every job, and ends all connections. */
  close(): Promise<void> {
    return (this.#closed ??= new Promise<void>((resolve) => {
      this.#onDrained = resolve;
      if (this.#unsentBytes === 0) resolve();
    }).then(() => this.#world.halt("closed")));
  }

  #route(name: string, job: NonNullable<Topic["waiting"]>[number]): void {
    const topic = this.#topics.get(name) ?? { name, producer: null, waiting: null, refreshedMs: 0 };
    this.#topics.set(name, topic);
    if (topic.waiting !== null) return void topic.waiting.push(job);
    if (topic.producer === null || (job.partition ?? -1) >= this.#brokers.cluster.partitionCount(name)) {
      topic.waiting = [job];
      return this.#world.own(this.#open(topic), "looking up a topic");
    }
    topic.producer.send(job, job.partition);
    if (this.#world.clock.nowMs() - topic.refreshedMs < REFRESH_MS) return;
    topic.refreshedMs = this.#world.clock.nowMs();
    this.#refresh(topic).catch(() => undefined); // The producer will encounter and report the same error.
  }

  /** Looks up the topic, and passes the waiting jobs to its producer. */
  async #open(topic: Topic): Promise<void> {
    const retryPolicy = { forMs: this.settings.connectTimeoutMs, everyMs: 2 * PAUSE_MS };
    const opened = await retryFor(this.#world.clock, retryPolicy, async () => {
      await this.#refresh(topic);
      return (topic.producer ??= await this.#producerFor(topic));
    }).catch(toError);
    const jobs = topic.waiting ?? [];
    topic.waiting = null;
    if (topic.producer === null) this.#topics.delete(topic.name);
    const count = this.#brokers.cluster.partitionCount(topic.name);
    for (const job of jobs) {
      const missing = job.partition === undefined ? null : missingPartition(topic.name, job.partition, count);
      if (!(opened instanceof Producer)) job.settle({ kind: "failed", error: opened, isInDoubt: false });
      else if (missing === null) opened.send(job, job.partition);
      else job.settle({ kind: "failed", error: new QueueError("bad-option", missing), isInDoubt: false });
    }
  }

  async #producerFor(topic: Topic): Promise<Producer> {
    const route = { cluster: this.#brokers.cluster, topic: topic.name, refresh: () => this.#refresh(topic) };
    const id = await newProducerId(route);
    return new Producer(route, id, {
      giveUpMs: this.settings.sendTimeoutMs,
      firstTurn: Number(id.id % 0x7fffffffn), // Otherwise all processes that send one job would use partition 0.
      onRetry: (error, lastedMs) => this.#warnOfRetry(topic.name, error, lastedMs),
      onGap: (cause) => {
        const text = `${cause.message}: the partition's leader has no record of previously sent jobs, which may be lost; sending continues`;
        this.host.warn(new QueueError("unconfirmed", text, { cause }));
      },
    });
  }

  /** @throws Retriable for transient errors */
  async #refresh(topic: Topic): Promise<void> {
    const { clock } = this.#world;
    const { name } = topic;
    for (const untilMs = clock.nowMs() + NEWS_MS; ; await clock.sleep(PAUSE_MS)) {
      const [found = { errorCode: -1 }] = await this.#brokers.describe([name]).catch((error: unknown) => {
        throw error instanceof QueueError && isPassing(error) ? new Retriable(error.message) : error;
      });
      if (found.errorCode === 0) return void (topic.refreshedMs = clock.nowMs());
      if (errorName(found.errorCode) !== "UNKNOWN_TOPIC_OR_PARTITION")
        throw errorOf(`topic ${name}`, found, permissionFor(this.#brokers.cluster, "Produce", name));
      if (clock.nowMs() >= untilMs) throw new QueueError("unknown-topic", missingText(name));
    }
  }

  #warnOfRetry(topic: string, cause: UserError, lastedMs: number): void {
    const nowMs = this.#world.clock.nowMs();
    if (lastedMs < WARN_AFTER_MS || nowMs < this.#warnAtMs) return;
    this.#warnAtMs = nowMs + WARN_EVERY_MS;
    this.host.warn(
      new QueueError("unreachable", `jobs for ${topic} are waiting to be sent: ${cause.message}`, { cause }),
    );
  }

  #onFault(error: Error): void {
    this.#fault = error;
    for (const { producer, waiting } of this.#topics.values()) {
      producer?.close(error);
      for (const { settle } of waiting?.splice(0) ?? []) settle({ kind: "failed", error, isInDoubt: false });
    }
  }
}

/** Converts a failed outcome to an error. The job may have been written only if the code is `unconfirmed`. */
function sendError(topic: string, outcome: Exclude<Outcome, { kind: "written" }>): Error {
  if (outcome.kind === "refused") return new QueueError("refused", `${topic} rejected the job: ${outcome.reason}`);
  const { error: cause, isInDoubt } = outcome;
  if (isInDoubt)
    return new QueueError("unconfirmed", `the job may or may not be in ${topic}: ${cause.message}`, { cause });
  if (!(cause instanceof UserError)) return cause;
  const isLate = cause instanceof Retriable || cause instanceof NotAcknowledged;
  if (rejectionIn(cause)?.error === "INVALID_TOPIC_EXCEPTION")
    return new QueueError("bad-option", `${topic} is not a valid topic name, or is an internal topic`, { cause });
  return new QueueError(isLate ? "unreachable" : isDenied(cause) ? "not-authorized" : "refused", cause.message, {
    cause,
  });
}
