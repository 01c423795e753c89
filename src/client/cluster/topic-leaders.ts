/** The cached partition leaders of one topic. Callers refresh them when a leader has changed. */
import { groupBy } from "../../platform/base/group-by.js";
import type { PartitionLeader } from "../connection/cluster-metadata.js";
import { isRetriable } from "../connection/retriable.js";
import { errorName } from "../../protocol/wire/errors.js";
import { isAuthorized, UNKNOWN_OPERATIONS } from "./authorized-operations.js";
import type { KafkaClient } from "./kafka-client.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { nullOnError, Retriable, UnknownTopic } from "./errors.js";
import { didYouMeanTopic } from "./similar-names.js";
import { rejectionOf, permissionFor } from "./error-responses.js";
import { ClusterClient } from "./cluster-client.js";

/** The request timeout. It exceeds the failover time, so a retry can reach the new leader. */
const REQUEST_MS = 10_000;
/** How long a new topic may be unknown to some brokers. */
const METADATA_PROPAGATION_MS = 1_000;
export const PAUSE_MS = 100;

export class TopicLeaders {
  #authorizedOperations = UNKNOWN_OPERATIONS;

  /**
   * @param use the API that the caller will use, which determines the permission that errors suggest
   * @param cluster a client that several topics may share
   */
  constructor(
    readonly first: KafkaClient,
    readonly topic: string,
    readonly use: "Fetch" | "Produce",
    readonly cluster = TopicLeaders.clusterOf(first),
  ) {}

  static clusterOf(first: KafkaClient): ClusterClient {
    return new ClusterClient(first, { requestMs: REQUEST_MS });
  }

  get topicId(): Uuid {
    return this.cluster.topicId(this.topic);
  }

  get partitions(): readonly PartitionLeader[] {
    return this.cluster.metadata.topic(this.topic)?.partitions ?? [];
  }

  /** @throws UserError if the topic does not exist, Retriable if no broker responds */
  async refresh(): Promise<void> {
    const { clock } = this.first.connectOptions;
    for (const untilMs = clock.nowMs() + METADATA_PROPAGATION_MS; ; await clock.sleep(PAUSE_MS)) {
      const [topic = { errorCode: -1, topicAuthorizedOperations: UNKNOWN_OPERATIONS }] = await this.#lookUp();
      const error = errorName(topic.errorCode);
      if (error === "NONE") {
        this.#authorizedOperations = topic.topicAuthorizedOperations;
        return;
      }
      if (isRetriable(error) && clock.nowMs() < untilMs) continue;
      if (error !== "UNKNOWN_TOPIC_OR_PARTITION")
        throw rejectionOf(this.topic, topic, permissionFor(this.first, this.use, this.topic));
      const near = await this.cluster.anyBroker((broker) => didYouMeanTopic(broker, this.topic), 0);
      throw new UnknownTopic(
        `topic ${this.topic} does not exist${near || `; create it with "kontiki topics create ${this.topic}"`}`,
      );
    }
  }

  /** Whether the user is authorized for this operation on the topic. See KafkaClient.may. */
  may(operation: "describe-configs"): boolean {
    return isAuthorized(this.#authorizedOperations, operation);
  }

  /** Groups items by the leader of their partition, and omits items whose partition has no leader. */
  byLeader<T>(items: readonly T[], partitionOf: (item: T) => number): ReadonlyMap<number, readonly T[]> {
    const leaders = new Map(this.partitions.map(({ index, id }) => [index, id]));
    const groups = groupBy(items, (item) => leaders.get(partitionOf(item)) ?? -1);
    groups.delete(-1);
    return groups;
  }

  /** @throws Retriable if the broker does not respond */
  client(broker: number): Promise<KafkaClient> {
    return this.cluster.connection(broker);
  }

  close(): void {
    this.cluster.close();
  }

  /** Requests the topic's metadata, and retries once, on another broker if the connection failed. */
  async #lookUp() {
    const lookUp = () => this.cluster.lookUp([this.topic], 0, "with-rights");
    return (await nullOnError(lookUp(), Retriable)) ?? lookUp();
  }
}
