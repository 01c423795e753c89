/**
 * A dry run reads the metadata and then, perhaps for hours, the logs of a running Kafka. A topic that was created,
 * deleted or reassigned meanwhile would look like old metadata or a missing disk.
 */
import { someNames } from "../../../platform/format/lists.js";
import type { KafkaCluster, NodeInventory } from "../types.js";

/** @param later the metadata after the logs were read; null if Kafka is stopped */
export function withoutChangedTopics(inventory: NodeInventory, later: KafkaCluster | null): NodeInventory {
  const { cluster, folders: directories, notes } = inventory;
  if (cluster === null || later === null) return inventory;
  const [before, after] = [assignmentsOf(cluster), assignmentsOf(later)];
  const changed = new Set([...before.keys(), ...after.keys()].filter((name) => before.get(name) !== after.get(name)));
  return {
    ...inventory,
    cluster: {
      ...cluster,
      topics: cluster.topics.filter(({ name }) => !changed.has(name)),
      deleted: [...(cluster.deleted ?? []), ...(later.deleted ?? [])],
    },
    folders: directories.map((directory) => ({
      ...directory,
      logs: directory.logs.filter(({ topic }) => !changed.has(topic)),
    })),
    notes:
      changed.size === 0
        ? notes
        : [...notes, `not verified: topics whose partitions changed during the dry run: ${someNames([...changed])}`],
  };
}

function assignmentsOf({ topics }: KafkaCluster): ReadonlyMap<string, string> {
  return new Map(
    topics.map(({ name, id, partitions }) => [name, JSON.stringify([id, partitions.map(({ replicas }) => replicas)])]),
  );
}
