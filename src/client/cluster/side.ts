/** One of the two clusters of a copy: who leads its partitions, and connections to them. Its errors say which of the two it is. */
import { NO_UUID, type Uuid } from "../../platform/base/ids.js";
import { ClusterMetadata } from "../connection/cluster-metadata.js";
import type { MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import { errorOf, missingRight } from "./missing-right.js";
import { connectAdvertised } from "./advertised.js";
import { ClusterClient } from "./cluster-client.js";
import type { Address, KafkaClient } from "./kafka-client.js";
import { UserError, Retriable } from "./errors.js";
import { partitionKey, type TopicPartition } from "./topic-partition.js";

/** Longer than a failover takes: after that the request is retried, at this leader or the next. */
export const REQUEST_MS = 15_000;

/** cluster: the only one of a command, which errors need not name. */
type Role = "source" | "target" | "cluster";

/** Names the cluster in an error, and the source's options in its advice. */
export async function at<T>(role: Role, work: () => T | Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (role !== "cluster" && error instanceof UserError && !/^(source|target): /.test(error.message)) {
      const { message } = error;
      const own = message.replaceAll("--bootstrap", "--from").replaceAll("--command-config", "--from-config");
      error.message = `${role}: ${role === "source" ? own : message}`;
    }
    throw error;
  }
}

export class Side {
  readonly #metadata = new ClusterMetadata();
  readonly #clients = new Map<string, Promise<KafkaClient>>();
  readonly #known: Address[] = [];
  readonly #cluster: ClusterClient;
  #clusterId: string | null = null;
  #isClosed = false;

  constructor(
    readonly role: Role,
    readonly first: KafkaClient,
  ) {
    this.#cluster = new ClusterClient(first, this.#known);
  }

  get #prefix(): string {
    return this.role === "cluster" ? "" : `${this.role}: `;
  }

  get clusterId(): string | null {
    return this.#clusterId;
  }

  get brokers(): readonly number[] {
    return [...this.#metadata.brokers.keys()];
  }

  /** Runs requests at any broker, and again while they fail with errors that may pass. @param forMs left out: two minutes */
  run<T>(command: (client: KafkaClient) => Promise<T>, forMs?: number): Promise<T> {
    return at(this.role, () => this.#cluster.run(command, forMs));
  }

  /** Null for the names: all topics. Topics with an error are returned too. */
  describe(names: readonly string[] | null, forMs?: number): Promise<MetadataResponse["topics"]> {
    return this.run(async (client) => {
      const metadata = await client.metadata(names);
      this.#clusterId = metadata.clusterId;
      this.#metadata.update(metadata);
      this.#known.splice(0, Infinity, ...this.#metadata.brokers.values());
      return metadata.topics;
    }, forMs);
  }

  /** Looks up leaders. @throws Retriable if a topic is unknown: a broker may be behind */
  async refresh(names: readonly string[], forMs?: number): Promise<void> {
    const failed = (await this.describe(names, forMs)).find((one) => one.errorCode !== 0);
    if (failed === undefined) return;
    const name = failed.name ?? "";
    throw errorOf(`${this.#prefix}topic ${name}`, failed, missingRight("Metadata", failed.errorCode, name));
  }

  topicId(topic: string): Uuid {
    return this.#metadata.topic(topic)?.id ?? NO_UUID;
  }

  partitionCount(topic: string): number {
    return this.#metadata.topic(topic)?.partitions.length ?? 0;
  }

  /** -1: none. */
  leaderOf({ topic, partition }: TopicPartition): number {
    return this.#metadata.leader(topic, partition)?.id ?? -1;
  }

  /** Runs requests at the partition's leader, once. */
  atLeader<T>(where: TopicPartition, command: (leader: KafkaClient) => Promise<T>, lane = 0): Promise<T> {
    const leader = this.leaderOf(where);
    if (leader < 0) return Promise.reject(new Retriable(`${this.#prefix}${partitionKey(where)} has no leader`));
    return this.atBroker(leader, command, lane);
  }

  /** @param lane each has a connection of its own, since a broker answers in order */
  atBroker<T>(broker: number, command: (client: KafkaClient) => Promise<T>, lane = 0): Promise<T> {
    return at(this.role, async () => command(await this.#connection(broker, `${broker} ${lane}`)));
  }

  async #connection(broker: number, key: string): Promise<KafkaClient> {
    const known = this.#clients.get(key);
    const client = await known;
    if (client?.ended === false) return client;
    if (this.#clients.get(key) !== known) return this.#connection(broker, key); // another caller has connected meanwhile
    const address = this.#metadata.brokers.get(broker);
    if (this.#isClosed) throw new UserError("the command has ended");
    if (address === undefined) throw new Retriable(`broker ${broker} is not available`);
    const connecting = connectAdvertised(this.first, address, REQUEST_MS);
    this.#clients.set(key, connecting);
    connecting.catch(() => this.#clients.delete(key));
    return connecting;
  }

  /** Closes all connections but the first, which the caller owns. */
  close(): void {
    this.#isClosed = true;
    this.#cluster.close();
    for (const connecting of this.#clients.values())
      connecting.then(
        (client) => client.close(),
        () => undefined,
      );
  }
}
