/**
 * Applies the metadata image to this broker's replicas: opens and removes them, and makes each a leader or a follower.
 * The changes of one partition run in the order of the feed. No replica leads in an epoch from before this
 * incarnation's registration.
 */
import type { Epoch, NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import { same } from "../../controller/coordination/decide/partition-change.js";
import { firstNewOffset } from "../../controller/metadata/offset-after-data-loss.js";
import {
  replicationFactor,
  type ImageChanges,
  type MetadataImage,
  type PartitionImage,
} from "../../controller/metadata/image-interfaces.js";
import { conditionOf } from "../../controller/metadata/replica-disk-condition.js";
import { effectiveMinIsr } from "../../controller/metadata/topic-settings.js";
import type { World } from "../../platform/world/world.js";
import { dropStaleRecoveryPoints } from "./disks/stale-recovery-points.js";
import { ReplicaDisks } from "./disks/replica-disks.js";
import type { FetcherManager } from "./follower/fetcher-manager.js";
import { abortLostTransactions, mustRestartAtTier } from "./leader/align-with-tier.js";
import { mayLead } from "./leader/corrupt-batch-read-handling.js";
import { skipLostOffsets } from "./leader/skip-lost-offsets.js";
import type { IsrProposals } from "./leader/isr-proposals.js";
import type { LocalReplicas } from "./local-replicas.js";
import type { ReplicaManagerParts } from "./replica-manager-dependencies.js";
import { keyOf, type Replica } from "./replica.js";
import { answerLeaderless, reportLeaderless } from "./report-leaderless.js";

/** Called for each leader epoch. @param leadership null if this broker is no longer the partition's leader */
export type LeadershipListener = (partition: number, leadership: { readonly epoch: Epoch } | null) => void;

const ASSIGN_STEPS = 50;

export class ReplicaAssignments {
  readonly disks: ReplicaDisks;
  /** Called before a replica's role or ISR changes. */
  onAssigned: (replica: Replica, partition: PartitionImage) => void = () => undefined;
  readonly #listeners = new Map<string, LeadershipListener[]>();
  #registered = false;
  #reportedMissingIn: bigint | null = null; // the broker epoch in which missing logs were reported
  /** Whether the controller and the brokers supported peer reports, as of the last heartbeat. */
  #support: "none" | "controller" | "all" = "none";
  #leaving: readonly NodeId[] = [];
  #stopped = false;

  constructor(
    readonly world: World,
    readonly parts: ReplicaManagerParts,
    readonly replicas: LocalReplicas,
    readonly fetchers: FetcherManager,
    readonly proposals: IsrProposals,
  ) {
    parts.coordination.onLeaderlessQuestion = (question) => {
      const replica = replicas.get(keyOf(question.topicId, question.partition));
      if (!this.#stopped && replica !== undefined)
        world.own(answerLeaderless(parts, replica, question), "answering a log comparison");
    };
    this.disks = new ReplicaDisks(world, parts, replicas, fetchers, {
      consider: (partition) => void (this.#stopped || this.#consider(partition)),
      release: (replica) => this.#release(replica),
    });
  }

  onLeadership(topic: string, listener: LeadershipListener): void {
    const list = this.#listeners.get(topic) ?? [];
    list.push(listener);
    this.#listeners.set(topic, list);
    for (const replica of this.replicas.all)
      if (replica.topic === topic && replica.role.name === "leader")
        listener(replica.partition, { epoch: replica.epoch as Epoch });
  }

  onImage(image: MetadataImage, previous: MetadataImage | null, changes: ImageChanges): void {
    if (this.#stopped) return;
    this.replicas.updateTiers();
    if (!this.#registered) return this.#begin(image);
    for (const [topicId, name] of changes.topicsDeleted)
      this.#deleteTopic(topicId, name, previous?.topicById(topicId)?.partitionCount ?? 0);
    for (const [topicId, partitions] of changes.partitions) {
      const topic = image.topicById(topicId);
      for (const index of partitions) this.#consider(topic?.partition(index) ?? null);
    }
    if (changes.brokers.size > 0) this.#onBrokers(image, previous, changes.brokers);
    if (changes.configs.size > 0) this.#onSettings(changes.configs);
    if (changes.brokers.size > 0 || changes.configs.size > 0) this.disks.reconsider();
  }

  /** @param unreachableFrom brokers that persistently fail to connect to this one */
  onPeerReports(unreachableFrom: readonly NodeId[]): void {
    if (this.#stopped) return;
    const { keepsSlow, relayed, leaving } = this.parts.coordination.peers;
    const support = !keepsSlow ? "none" : relayed === null ? "controller" : "all";
    const hasChanged = support !== this.#support || !same(leaving, this.#leaving);
    this.#support = support;
    this.#leaving = leaving;
    if (hasChanged) this.disks.checkAll();
    for (const id of unreachableFrom) this.fetchers.probe(id);
    if (hasChanged || unreachableFrom.length > 0)
      for (const replica of this.replicas.all) this.proposals.consider(replica);
  }

  /** Whether the logs on disk have been matched with this broker's assignments. */
  get isRegistered(): boolean {
    return this.#registered;
  }

  /** Stops applying metadata, and stops the fetchers. */
  stop(): void {
    this.#stopped = true;
    this.fetchers.stop();
    this.disks.reports.close();
  }

  /** Notifies the listeners that this broker leads no partition any more. */
  resign(): void {
    for (const replica of this.replicas.all) this.#endLeadership(replica);
  }

  /**
   * Reports missing logs to the controller before any log is opened: a new, empty log would look like an intact one.
   */
  #begin(image: MetadataImage): void {
    const { nodeId, incarnation, coordination } = this.parts;
    const own = image.broker(nodeId);
    // In metadata from before this incarnation registered, no leader epoch is ours.
    if (own === null || own.incarnation !== incarnation) return;
    if (own.epoch === this.#reportedMissingIn) return; // the registration that reports the loss is in flight
    const missing = missingLogs(image, nodeId, (topicId, partition) =>
      this.replicas.hasFound(topicId, partition)
        ? !this.disks.mayBeOutdated(image, { topicId, partition })
        : this.disks.mayBeOffline({ topicId, partition }),
    );
    if (missing.length > 0) {
      this.#reportedMissingIn = own.epoch;
      this.world.logger.error({ partitions: missing.length }, "logs missing on disk: these replicas leave the ISR");
      return coordination.reportLost(missing.map((one) => this.disks.describeLoss(image, one)));
    }
    this.#registered = true;
    this.disks.begin(image);
    dropStaleRecoveryPoints(this.replicas.parts.directories.slots, image, nodeId);
    // This runs first, because a recreated topic needs the directory names of the stray logs.
    this.replicas.moveStrays(image, nodeId);
    for (const topic of image.topics())
      for (let i = 0; i < topic.partitionCount; i++) this.#consider(topic.partition(i));
  }

  #onBrokers(image: MetadataImage, previous: MetadataImage | null, changed: Iterable<NodeId>): void {
    for (const id of changed) {
      const before = previous?.broker(id) ?? null;
      const now = image.broker(id);
      if (before !== null && now !== null && before.epoch !== now.epoch) this.fetchers.reconnect(id, this.replicas.all);
    }
    this.fetchers.onBrokers();
    // The set of replicas that may join an ISR has changed.
    for (const replica of this.replicas.all) this.proposals.consider(replica);
  }

  #onSettings(names: ReadonlySet<string>): void {
    const all = [...names].some((name) => name.startsWith("broker/"));
    for (const replica of this.replicas.all) {
      if (!all && !names.has(`topic/${replica.topic}`)) continue;
      if (replica.role.name === "leader") {
        const { view } = replica.role;
        view.minIsr = this.#minIsr(replica.topic, view.replicationFactor);
        view.isrMayChange ||= view.hasEligibleOutsideIsr; // the ISR may now be large enough to accept
      }
      this.replicas.configure(replica);
    }
    if (all) this.proposals.onSettings();
  }

  #minIsr(topic: string, replicas: number): number {
    return effectiveMinIsr(this.parts.coordination.image, topic, replicas, this.parts.defaults);
  }

  /** Applies a partition's latest metadata, ordered after the other tasks in its serial queue. */
  #consider(partition: PartitionImage | null): void {
    if (partition === null) return;
    const { nodeId, coordination } = this.parts;
    const { taskQueues } = this.replicas;
    const key = keyOf(partition.topicId, partition.index);
    const present = this.replicas.get(key);
    if (!partition.replicas.includes(nodeId)) {
      this.#stepDown(present);
      this.disks.forget(key);
      if (present !== undefined) taskQueues.leave(key, present.topic, () => this.#remove(key));
      else if (this.replicas.hasFound(partition.topicId, partition.index))
        void taskQueues.run(key, () => this.replicas.removeFound(key));
      return;
    }
    const topic = coordination.image.topicById(partition.topicId);
    if (topic === null || !this.disks.admits(partition)) return;
    const isIdle = present !== undefined && !present.busy && !taskQueues.has(key);
    // A failover changes thousands of partitions at once. Only a leader does not wait for a time slice.
    const slice = this.world.slices.task("applying metadata");
    if (isIdle && (present.role.name === "leader" || !slice.isOver(ASSIGN_STEPS)))
      return this.#assign(present, partition);
    if (partition.leader !== nodeId) this.#stepDown(present);
    const newest = () => {
      const now = coordination.image.topicById(partition.topicId)?.partition(partition.index) ?? null;
      return now?.replicas.includes(nodeId) === true && !this.disks.isOffline(now.topicId, now.index) ? now : null;
    };
    void taskQueues.run(key, async () => {
      if (isIdle) await slice.next();
      // Skip a partition that was deleted meanwhile: opening it would wait for a directory that stays in use.
      const replica =
        newest() === null ? null : await this.replicas.open(topic.name, partition, () => newest() !== null);
      if (replica === null) return;
      do {
        await this.parts.directories.attend(replica.log, replica.idle()); // the role cannot change during a truncation
        if (this.parts.directories.slotOf(replica.log).failure !== null) return;
      } while (replica.busy);
      if (replica.log.isClosed) return; // a shutdown has ended a truncation that waited for disk space
      this.disks.onReplicaSpaceChange(replica);
      this.disks.reports.check(replica);
      const now = newest();
      return now === null ? this.#remove(key) : this.#assign(replica, now);
    });
  }

  #assign(replica: Replica, partition: PartitionImage): void {
    if (partition.leaderEpoch < replica.epoch) return;
    const { nodeId } = this.parts;
    replica.markedFull = partition.isr.find((id) => id !== nodeId && conditionOf(partition, id) === "full") ?? null;
    try {
      this.onAssigned(replica, partition);
      if (partition.leader === this.parts.nodeId) this.#lead(replica, partition);
      else if (partition.leader === null) this.#goOffline(replica, partition);
      else this.#follow(replica, partition, partition.leader);
    } catch (error) {
      if (!this.parts.directories.absorbs(replica.log, error)) throw error;
    }
  }

  #lead(replica: Replica, partition: PartitionImage): void {
    const { topic, role } = replica;
    const epoch = partition.leaderEpoch;
    if (role.name === "leader" && role.view.epoch === epoch) return replica.onIsr(partition);
    if (replica.declinedEpoch === epoch) return this.#goOffline(replica, partition);
    if (replica.log.repair.tornFrom !== null) {
      this.#goOffline(replica, partition);
      return this.#leadOnceRepaired(replica);
    }
    // This comes first, because a corrupt epoch looks like a divergence from the bucket.
    if (!mayLead(this.world, replica, epoch)) return this.#goOffline(replica, partition);
    if (mustRestartAtTier(replica, partition.recovering)) {
      this.#goOffline(replica, partition);
      return this.world.own(this.#restartAtTier(replica), "restoring a leader from tiered storage");
    }
    this.fetchers.unfollow(replica);
    replica.lead(
      this.parts.nodeId,
      partition,
      this.#minIsr(topic, replicationFactor(partition)),
      this.world.clock.nowMs(),
    );
    skipLostOffsets(this.world, replica, firstNewOffset(this.parts.coordination.image, topic, replica.partition));
    abortLostTransactions(this.world, replica);
    this.world.logger.info(
      {
        event: "leader-elected",
        topic,
        partition: replica.partition,
        epoch,
        isr: partition.isr,
        end: replica.log.end,
      },
      "became leader",
    );
    this.#announce(replica, { epoch });
  }

  /** A leader cannot truncate, so a torn write is first completed from other replicas, or truncated (repair/). */
  #leadOnceRepaired(replica: Replica): void {
    const { role, topicId, partition } = replica;
    const stop = this.replicas.signal.on(replica.key, () => {
      if (replica.role === role && (replica.busy || replica.log.repair.tornFrom !== null)) return;
      stop();
      this.world.clock.soon(() => {
        const now = this.parts.coordination.image.topicById(topicId)?.partition(partition) ?? null;
        if (!this.#stopped && replica.role === role) this.#consider(now);
      });
    });
  }

  async #restartAtTier(replica: Replica): Promise<void> {
    const { role, log, topic, topicId, partition, tier: before } = replica;
    const { tier, directories, coordination } = this.parts;
    const isWaiting = () => !this.#stopped && replica.role === role;
    const isWanted = () => isWaiting() && replica.tier === before;
    this.world.logger.warn(
      { topic, partition, end: log.end, to: before?.row.end },
      "new leader lacks records that are in tiered storage: restarting its log after them",
    );
    const point = await tier?.resumePoint(replica, isWanted);
    if (point != null && isWanted() && !replica.busy)
      await directories.attend(
        log,
        replica.exclusively(() => log.restartAt(point)),
      );
    else await this.world.clock.yield();
    if (isWaiting()) this.#consider(coordination.image.topicById(topicId)?.partition(partition) ?? null);
  }

  #follow(replica: Replica, { leaderEpoch }: PartitionImage, leader: NodeId): void {
    const { role } = replica;
    this.#endLeadership(replica);
    if (role.name === "follower" && role.leader === leader && role.epoch === leaderEpoch) return;
    if (role.name === "follower" && role.leader !== leader) this.fetchers.unfollow(replica);
    replica.follow(leader, leaderEpoch);
    this.fetchers.follow(replica, leader);
  }

  #goOffline(replica: Replica, p: PartitionImage): void {
    const { leader, leaderEpoch, replicas, isr } = p;
    this.#endLeadership(replica);
    this.fetchers.unfollow(replica);
    replica.goOffline(leaderEpoch);
    if (this.disks.withheld.has(p)) return; // this assignment may have been queued before the replica was withheld
    if (leader === null && (replicas.length > 1 || isr.length === 0)) reportLeaderless(this.parts, replica);
  }

  /**
   * Ends a replaced leader's role before its next role is queued. A log move or a repair can delay that indefinitely,
   * and the leader would meanwhile acknowledge records that it truncates later, and serve outdated group offsets.
   */
  #stepDown(replica: Replica | undefined): void {
    if (replica?.role.name !== "leader") return;
    this.#endLeadership(replica);
    replica.goOffline(replica.epoch as Epoch);
  }

  #endLeadership(replica: Replica): void {
    if (replica.role.name === "leader") this.#announce(replica, null);
  }

  #announce(replica: Replica, leadership: { readonly epoch: Epoch } | null): void {
    for (const listener of this.#listeners.get(replica.topic) ?? []) listener(replica.partition, leadership);
  }

  #deleteTopic(topicId: Uuid, name: string, partitionCount: number): void {
    const keys = this.replicas.keysOf(topicId, partitionCount);
    for (const key of keys) {
      this.#stepDown(this.replicas.get(key));
      this.replicas.taskQueues.leave(key, name, () => this.#remove(key));
    }
    this.replicas.traffic.forget(name);
    this.disks.forgetTopic(topicId);
    this.world.logger.info({ topic: name, replicas: keys.size }, "topic deleted");
  }

  async #remove(key: string): Promise<void> {
    const replica = this.replicas.get(key);
    if (replica === undefined) return this.replicas.removeFound(key);
    this.#release(replica);
    await this.replicas.remove(replica);
  }

  #release(replica: Replica): void {
    this.fetchers.unfollow(replica);
    this.#endLeadership(replica);
  }
}

/**
 * Finds this broker's replicas that have no log on disk, because the partition directory is missing or its topic id is
 * unreadable.
 *
 * Only ISR and ELR members are returned, because they could be elected with an empty log. Other replicas must first
 * catch up anyway, as for a topic that was created while this broker was down. `has` is called for every replica.
 */
export function missingLogs(
  image: MetadataImage,
  id: NodeId,
  has: (topicId: Uuid, partition: number) => boolean,
): readonly { readonly topicId: Uuid; readonly partition: number }[] {
  const missing: { readonly topicId: Uuid; readonly partition: number }[] = [];
  for (const topic of image.topics()) {
    for (let i = 0; i < topic.partitionCount; i++) {
      const p = topic.partition(i);
      if (p?.replicas.includes(id) === true && !has(topic.id, i) && (p.isr.includes(id) || p.elr.includes(id)))
        missing.push({ topicId: topic.id, partition: i });
    }
  }
  return missing;
}
