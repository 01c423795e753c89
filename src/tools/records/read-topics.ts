/** The topics that `kontiki consume` reads, and where in them it starts. */
import { listTopicOffsets } from "../../client/admin/list-offsets.js";
import type { ClusterClient, LedPartition } from "../../client/cluster/cluster-client.js";
import { nullOnError, Retriable, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { TopicLeaders } from "../../client/cluster/topic-leaders.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { groupBy } from "../../platform/base/group-by.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { someNames } from "../../platform/format/lists.js";
import { timeOf, timeText } from "../../platform/format/times.js";
import type { StartAt } from "../common/parse-option-values.js";

/** `fromEnd` is a number of records in each partition. */
export type From = StartAt | { readonly fromEnd: number };
/** A `From` after resolving relative times, and deciding whether a number is an offset or a timestamp. */
export type Start = "beginning" | "latest" | number | { readonly sinceMs: number } | { readonly fromEnd: number };

const NAMED_PARTITIONS_MAX = 20;

const isUnconfirmed = async (broker: KafkaClient) => (await broker.reportedState())?.confirmation === "unconfirmed";

export class ReadTopics {
  readonly cluster: ClusterClient;
  readonly #only: ReadonlySet<number> | null;
  readonly #topics: readonly TopicLeaders[];
  /** The ids seen for each topic name, newest last. A broker with stale metadata may report an old id again. */
  readonly #ids = new Map<string, Uuid[]>();
  /** How many partitions each topic had at the start. */
  readonly #firstCounts = new Map<string, number>();

  /** @param only the partitions to read of each topic */
  constructor(
    client: KafkaClient,
    readonly names: readonly string[],
    only?: number | readonly number[],
  ) {
    this.#only = only === undefined ? null : new Set([only].flat());
    this.cluster = TopicLeaders.clusterOf(client);
    this.#topics = names.map((name) => new TopicLeaders(client, name, "Fetch", this.cluster));
  }

  /** As of the last `refresh`. */
  get partitions(): readonly LedPartition[] {
    return this.#topics.flatMap(({ topic, partitions }) =>
      partitions
        .filter(({ index }) => this.#only?.has(index) ?? true)
        .map(({ index, id }) => ({ topic, partition: index, leader: id })),
    );
  }

  /** @throws UserError if a topic or partition does not exist, Retriable if no broker responds */
  async refresh(): Promise<void> {
    // A broker that has been isolated since the start would never report a new leader.
    if (this.#ids.size > 0 && (await nullOnError(this.cluster.anyBroker(isUnconfirmed, 0), Retriable)))
      this.cluster.avoid();
    for (const leaders of this.#topics) {
      await leaders.refresh();
      const { length } = leaders.partitions;
      const ids = this.#ids.get(leaders.topic) ?? [];
      if (ids.length === 0) this.#firstCounts.set(leaders.topic, length);
      if (!ids.includes(leaders.topicId)) this.#ids.set(leaders.topic, [...ids, leaders.topicId]);
      const missing = [...(this.#only ?? [0])].find((index) => index >= length);
      if (missing !== undefined)
        throw new UserError(`${leaders.topic} has no partition ${missing}: it has ${length}, numbered from 0`);
    }
  }

  /** Returns the id of the newest topic with this name. */
  idOf(topic: string): Uuid {
    return this.#ids.get(topic)?.at(-1) ?? this.cluster.topicId(topic);
  }

  /** Whether the partition was added, or its topic recreated, after the command started. */
  isNew({ topic, partition }: TopicPartition): boolean {
    return (this.#ids.get(topic)?.length ?? 0) > 1 || partition >= (this.#firstCounts.get(topic) ?? 0);
  }

  /** Formats partitions as `partition 0, 2`, adding the topic name if several topics are being read. */
  named(partitions: readonly TopicPartition[]): string {
    return Array.from(
      groupBy(partitions, ({ topic }) => topic),
      ([topic, ofTopic]) => {
        const numbers = someNames(
          ofTopic.map(({ partition }) => String(partition)),
          NAMED_PARTITIONS_MAX,
        );
        return `partition ${numbers}${this.names.length === 1 ? "" : ` of ${topic}`}`;
      },
    ).join(" and ");
  }

  /** A number that exceeds every partition's end offset is interpreted as a timestamp, if it is a plausible one. */
  async startOf(from: From, note: (text: string) => void, verb = "starting"): Promise<Start> {
    if (typeof from === "string") return from;
    if (typeof from === "object") {
      if ("agoMs" in from) return { sinceMs: this.cluster.clock.wallMs() - from.agoMs };
      if ("isLocal" in from && from.isLocal) note(`${verb} at ${timeText(from.sinceMs)}`);
      return from;
    }
    const sinceMs = timeOf(from);
    if (sinceMs === null) return from;
    for (const leaders of this.#topics) {
      const partitions = leaders.partitions.map(({ index }) => index);
      for (const [leader, led] of leaders.byLeader(partitions, (index) => index)) {
        const ends = await listTopicOffsets(await leaders.client(leader), leaders.topic, led, "latest");
        if ([...ends.values()].some((end) => end >= from)) return from;
      }
    }
    note(
      `no partition has offset ${from}, so the number is interpreted as a timestamp: ${verb} at ${timeText(sinceMs)}`,
    );
    return { sinceMs };
  }
}
