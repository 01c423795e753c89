/** A client of a whole cluster for commands that run for hours: requests go to any broker that is up, and are retried. So they must be idempotent. */
import { isRetriable, remedyFor } from "../connection/retriable.js";
import { errorName } from "../../protocol/wire/errors.js";
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../protocol/wire/messages/46-list-partition-reassignments.js";
import { DescribeClusterRequest, DescribeClusterResponse } from "../../protocol/wire/messages/60-describe-cluster.js";
import type { Message } from "../../protocol/wire/schema.js";
import type { PlacedPartition, CandidateBroker } from "../../tools/reassign/placement.js";
import { byPartition, partitionKey, type TopicPartition } from "./topic-partition.js";
import { type Address, KafkaClient } from "./kafka-client.js";
import { answered, UserError, Retriable } from "./errors.js";
import { retryFor } from "./retry.js";

/** Longer than a node takes to restart, or a quorum to elect a leader. */
const PATIENCE_MS = 120_000;
const RETRY_MS = 500;
const ADMIN_MS = 30_000;

export interface BrokerState extends CandidateBroker {
  readonly isUp: boolean;
  /** Takes no new partitions. */
  readonly isCordoned: boolean;
}

export interface PartitionState extends PlacedPartition {
  readonly leader: number;
  /** Brokers that a reassignment adds and removes; both empty if none is under way. */
  readonly adding: readonly number[];
  readonly removing: readonly number[];
}

export interface ClusterState {
  readonly brokers: readonly BrokerState[];
  readonly partitions: readonly PartitionState[];
}

/** Without moves of partitions that have no leader, or a reassignment under way. */
export function possibleMoves<M extends TopicPartition>(
  moves: readonly M[],
  { partitions }: Pick<ClusterState, "partitions">,
): readonly M[] {
  const idle = partitions.filter(
    ({ leader, adding, removing }) => leader >= 0 && adding.length + removing.length === 0,
  );
  const keys = new Set(idle.map(partitionKey));
  return moves.filter((move) => keys.has(partitionKey(move)));
}

export class ClusterClient {
  #any: KafkaClient;
  #addresses: ReadonlyMap<number, Address> = new Map();
  readonly #byId = new Map<number, KafkaClient>();

  /** @param known further addresses, for when `first` is down */
  constructor(
    readonly first: KafkaClient,
    readonly known: readonly Address[] = [],
  ) {
    this.#any = first;
  }

  get user(): string | null {
    return this.first.user;
  }

  get clock(): KafkaClient["reach"]["clock"] {
    return this.first.reach.clock;
  }

  /** Sends a request to any broker. @throws UserError when none has answered for two minutes */
  ask<Q, QIn extends object, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    value: QIn | ((version: number) => QIn),
  ): Promise<R> {
    return this.run((client) => client.ask(request, response, value));
  }

  /** The same for several requests, which are repeated together. */
  run<T>(command: (client: KafkaClient) => Promise<T>, forMs = PATIENCE_MS): Promise<T> {
    return retryFor(this.clock, { forMs, everyMs: RETRY_MS }, async () => {
      if (this.#any.ended)
        this.#any = await KafkaClient.connect(
          this.first.reach,
          [...this.#addresses.values(), this.first.address, ...this.known],
          this.first.timeoutMs,
        );
      return command(this.#any);
    });
  }

  /** Retries until the response has no retriable error. @param errorsOf the errors in a response */
  requestDecided<Q, QIn extends object, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    value: QIn,
    errorsOf: (answer: R) => readonly number[],
  ): Promise<R> {
    return this.run(async (client) => {
      const answer = await client.ask(request, response, value);
      const passing = errorsOf(answer)
        .map(errorName)
        .find((error) => isRetriable(error) && remedyFor(error) !== "find-leader"); // errors of a partition are final here
      if (passing !== undefined) throw new Retriable(`the controller does not answer: ${passing}`);
      return answer;
    });
  }

  /** Runs requests at one broker. Null if it does not answer. */
  async atBroker<T>(id: number, command: (broker: KafkaClient) => Promise<T>): Promise<T | null> {
    const address = this.#addresses.get(id);
    return address === undefined ? null : answered(this.#connection(id, address).then(command), Retriable);
  }

  async #connection(id: number, address: Address): Promise<KafkaClient> {
    const known = this.#byId.get(id);
    if (known?.ended === false) return known;
    const client = await KafkaClient.connect(this.first.reach, [address], this.first.timeoutMs);
    this.#byId.set(id, client);
    return client;
  }

  async describe(): Promise<ClusterState> {
    const cluster = await this.ask(DescribeClusterRequest, DescribeClusterResponse, (version) =>
      version >= 2 ? { includeFencedBrokers: true } : {},
    );
    const up = cluster.brokers.filter((one) => !one.isFenced);
    this.#addresses = new Map(up.map(({ brokerId, host, port }) => [brokerId, { host, port }]));
    const { topics } = await this.run((client) => client.metadata(null));
    const reassignments = new Map((await this.moving()).map((one) => [partitionKey(one), one]));
    const bytes = new Map<string, number>();
    const brokers = await Promise.all(
      cluster.brokers.map(async ({ brokerId: id, rack, isFenced }): Promise<BrokerState> => {
        const directories = isFenced ? [] : await this.directories(id);
        for (const [key, size] of partitionSizes(directories)) bytes.set(key, Math.max(size, bytes.get(key) ?? 0));
        const isKnown = directories.length > 0 && directories.every((one) => one.totalBytes >= 0n);
        const totalBytes = directories.reduce((sum, one) => sum + Number(one.totalBytes), 0);
        const freeBytes = directories.reduce((sum, one) => sum + Number(one.usableBytes), 0);
        return {
          id,
          rack,
          disk: isKnown ? { totalBytes, usedBytes: totalBytes - freeBytes } : null,
          isUp: !isFenced,
          isCordoned: directories.length > 0 && directories.every((one) => one.isCordoned),
        };
      }),
    );
    const partitions = topics.flatMap(({ name, partitions: some }) =>
      some.map((one): PartitionState => {
        const where = { topic: name ?? "", partition: one.partitionIndex };
        const { adding = [], removing = [] } = reassignments.get(partitionKey(where)) ?? {};
        return {
          ...where,
          leader: one.leaderId,
          adding,
          removing,
          replicas: one.replicaNodes.filter((id) => !removing.includes(id)),
          bytes: bytes.get(partitionKey(where)) ?? 0,
        };
      }),
    );
    return { brokers: brokers.sort((a, b) => a.id - b.id), partitions: partitions.sort(byPartition) };
  }

  /** The leader of each partition of these topics. Unlike `describe` it needs no right on the cluster. */
  async leaders(names: readonly string[]): Promise<readonly Pick<PartitionState, "topic" | "partition" | "leader">[]> {
    return (await this.#metadata(names)).topics.flatMap(({ name, partitions }) =>
      partitions.map((one) => ({ topic: name ?? "", partition: one.partitionIndex, leader: one.leaderId })),
    );
  }

  /** A connection to the broker that the metadata names as the controller, or else to any. */
  async controller(): Promise<KafkaClient> {
    const { controllerId } = await this.#metadata([]);
    return (await this.atBroker(controllerId, (broker) => Promise.resolve(broker))) ?? this.#any;
  }

  async #metadata(names: readonly string[]) {
    const metadata = await this.run((client) => client.metadata(names));
    this.#addresses = new Map(metadata.brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]));
    return metadata;
  }

  /** Reassignments that are under way. */
  async moving(): Promise<readonly Pick<PartitionState, "topic" | "partition" | "adding" | "removing">[]> {
    const answer = await this.requestDecided(
      ListPartitionReassignmentsRequest,
      ListPartitionReassignmentsResponse,
      { timeoutMs: ADMIN_MS, topics: null },
      ({ errorCode }) => [errorCode],
    );
    if (answer.errorCode !== 0)
      throw new UserError(`cannot list the moves in progress: ${errorName(answer.errorCode)}`);
    return answer.topics.flatMap(({ name, partitions }) =>
      partitions.map((one) => ({
        topic: name,
        partition: one.partitionIndex,
        adding: one.addingReplicas,
        removing: one.removingReplicas,
      })),
    );
  }

  /** The log directories of a broker; none if it does not answer. */
  async directories(id: number): Promise<DescribeLogDirsResponse["results"]> {
    const answer = await this.atBroker(id, (broker) =>
      broker.ask(DescribeLogDirsRequest, DescribeLogDirsResponse, { topics: null }),
    );
    return answer?.results.filter((one) => one.errorCode === 0) ?? [];
  }

  /** Closes all connections but the first, which the caller owns. */
  close(): void {
    for (const client of [this.#any, ...this.#byId.values()]) if (client !== this.first) client.close();
  }
}

/** Runs with a client of the whole cluster, which is closed afterwards. @param known further addresses */
export async function withClusterClient<T>(
  client: KafkaClient,
  run: (cluster: ClusterClient) => Promise<T>,
  known: readonly Address[] = [],
): Promise<T> {
  const cluster = new ClusterClient(client, known);
  try {
    return await run(cluster);
  } finally {
    cluster.close();
  }
}

/** Size of each partition in these directories, by `topic-partition`. */
export function partitionSizes(directories: DescribeLogDirsResponse["results"]): ReadonlyMap<string, number> {
  const sizes = new Map<string, number>();
  for (const { name: topic, partitions } of directories.flatMap(({ topics }) => topics))
    for (const { partitionIndex: partition, partitionSize, isFutureKey } of partitions)
      if (!isFutureKey) sizes.set(partitionKey({ topic, partition }), Number(partitionSize));
  return sizes;
}
