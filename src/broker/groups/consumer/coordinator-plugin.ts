/** Plugs consumer groups (KIP-848) into the group coordinator, and defines the rules for their offsets. */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Caller } from "../member.js";
import type { ModernKind } from "../server-assigned/group-type-interface.js";
import type { Committed, TopicPartition } from "../offsets.js";
import { replay, type Change } from "./replayable-state-changes.js";
import { bytesOf, isBlank, newConsumerGroup, stateOf, type ConsumerGroup, readsTopic, type Member } from "./group.js";
import { givenIn } from "./partition-sets.js";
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

// The functions below validate offset commits, fetches and deletions, and determine when offsets expire.

/**
 * Validates an offset commit. With its current epoch, a member may commit any partition. With an older epoch, it may
 * commit only partitions that it has owned since that epoch, so that an in-flight commit survives a rebalance that does
 * not move its partitions (KIP-1251).
 */
function checkCommit(
  group: ConsumerGroup,
  caller: Caller,
  items: readonly TopicPartition[],
  topics: Pick<MetadataImage, "topic">,
): ErrorName {
  // A standalone consumer with manual assignment may commit to an empty group.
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

function checkTransactionalCommit(
  group: ConsumerGroup,
  caller: Caller,
  items: readonly TopicPartition[],
  topics: Pick<MetadataImage, "topic">,
): ErrorName {
  // Producers that predate KIP-447 send no member id, and are fenced by their producer epoch.
  if (caller.generation < 0 && caller.memberId === "" && caller.instanceId === null) return "NONE";
  return checkCommit(group, caller, items, topics);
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

/** Returns a function that gives the start of an offset's retention period, or null for a subscribed topic. */
function expiryBase(group: ConsumerGroup): (topic: string, value: Committed) => number | null {
  if (group.members.size > 0) return (topic, value) => (readsTopic(group, topic) ? null : value.commitMs);
  return (_, value) => Math.max(group.targetMs, value.commitMs); // targetMs is set when the last member leaves
}
