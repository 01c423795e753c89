/**
 * Tracks damaged segments and journals, so that faults stay within what replicas can repair from each other. Any number
 * of replicas may be damaged at the same time, under these conditions:
 *
 * - Each damaged batch has an intact, durable copy on another replica, which that replica's recovery will keep.
 * - A compacted log is only refetched whole, so one eligible replica has no damage at all. The same applies to a topic
 *   that does not wait for fsync. If both apply, a whole replica has synced its log beyond the damaged batches.
 * - Recovery cannot distinguish a damaged tail from a torn write. Only a comparison with another eligible replica
 *   reveals it, so `min.insync.replicas` is at least 2, and no other replica has damage for which it could lose its
 *   eligibility.
 * - A reassignment may remove any replica, so at most one copy of each batch is lost if a client reassigns the topic.
 *
 * The conditions are read from the disks, so they can also be checked while the nodes are down.
 */
import { decodeCheckpoint, LOG_STARTS, RECOVERY_POINTS } from "../../../broker/log/directory/checkpoint-file.js";
import {
  COMPACTED,
  decodePartitionMetadata,
  JOURNAL_HALVES,
  PARTITION_METADATA,
  SYNC_FAILED,
} from "../../../broker/log/files/file-names.js";
import { decodeJournal } from "../../../broker/log/journal/journal-format.js";
import { NON_DURABLE_LIST } from "../../../broker/replication/non-durable-replicas.js";
import type { MetadataImage, PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import { baseOffsetAt } from "../../../protocol/records/batch.js";
import type { FileDamage } from "../../sim-host/disk-faults.js";
import type { FileContent } from "../../sim-host/file-content.js";
import { minIsrOf } from "../cluster-health-checks.js";
import type { SimCluster } from "../cluster/cluster.js";
import type { Incarnation, SimNode } from "../cluster/node.js";
import { controllerAmong, partitionsOf } from "../find-active-controller.js";
import { getOrInsert } from "../map-helpers.js";
import { type BatchIdentity, DamagedReplicas, type ReplicaDamage } from "../probes/damaged-replicas.js";
import {
  firstGap,
  intactBatches,
  lastRecoverable,
  nextIntactBatch,
  type StoredSegment,
  storedSegments,
} from "../probes/intact-batches.js";
import { checkpointedStart } from "../probes/saved-log-start.js";
import { LostCompactionMarks } from "./lost-compaction-marks.js";

/** The state of a node's disk as a whole (corruption-tracker.ts). */
export type DiskState = "intact" | "emptied" | "corrupt";

/** A replica that its node's disk holds. */
export interface StoredReplica {
  readonly node: SimNode;
  readonly topic: string;
  readonly state: PartitionImage;
  readonly directory: string;
}

/** What a fault would destroy on one replica. */
export interface Loss {
  readonly batches: readonly BatchIdentity[];
  /** See `ReplicaDamage`. */
  readonly tailFrom: number;
  readonly isSilent: boolean;
}

/** The conditions for a replica to count as repaired, apart from having intact files. */
interface Repair {
  /** A process that has not noticed the damage, and must end first. */
  unaware: Incarnation | null;
  /** Gaps are normal in a compacted log, so only a new file at these offsets shows that they were fetched again. */
  readonly stale: { readonly base: number; readonly files: readonly FileContent[] }[];
  /** The leader's log end offset at an earlier check. */
  goal: { readonly epoch: number; readonly end: number } | null;
}

/** A damaged journal file to which a broker still writes. */
interface OpenJournal {
  readonly node: SimNode;
  readonly root: string;
  readonly content: FileContent;
  readonly isSilent: boolean;
}

export class ReplicaDamageTracker {
  readonly damaged = new DamagedReplicas();
  /** The damaged indexes, snapshots and epoch checkpoints. */
  readonly derivedFiles = new WeakSet<FileContent>();
  readonly #repairs = new Map<ReplicaDamage, Repair>();
  readonly #openJournals = new Set<OpenJournal>();
  readonly #lostMarks = new LostCompactionMarks<StoredReplica>();
  #image: MetadataImage | null = null;

  /** @param reassigned the topics that clients reassign */
  constructor(
    private readonly cluster: SimCluster,
    private readonly reassigned: ReadonlySet<string>,
    private readonly diskStateOf: (node: number) => DiskState,
  ) {}

  /** The metadata of the latest active controller. */
  get image(): MetadataImage | null {
    return (this.#image = controllerAmong(this.cluster)?.image ?? this.#image);
  }

  replicasOn(node: SimNode, find = stored): readonly StoredReplica[] {
    const { image } = this;
    return image === null ? [] : [...partitionsOf(image)].flatMap(([state, topic]) => find(node, topic, state) ?? []);
  }

  segmentsOf({ node, state, directory }: StoredReplica, view: "written" | "durable" = "written") {
    return storedSegments(node.machine.disk.tree.find(directory), view, this.#damageOf(node.id, state));
  }

  isCompacted(topic: string): boolean {
    return this.image?.config("topic", topic).get("cleanup.policy")?.includes("compact") ?? topic.startsWith("__");
  }

  // ---- limits

  /**
   * Whether the partition can tolerate this loss on one replica now.
   * @param emptied a node whose disk is about to be emptied
   */
  survives({ node, topic, state }: Omit<StoredReplica, "directory">, loss: Loss, emptied?: number): boolean {
    const isIntact = (id: number) => id !== emptied && this.diskStateOf(id) === "intact";
    const { image } = this;
    if (image === null) return false;
    const others = state.replicas.filter((id) => id !== node.id);
    const mayLackTail = (id: number) =>
      this.diskStateOf(id) === "corrupt" || (this.#damageOf(id, state)?.tailFrom ?? Infinity) < Infinity;
    if (others.some(mayLackTail)) return false;
    const unharmed = others.filter(
      (id) => isIntact(id) && this.#damageOf(id, state) === null && !this.#lostMarks.has(id, state),
    );
    const hasWholeCopy = unharmed.some((id) => state.isr.includes(id) || state.elr.includes(id));
    const isDurable = image.config("topic", topic).get("kontiki.acks.durable") !== "false";
    const areAllWhole = hasWholeCopy && unharmed.length === others.length;
    if (loss.tailFrom < Infinity || mayLackTail(node.id))
      return areAllWhole && isDurable && minIsrOf(this.cluster, image, topic, state) >= 2;
    const isCompacted = this.isCompacted(topic);
    if ((isCompacted || !isDurable) && !(this.reassigned.has(topic) ? areAllWhole : hasWholeCopy)) return false;
    // A power loss may shorten the whole replica, and it then needs the damaged one to catch up.
    if (isCompacted) return isDurable || unharmed.some((id) => this.#hasSynced(id, topic, state, loss));
    const copies = others.map((id) => {
      const replica = isIntact(id) ? stored(this.cluster.node(id), topic, state) : null;
      const segments = replica === null ? [] : this.segmentsOf(replica, "durable");
      const end = replica !== null && isDurable ? failedSyncEndOf(replica) : Infinity;
      return new Set(segments.flatMap(({ batches }) => batches.filter(({ base }) => base < end).map(identityOf)));
    });
    const required = this.reassigned.has(topic) ? Math.max(1, others.length) : 1;
    return loss.batches.every((batch) => copies.filter((copy) => copy.has(identityOf(batch))).length >= required);
  }

  /** Whether a replica's durable log extends past these batches, which it may have compacted. */
  #hasSynced(id: number, topic: string, state: PartitionImage, { batches }: Loss): boolean {
    const replica = stored(this.cluster.node(id), topic, state);
    const newest = replica && lastRecoverable(this.segmentsOf(replica, "durable"), knownGapsEndOf(replica));
    return batches.every(({ last, epoch }) => newest !== null && last <= newest.last && epoch <= newest.epoch);
  }

  /** Whether the damaged replicas can still be repaired if this node's disk is emptied or corrupted. */
  survivesWithout(id: number, becomes: DiskState, image: MetadataImage): boolean {
    return this.damaged.all.every(({ node, topic, topicId, partition, batches }) => {
      const state = partitionOf(image, { topic, topicId, partition });
      if (state === null || !state.replicas.some((one) => one === id)) return true;
      if (becomes === "corrupt") return false; // the corruption may be in the tail
      const loss = { batches, tailFrom: Infinity, isSilent: false };
      return node === id || this.survives({ node: this.cluster.node(id), topic, state }, loss, id);
    });
  }

  // ---- called by fault injectors

  damageSegment(replica: StoredReplica, segment: StoredSegment, path: string, how: FileDamage, loss: Loss): void {
    const { base, content } = segment;
    const segments = this.segmentsOf(replica);
    const following = segments.find((one) => one.base > base);
    const damage = this.#add(replica, loss);
    // The directory no longer lists a segment that was removed, although the broker may still append to it.
    const isNewest = following === undefined && base >= (damage.unlinked?.base ?? 0);
    if (isNewest && how.is === "removed" && content.open > 0) damage.unlinked = { base, content };
    const isShort = how.is === "removed" || how.is === "shortened";
    if (following === undefined ? how.is === "removed" && segment.batches.length > 0 : isShort)
      this.#repairOf(damage).stale.push({ base, files: segments.map((one) => one.content) });
    replica.node.machine.disk.damage(path, how);
    for (const { at, base, epoch } of how.is === "flipped" ? segment.batches : []) {
      const now = nextIntactBatch(content.peek(), at, null);
      if (now?.at === at && (now.base !== base || now.epoch !== epoch)) damage.altered.push(now);
    }
    this.damaged.onChanged.emit(damage);
  }

  /** The journal may hold the only durable copy of each replica's tail. @returns false if that is not survivable */
  damageJournal(node: SimNode, path: string, how: FileDamage): boolean {
    // Recovery may not replay one half without the other.
    const halves = JOURNAL_HALVES.map((name) => node.machine.disk.cached(`${parentDirectory(path)}/${name}`));
    const redos = halves.flatMap((bytes) => decodeJournal(Buffer.from(bytes ?? [])).redos);
    // The recovery point counts journaled batches as synced.
    const tailOf = (replica: StoredReplica) =>
      redos
        .filter((redo) => `${parentDirectory(path)}/${parentDirectory(redo.path)}` === replica.directory)
        .reduce((first, { bytes }) => Math.min(first, baseOffsetAt(bytes)), recoveryPointOf(replica));
    const [root, isSilent] = [parentDirectory(path), how.is !== "flipped"];
    // The journal also covers the logs that a reassignment has removed, until the broker deletes them.
    const affected = this.#replicasIn(node, root, onDisk).map((replica) => ({
      replica,
      loss: { batches: [], tailFrom: tailOf(replica), isSilent },
    }));
    const assigned = affected.filter(({ replica }) => isAssigned(node, replica.state));
    if (assigned.length === 0 || !assigned.every(({ replica, loss }) => this.survives(replica, loss))) return false;
    for (const { replica, loss } of affected)
      if (node.isUp) this.#repairOf(this.#add(replica, loss)).unaware = node.current;
      else this.#add(replica, loss);
    const content = node.machine.disk.tree.findFile(path);
    if (node.isUp && content !== null) this.#openJournals.add({ node, root, content, isSilent });
    node.machine.disk.damage(path, how);
    this.damaged.onJournalDamaged.emit(node.id);
    return true;
  }

  /** Called before a fault damages a file of the node as a whole. Records what its replicas forget as a result. */
  beforeNodeFileDamage(node: SimNode, path: string): void {
    if (path.endsWith(`/${NON_DURABLE_LIST}`)) this.damaged.lostNonDurableLists.add(node.id);
    for (const one of this.replicasOn(node)) if (path === `${one.directory}/${COMPACTED}`) this.#lostMarks.add(one);
    if (!path.endsWith(`/${LOG_STARTS}`)) return;
    for (const { state, directory } of this.#replicasIn(node, parentDirectory(path)))
      this.damaged.noteLostStart(node.id, state.topicId, state.index, checkpointedStart(node.machine.disk, directory));
  }

  /** Called after each event. Until the broker closes a damaged journal, it also affects the replicas that arrive. */
  checkJournals(): void {
    for (const journal of this.#openJournals) {
      const { node, root, content, isSilent } = journal;
      if (content.open === 0 || !node.isUp) {
        this.#openJournals.delete(journal);
        continue;
      }
      for (const replica of this.#replicasIn(node, root)) {
        const known = this.#damageOf(node.id, replica.state);
        if (known !== null && this.#repairOf(known).unaware === node.current) continue;
        const synced = this.segmentsOf(replica, "durable").flatMap(({ batches }) => batches);
        const loss = { batches: [], tailFrom: (synced.at(-1)?.last ?? -1) + 1, isSilent };
        this.#repairOf(this.#add(replica, loss)).unaware = node.current;
      }
    }
  }

  #replicasIn(node: SimNode, root: string, find = stored): readonly StoredReplica[] {
    return this.replicasOn(node, find).filter(({ directory }) => parentDirectory(directory) === root);
  }

  // ---- repairs

  /**
   * Called after each event. The records in a removed file are gone once the broker closes it, and a lost compaction
   * mark becomes damage once recovery finds a gap.
   */
  checkUnlinked(): void {
    for (const one of this.#lostMarks.suspects) this.#add(one, { batches: [], tailFrom: Infinity, isSilent: false });
    if (this.damaged.isEmpty) return;
    for (const damage of this.damaged.all) {
      if (damage.unlinked?.content.open !== 0) continue;
      damage.batches.push(...intactBatches(damage.unlinked.content.peek(), damage)); // some were appended since
      damage.unlinked = null;
      this.#repairOf(damage).goal = null;
      this.damaged.onChanged.emit(damage);
    }
  }

  /** Called periodically. */
  checkRepairs(): void {
    if (this.image === null) return;
    for (const damage of this.damaged.all) {
      if (this.lacks(damage) !== null) continue;
      this.#repairs.delete(damage);
      this.damaged.delete(damage);
    }
  }

  /** @returns why the replica does not count as repaired, or null if it does */
  lacks(damage: ReplicaDamage): string | null {
    const { topic, partition } = damage;
    const node = this.cluster.node(damage.node);
    const name = `${topic}-${partition} of node ${node.id}`;
    const state = this.image === null ? null : partitionOf(this.image, damage);
    const replica = state === null ? null : stored(node, topic, state);
    const own = rowOf(node, damage);
    if (state === null || !isAssigned(node, state))
      return own === undefined && node.isReady ? null : `${name} is not removed`;
    const repair = this.#repairOf(damage);
    if (repair.unaware?.process.ended === false) return `node ${node.id} has not restarted`;
    const led = state.leader === null ? undefined : rowOf(this.cluster.node(state.leader), damage);
    if (replica === null || own === undefined) return `${name} is offline`;
    if (led?.role !== "leader" || led.epoch !== state.leaderEpoch) return `${topic}-${partition} has no leader`;
    if (repair.goal?.epoch !== led.epoch) repair.goal = { epoch: led.epoch, end: led.end };
    const { end } = repair.goal;
    const segments = this.segmentsOf(replica);
    const gap = firstGap(segments, own.localStart ?? own.start, end);
    const isReplaced = ({ base, files }: Repair["stale"][number]) => {
      const now = segments.findLast((one) => one.base <= base);
      if (now === undefined) return own.start > base;
      if (now.base < base) {
        if (now.batches.some(({ last }) => last >= base)) return true; // an earlier file has those offsets
        // Compaction also renews the earlier file, while the broker's log still includes the missing one.
        const log = node.current?.broker?.services.replicas.replica(state.topicId, state.index)?.log;
        if (log?.segments.some((one) => one.base === base) === true) return false;
        const next = segments.find((one) => one.base > base)?.base ?? end;
        return !files.includes(now.content) && this.#isCompactedAway(topic, state, base, next);
      }
      // A broker creates an empty file in place of a missing one before it repairs it.
      return !files.includes(now.content) && (now.content.size > 0 || now.base >= end);
    };
    // Compaction keeps the last batch, so a shortened file is not just a compacted one.
    const reachesEnd = own.start >= end || segments.some(({ batches }) => (batches.at(-1)?.last ?? -1) >= end - 1);
    const isRefetched = reachesEnd && segments.every(({ isIntact }) => isIntact) && repair.stale.every(isReplaced);
    if (damage.unlinked !== null || (gap !== null && !(this.isCompacted(topic) && isRefetched)))
      return `${name} has no intact copy of offset ${gap ?? damage.unlinked?.base ?? end}`;
    const isInSync = state.isr.some((id) => id === node.id) && Math.min(led.highWatermark, own.end) >= end;
    return isInSync ? null : `${name} is not in sync`;
  }

  /** Whether an undamaged replica extends past these offsets and has none of them, so that a refetch supplies none. */
  #isCompactedAway(topic: string, state: PartitionImage, base: number, next: number): boolean {
    return state.replicas.some((id) => {
      const isWhole = this.diskStateOf(id) === "intact" && this.#damageOf(id, state) === null;
      const replica = isWhole ? stored(this.cluster.node(id), topic, state) : null;
      const batches = replica === null ? [] : this.segmentsOf(replica).flatMap((segment) => segment.batches);
      return (batches.find(({ last }) => last >= base)?.base ?? -1) >= next;
    });
  }

  #add({ node, topic, state }: StoredReplica, loss: Loss): ReplicaDamage {
    const damage = this.damaged.add({ node: node.id, topic, topicId: state.topicId, partition: state.index });
    damage.batches.push(...loss.batches);
    damage.tailFrom = Math.min(damage.tailFrom, loss.tailFrom);
    damage.isSilent ||= loss.isSilent;
    this.#repairOf(damage).goal = null;
    return damage;
  }

  #repairOf(damage: ReplicaDamage): Repair {
    return getOrInsert(this.#repairs, damage, () => ({ unaware: null, stale: [], goal: null }));
  }

  #damageOf(node: number, { topicId, index }: PartitionImage): ReplicaDamage | null {
    return this.damaged.of(node, topicId, index);
  }
}

/** The offset below which recovery knows that the log was synced. */
export function recoveryPointOf({ node, topic, state, directory }: StoredReplica): number {
  const checkpoint = node.machine.disk.durable(`${parentDirectory(directory)}/${RECOVERY_POINTS}`);
  return decodeCheckpoint(checkpoint)?.get(`${topic}-${state.index}`) ?? 0;
}

/** The offset up to which recovery takes an offset gap for the result of compaction. */
function knownGapsEndOf(replica: StoredReplica): number {
  const mark = replica.node.machine.disk.durable(`${replica.directory}/${COMPACTED}`);
  return Math.max(Number(Buffer.from(mark ?? []).toString()) || 0, recoveryPointOf(replica));
}

/**
 * The offset from which recovery will discard a durable log because a sync failed, or Infinity. Those batches were
 * never acknowledged, although a journal replay or a concurrent sync may have written them to disk.
 */
function failedSyncEndOf({ node, topic, state, directory }: StoredReplica): number {
  const { disk } = node.machine;
  const ofAllLogs = decodeCheckpoint(disk.cached(`${parentDirectory(directory)}/${SYNC_FAILED}`));
  // Startup copies each entry to its partition directory. An empty marker discards nothing.
  const copied = Buffer.from(disk.cached(`${directory}/${SYNC_FAILED}`) ?? []).toString();
  return Math.min(ofAllLogs?.get(`${topic}-${state.index}`) ?? Infinity, copied === "" ? Infinity : Number(copied));
}

function isAssigned(node: SimNode, { replicas }: PartitionImage): boolean {
  return replicas.some((id) => id === node.id);
}

function stored(node: SimNode, topic: string, state: PartitionImage): StoredReplica | null {
  return isAssigned(node, state) ? onDisk(node, topic, state) : null;
}

/** @returns null unless exactly one of the node's working disks has the partition's log */
function onDisk(node: SimNode, topic: string, state: PartitionImage): StoredReplica | null {
  const { disk } = node.machine;
  const [directory, second] = node.logDirs
    .map((root) => `${root}/${topic}-${state.index}`)
    .filter((path) => {
      const metadata = disk.cached(`${path}/${PARTITION_METADATA}`);
      return metadata !== null && decodePartitionMetadata(metadata) === state.topicId;
    });
  if (directory === undefined || second !== undefined || disk.volume(directory).failed) return null;
  return { node, topic, state, directory };
}

function partitionOf(
  image: MetadataImage,
  { topic, topicId, partition }: Pick<ReplicaDamage, "topic" | "topicId" | "partition">,
) {
  const named = image.topic(topic);
  return named?.id === topicId ? named.partition(partition) : null;
}

function rowOf({ isUp, current }: SimNode, { topic, partition }: ReplicaDamage) {
  const rows = isUp ? current?.broker?.inspectReplicas().partitions : undefined;
  return rows?.find((row) => row.topic === topic && row.partition === partition);
}

function identityOf({ base, epoch, crc }: BatchIdentity): string {
  return `${base} ${epoch} ${crc}`;
}
