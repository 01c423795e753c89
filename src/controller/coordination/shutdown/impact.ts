/** What partitions would miss if one broker stopped: block by block, as every walk over all of them. */
import type { NodeId } from "../../../platform/base/ids.js";
import type { ClusterImage } from "../../metadata/cluster-image.js";
import { replicationFactor } from "../../metadata/image.js";
import { slowReplicas } from "../../metadata/replica-condition.js";
import { effectiveMinIsr } from "../../metadata/topic-settings.js";
import { isAlive, type DecideContext } from "../decide/context.js";
import type { Cursor } from "../decide/partition-change.js";

export interface Impact {
  /** Partitions that would have too few replicas in sync, and may have enough later: worth waiting for. */
  readonly harmed: number;
  /** The first of them, in words. */
  readonly harm: string | null;
  /** Topics that can spare no broker, however long one waits: a single replica, or all of them needed for each write. */
  readonly unsparing: readonly string[];
}

export const NO_IMPACT: Impact = { harmed: 0, harm: null, unsparing: [] };

/** Names in a message. */
const NAMES_MAX = 100;

/**
 * A partition can do with as many replicas in sync as it has when it is whole and one of them stops; what is more than it can ever have would hold a stop for ever.
 * Replicas that are dead or stopping are in no ISR any more by the time this is asked.
 *
 * @param limit topics and partitions that are looked into at once
 */
export function impactBlock(
  image: ClusterImage,
  id: NodeId,
  from: Cursor,
  limit: number,
  context: DecideContext,
): Impact & { readonly next: Cursor | null } {
  let harmed = 0;
  let harm: string | null = null;
  const unsparing: string[] = [];
  let left = limit;
  for (const topic of image.topicsFrom(from.topic)) {
    const first = topic.name === from.topic ? from.index : 0;
    if (left <= 0) return { harmed, harm, unsparing, next: { topic: topic.name, index: first } };
    const minIsr = effectiveMinIsr(image, topic.name, Infinity, context.defaults);
    const indexes = topic.columns.scan(id, (row) => row.inIsr && ones(row.isrBits) <= Math.max(2, minIsr), left, first);
    left -= 1 + indexes.length;
    for (const index of indexes) {
      const p = topic.existing(index);
      const factor = replicationFactor(p);
      // A slow replica left the ISR on the condition that two others remain, and rejoins for this shutdown.
      const hasStandby = slowReplicas(p).some((other) => !p.isr.includes(other) && isAlive(image, other));
      const needed = Math.min(hasStandby ? Math.max(2, minIsr) : minIsr, factor);
      const others = p.isr.length - 1;
      if (others < Math.min(needed, factor - 1)) {
        harm ??= `${topic.name}-${index} would have ${others} of ${factor} replicas in sync, but requires ${Math.min(needed, factor - 1)}`;
        harmed++;
      } else if (others < needed && unsparing.at(-1) !== topic.name && unsparing.length < NAMES_MAX)
        unsparing.push(topic.name);
    }
    const last = indexes.at(-1) ?? 0;
    if (left <= 0 && indexes.length > 0 && last + 1 < topic.partitionCount)
      return { harmed, harm, unsparing, next: { topic: topic.name, index: last + 1 } };
  }
  return { harmed, harm, unsparing, next: null };
}

export function merged(a: Impact, b: Impact): Impact {
  return {
    harmed: a.harmed + b.harmed,
    harm: a.harm ?? b.harm,
    unsparing: [...new Set([...a.unsparing, ...b.unsparing])].slice(0, NAMES_MAX),
  };
}

function ones(bits: number): number {
  let count = 0;
  for (let rest = bits; rest !== 0; rest &= rest - 1) count++;
  return count;
}
