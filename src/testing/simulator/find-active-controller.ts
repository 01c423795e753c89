/**
 * Finds a cluster's active controller and its committed metadata: the quorum's leader, or the broker that ZooKeeper has
 * elected.
 */
import type { MetadataImage, PartitionImage } from "../../controller/metadata/image-interfaces.js";
import type { QuorumInspection } from "../../controller/raft/quorum-interfaces.js";
import type { SimCluster } from "./cluster/cluster.js";

export interface Controller {
  readonly id: number;
  readonly image: MetadataImage;
}

export interface ControllerView extends Controller {
  readonly quorum: QuorumInspection;
}

/** The ids of the nodes to inspect. Undefined means all nodes. */
type Among = readonly number[] | undefined;

function running({ nodes }: Pick<SimCluster, "nodes">, among: Among) {
  return nodes.flatMap(({ id, isUp, current }) =>
    isUp && current !== null && (among === undefined || among.includes(id)) ? [{ id, current }] : [],
  );
}

/** State of the running controllers of a quorum. */
export function controllerViews(cluster: SimCluster, among?: Among): readonly ControllerView[] {
  return running(cluster, among).flatMap(({ id, current }) =>
    current.controller === null ? [] : [{ id, ...current.controller.inspect() }],
  );
}

/** The leader of the newest term. */
export function activeController(seen: readonly ControllerView[]): ControllerView | null {
  const leaders = seen.filter(({ quorum }) => quorum.role === "leader");
  return leaders.toSorted((a, b) => b.quorum.term - a.quorum.term)[0] ?? null;
}

export interface ElectedController extends Controller {
  readonly epoch: number;
  /** The number of metadata batches that the controller has written but not yet seen committed. */
  readonly open: number;
}

/** Brokers that consider themselves the controller and have read the metadata, newest first. */
export function electedControllers(cluster: SimCluster, among?: Among): readonly ElectedController[] {
  return running(cluster, among)
    .flatMap(({ id, current }) => {
      const log = current.zookeeper?.membership.decisions ?? null;
      if (log === null || log.newest === null) return [];
      return [{ id, image: log.image, epoch: log.fence.epoch, open: log.open.length }];
    })
    .sort((a, b) => b.epoch - a.epoch);
}

/** The active controller; null if there is none. */
export function controllerAmong(cluster: SimCluster, among?: Among): Controller | null {
  if (cluster.ensemble.length > 0) return electedControllers(cluster, among)[0] ?? null;
  return activeController(controllerViews(cluster, among));
}

/** The newest metadata that a running controller has applied, or a broker, even one whose process has exited. */
export function lastImage(cluster: SimCluster): MetadataImage | undefined {
  const ofBrokers = cluster.nodes.flatMap(({ current }) => current?.broker?.coordination.image ?? []);
  const images = [...controllerViews(cluster).map(({ image }) => image), ...ofBrokers];
  return images.toSorted((a, b) => Number(b.position - a.position))[0];
}

/** All partitions, with the names of their topics. */
export function* partitionsOf(image: MetadataImage): Generator<readonly [partition: PartitionImage, topic: string]> {
  for (const topic of image.topics()) {
    for (let i = 0; i < topic.partitionCount; i++) {
      const partition = topic.partition(i);
      if (partition !== null) yield [partition, topic.name];
    }
  }
}
