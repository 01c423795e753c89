/** Which replicas of a broker have still to come back into their ISR: what a restarted broker waits for before the next one may stop. */
import type { NodeId } from "../../platform/base/ids.js";
import type { ClusterImage } from "./cluster-image.js";
import { conditionOf } from "./replica-condition.js";

export interface OutOfSyncReplicas {
  readonly count: number;
  /** `topic-partition` of one of them. */
  readonly first: string | null;
}

/**
 * Partitions that this broker holds, that a live broker leads, and in whose ISR it is not. A partition without a leader is not waited for: there is nothing to catch up
 * with. A replica that a reassignment adds or removes belongs in no ISR yet, or no more, and one whose disk is slow, is full or has failed may never come back.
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
