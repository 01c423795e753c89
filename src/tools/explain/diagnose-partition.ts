/** Diagnoses a partition from its collected facts. */
import type { ElectionWait } from "../../platform/base/election-wait.js";
import { counted, thousands } from "../../platform/base/plurals.js";
import { durationText } from "../../platform/format/durations.js";
import { named } from "../../platform/format/lists.js";
import type { Cause, Finding, Remedy, Severity } from "../../protocol/reports/diagnosis-types.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { corruptionReason } from "../cluster/unhealthy-partition-causes.js";
import { ELECT_LEADERS } from "../cluster/leader-skew.js";
import { comparisonText, isComparing, reportsText } from "../cluster/election-wait-text.js";
import { blockerText, catchUpOf, catchUpText, NOTHING_REPORTED, stallOf } from "../cluster/replication-status.js";
import { adviserFor, commandOn } from "../common/suggested-commands.js";
import { concerns, replicaTrouble, type Trouble } from "./diagnose-replica.js";
import { type ClusterFacts, type PartitionFacts, GRACE_PERIOD_MS } from "./diagnosis-input-types.js";
import { memoryFull } from "./diagnose-memory.js";
import { gravestFirst, pastEvent, records, remedy } from "./finding-helpers.js";
import { tierEvidence, tierTroubles } from "./diagnose-tier.js";

const MAY_BE_LOST: ReadonlySet<Cause> = new Set(["broker-killed", "broker-down", "disk-failed"] as const);

/** Returns at least one finding, the most important first. */
export function diagnosePartition(cluster: ClusterFacts, partition: PartitionFacts): readonly [Finding, ...Finding[]] {
  const { leader, isr } = partition;
  const troubles = troublesOf(cluster, partition);
  const unread = unreadable(cluster, partition);
  const others = [...troubles].flatMap(([id, trouble]) => {
    if (unread?.brief === trouble.clause) return [];
    if (leader < 0) return [because(partition, "lacks a replica", trouble, "warning")];
    const isInSync = isr.includes(id);
    if (isInSync && trouble.cause === "disk-full") return [because(partition, "rejects writes", trouble, "error")];
    if (!isInSync) return [because(partition, `has ${inSyncText(partition)}`, trouble, "warning")];
    const effect = trouble.cause === "disk-slow" ? "may delay producers" : "has an unhealthy in-sync replica";
    return [because(partition, effect, trouble, "warning")];
  });
  const findings = gravestFirst([
    unread,
    corruption(cluster, partition),
    unread?.cause === "too-few-replicas" ? null : tooFewReplicas(partition, troubles),
    ...others,
    unread?.cause === "partition-stalled" ? null : stalled(cluster, partition),
    openTransaction(cluster, partition),
    ...tierTroubles(cluster, partition),
    memoryFull(
      "partition",
      partitionKey(partition),
      [...cluster.brokers.values()].filter(({ id }) => id === leader),
    ),
  ]);
  const stuck = leader < 0 || isr.some((id) => cluster.brokers.get(id)?.reach !== "answered");
  const effect =
    unread !== null
      ? "cannot elect a new leader"
      : stuck
        ? "cannot be written with acks=all"
        : "would stop if a broker failed";
  const [first = healthy(cluster, partition), ...rest] = [
    ...(cluster.noQuorum === null
      ? []
      : [noQuorum(cluster, `${partitionKey(partition)} ${effect}`, stuck ? "error" : "warning")]),
    ...findings,
  ];
  return [
    { ...first, evidence: [replicasText(partition), ...tierEvidence(cluster, partition), ...first.evidence] },
    ...rest,
  ];
}

function troublesOf(cluster: ClusterFacts, partition: PartitionFacts): ReadonlyMap<number, Trouble> {
  return new Map(
    partition.replicas.flatMap((id) => {
      const trouble = replicaTrouble(cluster, partition, id);
      const isCopied = partition.adding.includes(id) && trouble?.cause === "replica-behind";
      return trouble === null || isCopied ? [] : [[id, trouble] as const];
    }),
  );
}

function because(
  partition: PartitionFacts,
  effect: string,
  { clause, ...trouble }: Trouble,
  severity: Severity,
): Finding {
  return { ...trouble, severity, summary: `${partitionKey(partition)} ${effect}, because ${clause}`, brief: clause };
}

const inSyncText = ({ isr, replicas }: PartitionFacts): string =>
  `${isr.length} of ${counted(replicas.length, "replica")} in sync`;

function replicasText({ leader, isr, replicas, offsets }: PartitionFacts): string {
  const range =
    offsets === null
      ? ""
      : offsets.start === offsets.end
        ? `; empty, at offset ${thousands(offsets.end)}`
        : `; offsets ${thousands(offsets.start)} to ${thousands(offsets.end - 1)}`;
  const led = leader < 0 ? "no leader" : `broker ${leader} leads; in sync: ${named("broker", isr)}`;
  const copies = replicas.length === 1 ? "its only replica is" : `its ${replicas.length} replicas are`;
  return `${led}; ${copies} on ${named("broker", replicas)}${range}`;
}

/** @param effect begins with the name of the partition or group */
export function noQuorum(cluster: ClusterFacts, effect: string, severity: Severity): Finding {
  const { noQuorum: why, isOnZooKeeper, revive } = cluster;
  const brief = isOnZooKeeper ? "the cluster has no active controller" : "the cluster has no quorum";
  return {
    cause: "no-quorum",
    severity,
    summary: `${effect}, because ${brief}`,
    brief,
    evidence: why === null ? [] : [why],
    remedies: [
      isOnZooKeeper
        ? remedy(
            "make sure that a majority of the ZooKeeper servers are running, and that the brokers can reach them",
            "kontiki status",
          )
        : remedy(
            "start, resume or reconnect the missing controllers with their existing disks: a majority of the voters is enough",
            revive ?? "kontiki status",
          ),
    ],
  };
}

/** Explains why the partition has no leader or its leader does not respond. Returns null if the leader is serving. */
export function unreadable(cluster: ClusterFacts, partition: PartitionFacts): Finding | null {
  const { leader, offsets } = partition;
  if (leader < 0) return leaderless(cluster, partition);
  const trouble = replicaTrouble(cluster, partition, leader);
  if (offsets !== null && trouble?.cause !== "broker-cut-off") return null;
  if (trouble !== null) return because(partition, "has no available leader", trouble, "error");
  // A new leader rejects ListOffsets until its high watermark advances, which requires min.insync.replicas.
  return (
    tooFewReplicas(partition, troublesOf(cluster, partition)) ??
    stalled(cluster, partition) ??
    notYet(`${partitionKey(partition)} is not served by its leader yet`, [
      `broker ${leader} does not report the partition's offsets`,
    ])
  );
}

/** Without the controller's reason, describes only what the metadata shows. */
function leaderless(cluster: ClusterFacts, partition: PartitionFacts): Finding {
  const { wait = null, eligible = partition.isr } = partition.election ?? {};
  if (isComparing(wait)) return comparing(cluster, partition, wait);
  const holders = wait?.awaited ?? eligible;
  const pending = `${partitionKey(partition)} has no leader yet`;
  if (wait?.why === "reports")
    return notYet(pending, holders.length === 0 ? [] : [`the controller is ${reportsText(holders)}`]);
  const isLost = wait?.why === "lost";
  const troubles = (holders.length > 0 ? holders : partition.replicas).flatMap(
    (id) => replicaTrouble(cluster, partition, id) ?? [],
  );
  const [trouble] = troubles;
  if (trouble === undefined) return notYet(`${pending}, although its brokers are running`, []);
  const who = named("broker", holders);
  const situation =
    partition.replicas.length === 1
      ? "with one replica, no other broker can take over"
      : holders.length === 0
        ? "no replica is known to have all acknowledged records"
        : isLost
          ? `only ${who} had all acknowledged records`
          : holders.length === 1
            ? `only ${who} has all acknowledged records`
            : `only ${who} are eligible to become the leader`;
  const mayBeLost = isLost || troubles.every(({ cause }) => MAY_BE_LOST.has(cause));
  const remedies = [...troubles.flatMap((one) => one.remedies), ...(mayBeLost ? [giveUp(cluster, partition)] : [])];
  const evidence = [situation, ...trouble.evidence];
  return because(partition, "has no leader", { ...trouble, evidence, remedies }, "error");
}

function comparing(cluster: ClusterFacts, partition: PartitionFacts, wait: ElectionWait): Finding {
  const isWithheld = (id: number) => {
    const broker = cluster.brokers.get(id);
    return broker?.reach === "answered" && !broker.isFenced && partition.offline?.includes(id) === true;
  };
  const [withheld, down] = [wait.awaited.filter(isWithheld), wait.awaited.filter((id) => !isWithheld(id))];
  const troubles = down.flatMap((id) => replicaTrouble(cluster, partition, id) ?? []);
  const clause = comparisonText(wait, withheld);
  const { lastResort } = adviserFor(cluster.bootstrap ?? null);
  return {
    cause: "no-leader",
    severity: "error",
    summary: `${partitionKey(partition)} has no leader, because ${clause}`,
    brief: clause,
    evidence: [
      "a replica may lack records after a crash, corruption or a start from an old copy of its disk; the wait has no timeout",
    ],
    remedies: [
      ...troubles.flatMap(({ remedies }) => remedies),
      ...withheld.map((id) =>
        remedy(`restore the partition.metadata file as the log of broker ${id} describes, and restart that broker`),
      ),
      ...down.map((id) =>
        remedy(
          `only if the disk of broker ${id} is permanently lost, start it with an empty disk, or run ${lastResort(`kontiki brokers unregister ${id}`)}: this ends the wait for it, and loses any records that only it had`,
        ),
      ),
    ],
  };
}

function notYet(summary: string, evidence: readonly string[]): Finding {
  const remedies = [
    remedy("a leader election takes a moment; if the problem persists, check the cluster's health", "kontiki status"),
  ];
  return { cause: "no-leader", severity: "error", summary, brief: "no leader yet", evidence, remedies };
}

/**
 * Describes `kontiki topics give-up` as steps in prose, without a copyable command. A replica's broker that is down
 * must be unregistered first.
 */
function giveUp({ brokers, bootstrap }: ClusterFacts, { topic, partition, replicas }: PartitionFacts): Remedy {
  const down = replicas.filter((id) => brokers.get(id)?.isFenced === true || brokers.get(id)?.reach === "refused");
  const { offer } = adviserFor(bootstrap ?? null);
  const steps = [
    ...down.map(
      (id) =>
        `if broker ${id} is permanently lost, ${offer(`kontiki brokers unregister ${id}`)} removes it from the cluster`,
    ),
    `${offer(commandOn("topics give-up", `${topic}:${partition}`, "--dry-run"))} shows which records would be lost`,
    "the same command without --dry-run accepts the loss",
  ];
  return remedy(
    `the last resort, which loses records, only if the last complete replica is permanently lost: ${steps.join("; then ")}`,
  );
}

export function corruption(cluster: ClusterFacts, partition: PartitionFacts): Finding | null {
  const { damagedFrom: corruptFrom, isr, leader } = partition;
  if (corruptFrom === null) return null;
  const found = cluster.events.findLast((one) => concerns(one, partition) && one.kind === "damage-found");
  return {
    cause: "damaged-record",
    severity: "error",
    summary: `${partitionKey(partition)} cannot be read at offset ${thousands(corruptFrom)}, because a record is corrupt on the disk of broker ${leader}`,
    brief: `a corrupt record in ${partitionKey(partition)}`,
    evidence: [
      corruptionReason(corruptFrom, { isrNodes: isr }).reason,
      ...(found ? [pastEvent(found, cluster.nowMs)] : []),
    ],
    remedies:
      isr.length > 1
        ? [
            remedy(`wait for the repair from another replica, then check the disk of broker ${leader}`),
            remedy("if the problem persists, no running replica has an intact copy: start any broker that is down"),
            giveUp(cluster, partition),
          ]
        : [
            ...(partition.replicas.length > 1
              ? [remedy("bring another replica back online: it may have an intact copy of the record")]
              : []),
            giveUp(cluster, partition),
          ],
  };
}

export function stalled(cluster: ClusterFacts, partition: PartitionFacts): Finding | null {
  const { leader, isr } = partition;
  const stall = stallOf(cluster.replication ?? NOTHING_REPORTED, partition, leader);
  if (stall === null) return null;
  const blocker = blockerText(stall);
  const failover =
    isr.length > 1
      ? "if you stop that broker, another in-sync replica takes over"
      : "no other replica is in sync, so writes resume only when the disk responds again";
  const advice = stall.waitsFor.includes(leader)
    ? `check ${blocker} and its kernel log; ${failover}`
    : `check the disk and network of ${blocker}; a follower leaves the ISR after replica.lag.time.max.ms`;
  return {
    cause: "partition-stalled",
    severity: "error",
    summary: `${partitionKey(partition)} is stalled, because writes wait for ${blocker}`,
    brief: `${partitionKey(partition)} is stalled`,
    evidence: [
      `the high watermark has not advanced for ${durationText(stall.stalledMs)}, with ${records(stall.records)} waiting`,
    ],
    remedies: [remedy(advice)],
  };
}

function tooFewReplicas(partition: PartitionFacts, troubles: ReadonlyMap<number, Trouble>): Finding | null {
  const { topic, leader, isr, replicas, minIsr } = partition;
  if (leader < 0 || minIsr === null || isr.length >= Math.min(minIsr, replicas.length)) return null;
  const missing = [...troubles].filter(([id]) => !isr.includes(id)).map(([, trouble]) => trouble);
  const isLeaderIsolated =
    isr.length === 1 && missing.length > 1 && missing.every(({ cause }) => cause === "broker-cut-off");
  const why = missing.length === 0 ? "" : `: ${missing.map(({ clause }) => clause).join(", and ")}`;
  return {
    cause: "too-few-replicas",
    severity: "error",
    summary: `${partitionKey(partition)} rejects writes with acks=all, because too few replicas are in sync${why}`,
    brief: "too few replicas in sync",
    evidence: [`the partition has ${inSyncText(partition)}, and min.insync.replicas is ${minIsr}`],
    remedies: [
      ...(isLeaderIsolated
        ? [
            remedy(
              `every follower is disconnected, so first check the network and the inter-broker listener of the leader, broker ${leader}`,
            ),
          ]
        : []),
      ...missing.flatMap(({ remedies }) => remedies),
      remedy(
        "or temporarily lower min.insync.replicas to accept writes: acknowledged records are lost if the remaining replicas fail",
        commandOn("topics alter", topic, `--config min.insync.replicas=${isr.length}`),
      ),
    ],
  };
}

/** Reports a long-running open transaction. Returns null if the transaction is recent or its age is unknown. */
export function openTransaction({ nowMs }: ClusterFacts, partition: PartitionFacts): Finding | null {
  const { offsets, transaction, topic, partition: index } = partition;
  if (offsets === null || transaction === null || nowMs - transaction.sinceMs < GRACE_PERIOD_MS) return null;
  const { transactionalId: id, producerId, sinceMs, timeoutMs, hangs } = transaction;
  const whose = id === null ? `a transaction of producer ${producerId}` : `transaction ${id}`;
  const age = `${id === null ? "at least " : ""}${durationText(nowMs - sinceMs)}`;
  return {
    cause: "open-transaction",
    severity: hangs ? "error" : "warning",
    summary: `${partitionKey(partition)} blocks read_committed consumers at offset ${thousands(offsets.stable)}, because ${whose} has been open for ${age}`,
    brief: `${whose} has been open for ${age}`,
    evidence: [
      `${records(offsets.end - offsets.stable)} at or after the last stable offset cannot be read yet`,
      ...(timeoutMs === null
        ? []
        : [`the coordinator aborts the transaction when it times out in ${durationText(sinceMs + timeoutMs - nowMs)}`]),
      ...(hangs ? ["no coordinator lists the transaction, so it is hanging and will never time out"] : []),
    ],
    remedies: [
      id !== null
        ? remedy(
            "wait if the producer is running or will resume the transaction, as Flink does. Otherwise abort the transaction, which discards its records",
            commandOn("transactions abort", id),
          )
        : hangs
          ? remedy(
              "abort the transaction",
              `kontiki transactions abort --topic ${topic} --partition ${index} --start-offset ${offsets.stable}`,
            )
          : remedy(
              "find the producer, as a user who is authorized to describe its transactional id",
              `kontiki transactions list --producer-id ${producerId}`,
            ),
    ],
  };
}

function healthy({ events, nowMs, replication = NOTHING_REPORTED }: ClusterFacts, partition: PartitionFacts): Finding {
  const { leader, isr, adding, offsets } = partition;
  const last = events.findLast((one) => concerns(one, partition));
  const [preferred = leader] = partition.replicas;
  const isDisplaced = preferred !== leader && isr.includes(preferred);
  const copies = isr.length === 1 ? "as its only replica" : `and ${isr.length} replicas are in sync`;
  return {
    cause: "healthy",
    severity: "ok",
    summary: `${partitionKey(partition)} is healthy: broker ${leader} leads, ${copies}`,
    brief: "healthy",
    evidence: [
      ...(adding.length === 0 ? [] : [`the partition is being copied to ${named("broker", adding)}`]),
      ...adding.flatMap((id) => catchUpOf(replication, leader, id) ?? []).map(catchUpText),
      ...(isDisplaced ? [`the preferred leader, broker ${preferred}, is in sync but is not the current leader`] : []),
      ...(offsets !== null && offsets.stable < offsets.end
        ? [`an open transaction starts at offset ${thousands(offsets.stable)}`]
        : []),
      ...(last === undefined ? [] : [`last change, ${pastEvent(last, nowMs)}`]),
    ],
    remedies: isDisplaced
      ? [remedy("to balance the load, move leadership to the preferred replicas", ELECT_LEADERS)]
      : [],
  };
}
