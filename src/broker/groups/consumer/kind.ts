/**
 * Groups of the consumer protocol as the shared parts of the coordinator see them, with the rules for their offsets.
 */
import type { MetadataImage } from "../../../controller/metadata/image.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Caller } from "../member.js";
import type { ModernKind } from "../modern/kind.js";
import type { Committed, TopicPartition } from "../offsets.js";
import { replay, type Change } from "./change.js";
import { bytesOf, isBlank, newConsumerGroup, stateOf, type ConsumerGroup, readsTopic, type Member } from "./group.js";
import { givenIn } from "./partitions.js";
import { changeOf, recordOf, removalOf } from "./records.js";

export const CONSUMER_KIND: ModernKind<ConsumerGroup, Change> = {
  protocolType: "consumer",
  yieldsToClassic: true,
  offsets: { checkCommit, checkTransactionalCommit, checkFetch, checkOffsetDelete, expiryBase },
  create: newConsumerGroup,
  isBlank,
  bytesOf,
  stateOf,
  replay,
  recordOf,
  changeOf,
  removalOf,
};

// The rest decides who may commit and fetch offsets, which of them may be deleted, and when they expire.

/**
 * May this member commit offsets of these partitions? With its current epoch it may commit any. With an older one,
 * those that it was assigned by then and still owns, so that a commit in flight survives a rebalance that does not
 * move its partition (KIP-1251).
 */
function checkCommit(
  group: ConsumerGroup,
  caller: Caller,
  items: readonly TopicPartition[],
  topics: Pick<MetadataImage, "topic">,
): ErrorName {
  // A simple consumer assigns its partitions itself.
  if (caller.generation < 0 && group.members.size === 0) return "NONE";
  const member = group.members.get(caller.memberId);
  if (member === undefined) return "UNKNOWN_MEMBER_ID";
  const error = checkEpoch(member, caller.generation);
  if (error !== "STALE_MEMBER_EPOCH" || caller.generation > member.current.epoch) return error;
  const { assigned, revoking } = member.current;
  const mayCommit = items.every(({ topic, partition }) => {
    const id = topics.topic(topic)?.id;
    const since = id === undefined ? null : (givenIn(assigned, id, partition) ?? givenIn(revoking, id, partition));
    return since !== null && since <= caller.generation;
  });
  return mayCommit ? "NONE" : "STALE_MEMBER_EPOCH";
}

/** The same in a producer's transaction, where clients know only the errors of generations. */
function checkTransactionalCommit(
  group: ConsumerGroup,
  caller: Caller,
  items: readonly TopicPartition[],
  topics: Pick<MetadataImage, "topic">,
): ErrorName {
  // Producers from before KIP-447 name no member: they are fenced by their epoch.
  if (caller.generation < 0 && caller.memberId === "" && caller.instanceId === null) return "NONE";
  const error = checkCommit(group, caller, items, topics);
  return error === "STALE_MEMBER_EPOCH" ? "ILLEGAL_GENERATION" : error;
}

/** OffsetFetch: a request without a member id is always allowed. */
function checkFetch(group: ConsumerGroup, memberId: string | null, epoch: number): ErrorName {
  if (memberId === null && epoch < 0) return "NONE";
  const member = group.members.get(memberId ?? "");
  return member === undefined ? "UNKNOWN_MEMBER_ID" : checkEpoch(member, epoch);
}

function checkEpoch({ current, profile }: Member, epoch: number): ErrorName {
  if (epoch === current.epoch) return "NONE";
  return profile.classic === null ? "STALE_MEMBER_EPOCH" : "ILLEGAL_GENERATION";
}

function checkOffsetDelete(group: ConsumerGroup, topic: string): ErrorName {
  return readsTopic(group, topic) ? "GROUP_SUBSCRIBED_TO_TOPIC" : "NONE";
}

/** From when an offset's retention counts; null while the group is subscribed to the topic. */
function expiryBase(group: ConsumerGroup): (topic: string, value: Committed) => number | null {
  if (group.members.size > 0) return (topic, value) => (readsTopic(group, topic) ? null : value.commitMs);
  return (_, value) => Math.max(group.targetMs, value.commitMs); // targetMs is set when the last member leaves
}
