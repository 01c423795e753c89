/** The leaders of a topic's partitions, and a connection to each. Callers refresh it when a leader has moved. */
import { groupBy } from "../../platform/base/group-by.js";
import { ClusterMetadata, type PartitionLeader } from "../connection/cluster-metadata.js";
import { isRetriable } from "../connection/retriable.js";
import { errorName } from "../../protocol/wire/errors.js";
import type { MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import { refusalOf } from "./missing-right.js";
import { connectAdvertised } from "./advertised.js";
import { isAuthorized, UNKNOWN_RIGHTS } from "./authorized-operations.js";
import { KafkaClient } from "./kafka-client.js";
import { NO_UUID, type Uuid } from "../../platform/base/ids.js";
import { Retriable, UnknownTopic } from "./errors.js";
import { didYouMeanTopic } from "./similar-names.js";

/** Longer than a failover takes: after that the request is retried, at this leader or the next. */
const REQUEST_MS = 10_000;
/** How long a new topic may be unknown to some brokers. */
const NEWS_MS = 1_000;
export const PAUSE_MS = 100;

export class TopicLeaders {
  readonly #metadata = new ClusterMetadata();
  #rights = UNKNOWN_RIGHTS;
  readonly #clients = new Map<number, KafkaClient>();
  /** Sends Metadata requests. */
  #guide: KafkaClient;

  /** @param use what the leaders are asked for */
  constructor(
    readonly first: KafkaClient,
    readonly topic: string,
    readonly use: "Fetch" | "Produce",
  ) {
    this.#guide = first;
  }

  get topicId(): Uuid {
    return this.#metadata.topic(this.topic)?.id ?? NO_UUID;
  }

  get partitions(): readonly PartitionLeader[] {
    return this.#metadata.topic(this.topic)?.partitions ?? [];
  }

  /** @throws UserError if there is no such topic, Retriable when no broker answers */
  async refresh(): Promise<void> {
    const { clock } = this.first.reach;
    for (const untilMs = clock.nowMs() + NEWS_MS; ; await clock.sleep(PAUSE_MS)) {
      const metadata = await this.#askMetadata();
      const [topic = { errorCode: -1, topicAuthorizedOperations: UNKNOWN_RIGHTS }] = metadata.topics;
      const error = errorName(topic.errorCode);
      if (error === "NONE") {
        this.#rights = topic.topicAuthorizedOperations;
        return this.#metadata.update(metadata);
      }
      if (isRetriable(error) && clock.nowMs() < untilMs) continue;
      if (error !== "UNKNOWN_TOPIC_OR_PARTITION") throw refusalOf(this.topic, topic, this.use, this.topic);
      const near = await didYouMeanTopic(this.#guide, this.topic);
      throw new UnknownTopic(
        `topic ${this.topic} does not exist${near || `; "kontiki topics create ${this.topic}" creates it`}`,
      );
    }
  }

  /** Whether this user may do that with the topic, as KafkaClient.may for the cluster. */
  may(operation: "describe-configs"): boolean {
    return isAuthorized(this.#rights, operation);
  }

  /** Groups by leader; without those that have no leader. */
  byLeader<T>(ones: readonly T[], partitionOf: (one: T) => number): ReadonlyMap<number, readonly T[]> {
    const leaders = new Map(this.partitions.map(({ index, id }) => [index, id]));
    const groups = groupBy(ones, (one) => leaders.get(partitionOf(one)) ?? -1);
    groups.delete(-1);
    return groups;
  }

  /** @throws Retriable when the broker does not answer */
  async client(broker: number): Promise<KafkaClient> {
    const known = this.#clients.get(broker);
    if (known?.ended === false) return known;
    const address = this.#metadata.brokers.get(broker);
    if (address === undefined) throw new Retriable(`broker ${broker} is not available`);
    const client = await connectAdvertised(this.first, address, REQUEST_MS);
    this.#clients.set(broker, client);
    return client;
  }

  close(): void {
    for (const client of [...this.#clients.values(), this.#guide]) if (client !== this.first) client.close();
  }

  async #askMetadata(): Promise<MetadataResponse> {
    const ask = () => this.#guide.metadata([this.topic], "with-rights");
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof Retriable)) throw error;
      const known = [this.first.address, ...this.#metadata.brokers.values()];
      this.#guide = await KafkaClient.connect(this.first.reach, known, REQUEST_MS);
      return ask();
    }
  }
}
