/** How the leader of a classic group divides partitions among its members, as Kafka's clients do. Pure. */
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { assignSticky } from "./sticky-assignor.js";

export interface Subscriber {
  readonly memberId: string;
  /** Static members sort first, by instance id, so that a restart moves no partitions. */
  readonly instanceId: string | null;
  readonly topics: readonly string[];
  /** The partitions that a cooperative member keeps reading during the rebalance. */
  readonly owned?: readonly TopicPartition[];
}

/** In order of preference. "RoundRobinAssigner" is the kafkajs name for "roundrobin". */
export const STRATEGIES = ["range", "roundrobin", "RoundRobinAssigner", "cooperative-sticky"] as const;

/**
 * @param strategy one of STRATEGIES
 * @param counts   partitions by topic
 * @returns the partitions of each member, by its id
 */
export function assign(
  strategy: string,
  subscribers: readonly Subscriber[],
  counts: ReadonlyMap<string, number>,
): ReadonlyMap<string, readonly TopicPartition[]> {
  const orderOf = ({ instanceId, memberId }: Subscriber) => (instanceId === null ? `1${memberId}` : `0${instanceId}`);
  const members = subscribers.toSorted((a, b) => (orderOf(a) < orderOf(b) ? -1 : 1));
  if (strategy === "cooperative-sticky") return assignSticky(members, counts);
  const shares = new Map<string, TopicPartition[]>(members.map(({ memberId }) => [memberId, []]));
  let previous = -1;
  for (const topic of [...counts.keys()].sort()) {
    const count = counts.get(topic) ?? 0;
    const readers = members.flatMap(({ topics }, i) => (topics.includes(topic) ? [i] : []));
    for (let partition = 0; partition < count; partition++) {
      const chosen =
        strategy === "range"
          ? readers[rangeOf(partition, count, readers.length)]
          : (readers.find((i) => i > previous) ?? readers[0]);
      if (chosen === undefined) break;
      shares.get((members[chosen] as Subscriber).memberId)?.push({ topic, partition });
      previous = chosen;
    }
  }
  return shares;
}

/** The first ranges have one partition more where a topic does not divide evenly. */
function rangeOf(partition: number, count: number, ranges: number): number {
  const [size, larger] = [Math.floor(count / ranges), count % ranges];
  const inLarger = larger * (size + 1);
  return partition < inLarger ? Math.floor(partition / (size + 1)) : larger + Math.floor((partition - inLarger) / size);
}
