/** Audit rules for groups and their offsets. */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import { resultOf } from "./audit-trail.js";
import { codesIn, merged } from "./partition-changes.js";
import type { Rule } from "./rule-types.js";

/** Client ids that never consume. A client that claims one only causes more of its commits to be logged. */
const ADMIN_CLIENT = /^(adminclient-|kontiki-console$)/;
const GROUPS_PER_CONNECTION_MAX = 100;
const GROUP_KEY_LENGTH = 100;

/**
 * An offset reset and a commit of a consumer with manual assignment are the same request. Such a consumer keeps its
 * connection and moves forward, so only a connection's first commit for a group and backward moves count as resets.
 */
export const offsetCommit: Rule<"OffsetCommit"> = (request, { services, image, context }) => {
  const { groupId, generationIdOrMemberEpoch, topics } = request;
  if (generationIdOrMemberEpoch >= 0) return null;
  const { connection, clientId } = context;
  const requested = topics.flatMap(({ name, topicId, partitions }) => {
    const topic = topicId === NO_UUID ? name : (image.topicById(topicId)?.name ?? topicId);
    const old = services.groups.peekOffsets(
      groupId,
      topic,
      partitions.map((one) => one.partitionIndex),
    );
    return partitions.map((one, i) => ({
      topic,
      partition: one.partitionIndex,
      before: old[i] ?? null,
      after: one.committedOffset,
    }));
  });
  const [groups, key] = [(connection.committedGroups ??= new Set()), groupId.slice(-GROUP_KEY_LENGTH)];
  const isAdmin = ADMIN_CLIENT.test(clientId ?? "");
  if (!isAdmin && groups.has(key) && requested.every(({ before, after }) => after >= (before ?? after))) return null;
  return function* (response) {
    const codes = (response.topics ?? []).flatMap(({ partitions = [] }) => partitions.map((one) => one.errorCode));
    if (groups.size >= GROUPS_PER_CONNECTION_MAX) groups.clear();
    // The copy keeps a long group id from staying in memory as the parent of its slice.
    if (codes.includes(0)) groups.add(Buffer.from(key).toString());
    const partitions = requested.map((one, i) => ({ ...one, code: codes[i] }));
    const changed = partitions.filter(({ code, before, after }) => code !== 0 || before !== after);
    const isRoutine = !isAdmin && clientId !== "kontiki-cli";
    for (const change of merged(changed, `group:${groupId}`)) yield { ...change, isRoutine };
  };
};

export const offsetDelete: Rule<"OffsetDelete"> = ({ groupId, topics }, { services }) => {
  const requested = topics.flatMap(({ name: topic, partitions }) => {
    const indexes = partitions.map((one) => one.partitionIndex);
    const old = services.groups.peekOffsets(groupId, topic, indexes);
    return indexes.map((partition, i) => ({ topic, partition, before: old[i] ?? null, after: null }));
  });
  return (response) => {
    const result = codesIn(response.topics, response.errorCode);
    return merged(
      requested.map((one) => ({ ...one, ...result(one.topic, one.partition) })),
      `group:${groupId}`,
    );
  };
};

export const deleteGroups: Rule<"DeleteGroups"> = () =>
  function* ({ results = [] }) {
    for (const { groupId, errorCode } of results) yield { resource: `group:${groupId}`, ...resultOf(errorCode) };
  };

/** A member that leaves by itself always sends its member id. */
export const removeMembers: Rule<"LeaveGroup"> = ({ groupId, members }, { context }) => {
  if (members.every(({ memberId }) => memberId !== "") && !ADMIN_CLIENT.test(context.clientId ?? "")) return null;
  return function* (response) {
    for (const [i, { memberId, groupInstanceId }] of members.entries()) {
      const result = resultOf(response.members?.[i]?.errorCode ?? response.errorCode);
      yield { resource: `group:${groupId}`, ...result, before: { member: groupInstanceId ?? memberId } };
    }
  };
};

export const alterShareOffsets: Rule<"AlterShareGroupOffsets"> =
  ({ groupId, topics }) =>
  (response) => {
    const result = codesIn(response.responses, response.errorCode);
    const changes = topics.flatMap(({ topicName, partitions }) =>
      partitions.map((one) => ({ ...result(topicName, one.partitionIndex), after: one.startOffset })),
    );
    return merged(changes, `group:${groupId}`);
  };

export const deleteShareOffsets: Rule<"DeleteShareGroupOffsets"> = ({ groupId, topics }) =>
  function* ({ responses, errorCode }) {
    for (const [i, { topicName: topic }] of topics.entries())
      yield { resource: `group:${groupId}`, ...resultOf(responses?.[i]?.errorCode ?? errorCode), before: { topic } };
  };

export const dismissGivenUp: Rule<"DismissGivenUp"> =
  ({ groupId, partitions }) =>
  ({ errorCode: code }) =>
    merged(
      partitions.map(({ topic, partition }) => ({ topic, partition, code, after: "dismissed" })),
      `group:${groupId}`,
    );
