/**
 * Online migration of groups (KIP-848). A classic group is upgraded when a member with the consumer protocol joins; its
 * classic members keep consuming, and are asked to rejoin. It is downgraded when the last member with the consumer
 * protocol has left.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import {
  newGroup,
  newMember,
  NO_BYTES,
  NO_RECORD,
  type Group as ClassicGroup,
  type Member as ClassicMember,
  type StoredGroup,
} from "../classic/group.js";
import { electProtocol } from "../classic/protocol-selection.js";
import { toStored } from "../classic/stored-group.js";
import { reject, type Rejection } from "../member.js";
import { CONSUMERS } from "./classic-member.js";
import { readAssignment, readSubscription, writeAssignment } from "./classic-subscription-assignment-codec.js";
import { NOTHING, subscription, type ConsumerGroup, type CurrentAssignment } from "./group.js";
import { heldTopic, type Held, type HeldTopic, type Partitions } from "./partition-sets.js";
import { assignmentOf } from "./reconcile.js";
import { change, type Turn } from "./event-context.js";

/** Initializes the new consumer `group` from the classic group. @returns an error if an upgrade is not possible */
export function upgrade(classic: ClassicGroup, group: ConsumerGroup, turn: Turn): Rejection | null {
  const { generation: epoch, protocolType, protocol } = classic.current;
  const begin = () => {
    change(group, { of: "group", value: { epoch, topicsHash: 0n } }, turn);
    change(group, { of: "target-epoch", value: { epoch, atMs: 0 } }, turn);
    return null;
  };
  if (classic.members.size === 0) return begin();
  const no = (why: string) => reject("GROUP_ID_NOT_FOUND", `Classic group ${classic.id} cannot be upgraded: ${why}.`);
  if (!turn.rules.mayUpgrade) return no("group.consumer.migration.policy does not allow it");
  if (protocolType !== CONSUMERS) return no("its members are not consumers");
  if (classic.members.size > turn.rules.membersMax) return no("it has more members than group.consumer.max.size");

  const taken = new Map<string, Set<number>>();
  for (const member of classic.members.values()) {
    const { id, instanceId, profile } = member;
    const elected = profile.protocols.find(({ name }) => name === protocol) ?? profile.protocols[0];
    const subscribed = elected === undefined ? null : readSubscription(elected.metadata, turn.topics);
    const assigned = readAssignment(assignedTo(classic, id), turn.topics);
    if (subscribed === null || assigned === null) return no("its members use a custom assignor");
    const assignedNow = hold(assigned, isOver(classic, member) ? subscribed.owned : NOTHING, taken, epoch);
    const value = {
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      instanceId,
      rackId: subscribed.rackId,
      rebalanceTimeoutMs: profile.rebalanceTimeoutMs,
      subscription: subscription(subscribed.topicNames, ""),
      assignor: null,
      classic: { sessionTimeoutMs: profile.sessionTimeoutMs, protocols: profile.protocols },
    };
    change(group, { of: "profile", id, value }, turn);
    const current: CurrentAssignment = {
      epoch,
      previousEpoch: epoch,
      state: "stable",
      assigned: assignedNow,
      revoking: NOTHING,
    };
    change(group, { of: "target", id, value: assignmentOf(current) }, turn);
    change(group, { of: "current", id, value: current }, turn);
  }
  return begin();
}

/** Returns the member's assignment in the current generation, or no bytes if it has not been distributed yet. */
function assignedTo({ state, current, stored }: ClassicGroup, memberId: string): Uint8Array {
  const isSent = state !== "CompletingRebalance" && current.generation === stored.generation;
  return (isSent ? stored.members.get(memberId)?.assignment : undefined) ?? NO_BYTES;
}

/**
 * Whether the member has joined the next generation. If so, it may own partitions that appear only in its JoinGroup
 * request (KIP-429).
 */
function isOver(group: ClassicGroup, member: ClassicMember): boolean {
  return member.joining !== null || group.state === "CompletingRebalance";
}

/**
 * Merges a member's assigned and owned partitions, except those already `taken`. Each partition gets one owner, even if
 * the client-side assignor returned duplicates.
 */
function hold(assigned: Partitions, owned: Partitions, taken: Map<string, Set<number>>, epoch: number): Held {
  const held = new Map<Uuid, HeldTopic>();
  for (const topicId of new Set([...assigned.keys(), ...owned.keys()])) {
    let others = taken.get(topicId);
    if (others === undefined) taken.set(topicId, (others = new Set()));
    const epochs = new Map<number, number>();
    for (const partition of [...(assigned.get(topicId) ?? []), ...(owned.get(topicId) ?? [])]) {
      if (others.has(partition)) continue;
      others.add(partition);
      epochs.set(partition, epoch);
    }
    if (epochs.size > 0) held.set(topicId, heldTopic(epochs));
  }
  return held;
}

/** Whether the group can be downgraded, which requires that all members use the classic protocol. */
export function isClassicAgain(group: ConsumerGroup, turn: Turn): boolean {
  return turn.rules.mayDowngrade && group.members.size > 0 && group.classicCount === group.members.size;
}

/** Builds the downgraded group's members and record. Members keep their partitions until all have rejoined. */
export function downgrade(
  group: ConsumerGroup,
  turn: Turn,
): { readonly value: StoredGroup; readonly members: ReadonlyMap<string, ClassicMember> } {
  const members = new Map<string, ClassicMember>();
  for (const { id, profile } of group.members.values()) {
    const { sessionTimeoutMs, protocols } = profile.classic ?? { ...turn.rules, protocols: [] };
    members.set(id, newMember(id, { ...profile, sessionTimeoutMs, protocols }));
  }
  const [leader = null] = members.keys();
  const generation = {
    protocolType: CONSUMERS,
    generation: generationOf(group),
    protocol: electProtocol({ members, common: null }),
    leader,
    currentStateTimestamp: turn.wallMs,
  };
  const value = toStored(generation, members, (id) => {
    const member = group.members.get(id);
    const [first] = members.get(id)?.profile.protocols ?? [];
    return member && writeAssignment(assignmentOf(member.current), first?.metadata ?? NO_BYTES, turn.topics);
  });
  return { value, members };
}

/**
 * Uses the highest member epoch as the generation. The group epoch was bumped when the last KIP-848 member left, and
 * using it would make the members' generation stale, so they would lose their partitions and commits.
 */
function generationOf(group: ConsumerGroup): number {
  const known = Math.max(...[...group.members.values()].map(({ current }) => current.epoch));
  return known < 0 ? group.epoch : known; // all are static members that have left temporarily
}

/** Converts an empty consumer group when a classic member joins. The group epoch becomes the generation. */
export function emptyClassic({ id, epoch }: ConsumerGroup): ClassicGroup {
  return { ...newGroup(id), current: { ...NO_RECORD, generation: epoch } };
}
