/** DescribeRebalances, a Kontiki-specific API that returns a group's recent rebalances and member activity. */
import type {
  MemberActivity,
  Rebalance,
  RebalanceCause,
  Rebalances,
} from "../../protocol/reports/rebalance-history-types.js";
import { errorName } from "../../protocol/wire/errors.js";
import {
  DescribeRebalancesRequest,
  DescribeRebalancesResponse,
} from "../../protocol/wire/internal/describe-rebalances.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { errorOf, permissionFor } from "../cluster/error-responses.js";
import { memberName } from "./groups.js";

/** `reason` and `awaited` are plain strings, because a newer broker may report unknown values. */
export interface GroupHistory extends Omit<Rebalances, "rebalances" | "members"> {
  readonly rebalances: readonly (Omit<Rebalance, "causes"> & { readonly causes: readonly ReportedCause[] })[];
  readonly members: readonly (Omit<MemberActivity, "awaited"> & { readonly awaited: string })[];
}

export interface ReportedCause extends Omit<RebalanceCause, "reason" | "text"> {
  readonly reason: string;
  /** The topic that has changed, or the reason that the member's client gave. */
  readonly detail: string;
}

/**
 * This must be the last request on its connection, because an older broker closes the connection.
 *
 * @returns null if the broker does not support the API, or the group does not exist
 * @throws UserError; Retriable if the broker is not the coordinator
 */
export async function describeRebalances(coordinator: KafkaClient, group: string): Promise<GroupHistory | null> {
  if (coordinator.broker.greeting.state === null) return null;
  const response = await coordinator.askOwn(DescribeRebalancesRequest, DescribeRebalancesResponse, { groupId: group });
  if (response === null || errorName(response.errorCode) === "GROUP_ID_NOT_FOUND") return null;
  if (response.errorCode !== 0)
    throw errorOf(`group ${group}`, response, permissionFor(coordinator, "DescribeGroups", group));
  return {
    nowMs: response.nowMs,
    sinceMs: response.sinceMs,
    state: response.state,
    lastCommitMs: known(response.lastCommitMs),
    rebalances: response.rebalances.map((rebalance) => ({
      ...rebalance,
      tookMs: known(rebalance.tookMs),
      causes: rebalance.causes.map(({ atMs, reason, member: [member], detail }) => {
        return { atMs, reason, memberId: member?.memberId ?? null, member: member ? memberName(member) : null, detail };
      }),
      waitedFor: rebalance.waitedFor.map(memberName)[0] ?? null,
    })),
    members: response.members.map((member) => ({
      memberId: member.memberId,
      member: memberName(member),
      awaited: member.awaited,
      removedInMs: known(member.removedInMs),
      dueInMs: known(member.dueInMs),
      sinceMs: member.sinceMs,
      lastHeartbeatMs: known(member.lastHeartbeatMs),
      lastCommitMs: known(member.lastCommitMs),
      lastProgressMs: known(member.lastProgressMs),
      commitIntervalMs: known(member.commitIntervalMs),
      recordsPerSecond: known(member.recordsPerSecond),
    })),
  };
}

const known = (value: number): number | null => (value < 0 ? null : value);
