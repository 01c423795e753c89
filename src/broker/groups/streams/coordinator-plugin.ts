/** Plugs streams groups into the group coordinator, and defines the rules for their offsets. */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Caller } from "../member.js";
import type { OffsetRules, ModernKind } from "../server-assigned/group-type-interface.js";
import type { TopicPartition } from "../offsets.js";
import { type StreamsGroup, bytesOf, isBlank, newStreamsGroup, stateOf } from "./group.js";
import { removalOf, replay, type Change } from "./replayable-state-changes.js";
import { changeOf, recordOf } from "./records.js";
import { keyOf } from "./task-sets.js";

/** Validates offset commits, fetches and deletions, and determines when offsets expire. */
const STREAMS_OFFSETS: OffsetRules<StreamsGroup> = {
  checkCommit,

  checkTransactionalCommit(group, caller, items) {
    // Producers that predate KIP-447 send no member id, and are fenced by their producer epoch.
    if (caller.generation < 0 && caller.memberId === "" && caller.instanceId === null) return "NONE";
    return checkCommit(group, caller, items);
  },

  checkFetch(group, memberId, epoch) {
    if (memberId === null && epoch < 0) return "NONE";
    const member = group.members.get(memberId ?? "");
    if (member === undefined) return "UNKNOWN_MEMBER_ID";
    return epoch === member.current.epoch ? "NONE" : "STALE_MEMBER_EPOCH";
  },

  checkOffsetDelete: (group, topic) =>
    group.members.size > 0 && group.readers.has(topic) ? "GROUP_SUBSCRIBED_TO_TOPIC" : "NONE",

  expiryBase(group) {
    if (group.members.size > 0) return (topic, value) => (group.readers.has(topic) ? null : value.commitMs);
    return (_, value) => Math.max(group.targetMetadata?.atMs ?? 0, value.commitMs); // set when the last member leaves
  },
};

/**
 * With its current epoch, a member may commit any offset. With an older epoch, it may commit only for active tasks that
 * it has owned since that epoch.
 */
function checkCommit(group: StreamsGroup, caller: Caller, items: readonly TopicPartition[]): ErrorName {
  if (caller.generation < 0 && group.members.size === 0) return "NONE"; // from an admin client
  const current = group.members.get(caller.memberId)?.current;
  if (current === undefined) return "UNKNOWN_MEMBER_ID";
  if (caller.generation >= current.epoch) return caller.generation === current.epoch ? "NONE" : "STALE_MEMBER_EPOCH";
  const hadAll = items.every(({ topic, partition }) => {
    const subtopology = group.readers.get(topic);
    const since = subtopology === undefined ? undefined : current.assignedIn.get(keyOf({ subtopology, partition }));
    return since !== undefined && since <= caller.generation;
  });
  return hadAll ? "NONE" : "STALE_MEMBER_EPOCH";
}

export const STREAMS_KIND: ModernKind<StreamsGroup, Change> = {
  protocolType: "streams",
  yieldsToClassic: true,
  offsets: STREAMS_OFFSETS,
  create: newStreamsGroup,
  isBlank,
  bytesOf,
  stateOf,
  replay,
  recordOf,
  changeOf,
  removalOf,
};
