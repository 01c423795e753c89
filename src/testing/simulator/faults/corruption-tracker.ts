/**
 * Tracks wiped and corrupt disks, so that faults never destroy more data than the cluster is designed to survive. A
 * disk may be wiped or corrupted only if, without it, a majority of voters has every committed Raft entry, and another
 * ISR or ELR member has every acknowledged record.
 *
 * A node counts as corrupt until it is repaired: its disk has no flipped bits, the Raft leader knows that it has all
 * committed entries, and it has registered again and is in the ISR of all its partitions, which have leaders.
 *
 * These conditions are read from the running nodes. While that is not possible, no disk may be corrupted and none
 * counts as repaired. In ZooKeeper mode, brokers' disks have no Raft log.
 *
 * Damage to segments and journals affects only single replicas, which replica-damage-tracker.ts tracks.
 */
import { InvariantError } from "../../../platform/base/assert.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import type { QuorumInspection } from "../../../controller/raft/quorum-interfaces.js";
import { isFull } from "../../../platform/world/disk.js";
import type { SimCluster } from "../cluster/cluster.js";
import type { SimNode } from "../cluster/node.js";
import {
  activeController,
  controllerAmong,
  type ControllerView,
  controllerViews,
  electedControllers,
  lastImage,
  partitionsOf,
} from "../find-active-controller.js";
import type { FileContent } from "../../sim-host/file-content.js";
import type { DiskImage } from "../../sim-host/disk-image.js";
import type { Volume } from "../../sim-host/volume.js";
import type { FileTree } from "../../sim-host/file-tree.js";
import type { Plan } from "../plan/plan-schema.js";
import type { Removals } from "../run-types.js";
import type { Simulation } from "../../sim-host/simulation.js";
import type { FileDamage } from "../../sim-host/disk-faults.js";
import { ReplicaDamageTracker } from "./replica-damage-tracker.js";

interface Flip {
  readonly path: string;
  readonly file: FileContent;
  readonly position: number;
  readonly bit: number;
  readonly before: number;
}

export interface DiskCopy {
  readonly image: DiskImage;
  /** A copy of a volume that has been replaced since would be another disk, not an older one. */
  readonly volumes: readonly Volume[];
}

interface Corruption {
  /**
   * The broker epoch at the time of the corruption. A repaired node has a newer epoch. Null if a volume was replaced
   * while the broker was running.
   */
  brokerEpoch: bigint | null;
  /** For each damaged file, a function that describes the damage, or returns null once it is gone. */
  readonly remains: (() => string | null)[];
  /** The metadata log is intact, and the quorum may depend on it. */
  sparesQuorum: boolean;
  isOldCopy: boolean;
  /** Since when the node has failed to stay up for `RUNS_AFTER_MS`, or null while it runs stably. */
  downSinceMs: number | null;
  /** The latest process of the node, and when it was first seen. */
  seen: { readonly incarnation: object | null; readonly sinceMs: number };
}

/** How long after a disk fault a process may still fail because of it: a stalled disk reports errors late. */
const AFTERMATH_MS = 30_000;
/** Errors that are bugs, whatever the state of the disk. */
const BUGS = [InvariantError, TypeError, RangeError, ReferenceError] as const;
/** If a node fails to start with a corrupt disk for this long, the disk is replaced, as an operator would do. */
const REPLACE_AFTER_MS = 15_000;
/**
 * A start counts as successful after the broker has run for this long, because it detects a wrong cluster id only when
 * it reaches a controller.
 */
const RUNS_AFTER_MS = 3_000;

export class CorruptionTracker {
  readonly #corruptions = new Map<number, Corruption>();
  /** Voters that clients have removed from the quorum or are removing. */
  readonly #removed = new Set<number>();
  /** Node → when its injected I/O errors ended, or Infinity while they continue. */
  readonly #failing = new Map<number, { untilMs: number; holds: number }>();
  #committed = 0;
  readonly replicas: ReplicaDamageTracker;

  constructor(
    readonly sim: Simulation,
    readonly cluster: SimCluster,
    clients: Plan["clients"] = [],
  ) {
    const reassigned = clients.flatMap((client) => (client.kind === "reassigner" ? client.topics : []));
    this.replicas = new ReplicaDamageTracker(cluster, new Set(reassigned.map(({ name }) => name)), (id) => {
      const corruption = this.#corruptions.get(id);
      return corruption === undefined
        ? "intact"
        : corruption.remains.length > 0 || corruption.isOldCopy
          ? "corrupt"
          : "emptied";
    });
  }

  // ---- exemptions

  isCorrupt(node: number): boolean {
    return this.#corruptions.has(node);
  }

  hasOldCopy(node: number): boolean {
    return this.#corruptions.get(node)?.isOldCopy === true;
  }

  hasOldMetadataLog(node: number): boolean {
    return this.hasOldCopy(node) && this.#corruptions.get(node)?.sparesQuorum === false;
  }

  /**
   * Whether an injected fault, such as an I/O error or corruption, explains a process failure. Programming errors and
   * full disks never justify a failure.
   */
  explainsFailure(node: number, cause: unknown): boolean {
    if (BUGS.some((bug) => cause instanceof bug) || isFull(cause)) return false;
    const failing = this.#failing.get(node);
    return this.#corruptions.has(node) || (failing !== undefined && failing.untilMs + AFTERMATH_MS >= this.sim.nowMs);
  }

  readonly removals: Removals = {
    begin: (node) => {
      const allowed = this.#quorumWithout(node) !== null;
      if (allowed) this.#removed.add(node);
      return allowed;
    },
    end: (node) => void this.#removed.delete(node),
  };

  get removedNodes(): readonly number[] {
    return [...this.#removed].sort((a, b) => a - b);
  }

  get corruptNodes(): readonly number[] {
    return [...this.#corruptions.keys()].sort((a, b) => a - b);
  }

  /** The nodes that are corrupt or have a damaged replica. */
  get affectedNodes(): readonly number[] {
    return [...this.corruptNodes, ...this.replicas.damaged.all.map(({ node }) => node)];
  }

  /** @returns what the nodes lack to be repaired, or null. Flipped bits that were never read may remain. */
  unrepaired(which: (id: number) => boolean): string | null {
    const disks = this.corruptNodes.filter(which).map((id) => this.lacks(id, { flips: false }));
    const replicas = this.replicas.damaged.all.filter(({ node }) => which(node)).map((one) => this.replicas.lacks(one));
    return [...disks, ...replicas].filter((lack) => lack !== null).join("; ") || null;
  }

  // ---- called by fault injectors

  /** Records that the node's disk returns I/O errors until the returned function is called. */
  beginFailing(node: number): () => void {
    const failing = this.#failing.get(node) ?? { untilMs: 0, holds: 0 };
    this.#failing.set(node, failing);
    failing.holds++;
    failing.untilMs = Infinity;
    return () => {
      if (--failing.holds === 0) failing.untilMs = this.sim.nowMs;
    };
  }

  /** Whether the cluster can tolerate that this node's disk is emptied or corrupted now. */
  mayCorrupt(id: number, becomes: "emptied" | "corrupt" = "emptied"): boolean {
    const image = this.#committedWithout(id);
    return image !== null && this.#isKeptWithout(id, becomes, image);
  }

  /** Like `mayCorrupt` for a fault that spares the metadata log. It can also be asked while all nodes are down. */
  mayCorruptLogs(id: number): boolean {
    const image = lastImage(this.cluster);
    return image !== undefined && this.#corruptions.size === 0 && this.#isKeptWithout(id, "corrupt", image);
  }

  /**
   * Whether the node may return with an older metadata log and vote. Every other voter must be in its term and have all
   * entries that it may have acknowledged, because nothing else stops it from electing a leader without them.
   */
  mayForgetVotes(id: number): boolean {
    const quorums = this.#quorums();
    const leader = activeController(controllerViews(this.cluster))?.quorum;
    if (leader === undefined || quorums.length < this.cluster.voters.length) return false;
    const isLevel = ({ term, lastIndex, durableIndex }: QuorumInspection) =>
      term === leader.term &&
      [lastIndex, durableIndex, leader.commitIndex].every((index) => index === leader.lastIndex);
    return this.#quorumWithout(id) !== null && quorums.every(isLevel);
  }

  #isKeptWithout(id: number, becomes: "emptied" | "corrupt", image: MetadataImage): boolean {
    if (!this.replicas.survivesWithout(id, becomes, image)) return false;
    for (const [{ replicas, isr, elr }] of partitionsOf(image)) {
      const isKept = [...isr, ...elr].some((one) => one !== id && !this.#corruptions.has(one));
      if (replicas.includes(id as NodeId) && !isKept) return false;
    }
    return true;
  }

  wipe(id: number): void {
    const { machine } = this.cluster.node(id);
    this.#declare(id);
    this.sim.say(machine.name, () => "the disk is wiped");
    machine.disk.wipe();
  }

  /** @returns null if the disk has a fault, which the copy would bring back after its repair */
  copyDisk(id: number): DiskCopy | null {
    const { machine, volumes } = this.cluster.node(id);
    const { disk } = machine;
    const isReadable = disk.tree
      .files()
      .every(({ file }) => file.isReadable() && !file.volume.failed && !file.hasHoles);
    if (!isReadable || this.affectedNodes.includes(id)) return null;
    return { image: disk.image(), volumes: volumes.map((path) => disk.volume(path)) };
  }

  /**
   * Does nothing unless another eligible replica can reveal what each log lacks. Without `withQuorum`, the metadata log
   * stays as it is, as if it were on a disk of its own.
   */
  restoreCopy(id: number, copy: DiskCopy, { withQuorum }: { readonly withQuorum: boolean }): void {
    const { machine, volumes, quorumDirectory } = this.cluster.node(id);
    const isSameDisk = volumes.every((path, i) => machine.disk.volume(path) === copy.volumes[i]);
    if (!isSameDisk || copy.volumes.some(({ failed }) => failed) || !this.mayCorruptLogs(id)) return;
    const corruption = this.#declare(id, !withQuorum);
    corruption.isOldCopy = true;
    this.sim.say(machine.name, () => `an old copy replaces the ${withQuorum ? "disk" : "log directories"}`);
    machine.disk.restoreCopy(copy.image, withQuorum ? null : quorumDirectory);
  }

  replaceVolume(id: number, path: string): void {
    const node = this.cluster.node(id);
    const earlierEpoch = this.#corruptions.get(id)?.brokerEpoch ?? null;
    const corruption = this.#declare(id);
    if (node.isUp) corruption.brokerEpoch = earlierEpoch;
    node.machine.disk.replaceVolume(path);
  }

  /** @returns false if there is no such byte on disk */
  flip(id: number, path: string, position: number, bit: number): boolean {
    const { disk } = this.cluster.node(id).machine;
    const file = disk.tree.durableFile(path);
    const before = file?.peekDurable()[position];
    if (file === null || before === undefined) return false;
    // The corruption is recorded before observers see the change.
    this.#declare(id).remains.push(() => remaining(disk.tree, { path, file, position, bit, before }));
    this.replicas.beforeNodeFileDamage(this.cluster.node(id), path);
    return disk.flipBit(path, position, bit);
  }

  /**
   * Damages a file on which more than one replica's records depend. A running process may not notice, so the node
   * counts as corrupt at least until that process has ended.
   */
  damageFile(id: number, path: string, damage: FileDamage, { sparesQuorum = false } = {}): void {
    const { machine, current } = this.cluster.node(id);
    const file = machine.disk.tree.findFile(path);
    const isUnreadable = () =>
      file?.isReadable() === false && machine.disk.tree.files().some((one) => one.file === file);
    this.#declare(id, sparesQuorum).remains.push(() =>
      current?.process.ended === false || isUnreadable() ? path : null,
    );
    this.sim.tookEffect("node-file-damaged", machine.name);
    this.replicas.beforeNodeFileDamage(this.cluster.node(id), path);
    machine.disk.damage(path, damage);
    if (current?.process.ended !== false) machine.disk.observer?.invalidated(machine.disk);
  }

  /** Checks for completed repairs. Called periodically. */
  checkRepairs(): void {
    this.commitIndex();
    this.replicas.checkRepairs();
    for (const id of this.corruptNodes) {
      this.#replaceIfStartFails(id);
      if (this.lacks(id) === null) this.#corruptions.delete(id);
    }
    const { lostNonDurableLists } = this.replicas.damaged;
    for (const id of lostNonDurableLists) if (!this.isCorrupt(id)) lostNonDurableLists.delete(id);
  }

  // ---- safety and repair checks

  #declare(id: number, sparesQuorum = false): Corruption {
    let corruption = this.#corruptions.get(id);
    const image = this.#newest()?.image ?? controllerAmong(this.cluster)?.image ?? lastImage(this.cluster);
    const epoch = image?.broker(id as NodeId)?.epoch ?? -1n; // the cast is safe, because the plan's ids are node ids
    if (corruption === undefined) {
      corruption = {
        brokerEpoch: epoch,
        remains: [],
        sparesQuorum,
        isOldCopy: false,
        downSinceMs: null,
        seen: { incarnation: null, sinceMs: this.sim.nowMs },
      };
      this.#corruptions.set(id, corruption);
    }
    corruption.sparesQuorum &&= sparesQuorum;
    // A registration that followed an earlier corruption cannot have reported this one, so a newer epoch is required.
    if (corruption.brokerEpoch === null || epoch > corruption.brokerEpoch) corruption.brokerEpoch = epoch;
    return corruption;
  }

  /**
   * Replaces a corrupt disk with which the node repeatedly fails to start, as an operator would do. This is safe,
   * because the disk already counts as lost.
   */
  #replaceIfStartFails(id: number): void {
    const corruption = this.#corruptions.get(id);
    const node = this.cluster.node(id);
    if (corruption === undefined || corruption.sparesQuorum || !node.wanted) return;
    const { nowMs } = this.sim;
    if (corruption.seen.incarnation !== node.current) corruption.seen = { incarnation: node.current, sinceMs: nowMs };
    const rejected = isRejected(node);
    const started = node.isUp && node.current !== null && node.current.broker !== null && !rejected;
    const runs = started && nowMs - corruption.seen.sinceMs >= RUNS_AFTER_MS;
    corruption.downSinceMs = runs ? null : (corruption.downSinceMs ?? nowMs);
    if (
      (node.isUp && !rejected) ||
      corruption.downSinceMs === null ||
      nowMs - corruption.downSinceMs < REPLACE_AFTER_MS ||
      !node.machine.powered
    )
      return;
    corruption.downSinceMs = null;
    this.sim.say(node.machine.name, () => "damaged disk replaced: the node does not start with it");
    node.machine.crash();
    this.wipe(id);
  }

  /**
   * @returns the commit index, if a majority of the voters has all committed entries without this node; otherwise null
   */
  #quorumWithout(id: number): number | null {
    const size = this.cluster.voters.length;
    const minority = Math.floor((size - 1) / 2);
    const isVoter = (one: number) => this.cluster.voters.includes(one);
    const lost = new Set([...this.#corruptions.keys(), ...this.#removed, id].filter(isVoter));
    if (lost.size > minority) return null;
    const quorums = this.#quorums();
    const committed = this.commitIndex();
    const whole = quorums.filter(
      (one) => !lost.has(one.nodeId) && one.standing === "voter" && !one.repairing && one.durableIndex >= committed,
    );
    return whole.length < size - minority ? null : committed;
  }

  /** @returns the committed metadata, if the cluster has it without this node; null if that is not certain */
  #committedWithout(id: number): MetadataImage | null {
    if (this.cluster.ensemble.length > 0) {
      const [elected, second] = electedControllers(this.cluster);
      return elected !== undefined && second === undefined && elected.open === 0 ? elected.image : null;
    }
    const committed = this.#quorumWithout(id);
    const newest = committed === null ? undefined : this.#newest();
    return newest !== undefined && newest.quorum.appliedIndex >= (committed ?? 0) ? newest.image : null;
  }

  /** @returns why the node does not count as repaired, or null if it is repaired or was never corrupt */
  lacks(id: number, { flips = true }: { readonly flips?: boolean } = {}): string | null {
    const corruption = this.#corruptions.get(id);
    if (corruption === undefined) return null;
    const [flip] = corruption.remains.flatMap((describe) => describe() ?? []);
    if (flips && flip !== undefined) return `${flip} of node ${id} is still flipped`;
    const lacking =
      this.cluster.ensemble.length > 0 || !this.cluster.voters.includes(id) ? null : this.#lacksOfQuorum(id);
    if (lacking !== null) return lacking;
    const image = controllerAmong(this.cluster)?.image ?? null;
    const broker = image?.broker(id as NodeId) ?? null;
    if (image === null || broker === null || broker.fenced || broker.epoch <= (corruption.brokerEpoch ?? -1n))
      return `broker ${id} has not registered again`;
    for (const [{ replicas, isr, index, leader }, topic] of partitionsOf(image)) {
      if (!replicas.includes(id as NodeId)) continue;
      if (!isr.includes(id as NodeId)) return `broker ${id} is not in the ISR of ${topic}-${index}`;
      // A replica that cannot notice its loss stays in the ISR until an election compares it.
      if (leader === null) return `${topic}-${index} has no leader`;
    }
    return this.cluster.node(id).logDirs.length > 1 ? unrepairedLogDirsReason(this.cluster, id, image) : null;
  }

  #lacksOfQuorum(id: number): string | null {
    const quorums = this.#quorums();
    const own = quorums.find((one) => one.nodeId === id);
    if (own === undefined) return `node ${id} does not run`;
    if (own.standing !== "voter" || own.repairing)
      return `node ${id} is ${own.repairing ? "repairing its log" : `a ${own.standing}`}`;
    const leader = activeController(controllerViews(this.cluster))?.quorum;
    if (leader === undefined) return "the quorum has no leader";
    const seen = leader.voters.find((one) => one.id === id);
    if (seen === undefined || seen.directoryId !== own.directoryId)
      return `the quorum's leader does not know node ${id} as a voter`;
    if (seen.matchIndex < leader.commitIndex || own.durableIndex < leader.commitIndex)
      return `node ${id} holds entries up to ${seen.matchIndex} of ${leader.commitIndex}`;
    return null;
  }

  /** Remembered, because no node knows it after all have restarted. */
  commitIndex(): number {
    return (this.#committed = Math.max(this.#committed, ...this.#quorums().map((one) => one.commitIndex)));
  }

  #quorums(): readonly QuorumInspection[] {
    return controllerViews(this.cluster).map(({ quorum }) => quorum);
  }

  /** The controller with the newest applied metadata. */
  #newest(): ControllerView | undefined {
    return controllerViews(this.cluster).toSorted((a, b) => b.quorum.appliedIndex - a.quorum.appliedIndex)[0];
  }
}

/**
 * Checks a JBOD broker's replicas directly. A broker takes a log directory offline without registering again, so the
 * controller may not know yet.
 */
function unrepairedLogDirsReason(cluster: SimCluster, id: number, image: MetadataImage): string | null {
  const [offline] = cluster.node(id).offlineLogDirs;
  if (offline !== undefined) return `${offline} of node ${id} is offline`;
  for (const [{ replicas, leader, index }, topic] of partitionsOf(image)) {
    if (!replicas.includes(id as NodeId)) continue;
    const [own, led] = [id, leader ?? id].map((one) => {
      const { isUp, current } = cluster.node(one);
      const rows = isUp ? current?.broker?.inspectReplicas().partitions : undefined;
      return rows?.find((row) => row.topic === topic && row.partition === index);
    });
    if (own === undefined || led === undefined || own.end < led.highWatermark)
      return `broker ${id} has not all of ${topic}-${index}`;
  }
  return null;
}

/**
 * @returns where a flipped bit still is on disk, even if its file was renamed or moved to another disk since; null if
 *   it is gone
 */
function remaining(tree: FileTree, flip: Flip): string | null {
  const { file, position, before } = flip;
  if (file.durableSize <= position || file.peekDurable()[position] === before) return null;
  const found = tree.files("durable").find((one) => one.file === file || isCopy(flip, one.path, one.file));
  return found === undefined ? null : `byte ${position} of ${found.path}`;
}

/**
 * Whether `file` is a copy of the corrupt file. A move between disks copies corrupt bytes unchanged, and a segment may
 * since have been truncated after them.
 */
function isCopy(flip: Flip, path: string, file: FileContent): boolean {
  const name = flip.path
    .replace(/\.swap$/, "")
    .split("/")
    .slice(-2)
    .join("/");
  if (!path.endsWith(`/${name}`)) return false;
  const end = name.endsWith(".log") ? flip.position + 1 : flip.file.durableSize;
  return file.peekDurable().subarray(0, end).equals(flip.file.peekDurable().subarray(0, end));
}

/**
 * Whether the broker is connected to ZooKeeper but does not register, because its disk has the wrong cluster id or node
 * id.
 */
function isRejected({ isUp, current }: SimNode): boolean {
  const seen = isUp ? current?.zookeeper?.inspect() : undefined;
  return seen?.epoch === null && seen.zookeeper?.state === "connected";
}
