/**
 * Changes to a consumer group. Each change corresponds to one record, and sets or deletes one value. Replaying the log
 * therefore reproduces the group, and a change is undone by restoring the previous value.
 */
import { unreachable } from "../../../platform/base/assert.js";
import { put } from "../server-assigned/undoable-changes.js";
import {
  NO_ASSIGNMENT,
  NO_PROFILE,
  type ConsumerGroup,
  type Member,
  type Profile,
  type ResolvedPattern,
  type CurrentAssignment,
  type Subscription,
} from "./group.js";
import type { Held, Partitions } from "./partition-sets.js";

export type Change =
  | { readonly of: "group"; readonly value: { readonly epoch: number; readonly topicsHash: bigint } | null }
  | { readonly of: "target-epoch"; readonly value: { readonly epoch: number; readonly atMs: number } | null }
  | { readonly of: "profile"; readonly id: string; readonly value: Profile | null }
  | { readonly of: "target"; readonly id: string; readonly value: Partitions | null }
  | { readonly of: "current"; readonly id: string; readonly value: CurrentAssignment | null }
  | { readonly of: "pattern"; readonly id: string; readonly value: ResolvedPattern | null }
  /** Written by Kafka before 4.1; ignored. */
  | { readonly of: "partition-metadata"; readonly value: null };

/**
 * Applies a change, both when handling a request and when loading the log. Nothing else may change persistent state.
 * @returns the inverse change
 */
export function replay(group: ConsumerGroup, change: Change): Change {
  switch (change.of) {
    case "group": {
      const before = { epoch: group.epoch, topicsHash: group.topicsHash };
      group.epoch = change.value?.epoch ?? 0;
      group.topicsHash = change.value?.topicsHash ?? 0n;
      return { of: "group", value: before };
    }
    case "target-epoch": {
      const before = { epoch: group.targetEpoch, atMs: group.targetMs };
      group.targetEpoch = change.value?.epoch ?? 0;
      group.targetMs = change.value?.atMs ?? 0;
      return { of: "target-epoch", value: before };
    }
    case "profile": {
      const before = group.members.get(change.id);
      setProfile(group, change.id, before, change.value);
      return { of: "profile", id: change.id, value: before?.profile ?? null };
    }
    case "target":
      return { of: "target", id: change.id, value: put(group.targets, change.id, change.value) };
    case "current": {
      const before = group.members.get(change.id);
      setCurrent(group, change.id, before, change.value);
      return { of: "current", id: change.id, value: before?.current ?? null };
    }
    case "pattern":
      group.topicsChanged = true;
      return { of: "pattern", id: change.id, value: put(group.patterns, change.id, change.value) };
    case "partition-metadata":
      return change;
    default:
      return unreachable(change);
  }
}

function setProfile(group: ConsumerGroup, id: string, before: Member | undefined, profile: Profile | null): void {
  if (before !== undefined) {
    const { instanceId } = before.profile;
    if (instanceId !== null && group.instances.get(instanceId) === id) group.instances.delete(instanceId);
    unsubscribe(group, before.profile.subscription);
    if (before.profile.classic !== null) group.classicCount--;
  }
  if (profile === null) {
    if (before !== undefined) setOwner(group, id, before.current, NO_ASSIGNMENT);
    group.members.delete(id);
    return;
  }
  if (profile.classic !== null) group.classicCount++;
  if (profile.instanceId !== null) group.instances.set(profile.instanceId, id);
  const shared = subscribe(group, profile.subscription);
  group.members.set(id, {
    id,
    profile: shared === profile.subscription ? profile : { ...profile, subscription: shared },
    current: before?.current ?? NO_ASSIGNMENT,
  });
}

/** In a compacted log the current assignment may come before the profile, or after the member was removed. */
function setCurrent(
  group: ConsumerGroup,
  id: string,
  before: Member | undefined,
  current: CurrentAssignment | null,
): void {
  if (before === undefined && current === null) return;
  const profile = before?.profile ?? { ...NO_PROFILE, subscription: subscribe(group, NO_PROFILE.subscription) };
  setOwner(group, id, before?.current ?? NO_ASSIGNMENT, current ?? NO_ASSIGNMENT);
  group.members.set(id, { id, profile, current: current ?? NO_ASSIGNMENT });
}

function setOwner(group: ConsumerGroup, id: string, before: CurrentAssignment, after: CurrentAssignment): void {
  if (before.assigned === after.assigned && before.revoking === after.revoking) return;
  disown(group, id, before.assigned);
  disown(group, id, before.revoking);
  own(group, id, after.assigned);
  own(group, id, after.revoking);
}

function own({ owners }: ConsumerGroup, id: string, held: Held): void {
  for (const [topicId, { partitions }] of held) {
    let topic = owners.get(topicId);
    if (topic === undefined) owners.set(topicId, (topic = new Map()));
    for (const partition of partitions) topic.set(partition, id);
  }
}

function disown({ owners }: ConsumerGroup, id: string, held: Held): void {
  for (const [topicId, { partitions }] of held) {
    const topic = owners.get(topicId);
    if (topic === undefined) continue;
    // While a compacted log is replayed, another member may own it already.
    for (const partition of partitions) if (topic.get(partition) === id) topic.delete(partition);
    if (topic.size === 0) owners.delete(topicId);
  }
}

/**
 * Members with equal subscriptions share one object, so that they can be compared and grouped without comparing names.
 */
function subscribe(group: ConsumerGroup, wanted: Subscription): Subscription {
  const known = group.subscriptions.get(wanted.key);
  if (known !== undefined) {
    known.members++;
    return known.subscription;
  }
  group.subscriptions.set(wanted.key, { subscription: wanted, members: 1 });
  for (const name of wanted.names) {
    const before = group.topicNames.get(name) ?? 0;
    group.topicNames.set(name, before + 1);
    if (before === 0) group.topicsChanged = true;
  }
  return wanted;
}

function unsubscribe(group: ConsumerGroup, { key, names }: Subscription): void {
  const known = group.subscriptions.get(key);
  if (known === undefined || --known.members > 0) return;
  group.subscriptions.delete(key);
  for (const name of names) {
    const left = (group.topicNames.get(name) ?? 0) - 1;
    if (left > 0) group.topicNames.set(name, left);
    else group.topicsChanged = group.topicNames.delete(name);
  }
}
