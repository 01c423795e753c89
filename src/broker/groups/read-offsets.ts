/** OffsetFetch: reads committed offsets. */
import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { GroupStore } from "./group-store.js";

export interface TopicPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export interface TopicOffsets {
  readonly topic: string;
  readonly topicId: Uuid | null; // null: the topic does not exist
  readonly offsets: readonly FetchedOffset[];
}

export interface FetchedOffset {
  readonly partition: number;
  readonly error: ErrorName;
  readonly offset: bigint; // -1: none
  readonly leaderEpoch: number; // -1 unknown
  readonly metadata: string;
}

/**
 * May see uncommitted records, so `CoordinatorRuntime.confirm` delays the response until they are committed.
 * @param topics null for all of the group's topics
 * @param requireStable returns an error for offsets that an open transaction may still change (KIP-447)
 */
export function readOffsets(
  store: GroupStore,
  groupId: string,
  topics: readonly TopicPartitions[] | null,
  options: { readonly image: MetadataImage; readonly requireStable: boolean },
): readonly TopicOffsets[] {
  const { image, requireStable } = options;
  const one = (topic: string, topicId: Uuid | null, partition: number): FetchedOffset => {
    const { value, open } = store.readOffset(groupId, topic, partition);
    if (open && requireStable) return noOffset(partition, "UNSTABLE_OFFSET_COMMIT");
    if (value === null || !isSameTopic(value.topicId, topicId)) return noOffset(partition, "NONE");
    const { offset, leaderEpoch, metadata } = value;
    return { partition, error: "NONE", offset, leaderEpoch, metadata };
  };
  if (topics !== null)
    return topics.map(({ topic, partitions }) => {
      const topicId = image.topic(topic)?.id ?? null;
      return { topic, topicId, offsets: partitions.map((partition) => one(topic, topicId, partition)) };
    });
  const all: TopicOffsets[] = [];
  for (const [topic, committed] of store.find(groupId)?.book.topics ?? []) {
    const topicId = image.topic(topic)?.id ?? null;
    const offsets = committed
      .inCommitOrder()
      .map((partition) => one(topic, topicId, partition))
      .filter(({ offset, error }) => offset >= 0n || error !== "NONE");
    if (offsets.length > 0) all.push({ topic, topicId, offsets });
  }
  return all;
}

export function noOffset(partition: number, error: ErrorName): FetchedOffset {
  return { partition, error, offset: -1n, leaderEpoch: -1, metadata: "" };
}

/** A topic that was deleted and created again under the same name does not inherit committed offsets. */
function isSameTopic(committedTo: Uuid | null, now: Uuid | null): boolean {
  return committedTo === null || now === null || committedTo === now;
}
