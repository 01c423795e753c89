/**
 * A simulated human operator who restores offline log directories, as the broker's log message advises. Once the disk
 * works again, the operator replaces the directory if it is empty, and otherwise restarts the node.
 */
import {
  decodePartitionMetadata,
  encodePartitionMetadata,
  isStray,
  PARTITION_METADATA,
  partitionDirName,
} from "../../../broker/log/files/file-names.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage, PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { conditionOf, isWithheld, lacksAwaitedDirectory } from "../../../controller/metadata/replica-disk-condition.js";
import type { SimCluster } from "../cluster/cluster.js";
import type { Incarnation, SimNode } from "../cluster/node.js";
import { partitionsOf } from "../find-active-controller.js";
import { storedSegments } from "../probes/intact-batches.js";
import type { CorruptionTracker } from "./corruption-tracker.js";

/** The interval between the operator's attempts. */
const RETRY_INTERVAL_MS = 5_000;
const SCRUB_RATE = "kontiki.log.scrub.bytes.per.second";
const DEFAULT_SCRUB_RATE = 4 * 1024 * 1024;

export class RepairOperator {
  /** See `Run.givenUp`. */
  readonly givenUp = new Set<string>();
  readonly #actedMs = new WeakMap<Incarnation, number>();
  #scrubChangedMs = -Infinity;

  constructor(
    readonly cluster: SimCluster,
    readonly corruption: CorruptionTracker,
  ) {}

  /** Called periodically. */
  inspect(): void {
    const { sim, nodes } = this.cluster;
    for (const node of nodes) {
      const { current, machine, offlineLogDirs } = node;
      const isDue = current !== null && sim.nowMs >= (this.#actedMs.get(current) ?? -Infinity) + RETRY_INTERVAL_MS;
      if (!isDue) continue;
      if (offlineLogDirs.length === 0) this.#acceptLoss(node, current);
      if (offlineLogDirs.length === 0) this.#settleAwaitedCopies(node, current);
      const path = offlineLogDirs.find((one) => !machine.disk.volume(one).failed);
      const { reads, writes, syncs } = machine.disk.faults;
      if (path === undefined || [reads, writes, syncs].includes("fail")) continue;
      this.#actedMs.set(current, sim.nowMs);
      sim.at(sim.nowMs, () => this.#act(node, current, path));
    }
  }

  /**
   * Raises a throttled scrub to its default rate, as `kontiki brokers alter` does. Plans throttle it so that faults
   * interrupt a pass, and one pass can then take longer than the time limit for repairs.
   */
  unthrottleScrub(): void {
    const { sim, nodes } = this.cluster;
    const current = nodes.find(({ isReady }) => isReady)?.current;
    const services = current?.broker?.services;
    if (!current || services === undefined || sim.nowMs < this.#scrubChangedMs + RETRY_INTERVAL_MS) return;
    if (services.settings.number(SCRUB_RATE) >= DEFAULT_SCRUB_RATE) return;
    this.#scrubChangedMs = sim.nowMs;
    sim.say("operator", () => "the scrub gets its default rate");
    const operations = [{ name: SCRUB_RATE, op: "set", value: String(DEFAULT_SCRUB_RATE) }] as const;
    const resources = [{ type: "broker", name: "", operations }] as const;
    const alter = async () => {
      const command = { kind: "incremental-alter-configs", validateOnly: false, resources } as const;
      await services.coordination.admin(command, RETRY_INTERVAL_MS);
    };
    const { broker } = current.worlds;
    broker.life.after(0, () => broker.own(alter(), "changing the scrub's rate"));
  }

  /** Accepts the loss if a wiped broker was the last eligible replica. */
  #acceptLoss(node: SimNode, current: Incarnation): void {
    const services = current.broker?.services;
    if (services === undefined) return;
    const { coordination, replicas, nodeId } = services;
    const isMissing = (p: PartitionImage) =>
      replicas.replica(p.topicId, p.index) === undefined
        ? replicas.offlineCount > 0
        : lacksAwaitedDirectory(coordination.image, p, nodeId);
    this.#giveUp(node, current, (p) => hasNoEligible(p) && p.lastKnownElr.includes(nodeId) && isMissing(p));
  }

  /**
   * Runs `kontiki topics give-up` through a broker that has lost a disk, and keeps the longest of the other logs. No
   * offsets are skipped, so the invariants still verify that no acknowledged record is lost.
   */
  #giveUp(node: SimNode, current: Incarnation, isLost: (p: PartitionImage, topic: string) => boolean): void {
    const { sim } = this.cluster;
    const coordination = current.broker?.services.coordination;
    if (coordination === undefined || !node.isReady || !this.corruption.isCorrupt(node.id)) return;
    const { broker } = current.worlds;
    for (const [p, topic] of partitionsOf(coordination.image)) {
      if (p.leader !== null || !isLost(p, topic)) continue;
      const keep = this.#longestOf(p);
      if (keep === null) continue;
      const { topicId, index: partition, partitionEpoch } = p;
      this.#actedMs.set(current, sim.nowMs);
      this.givenUp.add(`${topicId}/${partition}/${partitionEpoch}`);
      sim.say(node.machine.name, () => `the operator accepts the loss of ${topic}-${partition}, and keeps ${keep}`);
      const command = { kind: "give-up", topicId, partition, partitionEpoch, keep, firstNewOffset: 0 } as const;
      const send = async () => void (await coordination.admin(command, RETRY_INTERVAL_MS));
      broker.life.after(0, () => broker.own(send(), "giving up a partition"));
    }
  }

  /** @returns null while a replica's broker is not running, because the command would be rejected */
  #longestOf(p: PartitionImage): NodeId | null {
    if (!p.replicas.every((id) => this.cluster.node(id).isReady)) return null;
    const logs = p.replicas.flatMap((id) => {
      const log = this.cluster.node(id).current?.broker?.services.replicas.replica(p.topicId, p.index)?.log;
      return log === undefined || conditionOf(p, id) === "offline" ? [] : { id, epoch: log.lastEpoch, end: log.end };
    });
    return logs.toSorted((a, b) => b.epoch - a.epoch || b.end - a.end)[0]?.id ?? null;
  }

  /**
   * Removes the copies without a topic id for which an election waits, and restarts the node. File
   * damage leaves an intact replica, so the invariants still verify that no acknowledged record is lost.
   *
   * If the ISR and the ELR are empty, the copy may be the only complete one. It then gets its topic
   * id back, unless a new log has replaced it.
   */
  #settleAwaitedCopies(node: SimNode, current: Incarnation): void {
    const { sim } = this.cluster;
    const { machine, logDirs } = node;
    const services = current.broker?.services;
    if (services === undefined || !node.isReady) return;
    const awaited = [...partitionsOf(services.coordination.image)].filter(
      ([p]) => p.leader === null && isWithheld(p, services.nodeId),
    );
    if (awaited.length === 0) return;
    this.#actedMs.set(current, sim.nowMs);
    sim.at(sim.nowMs, () => {
      if (current.process.ended) return;
      sim.say(machine.name, () => "the operator removes or restores its copies without a topic id");
      machine.crash();
      for (const [p, topic] of awaited)
        for (const path of logDirs.flatMap((root) => copiesOf(node, root, topic, p)))
          if (hasNoEligible(p) && !isStray(path))
            machine.disk.replaceFile(`${path}/${PARTITION_METADATA}`, encodePartitionMetadata(p.topicId));
          else machine.disk.tree.removeTree(path);
    });
  }

  /**
   * Accepts the loss if the only eligible replica was on a lost disk. Unlike a wiped broker, this one stays eligible,
   * because its disk could return.
   *
   * This requires file damage on another replica, or a partition without committed records. Otherwise the operator
   * would hide a bug that makes intact replicas ineligible.
   */
  #acceptLostDisk(node: SimNode, current: Incarnation): void {
    const image = current.broker?.services.coordination.image;
    if (image === undefined) return;
    const isOnlyEligible = ({ isr, elr }: PartitionImage) => [...isr, ...elr].join() === String(node.id);
    const { damaged } = this.corruption.replicas;
    const wasOtherDamaged = ({ replicas, topicId, index }: PartitionImage) =>
      replicas.some((id) => id !== node.id && damaged.wasEverDamaged(id, topicId, index));
    this.#giveUp(
      node,
      current,
      (p, topic) =>
        isOnlyEligible(p) &&
        logsOf(node, topic, p).length === 0 &&
        (wasOtherDamaged(p) || this.#hasNothingCommitted(image, topic, p)),
    );
  }

  /**
   * A broker that crashed before it created a new partition's log reports a loss, because a removed log looks the same.
   * The cluster thus cannot know that the lost disk had no records, but the simulator can: a formerly eligible replica
   * has all committed records, and a disk is lost only while another replica has them.
   */
  #hasNothingCommitted(image: MetadataImage, topic: string, p: PartitionImage): boolean {
    const isDurable = image.config("topic", topic).get("kontiki.acks.durable") !== "false";
    const mayHaveLostCache = (id: number) =>
      !isDurable && this.cluster.sim.effectsAt.has(`${this.cluster.node(id).machine.name} power-lost`);
    const wasAlwaysEmpty = (id: number) =>
      !mayHaveLostCache(id) &&
      logsOf(this.cluster.node(id), topic, p)
        .flatMap((directory) => storedSegments(directory, "written", null))
        .every(({ base, content }) => base === 0 && content.size === 0);
    const former = p.unchecked?.replicas.filter((id) => !p.isr.includes(id) && !p.elr.includes(id)) ?? [];
    return former.some(wasAlwaysEmpty) || p.replicas.every(wasAlwaysEmpty);
  }

  #act(node: SimNode, current: Incarnation, path: string): void {
    const { sim } = this.cluster;
    const { machine } = node;
    if (current.process.ended) return;
    const directory = machine.disk.tree.find(path);
    const isEmpty = directory?.kind === "directory" && directory.entries.size === 0;
    if (isEmpty && !node.isReady) return; // the broker does not handle requests yet
    sim.say(machine.name, () => (isEmpty ? `the operator replaces ${path}` : `the operator restarts it for ${path}`));
    if (!isEmpty) return machine.crash();
    const { broker } = current.worlds;
    const replace = async () => {
      const outcome = await current.broker?.services.replicas.replaceDirectory(path);
      if (outcome?.ok !== false) return;
      sim.say(machine.name, () => `the operator is refused: ${outcome.message}`);
      this.#acceptLostDisk(node, current);
      this.#acceptLoss(node, current);
    };
    broker.life.after(0, () => broker.own(replace(), "replacing a disk"));
  }
}

function hasNoEligible({ leader, isr, elr }: PartitionImage): boolean {
  return leader === null && isr.length + elr.length === 0;
}

function logsOf({ logDirs, machine }: SimNode, topic: string, { index }: PartitionImage) {
  return logDirs.flatMap((root) => machine.disk.tree.find(`${root}/${partitionDirName(topic, index)}`) ?? []);
}

/** The paths of the partition's directories, including strays, that lack its topic id. */
function copiesOf({ machine: { disk } }: SimNode, root: string, topic: string, p: PartitionImage): readonly string[] {
  const parent = disk.tree.find(root);
  const own = partitionDirName(topic, p.index);
  return [...(parent?.kind === "directory" ? parent.entries.keys() : [])]
    .filter((name) => name === own || (isStray(name) && name.startsWith(`${own}.`)))
    .map((name) => `${root}/${name}`)
    .filter((path) => {
      const metadata = disk.cached(`${path}/${PARTITION_METADATA}`);
      return metadata === null || decodePartitionMetadata(metadata) !== p.topicId;
    });
}
