/** Updates this broker's replicas when a disk becomes slow, fills up, regains free space, fails or is replaced. */
import { someNames } from "../../../platform/format/lists.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Rejection } from "../../../controller/coordination/admin-command-types.js";
import type { LostReplica, TopicIdPartition } from "../../../controller/coordination/broker-facing-interface.js";
import type { MetadataImage, PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import {
  awaitedDigest,
  conditionOf,
  lacksAwaitedDirectory,
  mayLackLog,
  type ReplicaCondition,
} from "../../../controller/metadata/replica-disk-condition.js";
import { wasLastEligible } from "../../../controller/metadata/replica-standing.js";
import type { World } from "../../../platform/world/world.js";
import { PARTITION_METADATA, partitionDirName } from "../../log/files/file-names.js";
import type { LogDirectory } from "../../log/directory/log-directory.js";
import type { FetcherManager } from "../follower/fetcher-manager.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { ReplicaManagerParts } from "../replica-manager-dependencies.js";
import { keyOf, type Replica } from "../replica.js";
import { claimUnidentifiedLogs } from "./claim-unidentified-logs.js";
import { DiskConditionReporter } from "./disk-condition-reporter.js";
import type { DirectorySlot } from "./directory-slot.js";
import { isSlowAmong } from "./slow-disk-detection-rules.js";
import { isLastCopy, mayReplaceLog, mustAwaitLog, nextStep, type OfflineReplica } from "./offline-replicas.js";
import { hasSpace } from "./low-space-write-rules.js";
import { SlowDiskMonitor } from "./slow-disk-monitor.js";
import { WithheldReplicas } from "./withheld-replicas.js";

export interface Replaced {
  readonly ok: true;
  /** The replicas that will be fetched again from their leaders. */
  readonly replicas: readonly Named[];
  /** The replicas that have no leader to fetch from. */
  readonly leaderless: readonly Named[];
}

type Named = { readonly topic: string; readonly partition: number };

const NAMED_MAX = 5;

/** The part of `ReplicaAssignments` that this module uses. */
export interface Assignments {
  /** Applies the partition's newest state. */
  consider(partition: PartitionImage): void;
  /** Ends the replica's role as leader or follower. */
  release(replica: Replica): void;
}

export class ReplicaDisks {
  readonly reports: DiskConditionReporter;
  readonly speeds: SlowDiskMonitor;
  readonly withheld: WithheldReplicas;
  readonly #offline = new Map<string, OfflineReplica>();
  /** Replicas whose disk was full at the last check. */
  readonly #full = new WeakSet<Replica>();
  #saving: Promise<unknown> | null = null;
  readonly #lost: TopicIdPartition[] = [];

  constructor(
    readonly world: World,
    readonly parts: ReplicaManagerParts,
    readonly replicas: LocalReplicas,
    readonly fetchers: FetcherManager,
    readonly assignments: Assignments,
  ) {
    this.reports = new DiskConditionReporter(
      world,
      parts,
      (key, p) => this.#condition(key, p),
      (key) => replicas.directoryOf(key),
    );
    this.speeds = new SlowDiskMonitor(world, parts, () => this.checkAll());
    this.withheld = new WithheldReplicas(world, parts, replicas, assignments);
    parts.directories.onOnline((directory) => directory.space.onChange(() => this.#onSpaceChange(directory)));
    parts.directories.onFailure((slot) => this.#onFailure(slot));
    replicas.onWaitForSpace = (which) => this.reports.check(which);
  }

  get offlineCount(): number {
    return this.#offline.size;
  }

  isOffline(topicId: Uuid, partition: number): boolean {
    return this.#offline.size > 0 && this.#offline.has(keyOf(topicId, partition));
  }

  /**
   * Called at startup for a replica whose log was not found.
   * @returns whether the log may be on an offline disk, in which case the replica is now marked offline
   */
  mayBeOffline(which: TopicIdPartition): boolean {
    const paths = this.parts.directories.slots.filter(({ failure }) => failure !== null).map(({ path }) => path);
    if (paths.length > 0 && !this.isOffline(which.topicId, which.partition)) this.#add(which, paths);
    return paths.length > 0;
  }

  /** At startup, for a replica whose log was found: whether a directory that is now missing may have a newer one. */
  mayBeOutdated(image: MetadataImage, { topicId, partition }: TopicIdPartition): boolean {
    const p = image.topicById(topicId)?.partition(partition) ?? null;
    return p !== null && mayLackLog(image, p, this.parts.nodeId, this.replicas.directoryOf(keyOf(topicId, partition)));
  }

  /**
   * At startup, for a replica without a usable log. A log that was never created, because of a crash, has no recovery
   * point. Any other must not be replaced by an empty one unless another replica can supply its records.
   */
  describeLoss(image: MetadataImage, which: TopicIdPartition): LostReplica {
    const name = partitionDirName(image.topicById(which.topicId)?.name ?? "", which.partition);
    const { online } = this.parts.directories;
    const hadRecords = online.some(({ services }) => (services.checkpoints.recoveryPoint(name) ?? 0) > 0);
    const hasCopy = online.some((one) => one.hasLog(name)) || this.replicas.withoutId.pathWithRecords(name) !== null;
    return hadRecords && !hasCopy ? { ...which, isMissing: true } : which;
  }

  /** Called once the broker has registered and reported its lost replicas. */
  begin(image: MetadataImage): void {
    const { directories } = this.parts;
    if (directories.hasUnidentifiedLogs)
      claimUnidentifiedLogs(this.world, directories, image, (id, partition) => this.replicas.hasFound(id, partition));
    this.replicas.closeMisidentified(image);
    const awaited = this.#awaitTopicIds(image);
    this.#awaitMissingLogs(image);
    this.#reportOutdatedLogs(image);
    if (this.#offline.size === 0) directories.forgetRemoved();
    this.#saving = Promise.all([directories.saveList(), this.replicas.withoutId.skipRecovery(awaited)]);
    this.world.own(this.#saving, "listing the log directories");
  }

  async close(): Promise<void> {
    await this.speeds.close();
    await this.withheld.close();
    await this.#saving;
  }

  /** Forgets an offline replica that is no longer assigned to this broker. */
  forget(key: string): void {
    this.withheld.forget(key);
    if (this.#offline.delete(key)) this.replicas.onLeftBehind();
  }

  forgetTopic(topicId: Uuid): void {
    for (const [key, one] of this.#offline) if (one.topicId === topicId) this.#offline.delete(key);
  }

  /**
   * Called for each metadata update of a partition that is assigned to this broker.
   * @returns whether the replica has a log or may create one
   */
  admits(p: PartitionImage): boolean {
    const key = keyOf(p.topicId, p.index);
    const one = this.#offline.get(key);
    if (one !== undefined) this.#advance(key, one, p);
    this.reports.check({ topicId: p.topicId, partition: p.index }, p);
    return !this.#offline.has(key) && this.withheld.admits(key, p);
  }

  /**
   * Rechecks replicas after brokers or settings change in the metadata. This broker may have registered again, or a
   * partition may now have enough other replicas to continue without the local one.
   */
  reconsider(): void {
    this.#reconsiderOffline();
    if (this.parts.directories.online.some((directory) => this.speeds.slow(directory) !== null)) return this.checkAll();
    for (const replica of this.replicas.all) if (this.#full.has(replica)) this.reports.check(replica);
  }

  checkAll(): void {
    for (const replica of this.replicas.all) this.reports.check(replica);
  }

  /** Called when the disk space level of the replica's log directory changes, or the replica moves to another one. */
  onReplicaSpaceChange(replica: Replica): void {
    const isFull = !hasSpace(replica.log);
    if (isFull === this.#full.has(replica)) return;
    if (isFull) this.#full.add(replica);
    else this.#full.delete(replica);
    this.reports.check(replica);
    if (isFull || replica.role.name !== "follower") return;
    this.fetchers.unfollow(replica); // the leader's fetch session still has a limit of 0 bytes for it
    this.fetchers.follow(replica, replica.role.leader);
  }

  async replace(path: string): Promise<Replaced | Rejection> {
    const { directories, coordination } = this.parts;
    const last = this.#lastCopies(directories.byPath(path) === null ? directories.pathOf(path) : null);
    if (last.length > 0) {
      const names = someNames(last, NAMED_MAX);
      const { removed } = directories;
      const other = removed.length === 0 ? "" : `, or add ${removed.join(", ")} to log.dirs again,`;
      const message = `the disk of ${path} may have the last complete copy of ${names}: mount it${other} and restart the node. If the disk is permanently lost, first run "kontiki topics give-up" for each of these partitions`;
      return { ok: false, error: "INVALID_REQUEST", message };
    }
    const outcome = await directories.replace(path);
    if (!outcome.ok) return outcome;
    await this.replicas.nonDurable.spread();
    const affected = [...this.#offline.values()].filter(({ paths }) => paths.includes(outcome.path));
    for (const one of affected) {
      one.paths = one.paths.filter((other) => other !== outcome.path);
      if (one.paths.length === 0) one.replacement = outcome.path;
    }
    this.#reconsiderOffline();
    // The controller must know the new directory even if no replica was lost, or its logs could count as outdated.
    if (this.#lost.length === 0) coordination.reportLost([]);
    const [replicas, leaderless]: [Named[], Named[]] = [[], []];
    for (const { topicId, partition, replacement } of affected) {
      const topic = coordination.image.topicById(topicId);
      if (topic === null || replacement === null) continue;
      (topic.partition(partition)?.leader === null ? leaderless : replicas).push({ topic: topic.name, partition });
    }
    return { ok: true, replicas, leaderless };
  }

  /** @returns the names of the partitions that stay offline, because their log has no valid topic id */
  #awaitTopicIds(image: MetadataImage): ReadonlySet<string> {
    const names = new Set<string>();
    for (const topic of image.topics())
      for (let partition = 0; partition < topic.partitionCount; partition++) {
        if (this.replicas.hasFound(topic.id, partition)) continue;
        const name = partitionDirName(topic.name, partition);
        const path = this.replicas.withoutId.pathWithRecords(name);
        const p = path === null ? null : topic.partition(partition);
        if (p !== null && this.withheld.has(p)) names.add(name);
        if (p === null || !wasLastEligible(p, this.parts.nodeId)) continue;
        if (!this.isOffline(topic.id, partition)) this.#add({ topicId: topic.id, partition }, []);
        names.add(name);
        this.world.logger.error(
          { topic: topic.name, partition },
          `${path}/${PARTITION_METADATA} is missing, corrupt or unreadable, and no other replica is known to be complete: the partition stays offline. Unless the directory is left over from a deleted topic with the same name, replace the file with the two lines "version: 0" and "topic_id: ${topic.id}", and restart this node. To discard its records instead, run "kontiki topics give-up ${topic.name}:${partition}"`,
        );
      }
    return names;
  }

  #awaitMissingLogs(image: MetadataImage): void {
    const { nodeId, directories } = this.parts;
    const { removed } = directories;
    const names: string[] = [];
    for (const topic of image.topics())
      for (let partition = 0; partition < topic.partitionCount; partition++) {
        if (this.replicas.hasFound(topic.id, partition) || this.isOffline(topic.id, partition)) continue;
        const p = topic.partition(partition);
        if (p?.replicas.includes(nodeId) !== true) continue;
        if (!mustAwaitLog(p, nodeId, removed.length > 0 || lacksAwaitedDirectory(image, p, nodeId))) continue;
        this.#add({ topicId: topic.id, partition }, []);
        names.push(`${topic.name}-${partition}`);
      }
    if (names.length === 0) return;
    const [cause, remedy] =
      removed.length > 0
        ? [`${removed.join(", ")} was removed from log.dirs`, "Add the directory to log.dirs again"]
        : ["its directory was not found", "Put the directory back, mount the previous disks or correct log.dirs,"];
    this.world.logger.error(
      { partitions: names.length },
      `the last complete replica of ${someNames(names, NAMED_MAX)} is missing, because ${cause}: these partitions stay offline. ${remedy} and restart this node. If the data is permanently lost, run "kontiki topics give-up" for each of these partitions`,
    );
  }

  /** The controller elects no leader for these partitions: see decide/directory-change.ts. */
  #reportOutdatedLogs(image: MetadataImage): void {
    const { nodeId, directories } = this.parts;
    const names: string[] = [];
    const formerIds = (image.broker(nodeId)?.formerDirectories ?? []).filter((set) => set.length === 1).flat();
    let formerId: Uuid | undefined;
    for (const topic of image.topics())
      for (let partition = 0; partition < topic.partitionCount; partition++) {
        const p = this.replicas.hasFound(topic.id, partition) ? topic.partition(partition) : null;
        if (p?.lastKnownElr.includes(nodeId) !== true) continue;
        if (!this.mayBeOutdated(image, { topicId: topic.id, partition })) continue;
        names.push(`${topic.name}-${partition}`);
        formerId ??= formerIds.find((id) => !mayLackLog(image, p, nodeId, id));
      }
    if (names.length === 0) return;
    const [path, ...otherPaths] = directories.options.paths;
    const ifRenamed =
      formerId === undefined || otherPaths.length > 0
        ? ""
        : `If ${path} is the previous directory and has only lost its meta.properties, set directory.id=${formerId} in the new file, and restart. `;
    this.world.logger.error(
      { partitions: names.length },
      `the logs of ${someNames(names, NAMED_MAX)} may be outdated, because this broker had their last complete replica while it used a log directory that is now missing: these partitions stay offline. Add the previous directories to log.dirs, next to the current ones, and restart this node. ${ifRenamed}To resume with the longest available log instead, run "kontiki topics give-up" for each of these partitions`,
    );
  }

  /** Returns the `topic-partition` names of this directory's offline replicas that are their partition's last copy. */
  #lastCopies(path: string | null): readonly string[] {
    const { coordination, nodeId } = this.parts;
    return [...this.#offline.values()].flatMap(({ topicId, partition, paths }) => {
      const topic = path !== null && paths.includes(path) ? coordination.image.topicById(topicId) : null;
      const p = topic?.partition(partition) ?? null;
      return p !== null && isLastCopy(p, nodeId) ? `${topic?.name}-${partition}` : [];
    });
  }

  #condition(key: string, p: PartitionImage): ReplicaCondition | "withheld" {
    if (this.#offline.has(key)) return "offline";
    if (this.withheld.has(p)) return "withheld";
    const replica = this.replicas.get(key);
    if (replica === undefined) return this.replicas.waitsForSpace(key) ? "full" : "online";
    return !hasSpace(replica.log) ? "full" : this.#isSlow(replica, p) ? "slow" : "online";
  }

  #isSlow({ log, rules }: Replica, p: PartitionImage): boolean {
    const { coordination, directories, nodeId } = this.parts;
    const disk = this.speeds.slow(directories.of(log));
    // No acknowledgement waits for the fsyncs of a non-durable topic.
    if (disk === null || !rules.durable || coordination.peers.relayed === null) return false;
    if (awaitedDigest(p, nodeId) !== null) return false;
    // A reassignment may need this replica in the ISR to complete.
    if (p.adding.length + p.removing.length > 0 && !p.removing.includes(nodeId)) return false;
    // A replica that is catching up delays no commit, and its disk may be slow only until it has finished.
    if (!p.isr.includes(nodeId) && conditionOf(p, nodeId) !== "slow") return false;
    const others = p.replicas.filter((id) => id !== nodeId);
    return isSlowAmong(disk, others);
  }

  #onSpaceChange(directory: LogDirectory): void {
    for (const replica of this.replicas.all)
      if (replica.log.space === directory.space) this.onReplicaSpaceChange(replica);
  }

  /**
   * Runs synchronously inside the failed disk operation, so it only stops the logs. Their replicas are removed at the
   * end of the tick.
   */
  #onFailure(slot: DirectorySlot): void {
    const logs = this.replicas.abandonLogsOf(slot);
    for (const log of logs) this.#add(log, [slot.path]);
    this.world.clock.soon(() => {
      for (const log of logs) {
        const replica = this.replicas.get(keyOf(log.topicId, log.partition));
        if (replica?.log === log) {
          this.assignments.release(replica);
          this.replicas.drop(replica);
        }
        this.reports.check(log);
      }
    });
  }

  #add({ topicId, partition }: TopicIdPartition, paths: readonly string[]): void {
    this.#offline.set(keyOf(topicId, partition), { topicId, partition, paths, replacement: null, reportedIn: null });
  }

  #reconsiderOffline(): void {
    const { image } = this.parts.coordination;
    for (const { topicId, partition } of [...this.#offline.values()]) {
      const p = image.topicById(topicId)?.partition(partition) ?? null;
      if (p !== null) this.assignments.consider(p);
    }
  }

  #advance(key: string, one: OfflineReplica, p: PartitionImage): void {
    const { coordination, nodeId, directories } = this.parts;
    if (one.paths.length === 0 && one.replacement === null) {
      if (mayReplaceLog(p, nodeId)) this.#offline.delete(key); // the controller has known of the loss since startup
      return;
    }
    const { brokerEpoch, image } = coordination;
    const step = nextStep(one, p, nodeId, image.broker(nodeId)?.epoch === brokerEpoch ? brokerEpoch : null);
    if (step === "report-lost") {
      one.reportedIn = brokerEpoch;
      if (this.#lost.push({ topicId: one.topicId, partition: one.partition }) === 1)
        this.world.clock.soon(() => coordination.reportLost(this.#lost.splice(0))); // batched into one registration
    } else if (step === "create") {
      this.#offline.delete(key);
      if (one.replacement === null) return;
      directories.preferred.set(partitionDirName(image.topicById(p.topicId)?.name ?? "", p.index), one.replacement);
    }
  }
}
