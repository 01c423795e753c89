/**
 * Copies the disks of all nodes at one moment, and starts the nodes from such copies. Clients keep what they have learned since, so a restore makes the past look new to
 * them: leader epochs and producer ids go on rising, idempotent producers may continue with any sequence, and groups have no members.
 */
import { epoch, nodeId, type Uuid } from "../../platform/base/ids.js";
import type { ClusterImage } from "../../controller/metadata/cluster-image.js";
import type { MetadataRecord } from "../../controller/metadata/records.js";
import type { DiskImage } from "../sim-host/disk-image.js";
import { readAll } from "./content.js";
import type { PartitionContent } from "./exchange.js";
import { isSettled, partitionsOf } from "./health.js";
import type { Nodes } from "./nodes.js";

const WHAT = "restore did not complete";
/** Of the machines' time: for records that are on their way. */
const CALM_MS = 100;

export interface ClusterCopy {
  /** By node. `incarnation`: of a broker that was up, so that its disk has all that it wrote. */
  readonly nodes: readonly { readonly disk: DiskImage; readonly incarnation: Uuid | undefined }[];
  readonly aheadMs: number;
  readonly logs: readonly PartitionContent[];
}

export async function copyCluster(nodes: Nodes): Promise<ClusterCopy> {
  await nodes.until(() => isSettled(nodes), CALM_MS);
  const logs = await readAll(nodes);
  const { image } = nodes;
  return {
    nodes: nodes.all.map(({ machine, broker, config }) => ({
      disk: machine.disk.image(),
      incarnation: broker?.isReady() === true ? image.broker(config.nodeId)?.incarnation : undefined,
    })),
    aheadMs: nodes.clock.aheadMs,
    logs,
  };
}

export async function restoreCluster(nodes: Nodes, copy: ClusterCopy): Promise<void> {
  for (const { port } of nodes.all) port.hold();
  try {
    await nodes.openPorts();
    nodes.clock.aheadMs = copy.aheadMs;
    for (const [i, node] of nodes.all.entries()) {
      node.machine.crash();
      nodes.reconnect(node);
      node.machine.disk.load(copy.nodes[i]?.disk ?? node.machine.disk.image());
    }
    for (const node of nodes.all) node.startController();
    await moveOn(nodes);
    for (const [i, node] of nodes.all.entries()) node.startBroker(copy.nodes[i]?.incarnation);
    await nodes.expect(WHAT, () => isSettled(nodes));
    await endSessions(nodes);
    nodes.restoredEnds = new Map(nodes.replicas.map(({ key, log }) => [key, log.end]));
    nodes.forgetSequences();
  } finally {
    for (const { port } of nodes.all) port.release();
  }
  await nodes.letClientsNotice();
}

async function moveOn(nodes: Nodes): Promise<void> {
  const active = () =>
    nodes.all.flatMap(({ metadata }) => (metadata === null || metadata.newest === null ? [] : [metadata]));
  await nodes.expect(WHAT, () => active().length > 0);
  const decided = active().map((metadata) =>
    metadata.decide((image) => ({ records: recordsBeyond(image, nodes.seen), reply: null })),
  );
  await nodes.await(WHAT, Promise.all(decided));
}

/** Clients ignore leaders of epochs that they have left behind (KIP-320), and those that are connected keep their producer ids. */
function recordsBeyond(
  image: ClusterImage,
  seen: { readonly leaderEpoch: number; readonly nextProducerId: bigint },
): readonly MetadataRecord[] {
  const changes = new Map<Uuid, Extract<MetadataRecord, { kind: "partitions-changed" }>["rows"][number][]>();
  for (const { partition: p } of partitionsOf(image)) {
    const rows = changes.get(p.topicId) ?? [];
    changes.set(p.topicId, rows);
    const leaderEpoch = epoch(Math.max(seen.leaderEpoch, p.leaderEpoch) + 1);
    rows.push({ ...p, leaderEpoch, partitionEpoch: p.partitionEpoch + 1, directories: null, unclean: false });
  }
  const records = [...changes].map(([topicId, rows]): MetadataRecord => ({
    kind: "partitions-changed",
    topicId,
    rows,
  }));
  if (seen.nextProducerId <= image.nextProducerId) return records;
  return [...records, { kind: "producer-ids", next: seen.nextProducerId, broker: nodeId(1) }];
}

/** A member that has gone since would hold up the next rebalance for a whole session. Those that are connected rejoin, and read from the committed offsets. */
async function endSessions(nodes: Nodes): Promise<void> {
  const hasMembers = () =>
    nodes.ready.some(({ services }) => [...services.groups.summaries()].some(({ members }) => members > 0));
  if (!hasMembers()) return;
  nodes.clock.skipForSessions(2 ** 31);
  await nodes.expect(WHAT, () => !hasMembers() && isSettled(nodes));
}
