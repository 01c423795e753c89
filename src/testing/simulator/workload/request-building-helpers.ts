/** Helpers for building requests: each client's API versions, and grouping partitions by topic. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { getOrInsert } from "../map-helpers.js";
import type { Partition } from "../oracle/client-operation-types.js";

// Each client uses API versions from a single era, so that a run mixes old and new clients.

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
  endTxn: [1, 3, 5], // version 5 and later use transaction protocol v2 if the cluster enables it
  txnOffsetCommit: [1, 3, 5],
  share: [1, 2, 2], // ShareFetch and ShareAcknowledge; version 2 adds acquire modes and lock renewal
} as const;

export type Versions = { readonly [api in keyof typeof VERSIONS]: number };

function ofAge(age: 0 | 1 | 2): Versions {
  // The cast is safe, because the keys are unchanged.
  return Object.fromEntries(Object.entries(VERSIONS).map(([api, ages]) => [api, ages[age]])) as Versions;
}

export const NEWEST = ofAge(2);

export function drawVersions(draws: SeededRandom): Versions {
  return ofAge(draws.pick([2, 1, 0]));
}

// All requests list their partitions by topic.

export interface ByTopic<T> {
  readonly name: string;
  /** The same as `name`, under the field name that Fetch uses. */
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
