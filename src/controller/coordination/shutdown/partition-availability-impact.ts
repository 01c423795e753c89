/** Computes how shutting down a broker would affect partition availability, one block of partitions at a time. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import { replicationFactor } from "../../metadata/image-interfaces.js";
import { slowReplicas } from "../../metadata/replica-disk-condition.js";
import { effectiveMinIsr } from "../../metadata/topic-settings.js";
import { isAlive, type DecideContext } from "../decide/context.js";
import type { Cursor } from "../decide/partition-change.js";

export interface Impact {
  /** The number of partitions that would have too few in-sync replicas now, but may have enough after waiting. */
  readonly harmed: number;
  /** A message that describes the first partition counted in `harmed`. */
  readonly harm: string | null;
  /** Topics that can never tolerate a stopped broker: they have one replica, or writes require all replicas. */
  readonly unsparing: readonly string[];
}

export const NO_IMPACT: Impact = { harmed: 0, harm: null, unsparing: [] };

/** The maximum number of topic names in a message. */
const NAMES_MAX = 100;

/**
 * Checks the next block of partitions. The required ISR size is capped at the replication factor minus one, since a
 * higher requirement would block the shutdown forever. Dead or stopping replicas have already left their ISRs.
 *
 * @param limit the number of topics and partitions to check in this call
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
