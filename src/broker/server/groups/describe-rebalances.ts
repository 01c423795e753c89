/**
 * DescribeRebalances, version 0 (Kontiki-specific): a group's recent rebalances and their causes, the members that it
 * is waiting for, and each member's last activity. Unlike other reads, it does not confirm the coordinator's
 * leadership, so it works without a quorum.
 *
 * Needs DESCRIBE on the group. Topic names are hidden without DESCRIBE on the topic.
 */
import { errorCode, errorFields } from "../../../protocol/wire/errors.js";
import { DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";

export const describeRebalances = handler("DescribeRebalances", ({ groups }, { groupId }, context) => {
  if (!context.may("describe", "group", groupId)) return { body: errorFields(DENIED.group) };
  const found = groups.history(groupId);
  if (!found.ok || found.value === null)
    return { body: { errorCode: errorCode(found.ok ? "GROUP_ID_NOT_FOUND" : found.error) } };
  const { rebalances, members, lastCommitMs, ...rest } = found.value;
  return {
    body: {
      ...rest,
      lastCommitMs: lastCommitMs ?? -1,
      rebalances: rebalances.map((one) => ({
        ...one,
        tookMs: one.tookMs ?? -1,
        causes: one.causes.map(({ atMs, reason, member, detail }) => {
          const isHidden = reason === "topic-changed" && !context.could("describe", "topic", detail);
          return { atMs, reason, member: member === null ? [] : [member], detail: isHidden ? "" : detail };
        }),
        waitedFor: one.waitedFor === null ? [] : [one.waitedFor],
      })),
      members: members.map((one) => ({
        ...one,
        awaited: one.awaited ?? "",
        removedInMs: one.removedInMs ?? -1,
        dueInMs: one.dueInMs ?? -1,
        lastHeartbeatMs: one.lastHeartbeatMs ?? -1,
        lastCommitMs: one.lastCommitMs ?? -1,
        lastProgressMs: one.lastProgressMs ?? -1,
        commitIntervalMs: one.commitIntervalMs ?? -1,
        recordsPerSecond: one.recordsPerSecond ?? -1,
      })),
    },
  };
});
