/** Checks that all nodes belong to one cluster, that each has its own directories, and that enough participate. */
import { groupBy } from "../../../platform/base/group-by.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { named } from "../../../platform/format/lists.js";
import type { KafkaCluster, NodeInventory } from "../types.js";
import type { FindingsBuilder } from "./findings-builder.js";
import { ascending, brokersWithReplicas, hasCopy } from "./choose-metadata.js";
import { missingNodes } from "./missing-nodes.js";

/** The checks that need only one node's scan results. */
export function checkNode(cluster: KafkaCluster, inventory: NodeInventory, findings: FindingsBuilder): void {
  const { nodeId, folders: directories } = inventory;
  const copy = hasCopy(inventory) ? inventory.cluster : cluster;
  const ids = [inventory.clusterId, copy.clusterId, ...directories.map(({ clusterId }) => clusterId)];
  const other = ids.find((id) => id !== null && id !== cluster.clusterId);
  if (other !== undefined)
    findings.reject(
      "other-cluster",
      `node ${nodeId} has data of cluster ${other}, but the metadata belongs to cluster ${cluster.clusterId}: check ${cluster.origin === "kraft" ? "log.dirs and metadata.log.dir" : "log.dirs, and zookeeper.connect with its chroot,"} on every node`,
    );
  if (copy.origin !== cluster.origin)
    findings.reject(
      "other-origin",
      `node ${nodeId} has "${copy.origin}" metadata, but other nodes have "${cluster.origin}" metadata: finish the migration in Kafka first, or use the settings that each node last ran with`,
    );
  for (const directory of directories.filter((one) => one.nodeId !== null && one.nodeId !== nodeId))
    findings.reject(
      "other-node",
      `${directory.path} belongs to node ${directory.nodeId}, but is configured on node ${nodeId}: correct node.id or log.dirs`,
    );
  if (!inventory.roles.broker && brokersWithReplicas(cluster).includes(nodeId))
    findings.reject(
      "not-a-broker",
      `node ${nodeId} has replicas, but is configured as a controller only: add broker to its process.roles`,
    );
}

/** The checks that need the scan results of all nodes. */
export function checkAttendance(
  cluster: KafkaCluster,
  inventories: readonly NodeInventory[],
  without: readonly NodeId[],
  findings: FindingsBuilder,
): void {
  const present = inventories.map(({ nodeId }) => nodeId);
  for (const id of present.filter((one, i) => present.indexOf(one) !== i))
    findings.reject("duplicate-node", `two nodes have the id ${id}: give each the node.id that it had in Kafka`);
  for (const id of without.filter((one) => present.includes(one)))
    findings.reject(
      "left-out-but-here",
      `node ${id} is excluded, but is running the takeover: remove it from --without`,
    );
  const missing = missingNodes(inventories, { without });
  if (missing.length > 0)
    findings.reject(
      "missing-node",
      `the takeover has not run on ${named("node", missing)}: run it on all nodes at the same time, or exclude a lost node with --without`,
    );
  checkVoters(inventories, without, findings);
  for (const { id } of cluster.brokers.filter((one) => ![...present, ...without, ...missing].includes(one.id)))
    findings.noteFor(
      String(id),
      (ids) => `brokers that have no replicas and did not participate in the takeover are unregistered: ${ids}`,
    );
}

function checkVoters(
  inventories: readonly NodeInventory[],
  without: readonly NodeId[],
  findings: FindingsBuilder,
): void {
  const views = groupBy(inventories, ({ voterAddresses }) => voterAddresses.toSorted().join(",").toLowerCase());
  if (views.size > 1) {
    const each = Array.from(views, ([voters, nodes]) => `${voters} on ${named("node", nodes.map(idOf))}`);
    return findings.reject(
      "other-voters",
      `the voters differ (${each.join("; ")}): configure the same voters on all nodes`,
    );
  }
  const voters = ascending(inventories.flatMap((inventory) => inventory.voters));
  const gone = voters.filter((id) => without.includes(id));
  if (gone.length > 0 && gone.length * 2 >= voters.length)
    findings.reject(
      "no-quorum",
      `without ${named("node", gone)}, the ${named("voter", voters)} cannot elect a leader: a majority of the voters must participate`,
    );
  for (const { nodeId } of inventories.filter((one) => voters.includes(one.nodeId) && !one.roles.controller))
    findings.reject("not-a-controller", `node ${nodeId} is a voter: add controller to its process.roles`);
}

function idOf({ nodeId }: NodeInventory): NodeId {
  return nodeId;
}
