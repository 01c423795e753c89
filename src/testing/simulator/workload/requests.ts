/** What clients share to build requests: the versions that they speak, and partitions listed by topic. */
import type { Uuid } from "../../../platform/base/ids.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { getOrInsert } from "../maps.js";
import type { Partition } from "../oracle/operation.js";

// A client speaks versions that are all of one age, so that old and new clients meet in a run.

/** The versions of an old client, a recent one and a new one. */
const VERSIONS = {
  produce: [7, 10, 13],
  fetch: [11, 16, 18],
  listOffsets: [5, 7, 11],
  metadata: [10, 12, 13], // from 10 on, responses have topic ids
  findCoordinator: [2, 4, 6],
  join: [5, 7, 9],
  sync: [3, 5, 5],
  heartbeat: [3, 4, 4],
  leave: [3, 4, 5],
  commit: [7, 8, 10],
  offsetFetch: [5, 8, 10],
  initProducerId: [1, 4, 5],
  addPartitionsToTxn: [0, 3, 3],
  addOffsetsToTxn: [0, 3, 4],
  endTxn: [1, 3, 5], // from 5 on it speaks the second protocol of transactions, where the cluster does
  txnOffsetCommit: [1, 3, 5],
  share: [1, 2, 2], // ShareFetch and ShareAcknowledge; from 2 on with acquire modes and renewals
} as const;

export type Versions = { readonly [api in keyof typeof VERSIONS]: number };

function ofAge(age: 0 | 1 | 2): Versions {
  // The keys stay the same.
  return Object.fromEntries(Object.entries(VERSIONS).map(([api, ages]) => [api, ages[age]])) as Versions;
}

export const NEWEST = ofAge(2);

export function drawVersions(draws: SeededRandom): Versions {
  return ofAge(draws.pick([2, 1, 0]));
}

// All requests list their partitions by topic.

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
  return byTopic(partitions.map((partition) => [partition, partition.index]));
}

/** Lists offsets by topic, for OffsetCommit and TxnOffsetCommit. */
export function offsetsByTopic(offsets: Iterable<readonly [Partition, number]>) {
  return byTopic(
    [...offsets].map(([partition, offset]) => [
      partition,
      { partitionIndex: partition.index, committedOffset: BigInt(offset), committedMetadata: "" },
    ]),
  );
}
