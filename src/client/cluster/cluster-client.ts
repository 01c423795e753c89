/**
 * The one way to talk to a cluster. It finds the broker that requests are for, and keeps the connections.
 *
 *   anyBroker       whichever answers        repeated while errors are Retriable
 *   atCoordinator   of a group               the same, and it is looked up each time
 *   atLeader        of a partition           once; inside of `withRetries` it outlasts a failover
 *   atBroker        by its id                once
 *   everyBroker     all that answer          the others are left out
 *
 * What is repeated must be idempotent.
 */
import { assert } from "../../platform/base/assert.js";
import { groupBy } from "../../platform/base/group-by.js";
import { NO_UUID, type Uuid } from "../../platform/base/ids.js";
import type { Clock } from "../../platform/world/clock.js";
import { within } from "../../platform/world/within.js";
import { errorName } from "../../protocol/wire/errors.js";
import type { MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import { ClusterMetadata } from "../connection/cluster-metadata.js";
import { type Bootstrap, Connections } from "./connections.js";
import { answered, inCluster, Retriable, TopicGone } from "./errors.js";
import { type Address, KafkaClient, type ConnectOptions, userOf } from "./kafka-client.js";
import { type ClusterDescription, coordinatorOf, describeCluster } from "./lookups.js";
import { errorOf, permissionFor } from "./refusals.js";
import { LONG, type RetryPolicy, retryFor, SHORT } from "./retry.js";
import { partitionKey, type TopicPartition } from "./topic-partition.js";
import { type CommandFormatter, unchangedCommand } from "./fault-text.js";

/** Longer than a failover takes: after that a request is retried, at this leader or the next. */
export const LEADER_REQUEST_MS = 15_000;
/** One broker may not know a new topic yet. */
const TOPIC_MISSING_MAX_ATTEMPTS = 10;

export interface ClusterOptions {
  /** Its errors begin with this, where a command has several clusters. */
  readonly name?: string;
  /** Further addresses, for when the first broker is down. */
  readonly known?: readonly Address[];
  /** The timeout of a request to a leader or to a broker by its id. Left out: that of the first connection. */
  readonly requestMs?: number;
}

export interface LedPartition extends TopicPartition {
  /** -1: none. */
  readonly leader: number;
}

export interface ClusterConnections extends ClusterDescription {
  /** By id, without brokers that are fenced or do not answer. */
  readonly clients: ReadonlyMap<number, KafkaClient>;
}

type Requests<T> = (broker: KafkaClient) => Promise<T>;

export class ClusterClient {
  /** As of the last lookup. */
  readonly metadata = new ClusterMetadata();
  readonly reach: ConnectOptions;
  readonly name: string | null;
  readonly #first: KafkaClient | null;
  readonly #timeoutMs: number;
  readonly #requestMs: number;
  readonly #connections: Connections;
  #clusterId: string | null = null;

  /** @param from a connection, which stays the caller's to close, or where to make one when it is needed */
  constructor(from: KafkaClient | Bootstrap, { name, known = [], requestMs = from.timeoutMs }: ClusterOptions = {}) {
    const { reach, timeoutMs } = from;
    const addresses = [...(from instanceof KafkaClient ? [from.address] : from.addresses), ...known];
    this.reach = reach;
    this.name = name ?? null;
    this.#first = from instanceof KafkaClient ? from : null;
    this.#timeoutMs = timeoutMs;
    this.#requestMs = requestMs;
    this.#connections = new Connections({ reach, addresses, timeoutMs }, this.metadata, this.#first);
  }

  /** The connection that it was made from. */
  get first(): KafkaClient {
    assert(this.#first !== null, "the client was made from a connection");
    return this.#first;
  }

  get clock(): Clock {
    return this.reach.clock;
  }

  get user(): string | null {
    return userOf(this.reach);
  }

  get aim(): CommandFormatter {
    return this.reach.aim ?? unchangedCommand;
  }

  // ---- What it knows

  get clusterId(): string | null {
    return this.#clusterId;
  }

  /** The ids of those that are up. */
  get brokers(): readonly number[] {
    return [...this.metadata.brokers.keys()];
  }

  topicId(topic: string): Uuid {
    return this.metadata.topic(topic)?.id ?? NO_UUID;
  }

  partitionCount(topic: string): number {
    return this.metadata.topic(topic)?.partitions.length ?? 0;
  }

  /** -1: none. */
  leaderOf({ topic, partition }: TopicPartition): number {
    return this.metadata.leader(topic, partition)?.id ?? -1;
  }

  // ---- Lookups

  /** Learns the brokers, and the leaders of these topics. Topics with an error are returned too. @param names null: all */
  async lookUp(
    names: readonly string[] | null,
    forMs?: number,
    include?: "with-rights",
  ): Promise<MetadataResponse["topics"]> {
    return (await this.#lookUp(names, forMs, include)).topics;
  }

  /** The same for topics that must exist. @throws Retriable if one is unknown: a broker may be behind */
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

  /** Learns the brokers, and lists the fenced ones too. */
  async describe(forMs?: number): Promise<ClusterDescription> {
    const description = await this.anyBroker(describeCluster, forMs);
    const up = description.cluster.brokers.filter(({ isFenced }) => !isFenced);
    this.metadata.update({ brokers: up.map((broker) => ({ ...broker, nodeId: broker.brokerId })), topics: [] });
    return description;
  }

  // ---- Routes

  /** @param forMs 0: one attempt */
  anyBroker<T>(requests: Requests<T>, forMs = LONG.forMs): Promise<T> {
    const attempt = async () => requests(await this.#connections.any());
    return inCluster(this.name, () => retryFor(this.clock, { ...LONG, forMs }, attempt));
  }

  /** Has `anyBroker` turn to another broker, where one seems to hang. @param address left out: its present one */
  avoid(address?: Address): void {
    this.#connections.avoid(address);
  }

  /** It stays open until `close`. @param connectionIndex each has a connection of its own. @throws Retriable */
  connection(broker: number, connectionIndex = 0): Promise<KafkaClient> {
    return inCluster(this.name, () => this.#connections.toBroker(broker, connectionIndex, this.#requestMs));
  }

  /** The broker must be known from a lookup. */
  atBroker<T>(broker: number, requests: Requests<T>, connectionIndex = 0): Promise<T> {
    return inCluster(this.name, async () => requests(await this.connection(broker, connectionIndex)));
  }

  /** The same, but null if the broker does not answer. */
  tryBroker<T>(broker: number, requests: Requests<T>): Promise<T | null> {
    return answered(this.atBroker(broker, requests), Retriable);
  }

  /** On a connection for these requests alone, so that they neither delay nor end any others. */
  atAddress<T>(address: Address, requests: Requests<T>, timeoutMs = this.#requestMs): Promise<T> {
    return inCluster(this.name, async () => closing(await this.#connections.toAddress(address, timeoutMs), requests));
  }

  /** The topic must be known from a lookup. */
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

  /** Repeats the attempt while it fails with Retriable, and looks up the topic's leaders in between. @throws TopicGone */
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
        if (absent >= TOPIC_MISSING_MAX_ATTEMPTS) throw new TopicGone(`topic ${topic} was deleted meanwhile`);
        if (isAbsent) throw new Retriable(`topic ${topic} is unknown`);
      }
      return attempt();
    });
  }

  atCoordinator<T>(group: string, requests: Requests<T>, retryPolicy: RetryPolicy = LONG): Promise<T> {
    const attempt = async () => {
      const address = await coordinatorOf(await this.#connections.any(), group);
      const coordinator = await this.#connections.toAddress(address, this.#timeoutMs).catch((error: unknown) => {
        throw error instanceof Retriable ? error.prepend(`the coordinator of group ${group} does not answer: `) : error;
      });
      return closing(coordinator, requests);
    };
    return inCluster(this.name, () => retryFor(this.clock, retryPolicy, attempt));
  }

  /** A connection to the broker that the metadata names as the controller, or else to any. */
  async controller(): Promise<KafkaClient> {
    const { controllerId } = await this.#lookUp([]);
    return (await answered(this.connection(controllerId), Retriable)) ?? this.#connections.any();
  }

  /**
   * Connects to all brokers that are up.
   *
   * @param description from `describe`, if the caller has it already
   * @param graceMs how much longer than three times the fastest another broker may take. Left out: its deadline
   */
  async everyBroker(description?: ClusterDescription, graceMs?: number): Promise<ClusterConnections> {
    const described = description ?? (await this.describe(0));
    const { clock } = this;
    const beganMs = clock.nowMs();
    const ids = described.cluster.brokers.flatMap(({ brokerId, isFenced }) => (isFenced ? [] : [brokerId]));
    const connected = new Map<number, KafkaClient>();
    const attempts = ids.map(async (id) => {
      const client = await answered(this.connection(id));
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

  /** Closes the connections that it has made. */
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

// ---- For a command that has one connection, and a person who waits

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

/** The same, and again for a few seconds while it fails with Retriable. */
export function withAllBrokers<T>(first: KafkaClient, work: (all: ClusterConnections) => Promise<T>): Promise<T> {
  return retryWhileMoving(first, () => withConnections(first, work));
}

/** Repeats requests on one connection for a few seconds, unless it has ended. */
export function retryWhileMoving<T>(client: KafkaClient, attempt: () => Promise<T>): Promise<T> {
  return retryFor(client.reach.clock, SHORT, attempt, () => client.ended);
}
