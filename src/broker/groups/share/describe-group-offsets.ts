/**
 * Handles DescribeShareGroupOffsets. Start offsets come from the share coordinators, and the end offsets for computing
 * the lag come from the partition leaders.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { GivenUp } from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import type { Persisted, Persister, StateSummary } from "../../share/persister.js";
import type { Rejection } from "../member.js";
import type { TopicPartitions } from "../read-offsets.js";
import { listedTopics, type StatePartitions } from "./initialized-partition-tracking.js";

export interface EndOffsetSource {
  /**
   * Returns high watermarks by `topic/partition`, omitting partitions whose leader does not respond.
   * @param wanted partitions by topic
   */
  find(wanted: ReadonlyMap<string, ReadonlySet<number>>): Promise<ReadonlyMap<string, { readonly end: number }>>;
}

export interface ShareTopicOffsets {
  readonly topic: string;
  readonly topicId: Uuid | null; // null: the topic does not exist
  readonly offsets: readonly ShareOffset[];
}

export interface ShareOffset {
  readonly partition: number;
  readonly startOffset: number; // -1: none
  readonly leaderEpoch: number;
  /** Records from the start offset on that are neither acknowledged nor archived; -1 if unknown. */
  readonly lag: number;
  readonly givenUp?: GivenUp | undefined;
  readonly failure: Rejection | null;
}

export interface OffsetSources {
  readonly image: Pick<MetadataImage, "topic" | "topicById">;
  readonly persister: Pick<Persister, "readSummary">;
  readonly endOffsets: EndOffsetSource;
}

const NO_SUMMARY: StateSummary = { stateEpoch: 0, leaderEpoch: 0, startOffset: -1, deliveryCompleteCount: -1 };

/** @param topics null for all of the group's topics */
export async function readShareOffsets(
  { groupId, state }: { readonly groupId: string; readonly state: StatePartitions },
  topics: readonly TopicPartitions[] | null,
  { image, persister, endOffsets }: OffsetSources,
): Promise<readonly ShareTopicOffsets[]> {
  const listed = listedTopics(state);
  const asked = (topics ?? initializedTopics(state, image)).map((one) => ({ ...one, known: image.topic(one.topic) }));
  // Read each partition once, even if the request repeats it. The persister's capacity is limited, and leaders need it.
  const reads = new Map<string, Promise<readonly [string, Persisted<StateSummary>]>>();
  for (const { topic, partitions, known } of asked)
    for (const partition of partitions) {
      if (known === null || !listed.has(known.id) || known.partition(partition) === null) continue;
      const name = `${topic}/${partition}`;
      if (!reads.has(name))
        reads.set(
          name,
          persister.readSummary({ groupId, topicId: known.id, partition }).then((read) => [name, read]),
        );
    }
  const summaries = new Map(await Promise.all(reads.values()));
  const found = asked.map(({ topic, partitions, known }) => ({
    topic,
    topicId: known?.id ?? null,
    states: partitions.map((partition) => {
      const read = summaries.get(`${topic}/${partition}`);
      return {
        partition,
        summary: read?.ok === true ? read.value : NO_SUMMARY,
        failure: read?.ok === false ? read : null,
      };
    }),
  }));

  const wanted = new Map<string, Set<number>>();
  for (const { topic, states } of found)
    for (const { partition, summary } of states)
      if (hasLag(summary)) wanted.set(topic, (wanted.get(topic) ?? new Set<number>()).add(partition));
  const ends = await endOffsets.find(wanted);
  return found.map(({ topic, topicId, states }) => ({
    topic,
    topicId,
    offsets: states.map(({ partition, summary, failure }) => {
      const { startOffset, leaderEpoch, givenUp } = summary;
      const lag = lagOf(summary, ends.get(`${topic}/${partition}`));
      return { partition, startOffset, leaderEpoch, lag, givenUp, failure };
    }),
  }));
}

function initializedTopics(state: StatePartitions, image: OffsetSources["image"]): readonly TopicPartitions[] {
  return [...state.initialized.values()]
    .filter(({ topicId }) => image.topicById(topicId) !== null)
    .map(({ topicName, partitions }) => ({ topic: topicName, partitions }));
}

function hasLag({ startOffset, deliveryCompleteCount }: StateSummary): boolean {
  return startOffset >= 0 && deliveryCompleteCount >= 0;
}

function lagOf(summary: StateSummary, log: { readonly end: number } | undefined): number {
  if (log === undefined || !hasLag(summary)) return -1;
  return Math.max(0, log.end - summary.startOffset - summary.deliveryCompleteCount);
}
