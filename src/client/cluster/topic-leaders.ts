/** One topic that a person has named, as a ClusterClient knows it. Callers refresh it when a leader has moved. */
import { groupBy } from "../../platform/base/group-by.js";
import type { PartitionLeader } from "../connection/cluster-metadata.js";
import { isRetriable } from "../connection/retriable.js";
import { errorName } from "../../protocol/wire/errors.js";
import { isAuthorized, UNKNOWN_OPERATIONS } from "./authorized-operations.js";
import type { KafkaClient } from "./kafka-client.js";
import type { Uuid } from "../../platform/base/ids.js";
import { answered, Retriable, UnknownTopic } from "./errors.js";
import { didYouMeanTopic } from "./similar-names.js";
import { refusalOf, permissionFor } from "./refusals.js";
import { ClusterClient } from "./cluster-client.js";

/** Longer than a failover takes: after that the request is retried, at this leader or the next. */
const REQUEST_MS = 10_000;
/** How long a new topic may be unknown to some brokers. */
const METADATA_PROPAGATION_MS = 1_000;
export const PAUSE_MS = 100;

export class TopicLeaders {
  #authorizedOperations = UNKNOWN_OPERATIONS;

  /**
   * @param use     what the leaders are asked for
   * @param cluster may be shared by several topics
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

  /** @throws UserError if there is no such topic, Retriable when no broker answers */
  async refresh(): Promise<void> {
    const { clock } = this.first.reach;
    for (const untilMs = clock.nowMs() + METADATA_PROPAGATION_MS; ; await clock.sleep(PAUSE_MS)) {
      const [topic = { errorCode: -1, topicAuthorizedOperations: UNKNOWN_OPERATIONS }] = await this.#lookUp();
      const error = errorName(topic.errorCode);
      if (error === "NONE") {
        this.#authorizedOperations = topic.topicAuthorizedOperations;
        return;
      }
      if (isRetriable(error) && clock.nowMs() < untilMs) continue;
      if (error !== "UNKNOWN_TOPIC_OR_PARTITION")
        throw refusalOf(this.topic, topic, permissionFor(this.first, this.use, this.topic));
      const near = await this.cluster.anyBroker((broker) => didYouMeanTopic(broker, this.topic), 0);
      throw new UnknownTopic(
        `topic ${this.topic} does not exist${near || `; "kontiki topics create ${this.topic}" creates it`}`,
      );
    }
  }

  /** Whether this user may do that with the topic, as KafkaClient.may for the cluster. */
  may(operation: "describe-configs"): boolean {
    return isAuthorized(this.#authorizedOperations, operation);
  }

  /** Groups by leader; without those that have no leader. */
  byLeader<T>(items: readonly T[], partitionOf: (item: T) => number): ReadonlyMap<number, readonly T[]> {
    const leaders = new Map(this.partitions.map(({ index, id }) => [index, id]));
    const groups = groupBy(items, (item) => leaders.get(partitionOf(item)) ?? -1);
    groups.delete(-1);
    return groups;
  }

  /** @throws Retriable when the broker does not answer */
  client(broker: number): Promise<KafkaClient> {
    return this.cluster.connection(broker);
  }

  close(): void {
    this.cluster.close();
  }

  /** A second attempt goes to another broker. */
  async #lookUp() {
    const lookUp = () => this.cluster.lookUp([this.topic], 0, "with-rights");
    return (await answered(lookUp(), Retriable)) ?? lookUp();
  }
}
