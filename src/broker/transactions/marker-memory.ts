/**
 * A marker creates producer state even in a partition that has rejected all of the producer's batches, and cannot be
 * rejected itself. So the coordinator checks before it adds the partition, for the replicas that its broker has.
 */
import type { MetadataImage } from "../../controller/metadata/image.js";
import type { World } from "../../platform/world/world.js";
import { PARTITION_ENTRIES_MAX, PARTITION_ENTRIES_MIN, producerMemory } from "../log/producers/producer-memory.js";
import { producerKey } from "../log/producers/producer-table.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { TopicPartition } from "./transaction.js";

/** Above where `MemoryShare.admits` rejects the client that holds the most, and below where it rejects all. */
const NEW_PRODUCER_FILL = 0.85;

export function markersFit(
  world: World,
  { replicas, image }: { readonly replicas: Pick<ReplicaManager, "replica">; readonly image: MetadataImage },
  producerId: bigint,
  partitions: readonly TopicPartition[],
): boolean {
  const memory = producerMemory(world);
  const fill = memory.share.pressure().fill;
  const fillMax = memory.has(producerKey(producerId)) ? 1 : NEW_PRODUCER_FILL;
  return partitions.every(({ topic, partition }) => {
    const topicId = image.topic(topic)?.id;
    const producers = topicId && replicas.replica(topicId, partition)?.log.parts.state.producers;
    if (!producers || producers.size < PARTITION_ENTRIES_MIN || producers.has(producerId)) return true;
    return Math.max(fill, producers.size / PARTITION_ENTRIES_MAX) < fillMax;
  });
}
