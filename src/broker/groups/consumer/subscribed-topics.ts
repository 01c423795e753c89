/** The topics that a group subscribes to, and whether they have changed since its epoch was last bumped. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { ImageChanges, MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { FIRST_EPOCH, hashTopics, nextEpoch } from "../server-assigned/epochs-and-topic-hash.js";
import type { ConsumerGroup, ResolvedPattern, Subscription } from "./group.js";
import { change, type Turn } from "./event-context.js";

/** Ids of the existing topics of a subscription. */
export function topicIdsOf(
  group: ConsumerGroup,
  { names, pattern }: Subscription,
  topics: Turn["topics"],
): readonly Uuid[] {
  const ids: Uuid[] = [];
  for (const name of names) {
    const topic = topics.topic(name);
    if (topic !== null) ids.push(topic.id);
  }
  for (const name of (pattern === "" ? null : group.patterns.get(pattern))?.topics ?? []) {
    const topic = names.has(name) ? null : topics.topic(name);
    if (topic !== null) ids.push(topic.id);
  }
  return ids;
}

/** Bumps the group epoch if members or their subscriptions (`changed`), or the subscribed topics, have changed. */
export function raiseEpochIf(changed: boolean, group: ConsumerGroup, turn: Turn): void {
  const topicsHash = group.topicsChanged ? hashTopics(subscribedTopics(group), turn.topics) : group.topicsHash;
  group.topicsChanged = false;
  const rises = changed || topicsHash !== group.topicsHash;
  if (!rises && group.epoch > 0) return;
  const epoch = rises ? nextEpoch(group.epoch) : FIRST_EPOCH;
  change(group, { of: "group", value: { epoch, topicsHash } }, turn);
}

/** Stores the resolved regular expressions. @returns true if any set of matching topics changed */
export function keepPatterns(
  group: ConsumerGroup,
  resolvedPatterns: ReadonlyMap<string, ResolvedPattern>,
  turn: Turn,
): boolean {
  if (resolvedPatterns.size === 0) return false;
  const wanted = subscribedPatterns(group);
  let news = false;
  for (const [pattern, found] of resolvedPatterns) {
    const before = group.patterns.get(pattern);
    if (!wanted.has(pattern) || (before !== undefined && sameNames(before.topics, found.topics))) continue;
    change(group, { of: "pattern", id: pattern, value: found }, turn);
    news = true;
  }
  return news;
}

/** Removes regular expressions without subscribers. */
export function dropPatterns(group: ConsumerGroup, turn: Turn): void {
  if (group.patterns.size === 0) return;
  const wanted = subscribedPatterns(group);
  for (const pattern of [...group.patterns.keys()])
    if (!wanted.has(pattern)) change(group, { of: "pattern", id: pattern, value: null }, turn);
}

function subscribedPatterns(group: ConsumerGroup): ReadonlySet<string> {
  return new Set([...group.subscriptions.values()].map(({ subscription }) => subscription.pattern));
}

function sameNames(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  return a.size === b.size && [...a].every((name) => b.has(name));
}

function subscribedTopics(group: ConsumerGroup): ReadonlySet<string> {
  const names = new Set(group.topicNames.keys());
  for (const { topics } of group.patterns.values()) for (const name of topics) names.add(name);
  return names;
}

/** Topics that were created, deleted, or have more partitions. */
export function changedTopics(
  image: MetadataImage,
  previous: MetadataImage | null,
  changes: ImageChanges,
): ReadonlySet<string> {
  const names = new Set(changes.topicsDeleted.values());
  for (const id of [...changes.topicsCreated, ...changes.partitions.keys()]) {
    const topic = image.topicById(id);
    if (topic !== null && topic.partitionCount !== previous?.topicById(id)?.partitionCount) names.add(topic.name);
  }
  return names;
}
