/**
 * Checks the memory for producer state before a partition is added to a transaction. A marker creates producer state
 * even in a partition that rejected all of the producer's batches, and markers cannot be rejected. The coordinator can
 * check only the replicas on its own broker.
 */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import type { World } from "../../platform/world/world.js";
import { PARTITION_ENTRIES_MAX, PARTITION_ENTRIES_MIN, producerMemory } from "../log/producers/producer-memory.js";
import { producerKey } from "../log/producers/producer-table.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { TopicPartition } from "./transaction.js";

/**
 * The memory utilization limit for new producers. It lies between the levels at which `MemoryShare.admits` rejects the
 * largest client and all clients.
 */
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
    const log = topicId && replicas.replica(topicId, partition)?.log;
    if (!log || log.producers.count < PARTITION_ENTRIES_MIN || log.producers.has(producerId)) return true;
    return Math.max(fill, log.producers.count / PARTITION_ENTRIES_MAX) < fillMax;
  });
}
