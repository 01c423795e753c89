/** Implements the metadata image with immutable data structures, which replay.ts replaces individually. */
import { assert } from "../../platform/base/assert.js";
import type { NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { BrokerImage, KeptType, MetadataImage, PartitionImage, Position, TopicImage } from "./image-interfaces.js";
import { DirectoryTable } from "./directory-table.js";
import { PackedPartitionTable } from "./packed-partition-table.js";
import { SortedMap } from "./sorted-map.js";
import { applyTierChange, NO_TIERS, type TierTable } from "./tier-table.js";

/** Adds the broker fields that only controllers and session token checks need. */
export interface BrokerState extends BrokerImage {
  /** The secret from which session tokens are derived (session-token.ts). Never logged. */
  readonly secret: string;
  /** A controller on 0.6.0 stores this object unchanged, but drops fields next to it that it does not know. */
  readonly features: BrokerImage["features"] & {
    readonly min: number;
    readonly max: number;
    readonly hasBucket?: true;
    /** As a leader, the broker commits nothing while a replica outside the ISR is eligible. */
    readonly acceptsIsr?: true;
  };
}

export const hasBucket = (broker: BrokerState): boolean => (broker.hasBucket ?? broker.features.hasBucket) === true;

interface Parts {
  readonly position: Position;
  readonly clusterId: string;
  readonly featureLevel: number;
  readonly topicsByName: SortedMap<TopicState>;
  readonly topicsById: SortedMap<TopicState>;
  readonly brokerList: readonly BrokerState[];
  /** The dynamic settings, keyed by `type/name`. */
  readonly configs: SortedMap<ReadonlyMap<string, string>>;
  readonly directories: DirectoryTable;
  readonly tiers: TierTable;
  readonly nextProducerId: bigint;
  readonly partitionCount: number;
  /** How many unclean elections were ever recorded. */
  readonly uncleanElections: number;
}

const NO_SETTINGS: ReadonlyMap<string, string> = new Map();

export class ClusterImage implements MetadataImage {
  readonly #parts: Parts;

  private constructor(parts: Parts) {
    this.#parts = parts;
  }

  static readonly empty: ClusterImage = new ClusterImage({
    position: 0n,
    clusterId: "",
    featureLevel: 0,
    topicsByName: SortedMap.empty(),
    topicsById: SortedMap.empty(),
    brokerList: [],
    configs: SortedMap.empty(),
    directories: new DirectoryTable([]),
    tiers: NO_TIERS,
    nextProducerId: 0n,
    partitionCount: 0,
    uncleanElections: 0,
  });

  with(changed: Partial<Parts>): ClusterImage {
    return new ClusterImage({ ...this.#parts, ...changed });
  }

  withTopic(topic: TopicState): ClusterImage {
    const parts = this.#parts;
    const old = parts.topicsById.get(topic.id);
    return this.with({
      topicsByName: parts.topicsByName.with(topic.name, topic),
      topicsById: parts.topicsById.with(topic.id, topic),
      partitionCount: parts.partitionCount + topic.partitionCount - (old?.partitionCount ?? 0),
    });
  }

  withoutTopic(topic: TopicState): ClusterImage {
    const parts = this.#parts;
    return this.with({
      topicsByName: parts.topicsByName.without(topic.name),
      topicsById: parts.topicsById.without(topic.id),
      configs: parts.configs.without(configKey("topic", topic.name)),
      tiers: applyTierChange(parts.tiers, { op: "disable", topicId: topic.id }),
      partitionCount: parts.partitionCount - topic.partitionCount,
    });
  }

  withBroker(broker: BrokerState): ClusterImage {
    const others = this.#parts.brokerList.filter((one) => one.id !== broker.id);
    return this.with({ brokerList: [...others, broker].sort((a, b) => a.id - b.id) });
  }

  get position(): Position {
    return this.#parts.position;
  }
  get clusterId(): string {
    return this.#parts.clusterId;
  }
  get featureLevel(): number {
    return this.#parts.featureLevel;
  }
  get configs(): SortedMap<ReadonlyMap<string, string>> {
    return this.#parts.configs;
  }
  get directories(): DirectoryTable {
    return this.#parts.directories;
  }
  get tiers(): TierTable {
    return this.#parts.tiers;
  }

  get nextProducerId(): bigint {
    return this.#parts.nextProducerId;
  }
  get topicCount(): number {
    return this.#parts.topicsByName.size;
  }
  /** The total across all topics. */
  get partitionCount(): number {
    return this.#parts.partitionCount;
  }
  get uncleanElections(): number {
    return this.#parts.uncleanElections;
  }

  topic(name: string): TopicState | null {
    return this.#parts.topicsByName.get(name) ?? null;
  }

  topicById(id: Uuid): TopicState | null {
    return this.#parts.topicsById.get(id) ?? null;
  }

  topics(): Iterable<TopicState> {
    return this.#parts.topicsByName.values();
  }

  /** Iterates over topics in name order, starting at `name`. */
  topicsFrom(name: string): Iterable<TopicState> {
    return this.#parts.topicsByName.from(name);
  }

  broker(id: NodeId): BrokerState | null {
    return this.#parts.brokerList.find((broker) => broker.id === id) ?? null;
  }

  brokers(): readonly BrokerState[] {
    return this.#parts.brokerList;
  }

  config(type: KeptType, name: string): ReadonlyMap<string, string> {
    return this.#parts.configs.get(configKey(type, name)) ?? NO_SETTINGS;
  }

  configured(type: KeptType): readonly string[] {
    const prefix = configKey(type, "");
    return Array.from(this.#parts.configs.entries(prefix), ([key]) => key.slice(prefix.length));
  }
}

export function configKey(type: KeptType, name: string): string {
  return `${type}/${name}`;
}

export class TopicState implements TopicImage {
  constructor(
    readonly id: Uuid,
    readonly name: string,
    readonly columns: PackedPartitionTable,
    /** The directory table at the time this state was created. Later tables only append entries. */
    readonly directories: DirectoryTable,
  ) {}

  get partitionCount(): number {
    return this.columns.count;
  }

  partition(index: number): PartitionImage | null {
    if (!Number.isInteger(index) || index < 0 || index >= this.columns.count) return null;
    return this.columns.get(this.id, index, this.directories);
  }

  reassigning(): readonly number[] {
    return this.columns.scan(null, (row) => row.reassigning, Infinity);
  }

  /** The partition, which is known to exist. */
  existing(index: number): PartitionImage {
    const found = this.partition(index);
    assert(found !== null, `partition ${index} of ${this.name} exists`);
    return found;
  }

  samePartition(other: TopicState, index: number): boolean {
    if (index >= other.partitionCount) return false;
    const [mine, theirs] = [this.directories, other.directories];
    return this.columns.sameRow(other.columns, index, mine === theirs ? null : { mine, theirs });
  }
}
