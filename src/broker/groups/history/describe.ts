/** The history of a group, for DescribeRebalances. */
import type { Awaited } from "../../../protocol/reports/rebalance-history-types.js";
import { summaryOf } from "../any-group-type-helpers.js";
import { eachOffset } from "../offsets.js";
import { namedMember, type Activity, type Cause, type NamedMember, type Rebalance } from "./group-history.js";
import { awaitedOf, profileOf, rebalanceDeadlineMs, sessionDeadlineMs } from "./rebalance-status.js";
import type { RebalanceRecorder } from "./rebalance-recorder.js";

/** The minimum wait for a member that is reported. Shorter waits occur in every rebalance. */
const WAIT_MIN_MS = 1_000;
/** The minimum time span of commits from which a consumption rate is computed. */
const RATE_MIN_MS = 1_000;

/** The fields are explained in protocol/reports/rebalance-history-types.ts. */
export interface HistoryDescription {
  readonly nowMs: number;
  readonly sinceMs: number;
  readonly state: string;
  readonly lastCommitMs: number | null;
  readonly rebalances: readonly {
    readonly startedMs: number;
    readonly tookMs: number | null;
    readonly generation: number;
    readonly members: number;
    readonly causes: readonly Cause[];
    readonly causesLeftOut: number;
    readonly waitedFor: NamedMember | null;
  }[];
  readonly members: readonly (NamedMember &
    ReturnType<typeof describeActivity> & {
      readonly awaited: Awaited | null;
      readonly removedInMs: number | null;
      readonly dueInMs: number | null;
    })[];
}

/** Null for a group that does not exist. */
export function describeHistory(watch: RebalanceRecorder, groupId: string): HistoryDescription | null {
  const entry = watch.store.find(groupId);
  if (entry === null) return null;
  const { group, book, history } = entry;
  const nowMs = watch.clock.wallMs();
  let lastCommitMs: number | null = null;
  for (const { value } of eachOffset(book)) lastCommitMs = Math.max(lastCommitMs ?? 0, value.commitMs);
  const members = [...group.members.keys()].flatMap((memberId) => {
    const profile = profileOf(group, memberId);
    if (profile === null) return [];
    const awaited = awaitedOf(group, memberId);
    const activity = history?.members.get(memberId);
    return {
      ...namedMember(memberId, profile),
      ...describeActivity(activity ?? { sinceMs: watch.sinceMs, heartbeatMs: null, commitMs: null, progress: null }),
      memberId,
      awaited,
      removedInMs: leftMs(sessionDeadlineMs(group, memberId), watch),
      dueInMs: leftMs(rebalanceDeadlineMs(group, memberId), watch),
    };
  });
  const rebalances = (history?.rebalances ?? []).toReversed().map((one) => describeRebalance(one, nowMs));
  return { nowMs, sinceMs: watch.sinceMs, state: summaryOf(group).state, lastCommitMs, rebalances, members };
}

const leftMs = (deadlineMs: number, { sessions }: RebalanceRecorder): number | null =>
  deadlineMs === Infinity ? null : Math.max(0, Math.round(deadlineMs - sessions.nowMs()));

function describeRebalance({ endedMs, waiting, longestWait, ...rest }: Rebalance, nowMs: number) {
  const current = waiting && { member: waiting.member, ms: nowMs - waiting.sinceMs };
  const longest = (current?.ms ?? 0) > (longestWait?.ms ?? 0) ? current : longestWait;
  return {
    ...rest,
    tookMs: endedMs === null ? null : Math.max(0, endedMs - rest.startedMs),
    waitedFor: longest !== null && longest.ms >= WAIT_MIN_MS ? longest.member : null,
  };
}

function describeActivity({ sinceMs, heartbeatMs, commitMs, progress }: Activity) {
  const spanMs = progress === null ? 0 : progress.last.atMs - progress.older.atMs;
  const records = progress === null ? 0 : progress.last.records - progress.older.records;
  return {
    sinceMs,
    lastHeartbeatMs: heartbeatMs,
    lastCommitMs: commitMs,
    lastProgressMs: progress?.last.atMs ?? null,
    commitIntervalMs: progress?.intervalMs ?? null,
    recordsPerSecond: spanMs < RATE_MIN_MS ? null : (records * 1_000) / spanMs,
  };
}
