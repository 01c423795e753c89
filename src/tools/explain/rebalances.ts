/** The last rebalances of a group and what its members have done last, from its coordinator. */
import { errorName } from "../../protocol/wire/errors.js";
import {
  DescribeRebalancesRequest,
  DescribeRebalancesResponse,
} from "../../protocol/wire/internal/describe-rebalances.js";
import type { Awaited, RebalanceCause, RebalanceReason, Rebalances } from "../../protocol/reports/rebalances.js";
import { errorOf, missingRight } from "../../client/cluster/missing-right.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { memberName } from "../groups/members.js";

type SentCause = DescribeRebalancesResponse["rebalances"][number]["causes"][number];

/** To follow "waits for X to". */
export const AWAITED_TEXTS: { readonly [what in Awaited]: string } = {
  join: "rejoin",
  assign: "send the assignment",
  revoke: "give up partitions",
  heartbeat: "fetch its new assignment",
  return: "come back",
};

const REASON_TEXTS: { readonly [reason in RebalanceReason]: string } = {
  joined: "joined",
  left: "left",
  "session-timeout": "was removed: no heartbeat within its session timeout",
  "rebalance-timeout": "was removed: it did not take part in a rebalance in time",
  "subscription-changed": "changed its subscription",
  rejoined: "asked for a rebalance",
  "topic-changed": "was created or deleted, or got more partitions",
  other: "the coordinator renewed the assignment",
};

/**
 * Send it last on its connection: an older build closes that.
 * @returns null where the broker does not know the API, or has no such group
 * @throws UserError; Retriable where the broker is not the coordinator
 */
export async function rebalancesAt(coordinator: KafkaClient, groupId: string): Promise<Rebalances | null> {
  if (coordinator.broker.greeting.state === null) return null;
  const answer = await coordinator.askOwn(DescribeRebalancesRequest, DescribeRebalancesResponse, { groupId });
  if (answer === null || errorName(answer.errorCode) === "GROUP_ID_NOT_FOUND") return null;
  if (answer.errorCode !== 0)
    throw errorOf(`group ${groupId}`, answer, missingRight("DescribeGroups", answer.errorCode, groupId));
  return {
    nowMs: answer.nowMs,
    sinceMs: answer.sinceMs,
    state: answer.state,
    lastCommitMs: known(answer.lastCommitMs),
    rebalances: answer.rebalances.map((one) => ({
      ...one,
      tookMs: known(one.tookMs),
      causes: one.causes.map(causeOf),
      waitedFor: one.waitedFor.map(memberName)[0] ?? null,
    })),
    members: answer.members.map((one) => ({
      memberId: one.memberId,
      member: memberName(one),
      awaited: isKeyOf(AWAITED_TEXTS, one.awaited) ? one.awaited : null,
      removedInMs: known(one.removedInMs),
      dueInMs: known(one.dueInMs),
      sinceMs: one.sinceMs,
      lastHeartbeatMs: known(one.lastHeartbeatMs),
      lastCommitMs: known(one.lastCommitMs),
      lastProgressMs: known(one.lastProgressMs),
      commitIntervalMs: known(one.commitIntervalMs),
      recordsPerSecond: known(one.recordsPerSecond),
    })),
  };
}

function causeOf({ atMs, reason: sent, member: [who], detail }: SentCause): RebalanceCause {
  const reason = isKeyOf(REASON_TEXTS, sent) ? sent : "other"; // of a newer build
  const member = who === undefined ? null : memberName(who);
  const what = REASON_TEXTS[reason];
  const text =
    reason === "topic-changed"
      ? `${detail === "" ? "one of its topics" : `topic ${detail}`} ${what}`
      : reason === "other"
        ? what
        : `${member ?? "a member"} ${what}${detail === "" ? "" : `: ${detail}`}`;
  return { atMs, reason, memberId: who?.memberId ?? null, member, text };
}

const known = (value: number): number | null => (value < 0 ? null : value);

const isKeyOf = <Table extends object>(table: Table, key: string): key is string & keyof Table =>
  Object.hasOwn(table, key);
