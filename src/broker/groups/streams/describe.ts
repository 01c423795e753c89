/** StreamsGroupDescribe. */
import { configure, type Topics } from "./configure-topology.js";
import { epochOf, stateOf, targetEpochOf, type Member, type StreamsGroup } from "./group.js";
import { NO_TASKS, type Tasks } from "./task-sets.js";
import { byText, type InternalTopic, type Topology } from "./topology.js";

export interface StreamsGroupDescription {
  readonly state: string;
  readonly epoch: number;
  readonly targetEpoch: number;
  /** Includes the partition count of each internal topic once the topology is ready to run. */
  readonly topology: Topology | null;
  readonly members: readonly (Member & { readonly target: Tasks })[];
}

export function describeStreamsGroup(group: StreamsGroup, topics: Topics): StreamsGroupDescription {
  return {
    state: stateOf(group),
    epoch: epochOf(group),
    targetEpoch: targetEpochOf(group),
    topology: group.topology && withCounts(group.topology, topics),
    members: Array.from(group.members.values(), (one) => ({ ...one, target: group.targets.get(one.id) ?? NO_TASKS })),
  };
}

function withCounts(topology: Topology, topics: Topics): Topology {
  const { internalCounts } = configure(topology, topics);
  const counted = (internal: readonly InternalTopic[]) =>
    internal
      .map((topic) => ({ ...topic, partitions: internalCounts.get(topic.name) ?? topic.partitions }))
      .sort((a, b) => byText(a.name, b.name));
  const subtopologies = topology.subtopologies.map((one) => ({
    subtopologyId: one.subtopologyId,
    sourceTopics: one.sourceTopics.toSorted(),
    repartitionSinkTopics: one.repartitionSinkTopics.toSorted(),
    stateChangelogTopics: counted(one.stateChangelogTopics),
    repartitionSourceTopics: counted(one.repartitionSourceTopics),
    copartitionGroups: [], // Not part of the response.
  }));
  return { epoch: topology.epoch, subtopologies };
}
