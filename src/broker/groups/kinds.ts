/** There are classic groups and several kinds of modern ones, each with its own members and rules. This is what the shared parts (offsets, expiry, deletion, lists) need of all. */
import type { MetadataImage } from "../../controller/metadata/image.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { CoordinatorRecord } from "../shards/shard.js";
import * as classic from "./classic/commit.js";
import { classicBytes, isVacant as isClassicVacant, type Group as ClassicGroup } from "./classic/group.js";
import { groupRecord } from "./group-records.js";
import type { Caller } from "./member.js";
import { MODERN_KINDS, type ModernGroup } from "./modern/kinds.js";
import type { Committed, TopicPartition } from "./offsets.js";

export type AnyGroup = ClassicGroup | ModernGroup;

/** For a request on the offsets of a group whose kind has none. */
const NO_OFFSETS = "GROUP_ID_NOT_FOUND";

/** Has it no state? Then it can be dropped from memory. */
export function isVacant(group: AnyGroup): boolean {
  return group.kind === "classic" ? isClassicVacant(group) : MODERN_KINDS[group.kind].isBlank(group);
}

/** Heap bytes of a group, without its offsets. */
export function groupBytes(group: AnyGroup): number {
  return group.kind === "classic" ? classicBytes(group) : MODERN_KINDS[group.kind].bytesOf(group);
}

/** Without members it may be deleted. */
export function isEmpty(group: AnyGroup): boolean {
  return group.kind === "classic" ? group.state === "Empty" : group.members.size === 0;
}

/** State and protocol type, by Kafka's names. */
export function summaryOf(group: AnyGroup): { readonly state: string; readonly protocolType: string } {
  if (group.kind === "classic") return { state: group.state, protocolType: group.current.protocolType };
  const kind = MODERN_KINDS[group.kind];
  return { state: kind.stateOf(group), protocolType: kind.protocolType };
}

/** Empty, and no member is joining: it is deleted with its last offset. */
export function isAbandoned(group: AnyGroup): boolean {
  return isEmpty(group) && (group.kind === "classic" ? group.pending.size === 0 : offsetRules(group) !== null);
}

/** May this caller commit offsets? Classic groups decide that in their driver, since a commit extends a session. */
export function checkCommit(
  group: ModernGroup,
  caller: Caller,
  items: readonly TopicPartition[],
  image: MetadataImage,
): ErrorName {
  return offsetRules(group)?.checkCommit(group, caller, items, image) ?? NO_OFFSETS;
}

/** May this caller commit offsets in a producer's transaction? */
export function checkTransactionalCommit(
  group: AnyGroup,
  caller: Caller,
  items: readonly TopicPartition[],
  image: MetadataImage,
): ErrorName {
  if (group.kind === "classic") return classic.checkTransactionalCommit(group, caller);
  return offsetRules(group)?.checkTransactionalCommit(group, caller, items, image) ?? NO_OFFSETS;
}

/** May this caller read offsets? A group whose kind has none answers as one that does not exist: without an error. */
export function checkFetch(group: AnyGroup, memberId: string | null, epoch: number): ErrorName {
  return group.kind === "classic" ? "NONE" : (offsetRules(group)?.checkFetch(group, memberId, epoch) ?? "NONE");
}

/** May any offsets be deleted from under the group? Not if the subscriptions of its members are unknown. */
export function checkOffsetsDelete(group: AnyGroup): ErrorName {
  if (group.kind !== "classic") return offsetRules(group) === null ? NO_OFFSETS : "NONE";
  return isEmpty(group) || group.current.protocolType === "consumer" ? "NONE" : "NON_EMPTY_GROUP";
}

/** May this topic's offsets be deleted? */
export function checkOffsetDelete(group: AnyGroup, topic: string): ErrorName {
  if (group.kind === "classic") return classic.checkOffsetDelete(group, topic);
  return offsetRules(group)?.checkOffsetDelete(group, topic) ?? NO_OFFSETS;
}

/** From when an offset's retention counts; null while it is in use. */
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
