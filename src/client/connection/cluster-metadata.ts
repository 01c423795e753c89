/** A cache of broker addresses and partition leaders from Metadata responses. */
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import type { MetadataResponse } from "../../protocol/wire/messages/03-metadata.js";
import type { Remote } from "../../platform/world/network.js";

export interface PartitionLeader {
  readonly index: number;
  /** The leader's broker id, or -1 if there is no leader. */
  readonly id: number;
  readonly epoch: number;
  /** How many replicas are in sync. */
  readonly inSync: number;
}

interface KnownTopic {
  readonly id: Uuid;
  /** Sorted by partition index. */
  readonly partitions: readonly PartitionLeader[];
}

export class ClusterMetadata {
  #brokers: ReadonlyMap<number, Remote> = new Map();
  readonly #topics = new Map<string, KnownTopic>();

  /** The broker addresses, by broker id. */
  get brokers(): ReadonlyMap<number, Remote> {
    return this.#brokers;
  }

  topic(name: string): KnownTopic | null {
    return this.#topics.get(name) ?? null;
  }

  /** Null: the partition is not known, or has no leader. */
  leader(topic: string, partition: number): PartitionLeader | null {
    const found = this.#topics.get(topic)?.partitions.find(({ index }) => index === partition);
    return found === undefined || found.id < 0 ? null : found;
  }

  /** Whether the broker leads any known partition. */
  leads(broker: number): boolean {
    return [...this.#topics.values()].some(({ partitions }) => partitions.some(({ id }) => id === broker));
  }

  /** A response may be stale, so a leader with an older epoch than the cached one is ignored (KIP-320). */
  update({ brokers, topics }: Pick<MetadataResponse, "brokers" | "topics">): void {
    if (brokers.length > 0) this.#brokers = new Map(brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]));
    for (const { name, topicId: id, errorCode, partitions } of topics) {
      if (name === null || errorCode !== 0) continue;
      const known = this.#topics.get(name);
      const isSame = known?.id === id && id !== NO_UUID; // without ids, a recreated topic looks the same
      const before = isSame ? known.partitions : [];
      this.#topics.set(name, { id, partitions: merge(before, partitions) });
    }
  }

  /** Removes a deleted topic from the cache. */
  forget(topic: string): void {
    this.#topics.delete(topic);
  }
}

type Described = MetadataResponse["topics"][number]["partitions"];

function merge(known: readonly PartitionLeader[], described: Described): readonly PartitionLeader[] {
  const byIndex = new Map(known.map((one) => [one.index, one]));
  for (const { partitionIndex: index, leaderId: id, leaderEpoch: epoch, isrNodes } of described)
    if (epoch >= (byIndex.get(index)?.epoch ?? -1)) byIndex.set(index, { index, id, epoch, inSync: isrNodes.length });
  return [...byIndex.values()].sort((a, b) => a.index - b.index);
}
