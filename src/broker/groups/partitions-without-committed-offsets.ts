/** Finds the partitions that count towards a group's lag although the group has no offset for them. */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import { named } from "./consumer/describe.js";
import { assignedTopics, type TopicPartitions } from "./consumer/classic-subscription-assignment-codec.js";
import { assignmentOf } from "./consumer/reconcile.js";
import type { GroupEntry } from "./group-store.js";
import type { AnyGroup } from "./any-group-type-helpers.js";
import type { TopicPartition } from "./offsets.js";
import { inputsOf } from "./streams/topology.js";

/** A classic leader may assign anything, so duplicates and partitions that do not exist are skipped. */
export function* uncommittedPartitions({ group, book }: GroupEntry, image: MetadataImage): Generator<TopicPartition> {
  const seen = new Set<string>();
  for (const { topic, partitions } of assignments(group, image)) {
    const count = image.topic(topic)?.partitionCount ?? 0;
    for (const partition of partitions) {
      if (partition < 0 || partition >= count || book.topics.get(topic)?.has(partition) === true) continue;
      const key = `${topic}-${partition}`;
      if (!seen.has(key)) yield { topic, partition };
      seen.add(key);
    }
  }
}

/** Share groups commit no offsets, and are left out. */
function* assignments(group: AnyGroup, image: MetadataImage): Generator<TopicPartitions> {
  // The stored generation outlasts a rebalance, during which the lag would otherwise drop.
  if (group.kind === "classic" && group.stored.protocolType === "consumer")
    for (const { assignment } of group.stored.members.values()) yield* assignedTopics(assignment);
  if (group.kind === "consumer")
    for (const { current } of group.members.values())
      for (const { topicName: topic, partitions } of named(assignmentOf(current), image)) yield { topic, partitions };
  if (group.kind === "streams") {
    const inputs = new Map(group.topology?.subtopologies.map((one) => [one.subtopologyId, inputsOf(one)]));
    for (const { current } of group.members.values())
      for (const [subtopology, tasks] of current.assigned.active)
        for (const topic of inputs.get(subtopology) ?? []) yield { topic, partitions: [...tasks] };
  }
}
