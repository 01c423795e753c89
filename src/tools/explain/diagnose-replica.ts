/**
 * Diagnoses one replica of a partition, and its broker. A cause is reported only if two sources agree or the broker
 * itself reports it.
 */
import type { ClusterEvent, NodeEvent, PartitionEvent } from "../../platform/base/cluster-event-types.js";
import { durationText } from "../../platform/format/durations.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { Cause, Remedy } from "../../protocol/reports/diagnosis-types.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { hasHungDisk } from "../cluster/broker-reported-problems.js";
import { diskAdvice, diskProblems } from "../cluster/disk-status.js";
import { unregisteredText } from "../cluster/election-wait-text.js";
import { catchUpOf, catchUpText, noProgressAdvice } from "../cluster/replication-status.js";
import { adviserFor } from "../common/suggested-commands.js";
import type { BrokerFacts, ClusterFacts, PartitionFacts } from "./diagnosis-input-types.js";
import { pastEvent, remedy } from "./finding-helpers.js";

/** How long a disk counts as slow after a slow fsync. */
const SLOW_DISK_MS = 30_000;
const SILENT_DISK_MS = 1_000;

export interface Trouble {
  readonly cause: Cause;
  /** A clause that can follow "because", such as "broker 2 is frozen". */
  readonly clause: string;
  readonly evidence: readonly string[];
  readonly remedies: readonly Remedy[];
}

export function concerns(event: ClusterEvent, { topic, partition }: TopicPartition): event is PartitionEvent {
  const isMeant = (one: PartitionEvent["topics"][number]) =>
    one.topic === topic && (one.partitions.length === 0 || one.partitions.includes(partition));
  return "topics" in event && event.topics.some(isMeant);
}

/** Whether the controller says that this replica had all records, but can no longer supply them. */
const isLost = ({ election }: PartitionFacts, id: number): boolean =>
  election?.wait?.why === "lost" && election.wait.awaited.includes(id);

/** Returns null for an in-sync replica on a healthy broker. */
export function replicaTrouble(cluster: ClusterFacts, partition: PartitionFacts, id: number): Trouble | null {
  const broker = cluster.brokers.get(id);
  if (broker === undefined)
    return {
      cause: "broker-down",
      clause: isLost(partition, id) ? unregisteredText([id]) : `broker ${id} is down`,
      evidence: [`the cluster does not list broker ${id}`],
      remedies: [startAgain(cluster, id)],
    };
  const own = cluster.events.filter((one): one is NodeEvent => !("topics" in one) && one.node === id);
  const replica = { cluster, partition, broker, own, departure: departureOf(cluster, partition, id, own) };
  if (broker.reach !== "answered") return unresponsive(replica);
  return diskTrouble(replica) ?? apart(replica) ?? missingLog(replica) ?? slowDisk(replica) ?? behind(replica);
}

interface Replica {
  readonly cluster: ClusterFacts;
  readonly partition: PartitionFacts;
  readonly broker: BrokerFacts;
  /** The node events of the replica's broker. */
  readonly own: readonly NodeEvent[];
  /** The events in which the controller took the replica out of service. Empty if it has since rejoined. */
  readonly departure: readonly Departure[];
}

type Departure = Extract<ClusterEvent, { readonly cause: string }>;

/** Falls back to the partition's events for users who are not authorized to see node events. */
function departureOf({ events }: ClusterFacts, partition: PartitionFacts, id: number, own: readonly NodeEvent[]) {
  const back = own.findLastIndex(({ kind }) => kind === "broker-unfenced" || kind === "broker-resumed");
  const out = own.slice(back + 1).filter((one) => one.kind === "broker-fenced" || one.kind === "broker-drained");
  if (own.length > 0 || (partition.leader >= 0 && partition.isr.includes(id))) return out;
  const last = events
    .filter((one) => concerns(one, partition))
    .findLast((one) => ("replica" in one && one.replica === id) || ("previous" in one && one.previous === id));
  const hasLeft = last?.kind === "isr-shrank" || last?.kind === "leader-lost" || last?.kind === "leader-elected";
  return hasLeft ? [last] : [];
}

const FROM_HERE = {
  refused: "refuses connections",
  silent: "accepts connections, but does not respond",
  unreachable: "cannot be reached from here",
} as const;

const BY_PEER = {
  answered: "it responds to the other brokers",
  declined: "it responds to the other brokers",
  refused: "it refuses connections from the other brokers",
  silent: "it does not respond to the other brokers",
  unreachable: "the other brokers cannot reach it",
} as const;

const isHeard = ({ byPeer }: BrokerFacts): boolean | null =>
  byPeer === null ? null : byPeer.reach === "answered" || byPeer.reach === "declined";

const wasFor = ({ departure }: Replica, ...causes: readonly Departure["cause"][]): boolean =>
  departure.some(({ cause }) => causes.includes(cause));

function seenByOthers({ broker, departure, cluster }: Replica): readonly string[] {
  return [
    ...(broker.byPeer === null ? [] : [BY_PEER[broker.byPeer.reach]]),
    ...departure.slice(-2).map((one) => pastEvent(one, cluster.nowMs)),
    ...(departure.length === 0 && broker.isFenced ? ["the controller has fenced it"] : []),
  ];
}

function unresponsive(replica: Replica): Trouble {
  const { cluster, partition, broker } = replica;
  const { id, reach, byPeer } = broker;
  const name = `broker ${id}`;
  const fromHere = `${name} at ${broker.address} ${FROM_HERE[reach === "answered" ? "unreachable" : reach]}`;
  const evidence =
    reach === "refused" && byPeer?.reach === "refused"
      ? [`${fromHere}, from here and from the other brokers`, ...seenByOthers(replica).slice(1)]
      : [fromHere, ...seenByOthers(replica)];
  const isOut = broker.isFenced || !partition.isr.includes(id) || replica.departure.length > 0;
  if (isHeard(broker) ?? !(isOut || cluster.noQuorum !== null)) {
    const remedies = [
      remedy("check whether the advertised address is wrong for clients on this machine", "kontiki check"),
    ];
    return { cause: "broker-unreachable", clause: `${name} does not respond to this machine`, evidence, remedies };
  }
  const remedies = [startAgain(cluster, id)];
  if (wasFor(replica, "stopped")) return { cause: "broker-stopped", clause: `${name} was stopped`, evidence, remedies };
  const isGone = (byPeer?.reach ?? reach) === "refused" || reach === "refused";
  if (isGone && wasFor(replica, "refused", "silence", "session-expired"))
    return { cause: "broker-killed", clause: `${name} was killed or has crashed`, evidence, remedies };
  if (isGone) return { cause: "broker-down", clause: `${name} is down`, evidence, remedies };
  if (reach === "silent")
    return {
      cause: "broker-frozen",
      clause: `${name} is frozen`,
      evidence,
      remedies: [
        remedy(
          `resume or restart ${name}: its process or machine is paused, swapping, or out of CPU`,
          cluster.revive ?? null,
        ),
      ],
    };
  return {
    cause: "broker-down",
    clause: `${name} is down or isolated by a network partition`,
    evidence,
    remedies: [remedy(`check the machine of ${name}, and its network`)],
  };
}

function startAgain({ revive = null }: ClusterFacts, id: number): Remedy {
  return remedy(
    `start broker ${id} again with its existing disk; if it crashed, the last line of its log shows why`,
    revive,
  );
}

function diskTrouble({ cluster, broker: { id, disks }, partition }: Replica): Trouble | null {
  const trouble = partition.diskTroubles.get(id);
  if (trouble === undefined) return null;
  const isFull = trouble === "no-room";
  const meant = disks.filter(({ state }) => (isFull ? state === "reserve" || state === "none" : state === "failed"));
  const sizes = meant.map(
    (one) =>
      `${sizeText(one.freeBytes)} of ${sizeText(one.totalBytes)} are free, and partition logs use ${sizeText(one.logBytes)}`,
  );
  return {
    cause: isFull ? "disk-full" : "disk-failed",
    clause: `the disk of broker ${id} ${isFull ? "is full" : "has failed"}`,
    evidence: [...diskProblems(meant), ...(isFull ? sizes : [])],
    remedies: diskAdvice(meant, adviserFor(cluster.bootstrap ?? null)).map((text) => remedy(text)),
  };
}

/** The broker is running and reports no failed log directory, but the replica is offline. */
function missingLog({ broker: { id, isFenced }, partition }: Replica): Trouble | null {
  const isOffline = partition.offline?.includes(id) === true || isLost(partition, id);
  if (isFenced || partition.leader >= 0 || !isOffline) return null;
  return {
    cause: "disk-failed",
    clause: `its log is missing on broker ${id}`,
    evidence: [`broker ${id} is running without this replica's directory, or its partition.metadata`],
    remedies: [
      remedy(
        `put back the files that the log of broker ${id} reports as missing, or mount the previous disk and add its directory to log.dirs if necessary; then restart the broker`,
      ),
    ],
  };
}

/** Diagnoses a broker that responds to clients but is not participating in the cluster. */
function apart(replica: Replica): Trouble | null {
  const { cluster, broker } = replica;
  const { id, state } = broker;
  const name = `broker ${id}`;
  const says = (state?.troubles ?? []).map((text) => `${name} reports: ${text}`);
  const silentMs = broker.byPeer?.state?.diskSilentMs ?? 0;
  if (silentMs >= SILENT_DISK_MS || hasHungDisk(state))
    return slow(replica, state?.hasSlowDisk === true && !hasHungDisk(state) ? "is slow" : "hangs", [
      ...(says.length > 0 ? says : [`the disk has not responded for ${durationText(silentMs)}`]),
      ...replica.departure.map((one) => pastEvent(one, cluster.nowMs)),
    ]);
  const evidence = [`${name} responds to clients at ${broker.address}`, ...says, ...seenByOthers(replica)];
  if (state?.isServing === false)
    return {
      cause: "broker-starting",
      clause: `${name} is running, but has not joined the cluster yet`,
      evidence: says,
      remedies: [remedy("wait for the broker to join; if it does not, check its log for the cause", "kontiki status")],
    };
  if (wasFor(replica, "stopped"))
    return { cause: "broker-stopped", clause: `${name} is stopping`, evidence, remedies: [startAgain(cluster, id)] };
  const lacksController = state !== null && state.controllerId < 0 && cluster.noQuorum === null;
  const isOut = broker.isFenced || wasFor(replica, "silence", "session-expired");
  const signs = [lacksController, isOut, isHeard(broker) === false].filter(Boolean).length;
  return signs < 2 ? null : cutOff(id, "the other nodes", evidence);
}

function slowDisk(replica: Replica): Trouble | null {
  const { cluster, broker, partition, own } = replica;
  const recent = own.filter(({ kind, atMs }) => kind === "disk-slow" && cluster.nowMs - atMs < SLOW_DISK_MS);
  const lastChange = cluster.events
    .filter((one) => concerns(one, partition))
    .findLast((one) => (one.kind === "isr-shrank" || one.kind === "isr-grew") && one.replica === broker.id);
  const events = [
    ...recent.slice(-3),
    ...(wasFor(replica, "disk-stalled") ? replica.departure : []),
    ...(lastChange?.kind === "isr-shrank" && lastChange.cause === "disk-slow" ? [lastChange] : []),
  ];
  const says = (broker.state?.troubles ?? []).map((text) => `broker ${broker.id} reports: ${text}`);
  const evidence = [...says, ...events.map((one) => pastEvent(one, cluster.nowMs))];
  return events.length === 0 ? null : slow(replica, "is slow", evidence);
}

function behind({ cluster, partition, broker: { id }, own }: Replica): Trouble | null {
  if (partition.isr.includes(id) || partition.leader < 0) return null;
  const past = cluster.events
    .filter((one) => concerns(one, partition))
    .filter((one) => "replica" in one && one.replica === id);
  const since = past.slice(past.findLastIndex(({ kind }) => kind === "isr-grew") + 1);
  const catchUp = cluster.replication && catchUpOf(cluster.replication, partition.leader, id);
  const evidence = [
    `broker ${id} responds, but is not in sync`,
    ...(catchUp ? [catchUpText(catchUp)] : []),
    ...since.slice(-2).map((one) => pastEvent(one, cluster.nowMs)),
  ];
  const lagged = since.findLast((one) => one.kind === "replica-lagged");
  const link = own.findLast(
    (one) => (one.kind === "leader-unreachable" || one.kind === "leader-reached") && one.leader === partition.leader,
  );
  if (lagged !== undefined && link?.kind === "leader-unreachable" && link.atMs >= lagged.atMs - lagged.unfetchedMs)
    return cutOff(id, `the leader, broker ${partition.leader}`, [...evidence, pastEvent(link, cluster.nowMs)]);
  if (catchUp?.state === "no-progress") {
    const remedies = [remedy(noProgressAdvice(catchUp))];
    return { cause: "catch-up-stalled", clause: `broker ${id} is behind and making no progress`, evidence, remedies };
  }
  return {
    cause: "replica-behind",
    clause: `broker ${id} is behind`,
    evidence,
    remedies: [
      remedy(
        "wait for the replica to catch up; if it stays behind, trace slow requests to find the cause",
        "kontiki trace slow",
      ),
    ],
  };
}

function slow({ broker: { id }, partition }: Replica, how: "hangs" | "is slow", evidence: readonly string[]): Trouble {
  const check = `check the disk of broker ${id}, and other processes that use it`;
  // Requests wait only for replicas in the ISR.
  const remedies = partition.isr.includes(id)
    ? [remedy(`${check}. To show which requests are waiting for a disk or a follower`, "kontiki trace slow")]
    : [remedy(`${check}. To see whether it has recovered`, "kontiki status")];
  return { cause: "disk-slow", clause: `the disk of broker ${id} ${how}`, evidence, remedies };
}

function cutOff(id: number, from: string, evidence: readonly string[]): Trouble {
  const remedies = [
    remedy(`check the network and firewalls between broker ${id} and ${from}; the broker rejoins automatically`),
  ];
  return { cause: "broker-cut-off", clause: `broker ${id} is disconnected from ${from}`, evidence, remedies };
}
