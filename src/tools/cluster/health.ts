/** Why partitions are not healthy, and what clients notice of it. */
import { counted } from "../../platform/base/counted.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/table.js";
import { named } from "../../platform/format/lists.js";
import type { PartitionHealth } from "../../protocol/reports/topics.js";
import { type Adviser, commandOn } from "../common/advice.js";
import type { ReplicaTrouble } from "./disk-status.js";
import type { Placement } from "./layout.js";
import { blockerText, type Stall } from "./replication.js";

export interface UnhealthyPartition {
  readonly topic: string;
  readonly partition: number;
  readonly leader: number;
  readonly isr: readonly number[];
  readonly replicas: readonly number[];
  readonly reason: string;
}

/** Parts of a reason that clients notice. */
const NO_LEADER = "no leader";
const NOT_ANSWERING = "not answering";
const SILENT_LEADER = `leader is ${NOT_ANSWERING}`;
const BELOW_MIN_ISR = "too few in-sync replicas for acks=all";
/** Only the controller removes a lost broker from an ISR, and acks=all waits for the whole ISR. */
const STUCK_ISR = "acks=all waits until the quorum has a leader";
/** Such a replica stays in the ISR where too few others have room, and its leader refuses producers. */
export const NO_ROOM = "no room on a replica in sync";
const STALLED = "stalled: writes wait for";
const DAMAGED = "damaged records";
const ONLY_COPY = "no other replica is in sync";
/** Reasons that last only for a moment after a start. */
const PASSING = /^(no leader: not elected yet|brokers? [\d, ]+ (is|are) catching up)$/;

/** @param from the first offset with a corrupt record on the leader */
export function damageReason(from: number, { isrNodes }: Pick<Placement, "isrNodes">): string {
  const copies = isrNodes.length > 1 ? "they are being fetched from another replica" : ONLY_COPY;
  return `${DAMAGED} from offset ${from} on: ${copies}`;
}

export const stallReason = (stall: Stall): string => `${STALLED} ${blockerText(stall)}`;

export const isPassing = (reason: string): boolean => PASSING.test(reason);

/** What a partition's health depends on besides its metadata. */
interface BrokerStates {
  /** By the metadata, which learns late that a broker has died, and without a quorum never. */
  readonly alive: ReadonlySet<number>;
  /** Brokers among them that do not answer. */
  readonly silent?: ReadonlySet<number>;
  /** Brokers that may come back; left out: all. */
  readonly registered?: ReadonlySet<number>;
  /** False: no leader can be elected, and no broker removed from an ISR. */
  readonly hasQuorum?: boolean;
  /** Of this partition's replica on that broker. */
  readonly troubleOn?: (broker: number) => ReplicaTrouble | null;
  /** Whether that broker's catch-up with this partition's leader has stopped. */
  readonly lacksProgress?: (broker: number) => boolean;
}

/**
 * Null for a healthy partition.
 * @param minIsr  the topic's min.insync.replicas; 1 where it is not known
 */
export function whyUnhealthy(
  partition: Pick<Placement, "leaderId" | "isrNodes" | "replicaNodes">,
  {
    alive,
    silent = new Set(),
    registered,
    hasQuorum = true,
    troubleOn = () => null,
    lacksProgress = () => false,
  }: BrokerStates,
  minIsr: number,
): string | null {
  const { leaderId, isrNodes, replicaNodes } = partition;
  const failed = replicaNodes.filter((id) => id !== leaderId && troubleOn(id) === "failed-disk");
  const failedDisk = `its disk has failed on ${named("broker", failed)}`;
  if (leaderId < 0) {
    const needed = isrNodes.filter((id) => !alive.has(id) || silent.has(id));
    if (needed.length === 0 && failed.length > 0) return `${NO_LEADER}: ${failedDisk}`;
    return needed.length > 0
      ? `${NO_LEADER}: waiting for broker ${needed.join(" or ")}, which has all acknowledged records`
      : `${NO_LEADER}: not elected yet`;
  }
  const isLeaderSilent = silent.has(leaderId);
  const outside = replicaNodes.filter((id) => !isrNodes.includes(id));
  const lost = isrNodes.filter((id) => id !== leaderId && silent.has(id));
  const isStuck = !hasQuorum && !isLeaderSilent && lost.length > 0;
  if (outside.length === 0 && !isLeaderSilent && !isStuck) return null;
  const state = (ids: readonly number[], what: string) => {
    const sorted = [...ids].sort((a, b) => a - b);
    if (sorted.length === 0) return [];
    return [`${named("broker", sorted)} ${sorted.length === 1 ? "is" : "are"} ${what}`];
  };
  const gone = outside.filter((id) => registered?.has(id) === false);
  const down = outside.filter((id) => !alive.has(id) && !gone.includes(id));
  const late = (trouble: ReplicaTrouble | null) =>
    outside.filter((id) => alive.has(id) && !silent.has(id) && troubleOn(id) === trouble);
  const reasons = [
    ...(isLeaderSilent ? [`${SILENT_LEADER}: broker ${leaderId}`] : []),
    ...state(gone, "unregistered"),
    ...state(down, "down"),
    ...state([...outside.filter((id) => silent.has(id)), ...lost], NOT_ANSWERING),
    ...(failed.length === 0 ? [] : [failedDisk]),
    ...state(late("no-room"), "out of room"),
    ...state(late(null).filter(lacksProgress), "behind and making no progress"),
    ...state(
      late(null).filter((id) => !lacksProgress(id)),
      "catching up",
    ),
    ...(isStuck ? [STUCK_ISR] : []),
  ];
  if (isrNodes.length < Math.min(minIsr, replicaNodes.length)) reasons.push(BELOW_MIN_ISR);
  return reasons.join("; ");
}

const stopsReaders = (reason: string) => reason.startsWith(NO_LEADER) || reason.includes(SILENT_LEADER);
const stopsWriters = (reason: string) =>
  !stopsReaders(reason) && (reason.includes(BELOW_MIN_ISR) || reason.includes(STUCK_ISR));
/** Producers wait until the silent broker is removed from the ISR, unless it is only unreachable from here. */
const mayStopWriters = (reason: string) => reason.includes(NOT_ANSWERING);

export function healthOf(reason: string): Exclude<PartitionHealth, "healthy"> {
  if (stopsReaders(reason)) return "offline";
  return stopsWriters(reason) || [NO_ROOM, DAMAGED, STALLED].some((part) => reason.includes(part))
    ? "impaired"
    : "degraded";
}

/** How many partitions are unhealthy, and what clients notice of it. */
export function clientImpact(reasons: readonly string[], partitions: number): string {
  const alike = [...groupBy(reasons, (reason) => reason)];
  const count = (is: (reason: string) => boolean) =>
    alike.reduce((sum, [reason, { length }]) => sum + (is(reason) ? length : 0), 0);
  const leaderless = count(stopsReaders);
  const refusing = count(stopsWriters);
  const felt = [
    ...(leaderless === 0 ? [] : [`${leaderless} of them cannot be read or written`]),
    ...(refusing === 0 ? [] : [`${refusing} of them cannot be written with acks=all`]),
  ];
  const damaged = count((one) => one.includes(DAMAGED));
  const stalled = count((one) => one.includes(STALLED));
  const lacking = count((one) => ![DAMAGED, NO_ROOM, STALLED].some((part) => one.startsWith(part)));
  const full = count((one) => one.includes(NO_ROOM));
  const able =
    full + stalled > 0 || count(mayStopWriters) > 0
      ? []
      : [damaged > 0 ? "all can be written" : "all can be read and written"];
  const of = `of ${counted(partitions, "partition")}`;
  const lack = `${lacking} ${of} ${lacking === 1 ? "is" : "are"} under-replicated`;
  return [
    ...(stalled === 0 ? [] : [`${stalled} ${of} ${stalled === 1 ? "is" : "are"} stalled: writes are not committed`]),
    ...(damaged === 0 ? [] : [`${damaged} ${of} ${damaged === 1 ? "has" : "have"} records that cannot be read`]),
    ...(full === 0 ? [] : [`${full} ${of} cannot be written until there is room`]),
    ...(lacking === 0 ? [] : [[lack, ...(felt.length > 0 ? felt : able)].join(", ")]),
  ].join("; ");
}

/** The first partition that waits for one copy, which may never come back. */
export const firstStranded = (unhealthy: readonly UnhealthyPartition[]): UnhealthyPartition | undefined =>
  unhealthy.find(({ reason }) => reason.includes(ONLY_COPY) || (reason.startsWith(NO_LEADER) && !isPassing(reason)));

export function strandedNote({ topic, partition }: UnhealthyPartition, { offer }: Adviser): string {
  const explain = offer(commandOn("explain partition", `${topic}:${partition}`));
  return `${explain} says what to do, and the last resort if its last complete copy is lost for good`;
}

/** Three topics by name are enough for a line. */
const NAMED_TOPICS = 3;

/** One line for each reason, those that stop clients first: a broker that is down is one reason, however many partitions it had. */
export function reasonsTable(unhealthy: readonly UnhealthyPartition[]): string {
  const weight = (reason: string) =>
    stopsReaders(reason) ? 2 : stopsWriters(reason) || reason.includes(NO_ROOM) || reason.includes(STALLED) ? 1 : 0;
  const reasons = [...groupBy(unhealthy, ({ reason }) => reason)];
  reasons.sort(([a, ones], [b, others]) => weight(b) - weight(a) || others.length - ones.length);
  const rows = reasons.map(([reason, ones]) => {
    const topics = [...new Set(ones.map(({ topic }) => topic))];
    const more = topics.length > NAMED_TOPICS ? [`${topics.length - NAMED_TOPICS} more`] : [];
    return [ones.length, reason, [...topics.slice(0, NAMED_TOPICS), ...more].join(", ")];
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
