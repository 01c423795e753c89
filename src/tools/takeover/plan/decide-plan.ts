/**
 * The entry point of `plan/`: computes the plan, or the rejections, from all nodes' scan results. Performs no I/O.
 *
 *   choose metadata copy ─▶ check nodes ─▶ settings ─▶ match logs to topics ─▶ initial ISRs ─▶ retention ─▶ losses
 */
import { PRODUCER_ID_LEAP } from "../../../controller/coordination/decide/after-quorum-recovery.js";
import { counted } from "../../../platform/base/plurals.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { named } from "../../../platform/format/lists.js";
import { decideLosses, lossName } from "../data-loss-acceptance.js";
import type { KafkaCluster, NodeInventory, Rejection, TakeoverPlan, TakeoverReport } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { checkAttendance, checkNode } from "./check-nodes.js";
import { FindingsBuilder } from "./findings-builder.js";
import { firstRetention } from "./predict-retention.js";
import { type FoundLog, logsOf, matchLogs } from "./match-logs.js";
import { ascending, brokersWithReplicas, checkCopy, authoritativeMetadata } from "./choose-metadata.js";
import { warnBeforeRestart, withMissingMarkers } from "./missing-transaction-markers.js";
import { PlannedSettings } from "./planned-settings.js";
import { planTopic } from "./plan-topic.js";
import { clusterReport } from "./build-takeover-report.js";

export interface PlanOptions {
  /** Dead nodes that are excluded with --without. */
  readonly without: readonly NodeId[];
  readonly nowMs: number;
  readonly acceptLoss?: readonly string[] | undefined;
  /** A dry run scans only one node, so checks that involve other nodes are skipped. */
  readonly isDryRun?: boolean;
}

export interface PlanDecision {
  /** Null if the takeover is rejected, and in a dry run. */
  readonly plan: TakeoverPlan | null;
  /** Includes the rejections from each node's scan, directories and metadata. */
  readonly rejections: readonly Rejection[];
  readonly report: TakeoverReport;
}

/**
 * Higher producer ids are ignored. Kafka does not allocate them, but a client could write one, which would exhaust the
 * ids or look like the skip after a quorum recovery.
 */
const PRODUCER_ID_MAX = PRODUCER_ID_LEAP / 2n;

export function decidePlan(given: readonly NodeInventory[], options: PlanOptions): PlanDecision {
  const { without, nowMs, isDryRun = false } = options;
  const inventories = [...given].sort((a, b) => a.nodeId - b.nodeId);
  const cluster = authoritativeMetadata(inventories);
  const findings = findingsOf(inventories, cluster);
  if (cluster === null) {
    if (findings.build().refusals.length === 0)
      findings.reject("no-metadata", "no copy of Kafka's metadata was found: check metadata.log.dir and log.dirs");
    const report = { ...findings.build(), isDryRun, cluster: null };
    return { plan: null, rejections: report.refusals, report };
  }

  for (const inventory of inventories) checkNode(cluster, inventory, findings);
  if (!isDryRun) {
    checkAttendance(cluster, inventories, without, findings);
    checkCopy(cluster, inventories, findings);
  }
  const settings = new PlannedSettings(cluster, inventories, findings);
  const logs = logsOf(inventories);
  const found = matchLogs(cluster, inventories, logs, findings);
  const attendance = { present: inventories.filter(hasAllLogs).map(({ nodeId }) => nodeId), without };
  const planned = found.map((topic) => planTopic(topic, settings.policyOf(topic.name, nowMs), attendance, findings));
  // In a dry run, the logs may still be growing or belong to followers.
  const topics = isDryRun ? planned : withMissingMarkers({ cluster, found }, planned, findings);
  const retention = firstRetention(found, topics, settings, nowMs, findings);
  checkLeftBehind(cluster, without, findings);
  for (const { topic, unservedSchemas = [] } of inventories.flatMap(({ folders }) =>
    folders.flatMap(({ logs }) => logs),
  ))
    for (const detail of unservedSchemas) findings.lose({ cause: "unserved-schemas", subject: topic, detail });
  findings.include(decideLosses(findings.losses, options.acceptLoss ?? [], "takeover"));
  warnBeforeRestart(topics, findings);

  const { refusals: rejections, notes } = findings.build();
  const report = {
    refusals: rejections,
    notes,
    isDryRun,
    cluster: clusterReport(cluster, inventories, found, retention),
  };
  if (isDryRun || rejections.length > 0) return { plan: null, rejections, report };
  const brokers = inventories.filter(({ roles }) => roles.broker).map(({ nodeId }) => nodeId);
  // `finish` requires accepting missing records again, because more may be missing by then.
  const settled = [...findings.losses, ...findings.explained].filter(({ cause }) => cause !== "incomplete-leader");
  const plan: TakeoverPlan = {
    origin: cluster.origin,
    clusterId: cluster.clusterId,
    ...(cluster.featureLevel === undefined ? {} : { featureLevel: cluster.featureLevel }),
    topics,
    kept: settings.kept,
    nextProducerId: nextProducerId(cluster, logs),
    brokers: ascending([...brokersWithReplicas(cluster), ...brokers]).map((id) => ({
      id,
      rack: rackOf(id, cluster, inventories),
    })),
    notes,
    report,
    settledLosses: [...new Set(settled.map(lossName))],
  };
  return { plan, rejections, report };
}

function checkLeftBehind(cluster: KafkaCluster, without: readonly NodeId[], findings: FindingsBuilder): void {
  const { origin, delegationTokens: tokens = 0 } = cluster;
  if (tokens > 0)
    findings.lose({ cause: "delegation-tokens", subject: "delegation-tokens", detail: counted(tokens, "token") });
  if (origin !== "kraft" && without.length > 0)
    findings.note(
      `${WARNING.stopZooKeeper} as soon as the takeover is done: otherwise ${named("broker", without)} can restart the old cluster, and acknowledge records that the new cluster never receives`,
    );
}

function findingsOf(inventories: readonly NodeInventory[], counting: KafkaCluster | null): FindingsBuilder {
  const findings = new FindingsBuilder();
  for (const { cluster } of inventories)
    if (cluster !== null) findings.include(cluster === counting ? cluster : { refusals: cluster.refusals, notes: [] });
  for (const inventory of inventories) {
    // Prefix the node id, because different nodes often use the same paths.
    const here = (text: string) => (inventories.length > 1 ? `node ${inventory.nodeId}: ${text}` : text);
    const isOfMetadata = (message: string) =>
      inventory.cluster?.refusals.some((one) => one.message === message) === true;
    for (const { refusals: rejections, notes } of [inventory, ...inventory.folders]) {
      for (const { code, message } of rejections) if (!isOfMetadata(message)) findings.reject(code, here(message));
      for (const note of notes) if (inventory.cluster?.notes.includes(note) !== true) findings.note(here(note));
    }
  }
  return findings;
}

/** A scan with errors may have skipped logs, which must not be reported again as missing. */
function hasAllLogs({ roles, refusals: rejections, folders: directories }: NodeInventory): boolean {
  return (
    roles.broker &&
    (directories.length > 0 || rejections.length === 0) &&
    directories.every((one) => one.refusals.length === 0)
  );
}

function nextProducerId(cluster: KafkaCluster, logs: readonly FoundLog[]): bigint {
  return logs.reduce(
    (next, { highestProducerId: id }) => (id >= next && id < PRODUCER_ID_MAX ? id + 1n : next),
    cluster.nextProducerId,
  );
}

function rackOf(id: NodeId, cluster: KafkaCluster, inventories: readonly NodeInventory[]): string | null {
  const given = inventories.find(({ nodeId }) => nodeId === id)?.settings.node["broker.rack"];
  return given || (cluster.brokers.find((broker) => broker.id === id)?.rack ?? null);
}
