/** Selects the events that match a query from one node's ring buffer. */
import type { ClusterEvent, PartitionEvent, PartitionFacts } from "../../../platform/base/cluster-event-types.js";
import {
  WHOLE_TOPIC,
  type Batch,
  type EventRing,
  type NodeEntry,
  type PartitionEntry,
} from "../../../platform/world/event-ring.js";

export interface EventQuery {
  readonly topic: string | null;
  /** -1: any. */
  readonly partition: number;
  readonly node: number;
  readonly ofNodes: boolean;
  readonly ofPartitions: boolean;
  readonly sinceMs: number;
  /** Applies separately to node events and partition events. */
  readonly limit: number;
}

export interface Selection {
  /** Oldest first. */
  readonly noted: readonly { readonly event: ClusterEvent; readonly batch: Batch | null }[];
  readonly hasMore: boolean;
  /**
   * Metadata batches up to these positions fall outside the query's time range or limit. A controller that was frozen
   * may have recorded them with later timestamps.
   */
  readonly tooOld?: { readonly ofNodes: number; readonly ofPartitions: number };
}

export const LIMIT_MAX = 2_000;
/** Limits per event. Together with `LIMIT_MAX`, they keep a node's response within a few MB. */
const LISTED_MAX = { topics: 10, partitions: 200 };

/** @param by the id of the node that owns the ring buffer */
export function select(ring: EventRing, by: number, query: EventQuery): Selection {
  const { node, sinceMs } = query;
  const limit = Math.min(query.limit, LIMIT_MAX);
  const ofNodes = newest(query.ofNodes ? ring.nodeEntries() : [], sinceMs, limit, (entry) => {
    const about = entry.node ?? by;
    return node < 0 || node === about ? { ...entry.facts, atMs: entry.atMs, by, node: about } : null;
  });
  const ofPartitions = newest(query.ofPartitions ? ring.partitionEntries() : [], sinceMs, limit, (entry) => {
    if (node >= 0 && !nodesOf(entry.facts, by).includes(node)) return null;
    const listed = listedOf(entry, query);
    return listed.topics.length === 0 ? null : { ...entry.facts, atMs: entry.atMs, by, ...listed };
  });
  return {
    noted: [...ofNodes.found, ...ofPartitions.found]
      .sort((a, b) => a.order - b.order)
      .map(({ event, batch }) => ({ event, batch })),
    hasMore: ofNodes.hasMore || ofPartitions.hasMore,
    tooOld: { ofNodes: ofNodes.tooOld, ofPartitions: ofPartitions.tooOld },
  };
}

function newest<Entry extends NodeEntry | PartitionEntry>(
  entries: readonly Entry[],
  sinceMs: number,
  limit: number,
  wanted: (entry: Entry) => ClusterEvent | null,
) {
  const found: { event: ClusterEvent; order: number; batch: Batch | null }[] = [];
  let [hasMore, tooOld] = [false, -1];
  for (const entry of [...entries].reverse()) {
    const { atMs, order, batch } = entry;
    if (!hasMore && atMs >= sinceMs) {
      const event = wanted(entry);
      if (event === null) continue;
      hasMore = found.length >= limit;
      if (!hasMore) found.push({ event, order, batch });
    }
    const isLeftOut = hasMore || atMs < sinceMs;
    if (isLeftOut && batch !== null && batch.position > tooOld && !found.some((one) => one.batch === batch))
      tooOld = batch.position;
  }
  return { found, hasMore, tooOld };
}

function listedOf(
  { topics, starts, partitions }: PartitionEntry,
  query: EventQuery,
): Pick<PartitionEvent, "topics" | "unlisted"> {
  const listed = new Map<string, number[]>();
  let [count, unlisted] = [0, 0];
  const next = (from: number) => (query.topic === null ? from : topics.indexOf(query.topic, from));
  for (let i = next(0); i >= 0 && i < topics.length; i = next(i + 1)) {
    const topic = topics[i] ?? "";
    const isFull = count >= LISTED_MAX.partitions || (listed.size >= LISTED_MAX.topics && !listed.has(topic));
    if (isFull && query.topic === null) {
      unlisted += partitions.length - (starts[i] ?? 0);
      break;
    }
    const run = partitions.slice(starts[i], starts[i + 1]);
    const wanted = run.filter((one) => one !== WHOLE_TOPIC && (query.partition < 0 || one === query.partition));
    if (wanted.length === 0 && !run.includes(WHOLE_TOPIC)) continue;
    const taken = wanted.slice(0, LISTED_MAX.partitions - count);
    count += taken.length;
    unlisted += wanted.length - taken.length;
    listed.set(topic, [...new Set([...(listed.get(topic) ?? []), ...taken])]);
  }
  return {
    topics: Array.from(listed, ([topic, some]) => ({ topic, partitions: some.sort((a, b) => a - b) })),
    unlisted,
  };
}

/** The nodes that the event concerns. */
function nodesOf(facts: PartitionFacts, by: number): readonly (number | null)[] {
  switch (facts.kind) {
    case "topic-created":
    case "topic-changed":
    case "topic-deleted":
      return [];
    case "leader-elected":
      return [facts.leader, facts.previous];
    case "leader-lost":
      return [facts.previous];
    case "isr-shrank":
    case "isr-grew":
    case "replica-lagged":
      return [facts.replica];
    case "replicas-changed":
      return facts.replicas;
    default:
      return [by];
  }
}
