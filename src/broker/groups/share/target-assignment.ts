/** Bumps a share group's epoch and computes its target assignment when necessary. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { samePartitions, type Partitions } from "../consumer/partition-sets.js";
import { hashTopics, nextEpoch } from "../server-assigned/epochs-and-topic-hash.js";
import { assignSimple } from "./assignor.js";
import { NO_ASSIGNMENT, subscribedTopics, type ShareGroup } from "./group.js";
import { NO_STATE, uninitialized } from "./initialized-partition-tracking.js";
import type { Turn } from "./replayable-state-changes.js";

export function bumpEpoch(group: ShareGroup, turn: Turn): void {
  const topicsHash = hashTopics(subscribedTopics(group), turn.topics);
  turn.changes.make({ of: "group", value: { epoch: nextEpoch(group.epoch), topicsHash } });
}

/**
 * Bumps the epoch if a subscription or the topics have changed, and computes the targets if that is due.
 * @returns whether partitions of the subscribed topics have yet to be initialized
 */
export function updateTargets(
  group: ShareGroup,
  { subscriptionChanged }: { readonly subscriptionChanged: boolean },
  turn: Turn,
): { readonly lacksState: boolean } {
  let { checked } = group;
  if (checked?.imagePosition !== turn.topics.position) {
    const names = subscribedTopics(group);
    const isOutdated =
      subscriptionChanged ||
      hashTopics(names, turn.topics) !== group.topicsHash ||
      (group.epoch === group.targetEpoch && !targetsCover(group, assignable(group, turn)));
    if (isOutdated) bumpEpoch(group, turn);
    const lacksState = uninitialized(group.statePartitions ?? NO_STATE, names, turn.topics).length > 0;
    group.checked = checked = { imagePosition: turn.topics.position, lacksState };
  }
  if (assignmentIsDue(group, turn)) assign(group, turn);
  return checked;
}

/** Changes within the assignment interval are combined, unless no member has any partitions. */
function assignmentIsDue(group: ShareGroup, turn: Turn): boolean {
  if (group.epoch === group.targetEpoch) return false;
  const sinceMs = turn.wallMs - group.targetMs; // Negative if the stored time came from a clock that ran ahead.
  if (sinceMs < 0 || sinceMs >= turn.settings.assignmentIntervalMs) return true;
  for (const target of group.targets.values()) if (target.size > 0) return false;
  return true;
}

/** Only targets that have changed are written. */
function assign(group: ShareGroup, turn: Turn): void {
  const members = [...group.members].map(([id, { topicNames }]) => ({
    id,
    topics: topicNames.flatMap((name) => turn.topics.topic(name)?.id ?? []),
    before: group.targets.get(id) ?? NO_ASSIGNMENT.assigned,
  }));
  for (const [id, target] of assignSimple(members, assignable(group, turn))) {
    const before = group.targets.get(id);
    if (before === undefined || !samePartitions(before, target)) turn.changes.make({ of: "target", id, value: target });
  }
  turn.changes.make({ of: "target-epoch", value: { epoch: group.epoch, atMs: turn.wallMs } });
}

/** The initialized partitions of the subscribed topics. */
function assignable(group: ShareGroup, turn: Turn): Partitions {
  const found = new Map<Uuid, readonly number[]>();
  for (const name of subscribedTopics(group)) {
    const topic = turn.topics.topic(name);
    const state = topic === null ? undefined : group.statePartitions?.initialized.get(topic.id);
    if (state !== undefined) found.set(state.topicId, state.partitions);
  }
  return found;
}

/** Are exactly these partitions in the targets? */
function targetsCover(group: ShareGroup, wanted: Partitions): boolean {
  const assigned = new Map([...wanted.keys()].map((topicId) => [topicId, new Set<number>()]));
  for (const target of group.targets.values()) {
    for (const [topicId, partitions] of target) {
      const topic = assigned.get(topicId);
      if (topic === undefined) return false;
      for (const partition of partitions) topic.add(partition);
    }
  }
  return [...wanted].every(([topicId, partitions]) => assigned.get(topicId)?.size === partitions.length);
}
