/**
 * Diagnoses lag in a stable group whose partitions are not blocked. Consumption rates are derived from offset commits,
 * and produce rates from the timestamps of the newest records. Some lag is normal because clients commit only every few
 * seconds, so a member counts as behind only when records have waited longer than its commit interval explains.
 */
import { counted, thousands } from "../../platform/base/plurals.js";
import type { ClusterEvent } from "../../platform/base/cluster-event-types.js";
import { groupBy } from "../../platform/base/group-by.js";
import type { Cause, Finding, Remedy } from "../../protocol/reports/diagnosis-types.js";
import type { MemberActivity } from "../../protocol/reports/rebalance-history-types.js";
import { commandOn } from "../common/suggested-commands.js";
import { isAssumed } from "../groups/lag.js";
import { durationText } from "../../platform/format/durations.js";
import { someNames } from "../../platform/format/lists.js";
import { memberName } from "../../client/admin/groups.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { heartbeatText, isSilent, REVIVE_MEMBER } from "./diagnose-rebalances.js";
import { type GroupFacts, GRACE_PERIOD_MS, type Reading } from "./diagnosis-input-types.js";
import { ago, pastEvent, rateText, records, remedy, someLines, sumOf } from "./finding-helpers.js";

/** A member that needs longer than this to consume its lag is behind, regardless of the records' age. */
const BACKLOG_MS = 60_000;
/**
 * The commit interval assumed while a member's own is unknown. Kafka Streams commits every 30 s, and Connect every 60
 * s.
 */
const RARE_COMMITS_MS = 70_000;
/** A member can stay in its group while these requests fail. */
const CONSUMER_APIS: ReadonlySet<string> = new Set([
  "Fetch",
  "ListOffsets",
  "OffsetFetch",
  "OffsetCommit",
  "OffsetForLeaderEpoch",
]);

/** The lag, excluding a trailing transaction marker, which some clients never commit past. */
export const lagOf = ({ lag, mayHaveMarkers }: Reading): number => (lag === 1 && mayHaveMarkers ? 0 : (lag ?? 0));

export const totalLag = (readings: readonly Reading[]): number => sumOf(readings, lagOf);

/**
 * Counts records that consumers may have skipped by starting at the latest offset. They do not make a member count as
 * behind, because an idle partition may never get a commit.
 */
export const maybeSkippedIn = (readings: readonly Reading[]): number =>
  sumOf(readings, (one) => Math.min(one.maybeSkipped, lagOf(one)));

/** Counts the unconsumed records that are readable and older than `GRACE_PERIOD_MS`. */
export function overdueOf(reading: Reading): number {
  const { offsets, committed, recentFrom, maybeSkipped } = reading;
  if (offsets === null) return 0;
  const position = committed ?? offsets.start + maybeSkipped;
  const readableEnd = position <= offsets.stable ? offsets.stable : offsets.end;
  const overdue = Math.min(recentFrom ?? readableEnd, readableEnd) - Math.max(position, offsets.start);
  return Math.max(0, Math.min(lagOf(reading), overdue));
}

const arrivalsOf = ({ arriving }: Reading): number => arriving;

export function lagLines(readings: readonly Reading[]): readonly string[] {
  const lagging = readings.filter((one) => lagOf(one) > 0).sort((a, b) => lagOf(b) - lagOf(a));
  return someLines(
    lagging.map(
      (one) =>
        `${partitionKey(one)}: lag ${thousands(lagOf(one))}, ${one.committed === null ? "no committed offset" : `at offset ${thousands(one.committed)}`}`,
    ),
  );
}

/** A member with its assigned partitions. Rates are in records per second. */
interface Load {
  readonly name: string;
  readonly activity: MemberActivity | null;
  readonly readings: readonly Reading[];
  readonly lag: number;
  readonly arriving: number;
  readonly consuming: number | null;
  /** The time since the member's committed offsets last advanced. */
  readonly idleMs: number;
  /** The member's latest disconnection for using an unsupported API version. */
  readonly rejection: ClusterEvent | undefined;
  readonly state: "keeps-up" | "rejected" | "silent" | "uncommitted" | "stuck" | "behind";
}

function loadOf(
  readings: readonly Reading[],
  activity: MemberActivity | null,
  { history, cluster: { nowMs, events } }: GroupFacts,
): Load {
  const owner = readings[0]?.owner;
  const [lag, overdue] = [totalLag(readings), sumOf(readings, overdueOf)];
  const consuming = activity?.recordsPerSecond ?? null;
  const intervalMs = activity?.commitIntervalMs ?? 0;
  // The member may have received its partitions only in the last rebalance.
  const sinceMs = Math.max(
    activity?.lastProgressMs ?? 0,
    activity?.sinceMs ?? nowMs,
    history?.rebalances[0]?.startedMs ?? 0,
  );
  const isIdle = nowMs - sinceMs > Math.max(GRACE_PERIOD_MS, 2 * intervalMs);
  const commitsWithoutAdvancing = (activity?.lastCommitMs ?? 0) > sinceMs;
  const mayCommitRarely = intervalMs === 0 && !commitsWithoutAdvancing && nowMs - sinceMs < RARE_COMMITS_MS;
  const betweenCommits = intervalMs > GRACE_PERIOD_MS / 2 ? (1.5 * (consuming ?? 0) * intervalMs) / 1_000 : 0;
  const isBehind =
    overdue > betweenCommits ||
    (consuming !== null && (lag - maybeSkippedIn(readings) - betweenCommits) * 1_000 > consuming * BACKLOG_MS);
  const isUnread = ({ committed, offsets }: Reading) =>
    committed === null && offsets !== null && offsets.stable > offsets.start;
  const hasOffsets = readings.some(({ committed }) => committed !== null);
  const rejection = events.findLast(
    (one) =>
      one.kind === "unsupported-version" &&
      CONSUMER_APIS.has(one.api) &&
      one.atMs >= sinceMs &&
      `${owner?.name} `.startsWith(`${memberName(one)} `), // the name may end with a part of the member id
  );
  const state = (): Load["state"] => {
    if (activity !== null && isSilent(activity, nowMs)) return "silent";
    // If the member makes progress, the rejected client is a different client with the same name.
    if (rejection !== undefined && lag > 0 && (isIdle || activity?.lastProgressMs === null)) return "rejected";
    if (isIdle && hasOffsets && overdue > 0 && !mayCommitRarely) return "stuck";
    if (isIdle && activity?.lastCommitMs === null && readings.some(isUnread)) return "uncommitted";
    return isBehind ? "behind" : "keeps-up";
  };
  const idleMs = nowMs - (activity?.lastProgressMs ?? activity?.sinceMs ?? nowMs);
  return {
    name: owner?.name ?? "",
    activity,
    readings,
    lag,
    arriving: sumOf(readings, arrivalsOf),
    consuming,
    idleMs,
    rejection,
    state: state(),
  };
}

export function diagnoseMembers(facts: GroupFacts, readings: readonly Reading[]): readonly (Finding | null)[] {
  const activities = new Map(facts.history?.members.map((one) => [one.memberId, one]));
  const owned = groupBy(
    readings.filter(({ owner }) => owner !== null),
    ({ owner }) => owner?.id ?? "",
  );
  const loads = [...owned]
    .map(([id, some]) => loadOf(some, activities.get(id) ?? null, facts))
    .sort((a, b) => b.lag - a.lag);
  const inState = (wanted: Load["state"]) => loads.filter(({ state }) => state === wanted);
  return [
    rejected(facts, inState("rejected")),
    silent(facts, inState("silent")),
    stuck(facts, inState("stuck")),
    behind(facts, inState("behind"), inState("keeps-up")),
    uncommitted(facts, inState("uncommitted")),
  ];
}

const namesOf = (loads: readonly Load[]): string =>
  someNames(
    loads.map(({ name }) => name),
    2,
  );
const lagsBy = ({ group, readings }: GroupFacts): string =>
  `${group} lags by ${readings.some(isAssumed) ? "up to " : ""}${records(totalLag(readings))}`;

function memberLine({ name, activity, readings, lag, consuming, state }: Load, nowMs: number): string {
  const holds = `${name} has ${someNames(readings.map(partitionKey), 3)}: lag ${thousands(lag)}`;
  if (activity === null) return holds;
  const commit = activity.lastCommitMs === null ? "no commit yet" : `last commit ${ago(activity.lastCommitMs, nowMs)}`;
  const rate = consuming === null || state === "stuck" || state === "silent" ? [] : [rateText(consuming)];
  return [holds, ...rate, commit, heartbeatText(activity, nowMs)].join(", ");
}

function finding(
  { cluster }: GroupFacts,
  cause: Cause,
  loads: readonly Load[],
  {
    summary,
    brief,
    more = [],
    remedies,
  }: Pick<Finding, "summary" | "brief" | "remedies"> & { readonly more?: readonly string[] },
): Finding {
  const evidence = [...someLines(loads.map((one) => memberLine(one, cluster.nowMs))), ...more];
  return { cause, severity: "warning", summary, brief, evidence, remedies };
}

function rejected(facts: GroupFacts, loads: readonly Load[]): Finding | null {
  const rejection = loads[0]?.rejection;
  if (rejection === undefined) return null;
  const found = finding(facts, "unsupported-version", loads, {
    summary: `${lagsBy(facts)}, because brokers disconnect ${namesOf(loads)} for using an unsupported API version`,
    brief: `${namesOf(loads)}: unsupported API version`,
    more: [pastEvent(rejection, facts.cluster.nowMs)],
    remedies: [
      remedy(
        "upgrade the client, or set the Kafka version in its configuration to 2.1 or later (kafka_version in Telegraf, Config.Version in Sarama)",
      ),
    ],
  });
  return { ...found, severity: "error" };
}

function silent(facts: GroupFacts, loads: readonly Load[]): Finding | null {
  const activity = loads[0]?.activity;
  if (activity == null) return null;
  const silentMs = facts.cluster.nowMs - (activity.lastHeartbeatMs ?? activity.sinceMs);
  return finding(facts, "silent-member", loads, {
    summary: `${facts.group} has partitions that are not being consumed, because ${namesOf(loads)} sent no heartbeat for ${durationText(silentMs)}`,
    brief: `${namesOf(loads)}: no heartbeat`,
    more: [`the session of ${loads[0]?.name} expires in ${durationText(activity.removedInMs ?? 0)}`],
    remedies: [REVIVE_MEMBER],
  });
}

function stuck(facts: GroupFacts, loads: readonly Load[]): Finding | null {
  const [worst] = loads;
  const at = worst?.readings.toSorted((a, b) => overdueOf(b) - overdueOf(a))[0];
  if (worst === undefined || at === undefined) return null;
  const offset = Math.max(at.committed ?? 0, at.offsets?.start ?? 0);
  const isNew = worst.activity?.commitIntervalMs === null;
  return finding(facts, "stuck-member", loads, {
    summary: `${lagsBy(facts)}, because ${namesOf(loads)} ${loads.length === 1 ? "has" : "have"} committed no progress for ${durationText(worst.idleMs)}`,
    brief: `${namesOf(loads)}: no progress for ${durationText(worst.idleMs)}`,
    more: isNew ? ["the member's usual commit interval is not known yet"] : [],
    remedies: [
      remedy(
        "check the consumer's log: it may be blocked, paused, processing a large batch, or failing repeatedly on one record. To print the first uncommitted record",
        commandOn("consume", at.topic, `--partition ${at.partition} --from ${offset} --max 1`),
      ),
    ],
  });
}

function uncommitted(facts: GroupFacts, loads: readonly Load[]): Finding | null {
  if (loads.length === 0) return null;
  return finding(facts, "no-commits", loads, {
    summary: `${lagsBy(facts)}, and ${namesOf(loads)} committed nothing in ${durationText(loads[0]?.idleMs ?? 0)}`,
    brief: "nothing committed",
    remedies: [
      remedy(
        "check the consumer's log: it may have started at the latest offset, store its offsets elsewhere, or be stuck on its first records",
      ),
    ],
  });
}

function behind(facts: GroupFacts, loads: readonly Load[], others: readonly Load[]): Finding | null {
  if (loads.length === 0) return null;
  const measured = loads.filter(({ consuming }) => consuming !== null);
  if (measured.length === 0)
    return finding(facts, "lagging", loads, {
      summary: `${lagsBy(facts)}, and ${namesOf(loads.slice(0, 1))} is furthest behind; its consumption rate is unknown`,
      brief: `${namesOf(loads.slice(0, 1))} lags most`,
      more: [arrivalsText(loads)],
      remedies: [
        remedy(
          facts.history === null
            ? "compare the group's offsets over time"
            : "run this command again after two commits, or compare the group's offsets over time",
          commandOn("groups describe", facts.group),
        ),
      ],
    });
  return slowMembers(facts, measured, others) ?? outpaced(facts, measured, others);
}

const consumed = (loads: readonly Load[]): number => sumOf(loads, ({ consuming }) => consuming ?? 0);
const arrived = (loads: readonly Load[]): number => sumOf(loads, ({ arriving }) => arriving);

const arrivalsText = (loads: readonly Load[]): string =>
  `the lagging partitions recently received ${rateText(arrived(loads))}`;

/** Reports members that are behind and consume significantly more slowly than the fastest member. */
function slowMembers(facts: GroupFacts, loads: readonly Load[], others: readonly Load[]): Finding | null {
  const [best] = [...loads, ...others].sort((a, b) => (b.consuming ?? 0) - (a.consuming ?? 0));
  const share = best?.state === "behind" ? 0.5 : 0.8; // a caught-up member's rate understates its capacity
  const slow = loads.filter(({ consuming }) => (consuming ?? 0) < (best?.consuming ?? 0) * share);
  if (best === undefined || slow.length === 0) return null;
  const is = slow.length === 1 ? "is" : "are";
  return finding(facts, "slow-member", [...slow, best], {
    summary: `${lagsBy(facts)}, because ${namesOf(slow)} ${is} slow: ${rateText(slow[0]?.consuming ?? 0)}, while ${best.name} reads ${rateText(best.consuming ?? 0)}`,
    brief: `${namesOf(slow)} ${is} slow`,
    remedies: [
      remedy(
        "check the slow consumer's machine, its log, and the services that it calls for each record. If you stop it, the other members take over its partitions",
      ),
    ],
  });
}

function outpaced(facts: GroupFacts, loads: readonly Load[], others: readonly Load[]): Finding {
  const losing = loads.filter(({ arriving, consuming }) => arriving >= (consuming ?? 0));
  if (losing.length === 0) {
    const leftMs = Math.max(...loads.map((one) => (one.lag * 1_000) / ((one.consuming ?? 0) - one.arriving)));
    const who =
      others.length === 0 ? "and is" : `and only ${namesOf(loads)} ${loads.length === 1 ? "is" : "are"} still`;
    return finding(facts, "catching-up", [...loads, ...others], {
      summary: `${lagsBy(facts)}, ${who} catching up: about ${durationText(leftMs)} remaining at ${rateText(consumed(loads))}`,
      brief: `catching up, ${durationText(leftMs)} remaining`,
      more: [arrivalsText(loads)],
      remedies: leftMs > BACKLOG_MS ? [moreReaders(facts)] : [],
    });
  }
  const rates = `${rateText(arrived(losing))} are produced, and ${rateText(consumed(losing))} are consumed`;
  const [hottest] = losing.flatMap(({ readings }) => readings).sort((a, b) => arrivalsOf(b) - arrivalsOf(a));
  const isHot =
    hottest !== undefined &&
    others.length > 0 &&
    arrivalsOf(hottest) > Math.max(2 * consumed(others), 0.8 * arrived(losing));
  if (isHot)
    return finding(facts, "hot-partition", losing, {
      summary: `${lagsBy(facts)}, because ${partitionKey(hottest)} gets most of the records: ${rates}`,
      brief: `${partitionKey(hottest)} gets most records`,
      more: [arrivalsText(losing), `${counted(others.length, "other member")} without significant lag`],
      remedies: [
        remedy(
          "distribute the record keys more evenly: adding consumers does not help, because each partition is read by one consumer",
        ),
      ],
    });
  return finding(facts, "producers-faster", losing, {
    summary: `${lagsBy(facts)}, because producers are faster than ${losing.length === 1 ? namesOf(losing) : `${losing.length} of its members`}: ${rates}`,
    brief: "producers are faster",
    more: [arrivalsText(losing)],
    remedies: [moreReaders(facts)],
  });
}

function moreReaders({ membership, readings }: GroupFacts): Remedy {
  const members = membership?.members.length ?? 0;
  const [[topic, partitions] = ["", []]] = [...groupBy(readings, (one) => one.topic)].sort(
    ([, a], [, b]) => totalLag(b) - totalLag(a),
  );
  if (members < partitions.length)
    return remedy(
      `start more consumers: the group has ${members}, and ${topic} has enough partitions for ${partitions.length}`,
    );
  return remedy(
    "make the consumers faster, or add partitions and then consumers. Adding partitions cannot be undone, changes the mapping of keys to partitions, and breaks Kafka Streams state",
    commandOn("topics alter", topic, `--partitions ${2 * partitions.length}`),
  );
}
