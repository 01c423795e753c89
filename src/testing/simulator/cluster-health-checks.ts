/**
 * Health checks based on the nodes' `inspect` results. They apply to the whole cluster or to its "core", a majority of
 * the nodes that must keep working while the others have permanent faults.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import {
  replicationFactor,
  type MetadataImage,
  type PartitionImage,
} from "../../controller/metadata/image-interfaces.js";
import { conditionOf } from "../../controller/metadata/replica-disk-condition.js";
import type { SimCluster } from "./cluster/cluster.js";
import type { SimNode } from "./cluster/node.js";
import {
  activeController,
  type Controller,
  controllerAmong,
  controllerViews,
  electedControllers,
  partitionsOf,
} from "./find-active-controller.js";
import type { Run } from "./run-types.js";

const MIN_ISR = "min.insync.replicas";

/** @returns a description of the first node that is not ready, or null if all are ready */
export function notReadyReason(cluster: SimCluster, ids: readonly number[]): string | null {
  for (const { id, isUp, isReady, offlineLogDirs } of ids.map((one) => cluster.node(one))) {
    if (!isReady) return `node ${id} is ${isUp ? "not ready" : "down"}`;
    if (offlineLogDirs.length > 0) return `${offlineLogDirs.join(", ")} of node ${id} is offline`;
  }
  return null;
}

/**
 * A replica on a permanently slow disk may be out of the ISR. It is marked as slow only after it has joined the ISR, so
 * it still has to catch up first.
 *
 * @returns why the cluster is unhealthy, or null if it is healthy
 */
export function unhealthyReason(cluster: SimCluster): string | null {
  const ids = cluster.nodes.map((node) => node.id);
  const down = notReadyReason(cluster, ids);
  if (down !== null) return down;
  const divided = cluster.ensemble.length > 0 ? dividedBrokers(cluster) : dividedQuorum(cluster, cluster.voters);
  if (divided !== null) return divided;
  const leader = controllerAmong(cluster);
  if (leader === null) return "there is no active controller";
  const fenced = ids.find((id) => leader.image.broker(id as NodeId)?.fenced !== false);
  if (fenced !== undefined) return `broker ${fenced} is fenced`;
  for (const [partition, topic] of partitionsOf(leader.image)) {
    const { leader: first, isr, replicas, index, adding, removing } = partition;
    const isTooSlow = (id: NodeId) =>
      conditionOf(partition, id) === "slow" && cluster.node(id).machine.disk.syncDelayMs > 0;
    if (adding.length + removing.length > 0) return `replicas of ${topic}-${index} are being reassigned`;
    if (first === null) return `${topic}-${index} has no leader`;
    if (replicas.some((id) => !isr.includes(id) && !isTooSlow(id)))
      return `the ISR of ${topic}-${index} is ${isr.join(", ")} of ${replicas.join(", ")}`;
  }
  return null;
}

/** @returns the first partition whose acks=1 records consumers cannot read yet; null if there is none */
export function uncommittedReason({ cluster, plan }: Pick<Run, "cluster" | "plan">): string | null {
  const topics = plan.clients.flatMap((one) => (one.kind === "producer" && one.acks === 1 ? one.topic : []));
  for (const { current } of topics.length === 0 ? [] : cluster.nodes)
    for (const { topic, partition, role, highWatermark, end } of current?.broker?.inspectReplicas().partitions ?? [])
      if (role === "leader" && highWatermark < end && topics.includes(topic))
        return `${topic}-${partition} has high watermark ${highWatermark}, but its log ends at ${end}`;
  return null;
}

/** @returns the first partition that its preferred replica does not lead; null if there is none */
export function unbalancedReason(cluster: SimCluster): string | null {
  const image = controllerAmong(cluster)?.image;
  if (image === undefined) return "there is no active controller";
  for (const [{ leader, replicas, index }, topic] of partitionsOf(image))
    if (leader !== replicas[0])
      return `the leader of ${topic}-${index} is ${leader ?? "none"}, its replicas are ${replicas.join(", ")}`;
  return null;
}

/** @returns why the nodes do not form a complete, caught-up quorum, or null if they do */
function dividedQuorum(cluster: SimCluster, ids: readonly number[]): string | null {
  const seen = controllerViews(cluster);
  const leader = activeController(seen);
  if (leader === null) return "the quorum has no leader";
  const behind = seen.find(
    ({ quorum }) => quorum.appliedIndex < leader.quorum.commitIndex || quorum.leader !== leader.id,
  );
  if (behind !== undefined)
    return `node ${behind.id} follows ${behind.quorum.leader ?? "no leader"} and has applied ${behind.quorum.appliedIndex} of ${leader.quorum.commitIndex}`;
  const learner = ids.find((id) => !leader.quorum.voters.some((one) => one.id === id));
  return learner === undefined ? null : `node ${learner} is not a voter`;
}

/**
 * @returns the problem if a ZooKeeper server is down or the brokers are not in sync with a single controller, or else
 *   null
 */
function dividedBrokers(cluster: SimCluster): string | null {
  const away = cluster.ensemble.find((member) => member.mode === null);
  if (away !== undefined) return `member ${away.id} of the ZooKeeper ensemble does not serve`;
  const [leader, second] = electedControllers(cluster);
  if (leader === undefined) return "no broker is the controller";
  if (second !== undefined) return `brokers ${leader.id} and ${second.id} both consider themselves the controller`;
  for (const { id, current } of cluster.nodes) {
    const seen = current?.zookeeper?.inspect();
    if (seen?.controller !== leader.id)
      return `broker ${id} follows controller ${seen?.controller ?? "none"}, not ${leader.id}`;
    if (seen.position !== leader.image.position)
      return `broker ${id} has the metadata up to ${seen.position} of ${leader.image.position}`;
  }
  return null;
}

/**
 * @param could the partitions that the `core` nodes must serve, as `topic-index`
 * @returns why the `core` nodes do not work without the other nodes, or null if they do
 */
export function coreUnhealthyReason(
  cluster: SimCluster,
  core: readonly number[],
  could: ReadonlySet<string>,
  { excuse, canElect }: Pick<Run, "excuse" | "canElect"> = {},
): string | null {
  const leader = controllerFor(cluster, core);
  if (leader === null) return "the active controller is not in the core";
  const late = core.find((id) => !cluster.node(id).isReady || leader.image.broker(id as NodeId)?.fenced !== false);
  if (late !== undefined) return `broker ${late} of the core is not ready, or fenced`;
  for (const [partition, topic] of partitionsOf(leader.image)) {
    const name = `${topic}-${partition.index}`;
    const minIsr = minIsrOf(cluster, leader.image, topic, partition);
    // The replicas are checked again, because a reassignment may have completed since `could` was computed.
    if (!could.has(name) || !isHeldBy(core, partition, minIsr)) continue;
    const { leader: first, isr, replicas } = partition;
    // Replicas in the core that have crashed or lost records may have to wait for one outside.
    const isInside = replicas.every((one) => core.includes(one));
    if (first === null && !isInside && canElect?.(partition, core) !== true) continue;
    const counts = (one: number) =>
      core.includes(one) || hangsUnnoticed(cluster, one, { topic, partition: partition.index, leader: first });
    const outside = isr.find((one) => !counts(one));
    if (first === null || !counts(first)) return `the leader of ${name} is ${first ?? "none"}`;
    if (outside !== undefined) return `broker ${outside}, which is outside of the core, is in the ISR of ${name}`;
    if (isr.length < minIsr) return `the ISR of ${name} is ${isr.join(", ")}`;
    if (!isr.every((one) => core.includes(one))) excuse?.("idle-stalled-disk", name);
  }
  return null;
}

/** With ZooKeeper, a broker with a stalled disk can still be the controller, since it stores no metadata there. */
function controllerFor(cluster: SimCluster, core: readonly number[]): Controller | null {
  const hanging = cluster.nodes.filter(({ id, machine }) => !core.includes(id) && machine.disk.faults.stalled);
  return controllerAmong(cluster, cluster.ensemble.length > 0 ? [...core, ...hanging.map(({ id }) => id)] : core);
}

/** A stalled disk goes unnoticed while nothing is written: its replicas have everything and stay in sync. */
function hangsUnnoticed(
  cluster: SimCluster,
  id: number,
  { topic, partition, leader }: { readonly topic: string; readonly partition: number; readonly leader: number | null },
): boolean {
  if (leader === null || !cluster.node(id).machine.disk.faults.stalled) return false;
  const led = cluster
    .node(leader)
    .current?.broker?.inspectReplicas()
    .partitions.find((one) => one.topic === topic && one.partition === partition);
  return led !== undefined && led.highWatermark === led.end;
}

/**
 * Whether the core alone can acknowledge a record of these topics with acks=all. It cannot if the only eligible leader
 * is outside.
 */
export function takesWrites(cluster: SimCluster, core: readonly number[], topics: ReadonlySet<string>): boolean {
  const image = controllerFor(cluster, core)?.image;
  if (image === undefined) return false;
  for (const [partition, topic] of partitionsOf(image)) {
    const { leader, isr } = partition;
    const isEnough = isr.length >= minIsrOf(cluster, image, topic, partition) && isr.every((id) => core.includes(id));
    if (topics.has(topic) && leader !== null && isEnough) return true;
  }
  return false;
}

/**
 * Partitions that the core must serve alone: enough of their replicas are in it, and one of those is eligible to lead.
 */
export function partitionsOfCore(cluster: SimCluster, core: readonly number[]): ReadonlySet<string> {
  const image = controllerAmong(cluster)?.image ?? controllerViews(cluster)[0]?.image;
  const names = new Set<string>();
  if (image === undefined) return names;
  for (const [partition, topic] of partitionsOf(image)) {
    const isEligible = [...partition.isr, ...partition.elr].some((one) => core.includes(one));
    if (isEligible && isHeldBy(core, partition, minIsrOf(cluster, image, topic, partition)))
      names.add(`${topic}-${partition.index}`);
  }
  return names;
}

/** Whether at least `minIsr` of the partition's replicas are on these nodes. */
function isHeldBy(nodes: readonly number[], partition: PartitionImage, minIsr: number): boolean {
  return partition.replicas.filter((one) => nodes.includes(one)).length >= minIsr;
}

/**
 * The effective `min.insync.replicas`, as leaders and controllers compute it: the topic, cluster or node setting, in
 * that order, capped at the replication factor.
 */
export function minIsrOf(
  { nodes }: SimCluster,
  image: MetadataImage,
  topic: string,
  partition: Parameters<typeof replicationFactor>[0],
): number {
  const text = image.config("topic", topic).get(MIN_ISR) ?? image.config("broker", "").get(MIN_ISR);
  const minIsr = text === undefined ? (nodes[0]?.config.settings.number(MIN_ISR) ?? 1) : Number(text);
  return Math.min(minIsr, replicationFactor(partition));
}

export function isUncleanEnabled({ settings }: Run["plan"], image: MetadataImage, topic: string): boolean {
  const name = "unclean.leader.election.enable";
  return (image.config("topic", topic).get(name) ?? image.config("broker", "").get(name) ?? settings[name]) === "true";
}

/** The state of a node in one line. */
export function describeNode({ isUp, current, machine }: SimNode): string {
  if (!isUp || current === null) return machine.powered ? "down" : "without power";
  const broker =
    current.broker === null ? "broker starting" : current.broker.isReady() ? "broker ready" : "broker not ready";
  const { zookeeper } = current;
  if (zookeeper !== null) {
    const { state, controller, controllerEpoch, epoch, position } = zookeeper.inspect();
    const turn = controllerEpoch === null ? "" : `, controller in epoch ${controllerEpoch}`;
    return `${broker}, ${state} in epoch ${epoch ?? "none"}, controller ${controller ?? "none"}${turn}, metadata up to ${position}; ${zookeeper.awaits ?? "up to date"}`;
  }
  if (current.controller === null) return `controller starting, ${broker}`;
  const { voters, notes, ...own } = current.controller.inspect().quorum;
  const log = `log ${own.logStart} to ${own.lastIndex}, durable ${own.durableIndex}, committed ${own.commitIndex}, applied ${own.appliedIndex}${own.repairing ? ", repairing" : ""}`;
  const matches = voters.map((one) => `${one.id}:${one.matchIndex}`).join(" ");
  return `${own.standing} ${own.role} in term ${own.term}, leader ${own.leader ?? "none"}, ${log}, voters ${matches}, ${broker}${notes.length > 0 ? `; ${notes.join("; ")}` : ""}`;
}
