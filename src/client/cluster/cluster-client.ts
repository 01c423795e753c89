/**
 * The entry point for all requests to a cluster. It routes each request to a broker and owns the connections.
 *
 *   anyBroker       any broker that responds   retried while errors are Retriable
 *   atCoordinator   a group's coordinator      retried likewise, with a new lookup for each attempt
 *   atLeader        a partition's leader       one attempt; wrap it in `withRetries` to survive a failover
 *   atBroker        a broker by id             one attempt
 *   everyBroker     all brokers                unresponsive brokers are omitted
 *
 * Requests that are retried must be idempotent.
 */
import { assert } from "../../platform/base/assert.js";
import { groupBy } from "../../platform/base/group-by.js";
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import type { Clock } from "../../platform/world/clock.js";
import { within } from "../../platform/world/promise-timeout.js";
import { errorName } from "../../protocol/wire/errors.js";
import type { MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import { ClusterMetadata } from "../connection/cluster-metadata.js";
import { type Bootstrap, Connections } from "./connections.js";
import { nullOnError, inCluster, Retriable, TopicGone } from "./errors.js";
import { type Address, KafkaClient, type ConnectOptions, userOf } from "./kafka-client.js";
import { type ClusterDescription, coordinatorOf, describeCluster } from "./cluster-and-coordinator-discovery.js";
import { errorOf, permissionFor } from "./error-responses.js";
import { LONG, type RetryPolicy, retryFor, SHORT } from "./retry.js";
import { partitionKey, type TopicPartition } from "./topic-partition.js";
import { type CommandFormatter, unchangedCommand } from "./connection-error-messages.js";

/** The timeout of a request to a leader. It exceeds the failover time, so a retry can reach the new leader. */
export const LEADER_REQUEST_MS = 15_000;
/** A topic counts as deleted only after this many lookups in a row, because one broker's metadata may be stale. */
const TOPIC_MISSING_MAX_ATTEMPTS = 10;

export interface ClusterOptions {
  /** A prefix for error messages, for commands that use several clusters. */
  readonly name?: string;
  /** Fallback addresses to use if the first broker is down. */
  readonly known?: readonly Address[];
  /** The timeout of requests to a leader or a specific broker. Defaults to the first connection's timeout. */
  readonly requestMs?: number;
}

export interface LedPartition extends TopicPartition {
  /** The leader's broker id, or -1 if the partition has no leader. */
  readonly leader: number;
}

export interface ClusterConnections extends ClusterDescription {
  /** The connections by broker id. Fenced and unresponsive brokers are omitted. */
  readonly clients: ReadonlyMap<number, KafkaClient>;
}

type Requests<T> = (broker: KafkaClient) => Promise<T>;

export class ClusterClient {
  /** The cached metadata from the latest lookups. */
  readonly metadata = new ClusterMetadata();
  readonly connectOptions: ConnectOptions;
  readonly name: string | null;
  readonly #first: KafkaClient | null;
  /** The timeout of requests to a coordinator. */
  readonly #timeoutMs: number;
  /** The timeout of requests to a leader or a specific broker. */
  readonly #requestMs: number;
  readonly #connections: Connections;
  /** The cluster id from the latest Metadata response. */
  #clusterId: string | null = null;

  /** @param from an open connection, which the caller must close, or bootstrap addresses to connect to on demand */
  constructor(from: KafkaClient | Bootstrap, { name, known = [], requestMs = from.timeoutMs }: ClusterOptions = {}) {
    const { connectOptions, timeoutMs } = from;
    const addresses = [...(from instanceof KafkaClient ? [from.address] : from.addresses), ...known];
    this.connectOptions = connectOptions;
    this.name = name ?? null;
    this.#first = from instanceof KafkaClient ? from : null;
    this.#timeoutMs = timeoutMs;
    this.#requestMs = requestMs;
    this.#connections = new Connections({ connectOptions, addresses, timeoutMs }, this.metadata, this.#first);
  }

  /** The connection that was passed to the constructor. */
  get first(): KafkaClient {
    assert(this.#first !== null, "the client was made from a connection");
    return this.#first;
  }

  get clock(): Clock {
    return this.connectOptions.clock;
  }

  get user(): string | null {
    return userOf(this.connectOptions);
  }

  get aim(): CommandFormatter {
    return this.connectOptions.aim ?? unchangedCommand;
  }

  // ---- Cached metadata

  get clusterId(): string | null {
    return this.#clusterId;
  }

  /** The ids of the live brokers. */
  get brokers(): readonly number[] {
    return [...this.metadata.brokers.keys()];
  }

  topicId(topic: string): Uuid {
    return this.metadata.topic(topic)?.id ?? NO_UUID;
  }

  partitionCount(topic: string): number {
    return this.metadata.topic(topic)?.partitions.length ?? 0;
  }

  /** Returns the leader's broker id, or -1 if no leader is known. */
  leaderOf({ topic, partition }: TopicPartition): number {
    return this.metadata.leader(topic, partition)?.id ?? -1;
  }

  // ---- Lookups

  /**
   * Refreshes the cached brokers and the leaders of these topics. The result includes topics with an error.
   * @param names the topics, or null for all topics
   */
  async lookUp(
    names: readonly string[] | null,
    forMs?: number,
    include?: "with-rights",
  ): Promise<MetadataResponse["topics"]> {
    return (await this.#lookUp(names, forMs, include)).topics;
  }

  /**
   * Refreshes the metadata of topics that must exist.
   * @throws Retriable if a topic is unknown, because the broker's metadata may be stale
   */
  async refresh(names: readonly string[], forMs?: number): Promise<void> {
    const failed = (await this.lookUp(names, forMs)).find((topic) => topic.errorCode !== 0);
    if (failed === undefined) return;
    const name = failed.name ?? "";
    throw errorOf(`topic ${name}`, failed, permissionFor(this, "Metadata", name)).inCluster(this.name);
  }

  /** Looks up the partitions of these topics. */
  async leaders(names: readonly string[]): Promise<readonly LedPartition[]> {
    return (await this.lookUp(names)).flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, leaderId }) => ({
        topic: name ?? "",
        partition: partitionIndex,
        leader: leaderId,
      })),
    );
  }

  /** Refreshes the cached brokers. The returned description also lists fenced brokers. */
  async describe(forMs?: number): Promise<ClusterDescription> {
    const description = await this.anyBroker(describeCluster, forMs);
    const up = description.cluster.brokers.filter(({ isFenced }) => !isFenced);
    this.metadata.update({ brokers: up.map((broker) => ({ ...broker, nodeId: broker.brokerId })), topics: [] });
    return description;
  }

  // ---- Routes

  /** Runs the requests on any available broker. @param forMs how long to retry; 0 makes a single attempt */
  anyBroker<T>(requests: Requests<T>, forMs = LONG.forMs): Promise<T> {
    const attempt = async () => requests(await this.#connections.any());
    return inCluster(this.name, () => retryFor(this.clock, { ...LONG, forMs }, attempt));
  }

  /** Makes `anyBroker` switch away from an unresponsive broker. @param address defaults to the current broker */
  avoid(address?: Address): void {
    this.#connections.avoid(address);
  }

  /** Makes `anyBroker` use this broker while it is available. @throws Retriable */
  prefer(address: Address): Promise<void> {
    return inCluster(this.name, () => this.#connections.prefer(address));
  }

  /**
   * Returns a connection to the broker, which stays open until `close`.
   * @param connectionIndex selects one of several independent connections to the same broker
   * @throws Retriable
   */
  connection(broker: number, connectionIndex = 0): Promise<KafkaClient> {
    return inCluster(this.name, () => this.#connections.toBroker(broker, connectionIndex, this.#requestMs));
  }

  /** Runs the requests once on a broker, which must be in the cached metadata. */
  atBroker<T>(broker: number, requests: Requests<T>, connectionIndex = 0): Promise<T> {
    return inCluster(this.name, async () => requests(await this.connection(broker, connectionIndex)));
  }

  /** Like `atBroker`, but returns null on a retriable error, such as an unresponsive broker. */
  tryBroker<T>(broker: number, requests: Requests<T>): Promise<T | null> {
    return nullOnError(this.atBroker(broker, requests), Retriable);
  }

  /** Runs the requests on a dedicated connection, so that they cannot delay other requests or make them fail. */
  atAddress<T>(address: Address, requests: Requests<T>, timeoutMs = this.#requestMs): Promise<T> {
    return inCluster(this.name, async () => closing(await this.#connections.toAddress(address, timeoutMs), requests));
  }

  /** Runs the requests once on the partition's leader. The topic must be in the cached metadata. */
  async atLeader<T>(partition: TopicPartition, requests: Requests<T>, connectionIndex = 0): Promise<T> {
    const leader = this.leaderOf(partition);
    if (leader < 0) throw new Retriable(`${partitionKey(partition)} has no leader`).inCluster(this.name);
    return this.atBroker(leader, requests, connectionIndex);
  }

  /** Calls `requests` once for each leader, all at the same time, and fails if one fails. */
  atLeaders<P extends TopicPartition, T>(
    partitions: readonly P[],
    requests: (leader: KafkaClient, led: readonly P[]) => Promise<T>,
  ): Promise<readonly T[]> {
    const byLeader = [...groupBy(partitions, (partition) => this.leaderOf(partition)).values()];
    return Promise.all(byLeader.map((led) => this.atLeader(led[0] as P, (leader) => requests(leader, led))));
  }

  /**
   * Repeats the attempt while it fails with Retriable, and looks up the topic's leaders in between.
   * @throws TopicGone
   */
  withRetries<T>(
    { topic, topicId }: { readonly topic: string; readonly topicId: Uuid },
    attempt: () => Promise<T>,
  ): Promise<T> {
    let [tries, absent] = [0, 0];
    return retryFor(this.clock, { ...LONG, isTransfer: true }, async () => {
      if (tries++ > 0) {
        const [found] = await this.lookUp([topic], 0);
        const error = errorName(found?.errorCode ?? -1);
        const isAbsent = error === "UNKNOWN_TOPIC_OR_PARTITION" || (error === "NONE" && found?.topicId !== topicId);
        absent = isAbsent ? absent + 1 : 0;
        if (absent >= TOPIC_MISSING_MAX_ATTEMPTS)
          throw new TopicGone(`topic ${topic} was deleted during the operation`);
        if (isAbsent) throw new Retriable(`topic ${topic} is unknown`);
      }
      return attempt();
    });
  }

  atCoordinator<T>(group: string, requests: Requests<T>, retryPolicy: RetryPolicy = LONG): Promise<T> {
    const attempt = async () => {
      const address = await coordinatorOf(await this.#connections.any(), group);
      const coordinator = await this.#connections.toAddress(address, this.#timeoutMs).catch((error: unknown) => {
        throw error instanceof Retriable
          ? error.prepend(`the coordinator of group ${group} is not responding: `)
          : error;
      });
      return closing(coordinator, requests);
    };
    return inCluster(this.name, () => retryFor(this.clock, retryPolicy, attempt));
  }

  /** Returns a connection to the controller named in the metadata, or to any broker if that one is unreachable. */
  async controller(): Promise<KafkaClient> {
    const { controllerId } = await this.#lookUp([]);
    return (await nullOnError(this.connection(controllerId), Retriable)) ?? this.#connections.any();
  }

  /**
   * Connects to all live brokers.
   * @param description the result of `describe`, if the caller already has it
   * @param graceMs a broker is omitted if connecting takes this much longer than three times the fastest connection. By
   * default, each broker gets its full timeout.
   */
  async everyBroker(description?: ClusterDescription, graceMs?: number): Promise<ClusterConnections> {
    const described = description ?? (await this.describe(0));
    const { clock } = this;
    const beganMs = clock.nowMs();
    const ids = described.cluster.brokers.flatMap(({ brokerId, isFenced }) => (isFenced ? [] : [brokerId]));
    const connected = new Map<number, KafkaClient>();
    const attempts = ids.map(async (id) => {
      const client = await nullOnError(this.connection(id));
      if (client !== null) connected.set(id, client);
      return client;
    });
    const all = Promise.all(attempts);
    if (graceMs === undefined) await all;
    else {
      const fastest = Promise.race([all, ...attempts.map(async (attempt) => (await attempt) ?? all)]);
      await within(clock, this.#requestMs, fastest, null);
      if (connected.size > 0) await within(clock, graceMs + 2 * (clock.nowMs() - beganMs), all, null);
    }
    const inTime = [...connected].sort(([a], [b]) => ids.indexOf(a) - ids.indexOf(b));
    return { ...described, clients: new Map(inTime) };
  }

  /** Closes the connections that this client opened. */
  close(): void {
    this.#connections.close();
  }

  #lookUp(names: readonly string[] | null, forMs?: number, include?: "with-rights"): Promise<MetadataResponse> {
    return this.anyBroker(async (broker) => {
      const response = await broker.metadata(names, include);
      this.#clusterId = response.clusterId;
      this.metadata.update(response);
      return response;
    }, forMs);
  }
}

async function closing<C extends { close(): void }, T>(client: C, work: (client: C) => Promise<T>): Promise<T> {
  try {
    return await work(client);
  } finally {
    client.close();
  }
}

// ---- Shortcuts for interactive commands that already have one connection

export function withClusterClient<T>(
  first: KafkaClient,
  work: (cluster: ClusterClient) => Promise<T>,
  options?: ClusterOptions,
): Promise<T> {
  return closing(new ClusterClient(first, options), work);
}

export function withCoordinator<T>(first: KafkaClient, group: string, requests: Requests<T>): Promise<T> {
  return withClusterClient(first, (cluster) => cluster.atCoordinator(group, requests, SHORT));
}

export function withConnections<T>(first: KafkaClient, work: (all: ClusterConnections) => Promise<T>): Promise<T> {
  return withClusterClient(first, async (cluster) => work(await cluster.everyBroker()));
}

/** Like `withConnections`, but retries Retriable errors for a few seconds. */
export function withAllBrokers<T>(first: KafkaClient, work: (all: ClusterConnections) => Promise<T>): Promise<T> {
  return retryWhileMoving(first, () => withConnections(first, work));
}

/** Retries requests on one connection for a few seconds, unless the connection has closed. */
export function retryWhileMoving<T>(client: KafkaClient, attempt: () => Promise<T>): Promise<T> {
  return retryFor(client.connectOptions.clock, SHORT, attempt, () => client.ended);
}
