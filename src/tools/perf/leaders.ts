/**
 * Tracks the partition leaders of the benchmark topic. Metadata is refreshed in the background, so it never blocks the
 * workload.
 */
import { groupBy } from "../../platform/base/group-by.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { type Address, KafkaClient, type ConnectOptions } from "../../client/cluster/kafka-client.js";
import { nullOnError, UserError, Retriable } from "../../client/cluster/errors.js";
import { retryFor } from "../../client/cluster/retry.js";
import { errorOf, permissionFor } from "../../client/cluster/error-responses.js";
import { ClusterClient } from "../../client/cluster/cluster-client.js";
import { listTopicOffsets } from "../../client/admin/list-offsets.js";

/** A short timeout, so that a frozen broker does not delay the discovery of the new leaders. */
const METADATA_MS = 1_000;
const REFRESH_EVERY_MS = 50;
const OFFSETS_MS = 10_000;
/** A busy broker takes a while to open the logs of a new topic. */
const READY_MS = 30_000;

export interface Range {
  readonly start: number;
  readonly end: number;
}

export class Leaders {
  /** The number of leader changes observed. */
  changes = 0;
  /** Set after a non-retriable error. */
  failure: UserError | null = null;
  /** Partitions by leader id. Leaderless partitions are under -1. */
  byBroker: ReadonlyMap<number, readonly number[]> = new Map();
  readonly cluster: ClusterClient;
  readonly #last = new Map<number, number>();
  /** The first topic id seen. The benchmark must not continue on a recreated topic with the same name. */
  #id: Uuid | null = null;
  #nextMs = 0;
  #isClosed = false;

  constructor(
    readonly first: KafkaClient,
    readonly topic: string,
  ) {
    const bootstrap = { connectOptions: first.connectOptions, addresses: [first.address], timeoutMs: METADATA_MS };
    this.cluster = new ClusterClient(bootstrap, { requestMs: OFFSETS_MS });
  }

  get connectOptions(): ConnectOptions {
    return this.first.connectOptions;
  }

  get topicId(): Uuid {
    return this.#id ?? this.cluster.topicId(this.topic);
  }

  get count(): number {
    return this.cluster.partitionCount(this.topic);
  }

  addressOf(broker: number): Address | undefined {
    return this.cluster.metadata.brokers.get(broker);
  }

  /** Starts a rate-limited metadata refresh, because a leader may have changed. */
  invalidate(): void {
    const { clock } = this.connectOptions;
    if (this.#isClosed || clock.nowMs() < this.#nextMs) return;
    this.#nextMs = Infinity;
    nullOnError(this.#refresh(), Retriable).then(
      () => (this.#nextMs = clock.nowMs() + REFRESH_EVERY_MS),
      (error: UserError) => (this.failure = error),
    );
  }

  /**
   * Returns each partition's offset range, retrying until every partition has a responsive leader.
   * @throws UserError
   */
  ranges(isStopped: () => boolean): Promise<ReadonlyMap<number, Range>> {
    const attempt = async () => {
      await this.#refresh();
      const found = await Promise.all([...this.byBroker].map(([broker, led]) => this.#rangesAt(broker, led)));
      return new Map(found.flat());
    };
    const retryPolicy = { forMs: READY_MS, everyMs: REFRESH_EVERY_MS };
    return retryFor(this.connectOptions.clock, retryPolicy, attempt, isStopped).catch((error: unknown) => {
      if (!(error instanceof Retriable)) throw error;
      throw new UserError(`topic ${this.topic} was not ready within ${READY_MS / 1_000} s: ${error.message}`);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.cluster.close();
  }

  async #rangesAt(broker: number, led: readonly number[]): Promise<readonly (readonly [number, Range])[]> {
    const address = this.addressOf(broker);
    if (address === undefined)
      throw new Retriable(
        `partition ${led[0]} of ${this.topic} has no leader: "kontiki explain partition ${this.topic} ${led[0]}" shows why`,
      );
    return this.cluster.atAddress(address, async (client) => {
      const starts = await listTopicOffsets(client, this.topic, led, "earliest");
      const ends = await listTopicOffsets(client, this.topic, led, "latest");
      return [...ends].map(([partition, end]) => [partition, { start: starts.get(partition) ?? 0, end }]);
    });
  }

  async #refresh(): Promise<void> {
    const [topic = { errorCode: -1 }] = await this.cluster.lookUp([this.topic], 0);
    if (topic.errorCode !== 0) throw errorOf(this.topic, topic, permissionFor(this.cluster, "Metadata", this.topic));
    const topicId = this.cluster.topicId(this.topic);
    if ((this.#id ??= topicId) !== topicId) throw new UserError(`topic ${this.topic} was deleted and created again`);
    const partitions = this.cluster.metadata.topic(this.topic)?.partitions ?? [];
    for (const { index, id } of partitions.filter((one) => one.id >= 0)) {
      if ((this.#last.get(index) ?? id) !== id) this.changes++;
      this.#last.set(index, id);
    }
    const groups = [...groupBy(partitions, (one) => one.id)];
    this.byBroker = new Map(groups.map(([id, led]) => [id, led.map((one) => one.index)]));
  }
}
