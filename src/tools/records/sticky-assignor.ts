/** The cooperative-sticky strategy of a classic group (KIP-429). Pure. */
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { groupBy } from "../../platform/base/group-by.js";

interface Member {
  readonly memberId: string;
  readonly topics: readonly string[];
  readonly owned?: readonly TopicPartition[];
}

/**
 * Members keep their partitions as far as the balance allows. A partition that another member still owns is assigned
 * to nobody: its owner revokes it and rejoins, and the next generation assigns it.
 */
export function assignSticky(
  members: readonly Member[],
  counts: ReadonlyMap<string, number>,
): ReadonlyMap<string, readonly TopicPartition[]> {
  const shares = members.map((member) => ({ ...member, partitions: new Array<TopicPartition>() }));
  const claims = groupBy(
    shares.flatMap((share) => (share.owned ?? []).map((one) => ({ key: partitionKey(one), share }))),
    ({ key }) => key,
  );
  const ownersOf = (one: TopicPartition) => (claims.get(partitionKey(one)) ?? []).map(({ share }) => share);
  const readers = new Map(
    Array.from(counts.keys(), (name) => [name, shares.filter((one) => one.topics.includes(name))]),
  );
  const readersOf = (topic: string) => readers.get(topic) ?? [];
  const leastLoaded = ({ topic }: TopicPartition) =>
    readersOf(topic).reduce((a, b) => (b.partitions.length < a.partitions.length ? b : a));
  const all = [...counts]
    .filter(([topic]) => readersOf(topic).length > 0)
    .sort(([a], [b]) => readersOf(a).length - readersOf(b).length)
    .flatMap(([topic, length]) => Array.from({ length }, (_, partition) => ({ topic, partition })));
  const unowned: TopicPartition[] = [];
  for (const one of all)
    (ownersOf(one).find(({ topics }) => topics.includes(one.topic))?.partitions ?? unowned).push(one);
  for (const one of unowned) leastLoaded(one).partitions.push(one);
  const moveOneFrom = ({ partitions }: (typeof shares)[number]) => {
    const at = partitions.findLastIndex((one) => leastLoaded(one).partitions.length + 1 < partitions.length);
    for (const one of at < 0 ? [] : partitions.splice(at, 1)) leastLoaded(one).partitions.push(one);
    return at >= 0;
  };
  // Each move lowers the sum of the squared loads, so the loop ends.
  for (let hasMoved = true; hasMoved;)
    hasMoved = shares.toSorted((a, b) => b.partitions.length - a.partitions.length).some(moveOneFrom);
  return new Map(
    shares.map((share) => [
      share.memberId,
      share.partitions.filter((one) => ownersOf(one).every((owner) => owner === share)),
    ]),
  );
}
