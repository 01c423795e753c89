/** Diagnoses long-running and frequent rebalances. */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { durationText } from "../../platform/format/durations.js";
import { someNames } from "../../platform/format/lists.js";
import type { Finding, Remedy } from "../../protocol/reports/diagnosis-types.js";
import type { MemberActivity, Rebalance, RebalanceReason } from "../../protocol/reports/rebalance-history-types.js";
import type { GroupDescription } from "../../client/admin/groups.js";
import { type GroupFacts, GRACE_PERIOD_MS } from "./diagnosis-input-types.js";
import { AWAITED_TEXTS } from "./read-rebalance-history.js";
import { ago, remedy, someLines } from "./finding-helpers.js";

/**
 * The threshold for frequent rebalances. Rebalances caused by joining members are excluded, because they are normal at
 * startup.
 */
const OFTEN = { count: 5, withinMs: 300_000 };

export const SHORTER_POLLS = remedy(
  "the consumer takes too long between polls: check its log for the cause, or lower max.poll.records",
);
export const REVIVE_MEMBER = remedy(
  "restart the consumer, or check its CPU and network; the other members take over when its session expires",
);

const REMEDIES: { readonly [reason in RebalanceReason]?: Remedy } = {
  "session-timeout": remedy(
    "members crash, or pause for longer than session.timeout.ms: check their logs, or raise the timeout",
  ),
  "rebalance-timeout": SHORTER_POLLS,
  left: remedy(
    "members that exceed max.poll.interval.ms leave the group: lower max.poll.records. To keep assignments across restarts, set group.instance.id",
  ),
  "subscription-changed": remedy("use a separate group.id for each application that subscribes to different topics"),
};

/** Whether a classic-protocol rebalance is in progress, during which the coordinator has no assignment. */
export const stopsAll = ({ state }: GroupDescription): boolean =>
  state === "PreparingRebalance" || state === "CompletingRebalance";

/** Whether the member's last heartbeat is older than any plausible heartbeat interval for its session timeout. */
export function isSilent({ lastHeartbeatMs, sinceMs, removedInMs }: MemberActivity, nowMs: number): boolean {
  const silentMs = nowMs - (lastHeartbeatMs ?? sinceMs);
  return removedInMs !== null && silentMs > Math.min(GRACE_PERIOD_MS, Math.max(removedInMs, 1_000));
}

export function heartbeatText({ lastHeartbeatMs, sinceMs }: MemberActivity, nowMs: number): string {
  return lastHeartbeatMs === null
    ? `no heartbeat since the coordinator took over ${ago(sinceMs, nowMs)}`
    : `last heartbeat ${ago(lastHeartbeatMs, nowMs)}`;
}

export function rebalanceText({ causes, causesLeftOut, tookMs, members, waitedFor }: Rebalance): string {
  const [first, ...later] = causes.map(({ text }) => text);
  const more = later.length - Math.min(later.length, 2) + causesLeftOut;
  const then =
    later.length === 0
      ? ""
      : `; then ${more === 0 ? "" : `${counted(more, "more change")}, `}${later.slice(-2).join(", ")}`;
  const took = tookMs === null ? "still in progress" : `took ${durationText(tookMs)}`;
  return `${first ?? ""}${then} (${took}${waitedFor === null ? "" : `, waiting for ${waitedFor}`}; ${counted(members, "member")})`;
}

/** Formats the latest rebalance as a line of evidence. */
export function lastRebalance({ history, cluster }: GroupFacts): readonly string[] {
  const last = history?.rebalances[0];
  return last === undefined ? [] : [`last rebalance, ${ago(last.startedMs, cluster.nowMs)}: ${rebalanceText(last)}`];
}

export function rebalanceNow(facts: GroupFacts): Finding | null {
  const { group, membership, history, cluster } = facts;
  if (membership === null || !(stopsAll(membership) || /^(Assigning|Reconciling)$/.test(membership.state ?? "")))
    return null;
  const { nowMs } = cluster;
  const awaited = (history?.members ?? []).flatMap((one) =>
    one.awaited === null ? [] : [{ ...one, awaited: one.awaited }],
  );
  const open = history?.rebalances.find(({ tookMs }) => tookMs === null);
  // With the newer group protocols, other members keep consuming, and each member receives its assignment with its next
  // heartbeat.
  const isUsual =
    open !== undefined &&
    nowMs - open.startedMs < GRACE_PERIOD_MS &&
    awaited.every((one) => one.awaited === "heartbeat");
  if (isUsual && !stopsAll(membership)) return null;
  const first = awaited.find((one) => one.awaited !== "heartbeat") ?? awaited[0];
  const alike = awaited.filter((one) => one.awaited === first?.awaited);
  const names = someNames(
    alike.map(({ member }) => member),
    2,
  );
  const lasting =
    open === undefined ? "is rebalancing" : `has been rebalancing for ${durationText(nowMs - open.startedMs)}`;
  const lines = alike.map((one) => {
    const leftMs = Math.min(one.dueInMs ?? Infinity, isSilent(one, nowMs) ? (one.removedInMs ?? Infinity) : Infinity);
    return `${one.member}: ${heartbeatText(one, nowMs)}${leftMs === Infinity ? "" : `; the member will be removed within ${durationText(leftMs)}`}`;
  });
  const isLong = open === undefined || nowMs - open.startedMs >= GRACE_PERIOD_MS;
  return {
    cause: "rebalance-waits",
    severity: "warning",
    summary: `${group} ${lasting}${first === undefined ? "" : `, and waits for ${names} to ${AWAITED_TEXTS[first.awaited]}`}`,
    brief: first === undefined ? "rebalancing" : `a rebalance waits for ${names}`,
    evidence: [`the group's state is ${membership.state}`, ...lastRebalance(facts), ...someLines(lines)],
    remedies: [
      first !== undefined && (isSilent(first, nowMs) || first.awaited === "return")
        ? REVIVE_MEMBER
        : first !== undefined && isLong
          ? SHORTER_POLLS
          : remedy("a rebalance takes a few seconds; if it does not finish, run this command again"),
    ],
  };
}

export function frequentRebalances({ group, history, cluster: { nowMs } }: GroupFacts): Finding | null {
  const recent = (history?.rebalances ?? []).filter(({ startedMs }) => nowMs - startedMs <= OFTEN.withinMs);
  const causes = recent.flatMap((one) => one.causes.find(({ reason }) => reason !== "joined") ?? []);
  const [usual = []] = [...groupBy(causes, ({ reason }) => reason).values()].sort((a, b) => b.length - a.length);
  const [last] = usual;
  if (last === undefined || usual.length < OFTEN.count) return null;
  return {
    cause: "rebalances-often",
    severity: "warning",
    summary: `${group} has rebalanced ${recent.length} times in ${durationText(nowMs - (recent.at(-1)?.startedMs ?? nowMs))}, ${usual.length} times for the same reason: ${last.text}`,
    brief: "frequent rebalances",
    evidence: someLines(usual.map(({ atMs, text }) => `${ago(atMs, nowMs)}: ${text}`)),
    remedies: [REMEDIES[last.reason] ?? remedy("check the members' logs for why they request rebalances")],
  };
}
