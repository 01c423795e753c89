/**
 * Resolves a Streams topology against the cluster's topics, to determine its task counts, the internal topics to
 * create, or the reason why it cannot run.
 */
import type { MetadataImage, TopicImage } from "../../../controller/metadata/image-interfaces.js";
import { hashTopics } from "../server-assigned/epochs-and-topic-hash.js";
import { listed, type Status } from "./heartbeat-status-codes.js";
import {
  inputsOf,
  internalTopicsOf,
  repartitionCounts,
  topicsOf,
  whyInvalid,
  type InternalTopic,
  type Subtopology,
  type Topology,
} from "./topology.js";

export type Topics = Pick<MetadataImage, "topic">;

export const TASKS_MAX = 100_000;

export interface ConfiguredTopology {
  /** Why tasks cannot be assigned, or null if they can. */
  readonly problem: Status | null;
  /** Internal topics to create, with their numbers of partitions. */
  readonly missing: readonly InternalTopic[];
  /** The number of tasks by subtopology id. Empty if `problem` is set. */
  readonly taskCounts: ReadonlyMap<string, number>;
  /** The partition count of each internal topic. Empty if `problem` is set. */
  readonly internalCounts: ReadonlyMap<string, number>;
  /** The topic metadata that this result is based on, with null for a missing topic. */
  readonly topics: ReadonlyMap<string, Pick<TopicImage, "id" | "partitionCount"> | null>;
  readonly topicsHash: bigint;
}

type Layout = Omit<ConfiguredTopology, "topics" | "topicsHash">;
type CountOf = (topic: string) => number | undefined;

export function configure(topology: Topology, image: Topics): ConfiguredTopology {
  const topics = new Map(
    topicsOf(topology).map((name) => {
      const topic = image.topic(name);
      return [name, topic && { id: topic.id, partitionCount: topic.partitionCount }];
    }),
  );
  const topicsHash = hashTopics(new Set(topics.keys()), image);
  return { ...layOut(topology, (name) => topics.get(name)?.partitionCount), topics, topicsHash };
}

/** Whether the result is still valid, because none of its topics has been created, deleted or expanded. */
export function isCurrent({ topics }: ConfiguredTopology, image: Topics): boolean {
  for (const [name, before] of topics) {
    const topic = image.topic(name);
    if (topic?.id !== before?.id || topic?.partitionCount !== before?.partitionCount) return false;
  }
  return true;
}

function layOut(topology: Topology, existing: CountOf): Layout {
  const { subtopologies } = topology;
  // Joins with an invalid topology are rejected, but another coordinator may have stored one.
  const invalid = whyInvalid(topology);
  if (invalid !== null) return misfit(invalid);
  const absent = subtopologies.flatMap((one) => one.sourceTopics).filter((name) => existing(name) === undefined);
  if (absent.length > 0)
    return notReady("MISSING_SOURCE_TOPICS", `Missing source topics: ${listed([...new Set(absent)].sort())}.`);

  const internalCounts = repartitionCounts(topology, (name) => existing(name) ?? 0);
  const countOf = (name: string) => existing(name) ?? internalCounts.get(name) ?? 0;
  const unequal = copartition(topology, internalCounts, countOf);
  if (unequal !== null) return misfit(unequal);

  const taskCounts = new Map<string, number>();
  for (const one of subtopologies) {
    const count = Math.max(...inputsOf(one).map(countOf));
    taskCounts.set(one.subtopologyId, count);
    for (const { name } of one.stateChangelogTopics) internalCounts.set(name, count);
  }
  const total = [...taskCounts.values()].reduce((sum, count) => sum + count, 0);
  if (total > TASKS_MAX)
    return misfit(`The topology has ${total} tasks, which exceeds the limit of ${TASKS_MAX} per group.`);

  const missing = new Map<string, InternalTopic>();
  for (const topic of subtopologies.flatMap(internalTopicsOf)) {
    const [found, partitions] = [existing(topic.name), topic.partitions || (internalCounts.get(topic.name) ?? 0)];
    if (found === undefined) missing.set(topic.name, { ...topic, partitions });
    else if (found !== partitions)
      return misfit(`Internal topic ${topic.name} has ${found} partitions, but the topology requires ${partitions}.`);
  }
  if (missing.size === 0) return { problem: null, missing: [], taskCounts, internalCounts };
  const detail = `Missing internal topics: ${listed([...missing.keys()])}.`;
  return { ...notReady("MISSING_INTERNAL_TOPICS", detail), missing: [...missing.values()] };
}

/**
 * Sets the partition count of the repartition topics in each co-partition group: to that of its source topics, to the
 * count that the topology specifies, or otherwise to the largest count in the group.
 * @returns an error message if the counts conflict, otherwise null
 */
function copartition({ subtopologies }: Topology, counts: Map<string, number>, countOf: (topic: string) => number) {
  for (const { sources, repartitions } of subtopologies.flatMap(joinsOf)) {
    const fixed = [...sources, ...repartitions.filter(({ partitions }) => partitions > 0).map(({ name }) => name)];
    if (new Set(fixed.map(countOf)).size > 1) {
      const each = fixed.map((name) => `${name} has ${countOf(name)}`);
      return `Co-partitioned topics must have the same number of partitions, but ${each.join(", ")}.`;
    }
    const deciding = fixed.length > 0 ? fixed : repartitions.map(({ name }) => name);
    const count = Math.max(...deciding.map(countOf));
    for (const { name } of repartitions) counts.set(name, count);
  }
  return null;
}

function joinsOf(one: Subtopology) {
  return one.copartitionGroups.map(({ sourceTopics, repartitionSourceTopics }) => ({
    sources: sourceTopics.flatMap((i) => one.sourceTopics[i] ?? []),
    repartitions: repartitionSourceTopics.flatMap((i) => one.repartitionSourceTopics[i] ?? []),
  }));
}

function misfit(detail: string): Layout {
  return notReady("INCORRECTLY_PARTITIONED_TOPICS", detail);
}

function notReady(code: Status["code"], detail: string): Layout {
  return { problem: { code, detail }, missing: [], taskCounts: new Map(), internalCounts: new Map() };
}
