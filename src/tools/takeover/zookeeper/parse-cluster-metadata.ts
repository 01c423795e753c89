/** Parses a znode tree into the metadata of Apache Kafka 2.8 to 3.9, or of Kontiki in ZooKeeper mode. */
import * as paths from "../../../controller/zookeeper/coordination/paths.js";
import { counted } from "../../../platform/base/plurals.js";
import { nodeId } from "../../../platform/base/branded-id-types.js";
import type { KafkaCluster, Origin, Rejection } from "../types.js";
import { WARNING } from "../warning-marker-phrases.js";
import { JsonNode, unreadable } from "./json-node.js";
import { ACL_TREES, CONFIG_PATHS, readKafkaConfigs } from "./kafka-configs.js";
import { readFeatureLevel, readKontikiConfigs } from "./kontiki-configs.js";
import { readTopics } from "./topics.js";
import { childrenOf, find, rejectTakeover, type Znode, type ZnodeTree } from "./tree.js";

const MIGRATION = "/migration";
const REASSIGNMENTS = "/admin/reassign_partitions";
const TOKENS = "/delegation_token/tokens";
const OLD_CONSUMERS = "/consumers";

/** The paths to read, each with its depth. Brokers are read last, to detect one that started during the read. */
export const WANTED: readonly (readonly [path: string, levels: number])[] = [
  ...[paths.CLUSTER_ID, paths.CONTROLLER, paths.PRODUCER_IDS, paths.OWN, MIGRATION, REASSIGNMENTS].map(
    (path) => [path, 0] as const,
  ),
  ...[paths.DELETIONS, paths.REGISTRATIONS, TOKENS, OLD_CONSUMERS].map((path) => [path, 1] as const),
  ...[
    ...new Set([...CONFIG_PATHS, ...paths.CONFIG_TYPES.map(paths.configParentPath)]),
    ...Object.values(ACL_TREES),
  ].map((path) => [path, 3] as const),
  [paths.TOPICS, 4],
  [paths.BROKERS, 1],
];

export interface Expected {
  readonly origin: Origin;
  /** Kafka's `delete.topic.enable`. If false, Kafka's controller discards pending deletions. */
  readonly deletesTopics: boolean;
  /** For messages, such as "ZooKeeper at zk1:2181/kafka". */
  readonly where: string;
}

/** @throws TakeoverRejected if the tree has no cluster of the expected kind, or cannot be parsed */
export function clusterOf(tree: ZnodeTree, { origin, deletesTopics, where }: Expected): KafkaCluster {
  const { root } = tree;
  const id = root === null ? null : find(root, paths.CLUSTER_ID);
  if (root === null || id === null)
    rejectTakeover("no-cluster", `no cluster was found in ${where}: check zookeeper.connect and its chroot`);
  const isKontiki = find(root, paths.REGISTRATIONS) !== null;
  if (isKontiki !== (origin === "kontiki-zookeeper"))
    rejectTakeover(
      "other-origin",
      isKontiki
        ? `the cluster in ${where} is a Kontiki cluster: use the settings that it ran with, which include kontiki.coordination=zookeeper`
        : `the cluster in ${where} is an Apache Kafka cluster: use the settings that it ran with, which do not include kontiki.coordination`,
    );

  const asked = childrenOf(root, paths.DELETIONS)
    .map(([name]) => name)
    .filter((name) => find(root, paths.topicPath(name)) !== null);
  const deletes = isKontiki || deletesTopics;
  const topics = readTopics(root, new Set(deletes ? asked : []));
  const names = new Set(topics.map(({ name }) => name));
  const { kept, notes } = isKontiki
    ? { kept: readKontikiConfigs(root, names), notes: [] }
    : readKafkaConfigs(root, names);
  return {
    origin,
    clusterId: JsonNode.of(paths.CLUSTER_ID, id).text("id"),
    version: null,
    ...(isKontiki ? { featureLevel: readFeatureLevel(root) } : {}),
    rank: [0, tree.zxid],
    voters: [],
    brokers: readBrokers(root, isKontiki ? paths.REGISTRATIONS : paths.BROKERS),
    topics,
    deleted: deletes ? asked : [],
    delegationTokens: childrenOf(root, TOKENS).length,
    kept,
    nextProducerId: readNextProducerId(root),
    refusals: [...(tree.isLive ? running(root, isKontiki) : []), ...migration(root), ...reassignment(root)],
    notes: [
      ...asked.map((name) =>
        deletes
          ? `${WARNING.notCarriedOver}: topic ${name} (marked for deletion)`
          : `topic ${name} is kept although it is marked for deletion: Kafka has delete.topic.enable=false`,
      ),
      ...notes,
      ...leftBehind(root),
    ],
  };
}

function readBrokers(root: Znode, parentPath: string): KafkaCluster["brokers"] {
  const brokers = childrenOf(root, parentPath).flatMap(([name, node]) => {
    const broker = JsonNode.of(`${parentPath}/${name}`, node);
    if (!/^\d+$/.test(name) || Number(name) >= 2 ** 31) unreadable(broker.path, "name");
    if (broker.has("unregistered")) return [];
    return [{ id: nodeId(Number(name)), rack: broker.has("rack") ? broker.text("rack") : null }];
  });
  return brokers.sort((a, b) => a.id - b.id);
}

function readNextProducerId(root: Znode): bigint {
  const node = find(root, paths.PRODUCER_IDS);
  if (node === null || node.data.length === 0) return 0n;
  return BigInt(JsonNode.of(paths.PRODUCER_IDS, node).matching("block_end", /^\d+$/)) + 1n;
}

function running(root: Znode, isKontiki: boolean): Rejection[] {
  const ids = readBrokers(root, paths.BROKERS).map(({ id }) => id);
  if (ids.length === 0) return [];
  const who = ids.length === 1 ? `broker ${ids.join()} is` : `brokers ${ids.join(", ")} are`;
  const message = `${isKontiki ? "Kontiki" : "Kafka"} is still running: ${who} registered in ZooKeeper. Stop all brokers, and leave ZooKeeper running. A killed broker stays registered until its session expires`;
  return [{ code: "kafka-running", message }];
}

/** The znodes are the same during and after a KRaft migration. Only the KRaft log shows whether it has finished. */
function migration(root: Znode): Rejection[] {
  const node = find(root, paths.CONTROLLER);
  const controller = node === null ? null : JsonNode.of(paths.CONTROLLER, node);
  const isClaimed = controller?.has("kraftControllerEpoch") === true && controller.int("kraftControllerEpoch") >= 0;
  // Kafka's zookeeper-security-migration tool creates the node without data (KAFKA-19480).
  if (!isClaimed && (find(root, MIGRATION)?.data.length ?? 0) === 0) return [];
  const message = `a migration to KRaft has begun, so ZooKeeper might not have the newest metadata. If the migration is finished, use Kafka's current settings, which include process.roles. If not, finish the migration with Kafka, or revert it, which includes deleting ${paths.CONTROLLER} and ${MIGRATION} in ZooKeeper`;
  return [{ code: "migration", message }];
}

/** Detects a legacy reassignment request, which topic znodes do not show until the controller has started it. */
function reassignment(root: Znode): Rejection[] {
  const node = find(root, REASSIGNMENTS);
  const moves = node === null ? [] : JsonNode.of(REASSIGNMENTS, node).objects("partitions");
  if (moves.length === 0) return [];
  const topics = [...new Set(moves.map((move) => move.text("topic")))].join(", ");
  const message = `${REASSIGNMENTS} has a pending reassignment for ${counted(moves.length, "partition")} of ${topics}: start Kafka, and let the reassignment finish or cancel it`;
  return [{ code: "reassignment", message }];
}

function leftBehind(root: Znode): string[] {
  const [tokens, groups] = [childrenOf(root, TOKENS).length, childrenOf(root, OLD_CONSUMERS).length];
  return [
    ...(tokens > 0
      ? [`${WARNING.notCarriedOver}: ${counted(tokens, "delegation token")} (their clients need a password)`]
      : []),
    ...(groups > 0
      ? [
          `${WARNING.notCarriedOver}: ${counted(groups, "group")} in ${OLD_CONSUMERS} (offsets that clients keep in ZooKeeper)`,
        ]
      : []),
  ];
}
