/** Brokers, topics and partitions as Metadata, DescribeCluster and DescribeTopicPartitions return them. */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { BrokerImage, MetadataImage, PartitionImage } from "../../controller/metadata/image-interfaces.js";
import { topicNameFault } from "../../controller/metadata/topic-name.js";
import { conditionOf, lacksAwaitedDirectory } from "../../controller/metadata/replica-disk-condition.js";
import { errorCode, type ErrorName } from "../../protocol/wire/errors.js";
import { type Addressed, asDialled } from "./per-client-advertised-host.js";
import type { BrokerServices } from "./api-handler-dependencies.js";

export interface BrokerView {
  readonly id: NodeId;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
  readonly fenced: boolean;
}

/** Brokers with the client's listener, sorted by id. */
export function brokersOn(
  image: MetadataImage,
  to: Addressed,
  options: { readonly fenced: boolean },
): readonly BrokerView[] {
  const views: BrokerView[] = [];
  for (const broker of image.brokers()) {
    const view = brokerOn(broker, to.listener);
    if (view !== null && (options.fenced || !view.fenced)) views.push(asDialled(image, to, view));
  }
  return views;
}

export function brokerOn(broker: BrokerImage, listener: string): BrokerView | null {
  const found = broker.listeners.find((one) => one.name === listener);
  return found === undefined
    ? null
    : { id: broker.id, host: found.host, port: found.port, rack: broker.rack, fenced: broker.fenced };
}

/** Addresses of the leaders that NOT_LEADER_OR_FOLLOWER names, so that the client need not ask for them (KIP-951). */
export function leaderEndpoints(image: MetadataImage, leaders: readonly number[], to: Addressed) {
  return [...new Set(leaders)].flatMap((id) => {
    const broker = id < 0 ? null : image.broker(id as NodeId);
    const view = broker === null ? null : brokerOn(broker, to.listener);
    return view === null
      ? []
      : [asDialled(image, to, { nodeId: id, host: view.host, port: view.port, rack: view.rack })];
  });
}

/**
 * The controller id reported to clients, which send admin requests to it. Every broker forwards those requests. As in
 * Kafka, it is a random broker in Raft mode and the active controller in ZooKeeper mode.
 *
 * @param alive the brokers in the response; if empty, the result is -1
 */
export function controllerOf(
  { coordination, world }: Pick<BrokerServices, "coordination" | "world">,
  alive: readonly Pick<BrokerView, "id">[],
): number {
  const { controller, quorum } = coordination;
  if (quorum === null && alive.some(({ id }) => id === controller)) return controller ?? -1;
  return alive[world.random.below(Math.max(1, alive.length))]?.id ?? -1;
}

/**
 * A partition's fields for Metadata and DescribeTopicPartitions. The leader is -1 if the client cannot use it. A
 * replica is offline if its broker or disk is down.
 *
 * @param unreachable the error for a leader without the client's listener
 */
export function partitionFields(
  image: MetadataImage,
  partition: PartitionImage,
  partitionIndex: number,
  listener: string,
  unreachable: ErrorName,
) {
  const isAlive = (id: NodeId) => {
    const broker = image.broker(id);
    return broker !== null && !broker.fenced && brokerOn(broker, listener) !== null;
  };
  const { leader, leaderEpoch, replicas } = partition;
  const broker = leader === null ? null : image.broker(leader);
  const isUp = broker !== null && !broker.fenced;
  const isUsable = isUp && brokerOn(broker, listener) !== null;
  return {
    errorCode: errorCode(isUsable ? "NONE" : isUp ? unreachable : "LEADER_NOT_AVAILABLE"),
    partitionIndex,
    leaderId: isUsable ? broker.id : -1,
    leaderEpoch,
    replicaNodes: replicas,
    isrNodes: partition.isr,
    offlineReplicas: replicas.filter(
      (id) => !isAlive(id) || conditionOf(partition, id) === "offline" || lacksAwaitedDirectory(image, partition, id),
    ),
  };
}

export function isTopicName(name: string): boolean {
  return topicNameFault(name) === null;
}
