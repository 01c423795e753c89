/**
 * Takes consistent snapshots of all nodes' disks, and restarts the nodes from them. Connected clients keep their newer
 * state, so a restore must not look like a rollback: leader epochs and producer ids keep increasing, idempotent
 * producers may continue with any sequence number, and groups have no members.
 */
import { epoch, nodeId, type Uuid } from "../../platform/base/branded-id-types.js";
import type { ClusterImage } from "../../controller/metadata/image-implementation.js";
import type { MetadataRecord } from "../../controller/metadata/records.js";
import type { DiskImage } from "../sim-host/disk-image.js";
import { readAll } from "./read-partitions.js";
import type { PartitionContent } from "./recorded-traffic-types.js";
import { isSettled, partitionsOf } from "./wait-until-stable.js";
import type { SimulatedNodes } from "./simulated-nodes.js";

const WHAT = "restore did not complete";
/** Simulated time allowed for in-flight records to replicate before a snapshot. */
const CALM_MS = 100;

export interface ClusterCopy {
  /** Each node's disk. `incarnation` is set if the broker was running, so that its disk image has all its writes. */
  readonly nodes: readonly { readonly disk: DiskImage; readonly incarnation: Uuid | undefined }[];
  readonly objects: ReadonlyMap<string, Uint8Array>;
  readonly aheadMs: number;
  readonly logs: readonly PartitionContent[];
}

export async function copyCluster(nodes: SimulatedNodes): Promise<ClusterCopy> {
  await nodes.until(() => isSettled(nodes), CALM_MS);
  const logs = await readAll(nodes);
  const { image } = nodes;
  return {
    nodes: nodes.all.map(({ machine, broker, config }) => ({
      disk: machine.disk.image(),
      incarnation: broker?.isReady() === true ? image.broker(config.nodeId)?.incarnation : undefined,
    })),
    objects: new Map(nodes.bucket.objects),
    aheadMs: nodes.clock.aheadMs,
    logs,
  };
}

export async function restoreCluster(nodes: SimulatedNodes, copy: ClusterCopy): Promise<void> {
  for (const { port } of nodes.all) port.hold();
  try {
    await nodes.openPorts();
    nodes.clock.aheadMs = copy.aheadMs;
    for (const [i, node] of nodes.all.entries()) {
      node.machine.crash();
      nodes.reconnect(node);
      node.machine.disk.load(copy.nodes[i]?.disk ?? node.machine.disk.image());
    }
    nodes.replaceBucket(copy.objects);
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

async function moveOn(nodes: SimulatedNodes): Promise<void> {
  const active = () =>
    nodes.all.flatMap(({ metadata }) => (metadata === null || metadata.newest === null ? [] : [metadata]));
  await nodes.expect(WHAT, () => active().length > 0);
  const decided = active().map((metadata) =>
    metadata.decide((image) => ({ records: recordsBeyond(image, nodes.seen), reply: null })),
  );
  await nodes.await(WHAT, Promise.all(decided));
}

/**
 * Returns metadata records that advance leader epochs and the next producer id beyond all observed values. Clients
 * ignore leaders with older epochs (KIP-320), and connected clients keep their producer ids.
 */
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

/**
 * Expires all restored group members, because a departed member would block the next rebalance for a session timeout.
 * Connected members rejoin and resume from the committed offsets.
 */
async function endSessions(nodes: SimulatedNodes): Promise<void> {
  const hasMembers = () =>
    nodes.ready.some(({ services }) => [...services.groups.summaries()].some(({ members }) => members > 0));
  if (!hasMembers()) return;
  nodes.clock.skipForSessions(2 ** 31);
  await nodes.expect(WHAT, () => !hasMembers() && isSettled(nodes));
}
