/**
 * The state that a scenario can inspect: the committed metadata, each node's replica of the topic "t", and the bytes on
 * its disk.
 */
import type { NodeId } from "../../../../../src/platform/base/branded-id-types.js";
import { DATA } from "../../../../../src/testing/simulator/cluster/node.js";
import { controllerAmong, controllerViews } from "../../../../../src/testing/simulator/find-active-controller.js";
import type { ReplicaInspection } from "../../../../../src/broker/replication/replica.js";
import type { MetadataImage, PartitionImage } from "../../../../../src/controller/metadata/image-interfaces.js";
import type { QuorumInspection } from "../../../../../src/controller/raft/quorum-interfaces.js";
import { valuesIn } from "./records.js";
import { type Stage, TOPIC } from "./stage.js";

export function sight({ cluster, probes }: Stage) {
  const ids = cluster.nodes.map((node) => node.id);
  /** Batches truncated from the end of each node's log. */
  const cuts = new Map<number, number[]>();
  probes.logs.onCut.on(({ replica, facts }) => {
    if (replica.facts.topic === TOPIC)
      cuts.set(replica.node, [...(cuts.get(replica.node) ?? []), ...facts.map((fact) => fact.base)]);
  });

  /** The partition as the quorum has committed it. */
  const partition = (): PartitionImage => {
    const found = probes.metadata.image.topic(TOPIC)?.partition(0) ?? null;
    if (found === null) throw new Error("the topic is there");
    return found;
  };
  const controllers = () => controllerViews(cluster, ids);
  return {
    partition,
    leader: (): number | null => partition().leader,
    isr: (): readonly number[] => partition().isr,
    elr: (): readonly number[] => partition().elr,
    /** The active controller: the quorum leader with the newest term, or the broker that ZooKeeper elected. */
    controller: (): number | null => controllerAmong(cluster, ids)?.id ?? null,
    /** The node's view of the quorum, or null while the node is down. */
    quorum: (id: number): QuorumInspection | null => controllers().find((one) => one.id === id)?.quorum ?? null,
    /** The metadata that a controller has applied. */
    image: (id: number): MetadataImage | null => controllers().find((one) => one.id === id)?.image ?? null,
    /** Registered, unfenced, and up to date with the metadata. */
    isServing: (id: number): boolean => cluster.node(id).isUp && cluster.node(id).current?.broker?.isReady() === true,
    isFenced: (id: number): boolean => probes.metadata.image.broker(id as NodeId)?.fenced ?? true,
    /** The broker's view of its replica, or null while it has none. */
    replica(id: number): ReplicaInspection | null {
      const node = cluster.node(id);
      if (!node.isUp) return null;
      return node.current?.broker?.inspect().replicas.partitions.find(({ topic }) => topic === TOPIC) ?? null;
    },
    /** Offsets of batches that a node has truncated. */
    truncated: (id: number): readonly number[] => cuts.get(id) ?? [],
    /** The values in a node's log, including values that its process is still buffering. */
    log(id: number): readonly string[] {
      const folder = cluster
        .node(id)
        .machine.disk.tree.find(probes.logs.replica(id, TOPIC, 0)?.directory ?? `${DATA}/${TOPIC}-0`);
      if (folder?.kind !== "directory") return [];
      const values: string[] = [];
      for (const name of [...folder.entries.keys()].sort()) {
        const file = folder.entries.get(name);
        if (file?.kind !== "file" || !name.endsWith(".log")) continue;
        values.push(...valuesIn(file.peek()).values);
      }
      return values;
    },
  };
}
