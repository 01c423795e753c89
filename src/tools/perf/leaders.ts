/** Who leads the partitions of the measured topic. It is looked up again beside the load, which never waits for it. */
import { groupBy } from "../../platform/base/group-by.js";
import { NO_UUID, type Uuid } from "../../platform/base/ids.js";
import { ClusterMetadata } from "../../client/connection/cluster-metadata.js";
import { refusalOf } from "../../client/cluster/missing-right.js";
import { type Address, KafkaClient, type Reach } from "../../client/cluster/kafka-client.js";
import { answered, UserError, Retriable } from "../../client/cluster/errors.js";
import { listOffsets } from "../../client/cluster/list-offsets.js";
import { retryFor } from "../../client/cluster/retry.js";
import { isRetriable } from "../../client/connection/retriable.js";
import { errorName } from "../../protocol/wire/errors.js";
import { connectAdvertised } from "../../client/cluster/advertised.js";

/** A frozen broker must not delay the news of its own replacement. */
const GUIDE_MS = 1_000;
const REFRESH_EVERY_MS = 50;
const OFFSETS_MS = 10_000;
/** A busy broker takes a while to open the logs of a new topic. */
const READY_MS = 30_000;

export interface Range {
  readonly start: number;
  readonly end: number;
}

export class Leaders {
  /** How often a partition has got another leader. */
  changes = 0;
  /** Why no retry can help any more. */
  failure: UserError | null = null;
  /** Partitions by their leader; -1 for those without one. */
  byBroker: ReadonlyMap<number, readonly number[]> = new Map();
  readonly #metadata = new ClusterMetadata();
  readonly #last = new Map<number, number>();
  #guide: KafkaClient | null = null;
  #turn = 0;
  #nextMs = 0;
  #isClosed = false;

  constructor(
    readonly first: KafkaClient,
    readonly topic: string,
  ) {}

  get reach(): Reach {
    return this.first.reach;
  }

  get topicId(): Uuid {
    return this.#metadata.topic(this.topic)?.id ?? NO_UUID;
  }

  get count(): number {
    return this.#metadata.topic(this.topic)?.partitions.length ?? 0;
  }

  addressOf(broker: number): Address | undefined {
    return this.#metadata.brokers.get(broker);
  }

  /** Something suggests that a leader has moved. */
  doubt(): void {
    const { clock } = this.reach;
    if (clock.nowMs() < this.#nextMs) return;
    this.#nextMs = Infinity;
    answered(this.#refresh(), Retriable).then(
      () => this.#isClosed || (this.#nextMs = clock.nowMs() + REFRESH_EVERY_MS),
      (error: UserError) => (this.failure = error),
    );
  }

  /** The offsets of each partition, once all have a leader that answers. @throws UserError */
  ranges(isStopped: () => boolean): Promise<ReadonlyMap<number, Range>> {
    const attempt = async () => {
      await this.#refresh();
      const found = await Promise.all([...this.byBroker].map(([broker, led]) => this.#rangesAt(broker, led)));
      return new Map(found.flat());
    };
    const patience = { forMs: READY_MS, everyMs: REFRESH_EVERY_MS };
    return retryFor(this.reach.clock, patience, attempt, isStopped).catch((error: unknown) => {
      if (!(error instanceof Retriable)) throw error;
      throw new UserError(`topic ${this.topic} was not ready within ${READY_MS / 1_000} s: ${error.message}`);
    });
  }

  /** Any broker that answers. The caller closes it. */
  connect(timeoutMs: number): Promise<KafkaClient> {
    const known = [this.first.address, ...this.#metadata.brokers.values()];
    const from = this.#turn++ % known.length; // not always the one that has just failed
    return KafkaClient.connect(this.reach, [...known.slice(from), ...known.slice(0, from)], timeoutMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#guide?.close();
  }

  async #rangesAt(broker: number, led: readonly number[]): Promise<readonly (readonly [number, Range])[]> {
    const address = this.addressOf(broker);
    if (address === undefined)
      throw new Retriable(
        `partition ${led[0]} of ${this.topic} has no leader: "kontiki explain partition ${this.topic} ${led[0]}" says why`,
      );
    const client = await connectAdvertised(this.first, address, OFFSETS_MS);
    try {
      const starts = await listOffsets(client, this.topic, led, "earliest");
      const ends = await listOffsets(client, this.topic, led, "latest");
      return [...ends].map(([partition, end]) => [partition, { start: starts.get(partition) ?? 0, end }]);
    } finally {
      client.close();
    }
  }

  async #refresh(): Promise<void> {
    if (this.#guide?.ended !== false) this.#guide = await this.connect(GUIDE_MS);
    if (this.#isClosed) return this.close();
    const metadata = await this.#guide.metadata([this.topic]);
    const [topic = { errorCode: -1 }] = metadata.topics;
    if (isRetriable(errorName(topic.errorCode))) throw new Retriable(refusalOf(this.topic, topic).message);
    if (topic.errorCode !== 0) throw refusalOf(this.topic, topic, "Metadata", this.topic);
    this.#metadata.update(metadata);
    const partitions = this.#metadata.topic(this.topic)?.partitions ?? [];
    for (const { index, id } of partitions.filter((one) => one.id >= 0)) {
      if ((this.#last.get(index) ?? id) !== id) this.changes++;
      this.#last.set(index, id);
    }
    const groups = [...groupBy(partitions, (one) => one.id)];
    this.byBroker = new Map(groups.map(([id, led]) => [id, led.map((one) => one.index)]));
  }
}
