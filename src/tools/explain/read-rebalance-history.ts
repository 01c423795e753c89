/** Reads a group's rebalance history, and describes the cause of each rebalance. */
import type {
  Awaited,
  RebalanceCause,
  RebalanceReason,
  Rebalances,
} from "../../protocol/reports/rebalance-history-types.js";
import { describeRebalances, type ReportedCause } from "../../client/admin/group-rebalance-history.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";

/** Phrases that complete "waits for X to …". */
export const AWAITED_TEXTS: { readonly [what in Awaited]: string } = {
  join: "rejoin",
  assign: "send the assignment",
  revoke: "revoke partitions",
  heartbeat: "fetch its new assignment",
  return: "reconnect",
};

const REASON_TEXTS: { readonly [reason in RebalanceReason]: string } = {
  joined: "joined",
  left: "left",
  "session-timeout": "was removed: no heartbeat within its session timeout",
  "rebalance-timeout": "was removed: it did not take part in a rebalance in time",
  "subscription-changed": "changed its subscription",
  rejoined: "requested a rebalance",
  "topic-changed": "was created or deleted, or got more partitions",
  other: "the coordinator recomputed the assignment",
};

/**
 * Must be the last request on its connection.
 * @returns null if the broker does not support the request or does not know the group
 */
export async function rebalancesAt(coordinator: KafkaClient, group: string): Promise<Rebalances | null> {
  const history = await describeRebalances(coordinator, group);
  if (history === null) return null;
  return {
    ...history,
    rebalances: history.rebalances.map((rebalance) => ({ ...rebalance, causes: rebalance.causes.map(causeOf) })),
    members: history.members.map((member) => {
      return { ...member, awaited: isKeyOf(AWAITED_TEXTS, member.awaited) ? member.awaited : null };
    }),
  };
}

function causeOf({ atMs, reason: reported, memberId, member, detail }: ReportedCause): RebalanceCause {
  const reason = isKeyOf(REASON_TEXTS, reported) ? reported : "other";
  const what = REASON_TEXTS[reason];
  const text =
    reason === "topic-changed"
      ? `${detail === "" ? "one of its topics" : `topic ${detail}`} ${what}`
      : reason === "other"
        ? what
        : `${member ?? "a member"} ${what}${detail === "" ? "" : `: ${detail}`}`;
  return { atMs, reason, memberId, member, text };
}

const isKeyOf = <Table extends object>(table: Table, key: string): key is string & keyof Table =>
  Object.hasOwn(table, key);
