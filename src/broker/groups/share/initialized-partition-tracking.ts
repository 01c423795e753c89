/**
 * Tracks the partitions for which a share group has state on the share coordinators. A partition is listed from before
 * its state is created until after it is deleted, so that no state is leaked.
 *
 *   unlisted ──▶ initializing ──▶ initialized ──▶ deleting ──▶ unlisted
 *
 * Only initialized partitions are assigned. Any other partition can therefore be initialized repeatedly without losing
 * acknowledgements.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage, TopicImage } from "../../../controller/metadata/image-interfaces.js";
import type { NamedPartitions } from "../consumer/describe.js";

export interface StatePartitions {
  readonly initializing: ByTopic;
  readonly initialized: ByTopic;
  readonly deleting: ReadonlyMap<Uuid, string>; // topic names
}

/** Each topic has at least one partition, and partitions are in ascending order. */
export type ByTopic = ReadonlyMap<Uuid, NamedPartitions>;

export const NO_STATE: StatePartitions = { initializing: new Map(), initialized: new Map(), deleting: new Map() };

export function partitionsIn({ partitionCount }: Pick<TopicImage, "partitionCount">): readonly number[] {
  return Array.from({ length: partitionCount }, (_, partition) => partition);
}

/** The partitions of these topics that exist, and are not initialized. */
export function uninitialized(
  { initialized }: StatePartitions,
  topicNames: Iterable<string>,
  topics: Pick<MetadataImage, "topic">,
): readonly NamedPartitions[] {
  return [...topicNames].flatMap((topicName) => {
    const topic = topics.topic(topicName);
    if (topic === null) return [];
    return except({ topicId: topic.id, topicName, partitions: partitionsIn(topic) }, initialized);
  });
}

/** Marks partitions as initializing. Initialized partitions, whose offsets are only being altered, keep their state. */
export function withInitializing(state: StatePartitions, some: readonly NamedPartitions[]): StatePartitions {
  const added = some.flatMap((topic) => except(topic, state.initialized));
  return {
    initializing: union(state.initializing, added),
    initialized: state.initialized,
    deleting: omit(state.deleting, new Set(added.map(({ topicId }) => topicId))),
  };
}

export function withInitialized(state: StatePartitions, some: readonly NamedPartitions[]): StatePartitions {
  const initialized = union(state.initialized, some);
  const left = [...state.initializing.values()].flatMap((topic) => except(topic, initialized));
  return { initializing: union(new Map(), left), initialized, deleting: state.deleting };
}

export function withDeleting(state: StatePartitions, topics: ReadonlyMap<Uuid, string>): StatePartitions {
  return { ...without(state, new Set(topics.keys())), deleting: new Map([...state.deleting, ...topics]) };
}

export function without(state: StatePartitions, topicIds: ReadonlySet<Uuid>): StatePartitions {
  return {
    initializing: omit(state.initializing, topicIds),
    initialized: omit(state.initialized, topicIds),
    deleting: omit(state.deleting, topicIds),
  };
}

/** The names of all topics that may have state. */
export function listedTopics({ initializing, initialized, deleting }: StatePartitions): ReadonlyMap<Uuid, string> {
  const names = new Map(deleting);
  for (const { topicId, topicName } of [...initializing.values(), ...initialized.values()])
    names.set(topicId, topicName);
  return names;
}

export function union(known: ByTopic, more: readonly NamedPartitions[]): ByTopic {
  const all = new Map(known);
  for (const { topicId, topicName, partitions } of more) {
    const both = new Set([...(all.get(topicId)?.partitions ?? []), ...partitions]);
    if (both.size > 0) all.set(topicId, { topicId, topicName, partitions: [...both].sort((a, b) => a - b) });
  }
  return all;
}

/** Returns the topic without the partitions in `others`, or an empty list if none remain. */
function except(topic: NamedPartitions, others: ByTopic): readonly NamedPartitions[] {
  const taken = new Set(others.get(topic.topicId)?.partitions);
  const partitions = topic.partitions.filter((partition) => !taken.has(partition));
  return partitions.length === 0 ? [] : [{ ...topic, partitions }];
}

function omit<Value>(map: ReadonlyMap<Uuid, Value>, topicIds: ReadonlySet<Uuid>): ReadonlyMap<Uuid, Value> {
  return new Map([...map].filter(([topicId]) => !topicIds.has(topicId)));
}
