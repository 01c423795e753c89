/** Finds a broker's replicas that have yet to rejoin their ISR. A rolling restart waits for them before continuing. */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { ClusterImage } from "./image-implementation.js";
import { conditionOf } from "./replica-disk-condition.js";

export interface OutOfSyncReplicas {
  readonly count: number;
  /** The first such replica, as `topic-partition`. */
  readonly first: string | null;
}

/**
 * Counts the broker's replicas that are outside the ISR. Excludes leaderless partitions, which have nothing to catch up
 * with, and replicas that a reassignment is adding or removing. Also excludes replicas on slow, full or failed disks,
 * which may never rejoin.
 */
export function outOfSyncReplicas(image: ClusterImage, id: NodeId): OutOfSyncReplicas {
  const leads = new Set<number>(
    image
      .brokers()
      .filter((broker) => !broker.fenced)
      .map((broker) => broker.id),
  );
  let count = 0;
  let first: string | null = null;
  for (const topic of image.topics()) {
    for (const index of topic.columns.scan(id, (row) => row.holds && !row.inIsr && leads.has(row.leader), Infinity)) {
      const p = topic.existing(index);
      if (p.adding.includes(id) || p.removing.includes(id) || conditionOf(p, id) !== "online") continue;
      first ??= `${topic.name}-${index}`;
      count++;
    }
  }
  return { count, first };
}
