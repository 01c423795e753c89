/** Simulates one partition of the offsets topic and its coordinator, accessed through the group APIs. */
import { epoch, nodeId, uuid, type Epoch, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import type { Coordination } from "../../../src/controller/coordination/broker-facing-interface.js";
import { GroupCoordinator } from "../../../src/broker/groups/coordinator.js";
import type { ImageChanges, MetadataImage, TopicImage } from "../../../src/controller/metadata/image-interfaces.js";
import type { TransactionEnd } from "../../../src/broker/log/partition-log.js";
import { errorName, type ErrorName } from "../../../src/protocol/wire/errors.js";
import type { LeaderLog } from "../../../src/broker/replication/leader/led-partition-log.js";
import type { CoordinatorReplicas } from "../../../src/broker/shards/coordinator-runtime.js";
import { GroupApi, type Asking } from "./api.js";
import { MemoryPersister } from "./share/memory-persister.js";
import { Partition, SimTime } from "./world.js";

type ImageListener = (image: MetadataImage, previous: MetadataImage | null, changes: ImageChanges) => void;

export interface FakeTopic {
  readonly name: string;
  readonly id: Uuid;
  readonly partitions: number;
}

export const TOPIC_IDS = {
  offsets: uuid("AAAAAAAAAAAAAAAAAAAAAQ"),
  t: uuid("vDBCEk5vy2Lkh-UFMaPwNA"),
  u: uuid("ZeXe46VvwiynJppx4Dodeg"),
};

export const DEFAULTS: { readonly [name: string]: number } = {
  "group.min.session.timeout.ms": 6_000,
  "group.max.session.timeout.ms": 1_800_000,
  "group.max.size": 2_147_483_647,
  "group.initial.rebalance.delay.ms": 3_000,
  "group.consumer.session.timeout.ms": 45_000,
  "group.consumer.heartbeat.interval.ms": 5_000,
  "group.consumer.max.size": 2_147_483_647,
  "group.consumer.min.session.timeout.ms": 45_000,
  "group.consumer.max.session.timeout.ms": 60_000,
  "group.consumer.min.heartbeat.interval.ms": 5_000,
  "group.consumer.max.heartbeat.interval.ms": 15_000,
  "group.consumer.min.assignment.interval.ms": 0,
  "group.consumer.max.assignment.interval.ms": 15_000,
  "group.consumer.assignment.interval.ms": 0,
  "group.consumer.regex.refresh.interval.ms": 600_000,
  "group.share.session.timeout.ms": 45_000,
  "group.share.min.session.timeout.ms": 45_000,
  "group.share.max.session.timeout.ms": 60_000,
  "group.share.heartbeat.interval.ms": 5_000,
  "group.share.min.heartbeat.interval.ms": 5_000,
  "group.share.max.heartbeat.interval.ms": 15_000,
  "group.share.assignment.interval.ms": 0,
  "group.share.max.size": 200,
  "offsets.commit.timeout.ms": 5_000,
  "offset.metadata.max.bytes": 4_096,
  "offsets.retention.minutes": 10_080,
  "offsets.retention.check.interval.ms": 600_000,
  "kontiki.brokers.expected": 0,
  "offsets.topic.num.partitions": 50,
  "offsets.topic.replication.factor": 3,
  "offsets.topic.segment.bytes": 104_857_600,
};

export class GroupSim {
  readonly clock = new SimTime();
  readonly partition = new Partition(this.clock.world().clock);
  topics: FakeTopic[] = [
    { name: "__consumer_offsets", id: TOPIC_IDS.offsets, partitions: 1 },
    { name: "t", id: TOPIC_IDS.t, partitions: 3 },
    { name: "u", id: TOPIC_IDS.u, partitions: 2 },
  ];
  readonly persister = new MemoryPersister();
  /** By `topic/partition`. */
  readonly endOffsets = new Map<string, { readonly end: number }>();
  readonly admin: unknown[] = [];
  adminError: ErrorName = "NONE";
  featureLevel = 2;
  /** Group-level config overrides. */
  readonly groupSettings = new Map<string, ReadonlyMap<string, string>>();
  readonly halts: readonly unknown[] = this.clock.simulation.halts;
  leased = true;
  confirms: boolean[] = [];
  asked = 0;
  groups!: GroupCoordinator; // created by make()
  readonly api = new GroupApi(() => ({
    groups: this.groups,
    coordination: this.coordination(),
    world: this.groups.world,
  }));
  #endTransaction: ((partition: number, end: TransactionEnd) => Promise<ErrorName>) | null = null;
  #listener: ((partition: number, leadership: { readonly epoch: Epoch } | null) => void) | null = null;
  #images: ImageListener[] = [];
  #log: LeaderLog | null = null;
  /** The leader of every partition, according to the metadata. */
  #leader = nodeId(1);
  #seen = { topics: "", position: 0n };

  constructor(readonly settings: { readonly [name: string]: number } = {}) {}

  static async started(settings: { readonly [name: string]: number } = {}): Promise<GroupSim> {
    const sim = new GroupSim(settings);
    sim.make();
    sim.lead();
    await sim.clock.settle();
    return sim;
  }

  /** Starts a new coordinator process. Only the partition survives. */
  make(): void {
    this.#images = [];
    this.#leader = nodeId(1);
    this.groups = new GroupCoordinator(this.clock.world(), {
      replicas: this.#replicas(),
      coordination: this.coordination(),
      persister: this.persister,
      endOffsets: { find: () => Promise.resolve(this.endOffsets) },
      settings: { number: (name) => this.settings[name] ?? DEFAULTS[name] ?? NaN, text: () => null },
    });
  }

  /** The logged warnings, each with message and detail. */
  get warnings(): readonly string[] {
    return this.clock.simulation.trace.lines().flatMap(({ text }) => {
      const [, message = "", fields] = /^warn (.*?) (\{.*\})$/.exec(text) ?? [];
      if (fields === undefined) return [];
      return [`${message}: ${String((JSON.parse(fields) as { readonly detail?: unknown }).detail)}`];
    });
  }

  lead(): void {
    this.#leader = nodeId(1);
    this.#log = this.partition.beginLeadership();
    this.#listener?.(0, { epoch: this.#log.epoch });
  }

  resign(): void {
    this.#leader = nodeId(2);
    this.partition.endLeadership();
    this.#log = null;
    this.#listener?.(0, null);
  }

  /** Kills the broker. Its successor keeps the committed batches, and the uncommitted batches below offset `keep`. */
  async failover(keep = 0): Promise<void> {
    this.resign();
    this.groups.close();
    this.partition.lose(keep);
    this.make();
    this.lead();
    await this.clock.advance(50);
  }

  /** Sends a transaction marker to the partition's leader, as the transaction coordinator does. */
  async endTransaction(end: TransactionEnd): Promise<ErrorName> {
    return (await this.#endTransaction?.(0, end)) ?? "NOT_LEADER_OR_FOLLOWER";
  }

  deleteTopic(name: string): void {
    const topic = this.topics.find((one) => one.name === name);
    if (topic === undefined) throw new Error(`no topic ${name}`);
    const previous = this.#image();
    this.topics = this.topics.filter((one) => one !== topic);
    const changes: ImageChanges = {
      topicsCreated: new Set(),
      topicsDeleted: new Map([[topic.id, topic.name]]),
      partitions: new Map(),
      brokers: new Set(),
      configs: new Set(),
    };
    for (const tell of this.#images) tell(this.#image(), previous, changes);
  }

  #replicas(): CoordinatorReplicas {
    return {
      parts: { nodeId: nodeId(1) },
      onTransactionEnd: (_topic, write) => void (this.#endTransaction = write),
      onLeadership: (_topic, listener) => void (this.#listener = listener),
      leaderLog: (_topic, _partition, at) => (this.#log?.epoch === at ? this.#log : null),
    };
  }

  /** The metadata position, which advances whenever a test changes the topics. */
  #position(): bigint {
    const topics = this.topics.map(({ id, partitions }) => `${id} ${partitions}`).join();
    if (topics !== this.#seen.topics) this.#seen = { topics, position: this.#seen.position + 1n };
    return this.#seen.position;
  }

  #image(): MetadataImage {
    const images: TopicImage[] = this.topics.map((topic) => ({
      id: topic.id,
      name: topic.name,
      partitionCount: topic.partitions,
      reassigning: () => [],
      partition: (index) =>
        index < topic.partitions && index >= 0
          ? {
              topicId: topic.id,
              index,
              replicas: [nodeId(1)],
              directories: [],
              isr: [nodeId(1)],
              elr: [],
              lastKnownElr: [],
              leader: this.#leader,
              leaderEpoch: epoch(1),
              partitionEpoch: 1,
              recovering: false,
              adding: [],
              removing: [],
            }
          : null,
    }));
    const broker = {
      id: nodeId(1),
      fenced: false,
      listeners: [
        { name: "PLAINTEXT", host: "one", port: 9092, protocol: "PLAINTEXT" },
        { name: "OUTSIDE", host: "out", port: 9093, protocol: "PLAINTEXT" },
      ],
    };
    return {
      position: this.#position(),
      featureLevel: this.featureLevel,
      topics: () => images,
      topic: (name: string) => images.find((one) => one.name === name) ?? null,
      topicById: (id: Uuid) => images.find((one) => one.id === id) ?? null,
      config: (_type: string, name: string) => this.groupSettings.get(name) ?? new Map(),
      broker: () => broker,
      brokers: () => [broker],
    } as unknown as MetadataImage;
  }

  coordination(): Coordination {
    const sim = this;
    return {
      get image() {
        return sim.#image();
      },
      get undisputed() {
        return sim.leased;
      },
      onImage: (listener: ImageListener) => void sim.#images.push(listener),
      confirmLease: () => {
        sim.asked++;
        return Promise.resolve(sim.confirms.shift() ?? false);
      },
      admin: (command: unknown) => {
        sim.admin.push(command);
        return Promise.resolve({
          error: null,
          message: null,
          results: [{ error: sim.adminError, message: null, name: "" }],
        });
      },
    } as unknown as Coordination; // coordinators use no other member
  }

  /** Runs all pending work, then returns the promise's value, or "waits" if it is still pending. */
  async now<T>(promise: Promise<T>): Promise<T | "waits"> {
    let answer: T | "waits" = "waits";
    void promise.then((value) => (answer = value));
    await this.clock.settle();
    return answer;
  }
}

export const context = (version: number): Asking => ({ version });

export const named = (answer: { readonly errorCode?: number | undefined }): ErrorName =>
  errorName(answer.errorCode ?? 0);

/** Encodes a consumer subscription in version 0. */
export function subscription(...topics: string[]): Uint8Array {
  const parts = [Buffer.from([0, 0, 0, 0, 0, topics.length])];
  for (const topic of topics) parts.push(Buffer.from([0, topic.length]), Buffer.from(topic));
  return Buffer.concat([...parts, Buffer.from([255, 255, 255, 255])]);
}
