/** Determines why partitions are unhealthy, and the impact on clients. */
import type { ElectionWait } from "../../platform/base/election-wait.js";
import { counted, thousands } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { named } from "../../platform/format/lists.js";
import type { Reason, ReasonCode } from "../../protocol/reports/cluster-overview-types.js";
import type { PartitionHealth } from "../../protocol/reports/topic-view-types.js";
import type { Election } from "../../client/admin/elections.js";
import { type Adviser, commandOn } from "../common/suggested-commands.js";
import type { ReplicaTrouble } from "./disk-status.js";
import { comparisonText, isComparing, reportsText, unregisteredText } from "./election-wait-text.js";
import type { Placement } from "./partition-layout.js";
import { blockerText, type Stall } from "./replication-status.js";

export interface UnhealthyPartition extends Reason {
  readonly topic: string;
  readonly partition: number;
  readonly leader: number;
  readonly isr: readonly number[];
  readonly replicas: readonly number[];
  /** The controller's reason for a partition without a leader, if it gave one. */
  readonly election?: ElectionWait;
}

const clause = (code: ReasonCode, reason: string): Reason => ({ reason, codes: [code] });
const hasCode = ({ codes }: Reason, ...wanted: readonly ReasonCode[]) => codes.some((code) => wanted.includes(code));

export const joinReasons = (reasons: readonly Reason[]): Reason => ({
  reason: reasons.map(({ reason }) => reason).join("; "),
  codes: reasons.flatMap(({ codes }) => codes),
});

const BELOW_MIN_ISR = clause("below-min-isr", "too few in-sync replicas for acks=all");
/** Only the controller removes a lost broker from an ISR, and acks=all waits for the whole ISR. */
const STUCK_ISR = clause("isr-stuck", "acks=all waits until the quorum has a leader");
/** A replica on a full disk stays in the ISR if too few others have disk space. Its leader then rejects writes. */
export const ISR_DISK_FULL = clause("isr-disk-full", "an in-sync replica is out of disk space");
const CORRUPT: readonly ReasonCode[] = ["corrupt", "corrupt-only-copy"];

/** @param from the first offset with a corrupt record on the leader */
export function corruptionReason(from: number, { isrNodes }: Pick<Placement, "isrNodes">): Reason {
  const records = `corrupt records starting at offset ${from}`;
  return isrNodes.length > 1
    ? clause(
        "corrupt",
        `${records}: they are repaired if another replica has an intact copy, and must otherwise be given up`,
      )
    : clause("corrupt-only-copy", `${records}: no other replica is in sync`);
}

/** @param brokers those whose replica is corrupt, other than the leader */
export const corruptFollowersReason = (brokers: readonly number[]): Reason =>
  clause(
    "replica-corrupt",
    `corrupt records on ${named(
      "broker",
      brokers.toSorted((a, b) => a - b),
    )} await repair`,
  );

/** @param holders those that may have the producer state that the leader lacks */
export function producerStateReason(holders: readonly (number | "bucket")[]): Reason {
  const names = holders.map((one) => (one === "bucket" ? "the bucket" : `broker ${one}`));
  return clause("producer-state-incomplete", `producer state is incomplete: waiting for ${names.join(" or ")}`);
}

export const stallReason = (stall: Stall): Reason =>
  clause("stalled", `stalled: writes wait for ${blockerText(stall)}`);

/** Whether the reason is expected to clear shortly after a broker starts. */
export const isPassing = ({ codes }: Reason): boolean =>
  codes.every((code) => code === "election-pending" || code === "replica-catching-up");

/** The broker state that affects a partition's health, in addition to the partition's metadata. */
interface BrokerStates {
  /**
   * The live brokers according to the metadata, which reflects a failure only after a delay, and never without a
   * quorum.
   */
  readonly alive: ReadonlySet<number>;
  /** The brokers in `alive` that do not respond. */
  readonly silent?: ReadonlySet<number>;
  /** The registered brokers, which may rejoin. If omitted, all brokers count as registered. */
  readonly registered?: ReadonlySet<number>;
  /** False: no leader can be elected, and no broker removed from an ISR. */
  readonly hasQuorum?: boolean;
  /** Returns the disk problem of this partition's replica on a broker. */
  readonly troubleOn?: (broker: number) => ReplicaTrouble | null;
  /** Whether that broker's catch-up with this partition's leader has stopped. */
  readonly lacksProgress?: (broker: number) => boolean;
  /** Brokers that have a slow disk. */
  readonly slowDisks?: readonly number[];
}

type Examined = Pick<Placement, "leaderId" | "isrNodes" | "replicaNodes" | "offline"> & {
  readonly election?: Election | undefined;
};

const failedDiskText = (ids: readonly number[]) => `its disk has failed on ${named("broker", ids)}`;

/** Without the controller's reason, describes only what the metadata shows. */
function whyLeaderless(partition: Examined, { alive, silent, registered, troubleOn }: BrokerStates): Reason {
  const { election, isrNodes, replicaNodes } = partition;
  const { wait = null, eligible = isrNodes, offline = partition.offline ?? [] } = election ?? {};
  const because = (text: string, code: ReasonCode = "no-leader") => clause(code, `no leader: ${text}`);
  const isRunning = (id: number) => alive.has(id) && silent?.has(id) !== true;
  const isWithoutLog = (id: number) => isRunning(id) && offline.includes(id);
  const isGone = (id: number) => registered?.has(id) === false;
  if (isComparing(wait)) return because(comparisonText(wait, wait.awaited.filter(isWithoutLog)), "comparing-logs");
  const pending = (detail = "") => because(`not elected yet${detail}`, "election-pending");
  if (wait?.why === "reports") return pending(wait.awaited.length === 0 ? "" : `, ${reportsText(wait.awaited)}`);
  const down =
    wait?.awaited.filter((id) => !isWithoutLog(id)) ?? eligible.filter((id) => !isRunning(id) && !isGone(id));
  if (wait?.why !== "lost" && down.length > 0)
    return because(`waiting for broker ${down.join(" or ")}, which has all acknowledged records`);
  const failed = (wait?.awaited ?? replicaNodes).filter((id) => troubleOn?.(id) === "failed-disk");
  if (failed.length > 0) return because(failedDiskText(failed));
  const missing = wait?.awaited.filter((id) => !isGone(id)) ?? replicaNodes.filter(isWithoutLog);
  if (missing.length > 0) return because(`its log is missing on ${named("broker", missing)}`);
  const gone = (wait?.awaited ?? eligible).filter(isGone);
  if (gone.length > 0) return because(unregisteredText(gone));
  const isStranded = wait !== null || (election?.eligible.length === 0 && !replicaNodes.every(isRunning));
  return isStranded ? because("no replica is known to have all acknowledged records") : pending();
}

/**
 * Returns null for a healthy partition.
 * @param minIsr the topic's min.insync.replicas, or 1 if unknown
 */
export function whyUnhealthy(partition: Examined, states: BrokerStates, minIsr: number): Reason | null {
  const { leaderId, isrNodes, replicaNodes } = partition;
  if (leaderId < 0) return whyLeaderless(partition, states);
  const { alive, silent = new Set(), registered, hasQuorum = true } = states;
  const { troubleOn = () => null, lacksProgress = () => false, slowDisks = [] } = states;
  const failed = replicaNodes.filter((id) => id !== leaderId && troubleOn(id) === "failed-disk");
  const isLeaderSilent = silent.has(leaderId);
  const outside = replicaNodes.filter((id) => !isrNodes.includes(id));
  const lost = isrNodes.filter((id) => id !== leaderId && silent.has(id));
  const isStuck = !hasQuorum && !isLeaderSilent && lost.length > 0;
  if (outside.length === 0 && !isLeaderSilent && !isStuck) return null;
  const state = (ids: readonly number[], code: ReasonCode, what: string) => {
    const sorted = [...ids].sort((a, b) => a - b);
    if (sorted.length === 0) return [];
    return [clause(code, `${named("broker", sorted)} ${sorted.length === 1 ? "is" : "are"} ${what}`)];
  };
  const gone = outside.filter((id) => registered?.has(id) === false);
  const down = outside.filter((id) => !alive.has(id) && !gone.includes(id));
  const late = (trouble: ReplicaTrouble | null) =>
    outside.filter((id) => alive.has(id) && !silent.has(id) && troubleOn(id) === trouble);
  const copying = late(null).filter((id) => !lacksProgress(id));
  const slow = copying.filter((id) => slowDisks.includes(id));
  const reasons = [
    ...(isLeaderSilent ? [clause("leader-unresponsive", `leader is not answering: broker ${leaderId}`)] : []),
    ...state(gone, "replica-unregistered", "unregistered"),
    ...state(down, "replica-down", "down"),
    ...state([...outside.filter((id) => silent.has(id)), ...lost], "replica-unresponsive", "not answering"),
    ...(failed.length === 0 ? [] : [clause("replica-disk-failed", failedDiskText(failed))]),
    ...state(late("no-room"), "replica-disk-full", "out of disk space"),
    ...state(late(null).filter(lacksProgress), "replica-no-progress", "behind and making no progress"),
    ...state(slow, "replica-disk-slow", "outside the ISR with a slow disk"),
    ...state(
      copying.filter((id) => !slow.includes(id)),
      "replica-catching-up",
      "catching up",
    ),
    ...(isStuck ? [STUCK_ISR] : []),
  ];
  if (isrNodes.length < Math.min(minIsr, replicaNodes.length)) reasons.push(BELOW_MIN_ISR);
  return joinReasons(reasons);
}

const stopsReaders = (reason: Reason) =>
  hasCode(reason, "no-leader", "election-pending", "comparing-logs", "leader-unresponsive");
const stopsWriters = (reason: Reason) => !stopsReaders(reason) && hasCode(reason, "below-min-isr", "isr-stuck");
/** Producers wait until the unresponsive broker leaves the ISR, unless it is unreachable only from this client. */
const mayStopWriters = (reason: Reason) => hasCode(reason, "replica-unresponsive");
/** Problems that a partition can have even if all its replicas are in sync. */
const IMPAIRMENTS: readonly ReasonCode[] = [...CORRUPT, "producer-state-incomplete", "isr-disk-full", "stalled"];

export function healthOf(reason: Reason): Exclude<PartitionHealth, "healthy"> {
  if (stopsReaders(reason)) return "offline";
  return stopsWriters(reason) || hasCode(reason, ...IMPAIRMENTS) ? "impaired" : "degraded";
}

/** Groups partitions that have the same reason. */
export function byReason<T extends Reason>(partitions: readonly T[]): (Reason & { readonly members: readonly T[] })[] {
  const groups = groupBy(partitions, ({ reason }) => reason);
  return [...groups].map(([reason, members]) => ({ reason, codes: members[0]?.codes ?? [], members }));
}

/** Summarizes the number of unhealthy partitions and the impact on clients. */
export function clientImpact(reasons: readonly Reason[], partitions: number): string {
  const groups = byReason(reasons);
  const count = (is: (reason: Reason) => boolean) =>
    groups.reduce((sum, group) => sum + (is(group) ? group.members.length : 0), 0);
  const offline = count(stopsReaders);
  const rejecting = count(stopsWriters);
  const felt = rejecting === 0 ? [] : [`${thousands(rejecting)} of them cannot be written with acks=all`];
  const corrupt = count((one) => hasCode(one, ...CORRUPT));
  const stalled = count((one) => hasCode(one, "stalled"));
  // As in Kafka's UnderReplicatedPartitions metric, only a partition with a leader counts as under-replicated.
  const lacking = count(
    (one) => !stopsReaders(one) && ![...IMPAIRMENTS, "replica-corrupt"].some((code) => code === one.codes[0]),
  );
  const unrepaired = count((one) => hasCode(one, "replica-corrupt"));
  const full = count((one) => hasCode(one, "isr-disk-full"));
  const incomplete = count((one) => hasCode(one, "producer-state-incomplete"));
  const able =
    offline + full + stalled + incomplete > 0 || count(mayStopWriters) > 0
      ? []
      : [corrupt > 0 ? "all can be written" : "all can be read and written"];
  const of = `of ${counted(partitions, "partition")}`;
  const lack = `${thousands(lacking)} ${of} ${lacking === 1 ? "is" : "are"} under-replicated`;
  return [
    ...(offline === 0
      ? []
      : [`${thousands(offline)} ${of} ${offline === 1 ? "is" : "are"} offline and cannot be read or written`]),
    ...(stalled === 0
      ? []
      : [`${thousands(stalled)} ${of} ${stalled === 1 ? "is" : "are"} stalled: writes are not committed`]),
    ...(corrupt === 0
      ? []
      : [`${thousands(corrupt)} ${of} ${corrupt === 1 ? "has" : "have"} records that cannot be read`]),
    ...(incomplete === 0
      ? []
      : [`${thousands(incomplete)} ${of} cannot serve idempotent producers or read_committed consumers`]),
    ...(unrepaired === 0
      ? []
      : [`${thousands(unrepaired)} ${of} ${unrepaired === 1 ? "has" : "have"} a corrupt replica`]),
    ...(full === 0 ? [] : [`${thousands(full)} ${of} cannot be written until disk space is freed`]),
    ...(lacking === 0 ? [] : [[lack, ...(felt.length > 0 ? felt : able)].join(", ")]),
  ].join("; ");
}

/** Returns the first partition whose recovery depends on a single replica, which may be permanently lost. */
export const firstStranded = (unhealthy: readonly UnhealthyPartition[]): UnhealthyPartition | undefined =>
  unhealthy.find(
    (one) => hasCode(one, "corrupt-only-copy", "no-leader") || (hasCode(one, "election-pending") && !isPassing(one)),
  );

export function strandedNote({ topic, partition }: UnhealthyPartition, { offer }: Adviser): string {
  const explain = offer(commandOn("explain partition", `${topic}:${partition}`));
  return `${explain} shows how to recover the partition, including the last resort if its last complete replica is permanently lost`;
}

export function comparisonNotes(unhealthy: readonly UnhealthyPartition[], { offer }: Adviser): readonly string[] {
  const first = unhealthy.find((one) => hasCode(one, "comparing-logs"));
  if (first === undefined) return [];
  const explain = offer(commandOn("explain partition", `${first.topic}:${first.partition}`));
  return [
    `a replica may lack records after a crash or corruption, so its election waits until the brokers that it names are back; ${explain} shows how to end the wait if one is permanently lost`,
  ];
}

export function producerStateNotes(unhealthy: readonly UnhealthyPartition[], { offer }: Adviser): readonly string[] {
  if (!unhealthy.some((one) => hasCode(one, "producer-state-incomplete"))) return [];
  return [
    `a leader has lost the producer state of deleted records, so restore the broker, disk or bucket that it waits for; if a broker is permanently lost, ${offer("kontiki brokers unregister ID")} ends the wait, but a retry may then be stored twice`,
  ];
}

/** The maximum number of topic names per table row. */
const NAMED_TOPICS = 3;

/**
 * Formats one row per reason, starting with reasons that block clients. A broker that is down is one reason, regardless
 * of how many partitions it hosts.
 */
export function reasonsTable(unhealthy: readonly UnhealthyPartition[]): string {
  const weight = (reason: Reason) =>
    stopsReaders(reason) ? 2 : stopsWriters(reason) || hasCode(reason, "isr-disk-full", "stalled") ? 1 : 0;
  const reasons = byReason(unhealthy).sort((a, b) => weight(b) - weight(a) || b.members.length - a.members.length);
  const rows = reasons.map(({ reason, members }) => {
    const topics = [...new Set(members.map(({ topic }) => topic))];
    const more = topics.length > NAMED_TOPICS ? [`${topics.length - NAMED_TOPICS} more`] : [];
    return [members.length, reason, [...topics.slice(0, NAMED_TOPICS), ...more].join(", ")];
  });
  return table(["PARTITIONS", "REASON", "TOPICS"], rows);
}

export function partitionsTable(unhealthy: readonly UnhealthyPartition[]): string {
  const rows = unhealthy.map((one) => [
    one.topic,
    one.partition,
    one.leader < 0 ? "none" : String(one.leader),
    one.isr.join(","),
    one.replicas.join(","),
    one.reason,
  ]);
  return table(["TOPIC", "PARTITION", "LEADER", "ISR", "REPLICAS", "REASON"], rows);
}
