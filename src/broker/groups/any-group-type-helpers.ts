/**
 * Operations on a group of any type (classic, consumer, share or streams), for the code that handles offsets, expiry,
 * deletion and listing.
 */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { CoordinatorRecord } from "../shards/coordinator-shard.js";
import * as classic from "./classic/committed-offset-rules.js";
import { classicBytes, isVacant as isClassicVacant, type Group as ClassicGroup } from "./classic/group.js";
import { groupRecord } from "./group-records.js";
import type { Caller } from "./member.js";
import { MODERN_KINDS, type ModernGroup } from "./server-assigned/group-type-registry.js";
import type { Committed, TopicPartition } from "./offsets.js";

export type AnyGroup = ClassicGroup | ModernGroup;

/** The error for an offset request on a group type that has no committed offsets. */
const NO_OFFSETS = "GROUP_ID_NOT_FOUND";

/** Whether the group has no state and can be removed from memory. */
export function isVacant(group: AnyGroup): boolean {
  return group.kind === "classic" ? isClassicVacant(group) : MODERN_KINDS[group.kind].isBlank(group);
}

/** Heap bytes of a group, without its offsets. */
export function groupBytes(group: AnyGroup): number {
  return group.kind === "classic" ? classicBytes(group) : MODERN_KINDS[group.kind].bytesOf(group);
}

/** Whether the group has no members, which is required for deletion. */
export function isEmpty(group: AnyGroup): boolean {
  return group.kind === "classic" ? group.state === "Empty" : group.members.size === 0;
}

/** Returns the group's state and protocol type, as Kafka names them. */
export function summaryOf(group: AnyGroup): { readonly state: string; readonly protocolType: string } {
  if (group.kind === "classic") return { state: group.state, protocolType: group.current.protocolType };
  const kind = MODERN_KINDS[group.kind];
  return { state: kind.stateOf(group), protocolType: kind.protocolType };
}

/** Whether the group should be deleted with its last offset: it is empty, and no member is joining. */
export function isAbandoned(group: AnyGroup): boolean {
  return isEmpty(group) && (group.kind === "classic" ? group.pending.size === 0 : offsetRules(group) !== null);
}

/** Validates an offset commit. Classic groups do this in their driver, because a commit extends the session. */
export function checkCommit(
  group: ModernGroup,
  caller: Caller,
  items: readonly TopicPartition[],
  image: MetadataImage,
): ErrorName {
  return offsetRules(group)?.checkCommit(group, caller, items, image) ?? NO_OFFSETS;
}

/** Validates a transactional offset commit. */
export function checkTransactionalCommit(
  group: AnyGroup,
  caller: Caller,
  items: readonly TopicPartition[],
  image: MetadataImage,
): ErrorName {
  if (group.kind === "classic") return classic.checkTransactionalCommit(group, caller);
  return offsetRules(group)?.checkTransactionalCommit(group, caller, items, image) ?? NO_OFFSETS;
}

/** Validates an OffsetFetch. A group type without offsets behaves like an unknown group, and returns no error. */
export function checkFetch(group: AnyGroup, memberId: string | null, epoch: number): ErrorName {
  return group.kind === "classic" ? "NONE" : (offsetRules(group)?.checkFetch(group, memberId, epoch) ?? "NONE");
}

/** Validates OffsetDelete for the group as a whole. It fails if the members' subscriptions are unknown. */
export function checkOffsetsDelete(group: AnyGroup): ErrorName {
  if (group.kind !== "classic") return offsetRules(group) === null ? NO_OFFSETS : "NONE";
  return isEmpty(group) || group.current.protocolType === "consumer" ? "NONE" : "NON_EMPTY_GROUP";
}

/** May this topic's offsets be deleted? */
export function checkOffsetDelete(group: AnyGroup, topic: string): ErrorName {
  if (group.kind === "classic") return classic.checkOffsetDelete(group, topic);
  return offsetRules(group)?.checkOffsetDelete(group, topic) ?? NO_OFFSETS;
}

/** Returns a function that gives the start of an offset's retention period. Null means that the offsets are in use. */
export function expiryBase(group: AnyGroup): ((topic: string, value: Committed) => number | null) | null {
  return group.kind === "classic" ? classic.expiryBase(group) : (offsetRules(group)?.expiryBase(group) ?? null);
}

/** The records that delete the group. */
export function tombstonesOf(group: AnyGroup): readonly CoordinatorRecord[] {
  if (group.kind === "classic") return [groupRecord(group.id, null)];
  const kind = MODERN_KINDS[group.kind];
  return kind.removalOf(group).map((change) => kind.recordOf(group.id, change));
}

function offsetRules(group: ModernGroup) {
  return MODERN_KINDS[group.kind].offsets;
}
