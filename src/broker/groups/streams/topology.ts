/** The topology of a Kafka Streams application, as far as its coordinator knows it: subtopologies and their topics. */
import { groupBy } from "../../../platform/base/group-by.js";

export interface Topology {
  readonly epoch: number;
  /** Sorted by id. */
  readonly subtopologies: readonly Subtopology[];
}

export interface Subtopology {
  readonly subtopologyId: string;
  readonly sourceTopics: readonly string[];
  readonly stateChangelogTopics: readonly InternalTopic[];
  readonly repartitionSinkTopics: readonly string[];
  readonly repartitionSourceTopics: readonly InternalTopic[];
  /** Groups of topics that must have the same partition count, as indexes into the two lists of source topics. */
  readonly copartitionGroups: readonly {
    readonly sourceTopics: readonly number[];
    readonly repartitionSourceTopics: readonly number[];
  }[];
}

export interface InternalTopic {
  readonly name: string;
  readonly partitions: number; // 0: derived from the topics upstream
  readonly replicationFactor: number; // 0: the cluster's default
  readonly topicConfigs: readonly { readonly key: string; readonly value: string }[];
}

export const SUBTOPOLOGIES_MAX = 1_000;
/** The maximum number of topic references in a topology, including repeats. */
export const TOPICS_MAX = 10_000;
/** The maximum length of a subtopology id, which every task key repeats. Kafka Streams uses short numeric ids. */
const ID_MAX_LENGTH = 255;
/**
 * The maximum number of subtopologies that read one topic (Kafka Streams uses one). Each has a task per partition, so a
 * small request could otherwise create a huge group.
 */
const READERS_MAX = 10;

/** Normalizes the topology of a request or record, so that two can be compared. */
export function topologyOf({ epoch, subtopologies }: Topology): Topology {
  const internal = ({ name, partitions, replicationFactor, topicConfigs }: InternalTopic): InternalTopic => ({
    name,
    partitions,
    replicationFactor,
    topicConfigs: topicConfigs.map(({ key, value }) => ({ key, value })),
  });
  const copies = subtopologies.map((one) => ({
    subtopologyId: one.subtopologyId,
    sourceTopics: one.sourceTopics,
    stateChangelogTopics: one.stateChangelogTopics.map(internal),
    repartitionSinkTopics: one.repartitionSinkTopics,
    repartitionSourceTopics: one.repartitionSourceTopics.map(internal),
    copartitionGroups: one.copartitionGroups.map(({ sourceTopics, repartitionSourceTopics }) => ({
      sourceTopics,
      repartitionSourceTopics,
    })),
  }));
  return { epoch, subtopologies: copies.sort((a, b) => byText(a.subtopologyId, b.subtopologyId)) };
}

export function sameTopology(a: Topology, b: Topology): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** Returns the topics that the subtopology's tasks read. */
export function inputsOf({ sourceTopics, repartitionSourceTopics }: Subtopology): readonly string[] {
  return [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)];
}

export function internalTopicsOf(one: Subtopology): readonly InternalTopic[] {
  return [...one.repartitionSourceTopics, ...one.stateChangelogTopics];
}

/** Returns every topic that the topology references, including duplicates. */
export function topicsOf({ subtopologies }: Topology): readonly string[] {
  return subtopologies.flatMap((one) => [
    ...one.sourceTopics,
    ...one.repartitionSinkTopics,
    ...internalTopicsOf(one).map(({ name }) => name),
  ]);
}

/** Validates the topology independently of the cluster's topics. Returns an error message, or null if it is valid. */
export function whyInvalid(topology: Topology): string | null {
  const { subtopologies } = topology;
  const joined = subtopologies
    .flatMap(({ copartitionGroups }) => copartitionGroups)
    .reduce((sum, one) => sum + Math.max(1, one.sourceTopics.length + one.repartitionSourceTopics.length), 0);
  if (subtopologies.length > SUBTOPOLOGIES_MAX)
    return `A topology can have at most ${SUBTOPOLOGIES_MAX} subtopologies.`;
  if (topicsOf(topology).length + joined > TOPICS_MAX) return `A topology can use at most ${TOPICS_MAX} topics.`;
  if (subtopologies.some(({ subtopologyId }) => subtopologyId.length > ID_MAX_LENGTH))
    return `A subtopology id can have at most ${ID_MAX_LENGTH} characters.`;
  if (new Set(subtopologies.map(({ subtopologyId }) => subtopologyId)).size < subtopologies.length)
    return "Two subtopologies have the same id.";
  for (const one of subtopologies) {
    const why = whyInvalidSubtopology(one);
    if (why !== null) return `Subtopology ${one.subtopologyId} ${why}.`;
  }
  const inputs = subtopologies.flatMap((one) => [...new Set(inputsOf(one))]);
  for (const [topic, readers] of groupBy(inputs, (name) => name))
    if (readers.length > READERS_MAX) return `Topic ${topic} is read by more than ${READERS_MAX} subtopologies.`;
  const counts = repartitionCounts(topology, () => 1);
  const unknown = subtopologies.flatMap((one) => one.repartitionSourceTopics).find(({ name }) => !counts.has(name));
  if (unknown === undefined) return null;
  return `Repartition topic ${unknown.name} has no upstream source topic, so its partition count cannot be determined.`;
}

function whyInvalidSubtopology(one: Subtopology): string | null {
  if (inputsOf(one).length === 0) return "reads no topic";
  const fixed = one.stateChangelogTopics.find(({ partitions }) => partitions !== 0);
  if (fixed !== undefined) return `sets the number of partitions of changelog topic ${fixed.name}`;
  const negative = one.repartitionSourceTopics.find(({ partitions }) => partitions < 0);
  if (negative !== undefined) return `has a negative number of partitions for topic ${negative.name}`;
  const isJoinValid = one.copartitionGroups.every(
    ({ sourceTopics, repartitionSourceTopics }) =>
      sourceTopics.every((i) => one.sourceTopics[i] !== undefined) &&
      repartitionSourceTopics.every((i) => one.repartitionSourceTopics[i] !== undefined),
  );
  return isJoinValid ? null : "copartitions a topic that it does not read";
}

/**
 * Unless the topology fixes its count, a repartition topic has as many partitions as the largest known input of its
 * first writer.
 */
export function repartitionCounts({ subtopologies }: Topology, sourceCount: (topic: string) => number) {
  const counts = new Map<string, number>();
  for (const { name, partitions } of subtopologies.flatMap((one) => one.repartitionSourceTopics))
    if (partitions > 0) counts.set(name, partitions);
  for (let waiting = subtopologies; ;) {
    const left: Subtopology[] = [];
    for (const one of waiting) {
      const upstream = one.repartitionSourceTopics.map(({ name }) => counts.get(name) ?? 0);
      const count = Math.max(0, ...upstream, ...one.sourceTopics.map(sourceCount));
      if (count === 0) left.push(one);
      else for (const sink of one.repartitionSinkTopics) if (!counts.has(sink)) counts.set(sink, count);
    }
    if (left.length === waiting.length) return counts;
    waiting = left;
  }
}

export function byText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
