/** Builds the takeover report, as data and as the lines that `kontiki takeover` prints. */
import { counted } from "../../../platform/base/plurals.js";
import { named, someNames } from "../../../platform/format/lists.js";
import { sizeText } from "../../../platform/format/sizes.js";
import { SALT_SECRET } from "../../../protocol/security/sasl/credential-lookup.js";
import { isScram } from "../../../protocol/security/scram.js";
import type { ClusterReport, KafkaCluster, NodeInventory, RetentionReport, TakeoverReport } from "../types.js";
import type { FoundLog, FoundTopic } from "./match-logs.js";
import { ascending, brokersWithReplicas } from "./choose-metadata.js";

export type { TakeoverReport } from "../types.js";

const ID_SHOWN = 6;

export function clusterReport(
  cluster: KafkaCluster,
  inventories: readonly NodeInventory[],
  topics: readonly FoundTopic[],
  retention: RetentionReport,
): ClusterReport {
  const partitions = topics.flatMap(({ logs }) => [...logs.values()]);
  const ofLargest = (count: (log: FoundLog) => number) => sum(partitions.map((logs) => Math.max(...logs.map(count))));
  const keys = cluster.kept.map(({ type, values }) => ({ type, keys: Object.keys(values) }));
  const hasQuota = ({ type, keys }: { type: string; keys: readonly string[] }) =>
    ["user", "client", "user-client", "ip"].includes(type) && keys.some((key) => !isScram(key) && key !== SALT_SECRET);
  const offsets = partitions.flat().filter(({ topic }) => topic === "__consumer_offsets");
  return {
    origin: cluster.origin,
    version: cluster.version,
    clusterId: cluster.clusterId,
    brokers: ascending([
      ...brokersWithReplicas(cluster),
      ...cluster.brokers.map(({ id }) => id),
      ...inventories.filter(({ roles }) => roles.broker).map(({ nodeId }) => nodeId),
    ]),
    nodes: inventories.map(({ nodeId, roles, folders: directories }) => ({
      id: nodeId,
      isBroker: roles.broker,
      stoppedCleanly: directories.every(({ stoppedCleanly }) => stoppedCleanly),
    })),
    topics: topics.length,
    partitions: sum(topics.map((topic) => topic.partitions.length)),
    bytes: ofLargest(({ bytes }) => bytes),
    groups: offsets.every(({ groups }) => groups !== undefined) ? ofLargest(({ groups }) => groups ?? 0) : null,
    users: keys.filter((entry) => entry.type === "user" && entry.keys.some(isScram)).length,
    acls: sum(keys.map((entry) => (entry.type === "acl" ? entry.keys.length : 0))),
    quotas: keys.filter(hasQuota).length,
    openTransactions: new Set(
      partitions.flat().flatMap((log) => log.openTransactions.map(({ producerId }) => producerId)),
    ).size,
    retention,
  };
}

/** Excludes the rejections, which are printed as errors. */
export function reportLines({ cluster, notes, refusals: rejections, isDryRun }: TakeoverReport): string[] {
  if (cluster === null) return [...notes];
  const { origin, version, clusterId, groups } = cluster;
  const product = origin === "kontiki-zookeeper" ? "Kontiki" : `Apache Kafka${version === null ? "" : ` ${version}`}`;
  const id = clusterId.length > ID_SHOWN ? `${clusterId.slice(0, ID_SHOWN)}…` : clusterId;
  const isRunning = rejections.some(({ code }) => code.endsWith("-running"));
  const header = [
    `${product} with ${origin === "kraft" ? "KRaft" : "ZooKeeper"}`,
    `cluster ${id}`,
    ...nodesText(cluster, isDryRun),
    ...(isRunning ? ["still running"] : stopText(cluster, isDryRun)),
  ];
  const records = [counted(cluster.topics, "topic"), counted(cluster.partitions, "partition"), sizeText(cluster.bytes)];
  const clients = [
    ...(groups === null ? [] : [counted(groups, "group")]),
    counted(cluster.users, "user"),
    counted(cluster.acls, "ACL"),
    counted(cluster.quotas, "quota"),
  ];
  return [
    header.join(", "),
    [records.join(", "), clients.join(", "), counted(cluster.openTransactions, "open transaction")].join("; "),
    ...notes,
    ...retentionLines(cluster.retention),
  ];
}

function nodesText({ nodes, brokers }: ClusterReport, isDryRun: boolean): readonly string[] {
  if (!isDryRun) return [counted(brokers.length, "broker")];
  return nodes.map(({ id, isBroker }) => (isBroker ? `broker ${id} of ${brokers.length}` : `controller ${id}`));
}

function stopText({ nodes }: ClusterReport, isDryRun: boolean): readonly string[] {
  const brokers = nodes.filter(({ isBroker }) => isBroker);
  const crashed = brokers.filter(({ stoppedCleanly }) => !stoppedCleanly).map(({ id }) => id);
  if (crashed.length === 0) return brokers.length === 0 ? [] : ["stopped cleanly"];
  return [
    isDryRun || crashed.length === brokers.length
      ? "not stopped cleanly"
      : `${named("broker", crashed)} not stopped cleanly`,
  ];
}

function retentionLines({ expired, overdue, beyondKafka }: RetentionReport): readonly string[] {
  const amount = ({ bytes, topics }: RetentionReport["expired"]) => `${sizeText(bytes)} of ${someNames(topics)}`;
  if (beyondKafka.bytes > 0) return [`retention will delete ${amount(beyondKafka)} that Kafka would have kept`];
  if (overdue.bytes > 0)
    return [
      `retention will delete ${amount(expired)} at its first check. By these settings, ${amount(overdue)} had already expired while Kafka was running, so Kafka must have used different retention settings`,
    ];
  const same = "retention deletes nothing that Kafka would have kept";
  return [expired.bytes > 0 ? `${same}; ${amount(expired)} would expire in Kafka too` : same];
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, n) => total + n, 0);
}
