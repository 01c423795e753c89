/** Lists what a request says of partitions by their topics, as all requests do. */
import type { Uuid } from "../../../platform/base/ids.js";
import { getOrInsert } from "../maps.js";
import type { Partition } from "../oracle/operation.js";

export interface ByTopic<T> {
  readonly name: string;
  /** The name again, as Fetch calls it. */
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partitions: readonly T[];
}

export function byTopic<T>(entries: Iterable<readonly [Partition, T]>): readonly ByTopic<T>[] {
  const topics = new Map<Uuid, ByTopic<T> & { readonly partitions: T[] }>();
  for (const [{ topic, topicId }, entry] of entries)
    getOrInsert(topics, topicId, () => ({ name: topic, topic, topicId, partitions: [] })).partitions.push(entry);
  return [...topics.values()];
}

export function indexesByTopic(partitions: readonly Partition[]): readonly ByTopic<number>[] {
  return byTopic(partitions.map((one) => [one, one.index]));
}

/** For OffsetCommit and TxnOffsetCommit. */
export function offsetsByTopic(offsets: Iterable<readonly [Partition, number]>) {
  return byTopic(
    [...offsets].map(([partition, offset]) => [
      partition,
      { partitionIndex: partition.index, committedOffset: BigInt(offset), committedMetadata: "" },
    ]),
  );
}
