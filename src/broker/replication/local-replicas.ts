/**
 * Opens, configures, maintains and removes this broker's replicas and their logs. replica-assignments.ts decides
 * which replicas exist and what their roles are.
 */
import { NO_TIERS, rowOf, type TopicTier } from "../../controller/metadata/tier-table.js";
import type { Epoch, NodeId, Uuid } from "../../platform/base/branded-id-types.js";
import type { MetadataImage, PartitionImage } from "../../controller/metadata/image-interfaces.js";
import { isInternalTopic } from "../../controller/metadata/topic-name.js";
import { effectiveTopicSettings } from "../../controller/metadata/topic-settings.js";
import { expiryOf } from "../../platform/world/expiry-clocks.js";
import type { World } from "../../platform/world/world.js";
import { partitionDirName } from "../log/files/file-names.js";
import type { PartitionLog } from "../log/partition-log.js";
import type { LogDirectory } from "../log/directory/log-directory.js";
import { DeferredTask } from "./deferred-task.js";
import type { DirectorySlot } from "./disks/directory-slot.js";
import { DirectoriesWithoutTopicId, hasCorruptId } from "./disks/directories-without-topic-id.js";
import { isElectable } from "./follower/replica-electability-checks.js";
import { noLeader, type FoundLeader } from "./found-leader.js";
import { PartitionTaskQueues } from "./partition-task-queues.js";
import { NonDurableReplicas } from "./non-durable-replicas.js";
import { openLogs, openWithRetries, preloadTimestamps } from "./open-logs.js";
import { marksOf } from "./replica-counts.js";
import type { ReplicaManagerParts } from "./replica-manager-dependencies.js";
import type { ReplicaChangeNotifier } from "./replica-change-notifier.js";
import { keyOf, Replica, topicRules, type TopicRules } from "./replica.js";
import type { PartitionRef } from "./request-types.js";
import { retentionCheckDelay } from "./retention-check-delay.js";
import { Traffic } from "./topic-client-traffic-counters.js";

export type LostLog = { readonly topicId: Uuid; readonly partition: number };

type NewLog = Parameters<LogDirectory["openLog"]>[0];

export class LocalReplicas {
  readonly traffic: Traffic;
  /** The serial task queue of each partition. */
  readonly taskQueues: PartitionTaskQueues;
  readonly nonDurable: NonDurableReplicas;
  readonly withoutId: DirectoriesWithoutTopicId;
  /** Called when a replica's log cannot be created because the disk is full. */
  onWaitForSpace: (which: LostLog) => void = () => undefined;
  onOpened: (replica: Replica) => void = () => undefined;
  readonly #held = new Map<string, Replica>();
  /** Logs found on disk at startup that have not been matched to an assignment yet. */
  readonly #found = new Map<string, PartitionLog>();
  /** Older copies of logs in `#found`, from other log directories. */
  readonly #duplicates: PartitionLog[] = [];
  /** Keys of replicas whose log cannot be created for lack of disk space. */
  readonly #waitingForSpace = new Set<string>();
  /** Checkpoints the high watermarks some time after a replica's offsets change. */
  readonly #checkpointLater: DeferredTask;
  /** Runs retention and time-based segment rolling for as long as the broker has logs. */
  readonly #maintainLater: DeferredTask;
  /** Caches the last topic's rules, because the partitions of a topic are opened and configured together. */
  #lastRules: { readonly image: MetadataImage; readonly topic: string; readonly rules: TopicRules } | null = null;
  #tiers = NO_TIERS.topics;
  #isUpdatingDirectories = false;
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: ReplicaManagerParts,
    readonly signal: ReplicaChangeNotifier,
  ) {
    const { settings, directories } = parts;
    this.traffic = new Traffic(world.clock.wallMs());
    this.taskQueues = new PartitionTaskQueues(world);
    this.nonDurable = new NonDurableReplicas(directories);
    this.withoutId = new DirectoriesWithoutTopicId(directories, world.logger);
    this.#checkpointLater = new DeferredTask(
      world,
      "checkpoint of high watermarks",
      () => settings.number("replica.high.watermark.checkpoint.interval.ms"),
      () => this.#writeHighWatermarks(),
    );
    this.#maintainLater = new DeferredTask(
      world,
      "log maintenance",
      retentionCheckDelay(settings),
      async () => {
        await this.#maintain();
        if (this.#held.size > 0) this.#maintainLater.ask();
      },
      expiryOf(world).checks,
    );
    signal.onAny((replica) => {
      this.#checkpointLater.ask();
      if (!this.#closed) this.nonDurable.onProgress(replica);
    });
  }

  /** A live view: replicas may be added and removed during an iteration. */
  get all(): Iterable<Replica> {
    return this.#held.values();
  }

  get count(): number {
    return this.#held.size;
  }

  get(key: string): Replica | undefined {
    return this.#held.get(key);
  }

  /** Looks up the local leader replica of a partition. */
  findLeader(ref: PartitionRef): FoundLeader {
    if ("topicId" in ref) {
      // Fast path: no metadata lookup is needed.
      const led = this.#held.get(keyOf(ref.topicId, ref.partition));
      if (led !== undefined && led.role.name === "leader") return { ok: true, replica: led };
    }
    const { image } = this.parts.coordination;
    const topic = "topicId" in ref ? image.topicById(ref.topicId) : image.topic(ref.topic);
    if (topic === null)
      return "topicId" in ref
        ? noLeader("UNKNOWN_TOPIC_ID", ref.topicId)
        : noLeader("UNKNOWN_TOPIC_OR_PARTITION", null);
    const partition = ref.partition < 0 ? null : topic.partition(ref.partition);
    if (partition === null) return noLeader("UNKNOWN_TOPIC_OR_PARTITION", topic.id);
    const replica = this.#held.get(keyOf(topic.id, ref.partition));
    if (replica !== undefined && replica.role.name === "leader") return { ok: true, replica };
    return noLeader("NOT_LEADER_OR_FOLLOWER", topic.id, { id: partition.leader ?? -1, epoch: partition.leaderEpoch });
  }

  /** Returns the keys of a topic's partitions that exist on this broker or are being opened. */
  keysOf(topicId: Uuid, partitionCount: number): ReadonlySet<string> {
    const keys = Array.from({ length: partitionCount }, (_, partition) => keyOf(topicId, partition));
    return new Set(keys.filter((key) => this.#held.has(key) || this.#found.has(key) || this.taskQueues.has(key)));
  }

  /** Opens all logs on disk. @returns the logs that may have lost synced records */
  async openLogs(): Promise<readonly LostLog[]> {
    await this.nonDurable.load();
    const lost: LostLog[] = [];
    await this.parts.directories.each((directory, slot) =>
      openLogs(
        directory,
        { ...this.#rules("").log, mayBeTiered: true },
        (topicId, partition) => !this.nonDurable.has(keyOf(topicId, partition)),
        (log) => {
          if (slot.failure !== null) return;
          const isDoubtful = this.#keepNewer(log) || !this.parts.directories.isKnown(log);
          if (isDoubtful || log.recovery.lostBelowDurable || log.recovery.damagedAt !== null)
            lost.push({ topicId: log.topicId, partition: log.partition });
        },
        (topic, partition) => this.withoutId.inspect(directory, topic, partition),
        this.parts.directories.undecided.namesIn(directory),
      ),
    );
    await this.withoutId.copies.loadStrays();
    const preloading = preloadTimestamps(this.parts.directories, [...this.#found.values()], () => !this.#closed);
    this.world.own(preloading, "loading the timestamps of segments");
    return lost;
  }

  /**
   * Keeps the newer of two copies of a log. A directory that was offline or missing from `log.dirs` may hold an older
   * copy, and then neither copy is trusted to be complete.
   * @returns whether there are two copies
   */
  #keepNewer(log: PartitionLog): boolean {
    const key = keyOf(log.topicId, log.partition);
    const other = this.#found.get(key);
    const isNewer = other === undefined || (log.lastEpoch - other.lastEpoch || log.end - other.end) > 0;
    if (isNewer) this.#found.set(key, log);
    if (other !== undefined) this.#duplicates.push(isNewer ? other : log);
    return other !== undefined;
  }

  /** Stops and returns the logs of a failed directory. */
  abandonLogsOf(slot: DirectorySlot): readonly PartitionLog[] {
    const logs = [...[...this.all].map(({ log }) => log), ...this.#found.values()];
    const failed = logs.filter((log) => this.parts.directories.slotOf(log) === slot);
    for (const log of failed) {
      this.#found.delete(keyOf(log.topicId, log.partition));
      slot.world.own(log.abandon(), "closing a log on a failed disk");
    }
    return failed;
  }

  /** Forgets a replica and leaves its log as it is. */
  drop(replica: Replica): void {
    this.#held.delete(replica.key);
    this.parts.tier?.forget(replica);
    replica.goOffline(replica.epoch as Epoch);
  }

  waitsForSpace(key: string): boolean {
    return this.#waitingForSpace.has(key);
  }

  hasFound(topicId: Uuid, partition: number): boolean {
    return this.#found.has(keyOf(topicId, partition));
  }

  /** The replica's log, even if it has been found and not assigned yet. */
  logOf(key: string): PartitionLog | undefined {
    return this.#held.get(key)?.log ?? this.#found.get(key);
  }

  /** The id of the directory that has this replica's log; null if there is no log. */
  directoryOf(key: string): Uuid | null {
    const log = this.logOf(key);
    return log === undefined ? null : this.parts.directories.of(log).directoryId;
  }

  /** Closes the logs whose topic id is corrupt but well-formed, so that they are not mistaken for stray logs. */
  closeMisidentified(image: MetadataImage): void {
    for (const [key, log] of [...this.#found].filter(([, one]) => hasCorruptId(one, image))) {
      this.#found.delete(key);
      this.withoutId.note(this.parts.directories.of(log), log.key, true);
      this.taskQueues.leave(key, log.topic, () => this.#discard(log, log.close()));
    }
  }

  /** Renames logs that are not assigned to this broker. They are not deleted, because the metadata could be wrong. */
  moveStrays(image: MetadataImage, self: NodeId): void {
    for (const [key, log] of [...this.#found]) {
      const partition = image.topicById(log.topicId)?.partition(log.partition);
      if (partition?.replicas.includes(self) === true) continue;
      this.#found.delete(key);
      this.#moveStray(log, "log is not assigned to this broker: renamed with the suffix -stray");
    }
    for (const log of this.#duplicates.splice(0))
      this.#moveStray(log, "log has a newer copy in another log directory: renamed with the suffix -stray");
  }

  #moveStray(log: PartitionLog, why: string): void {
    const { directories } = this.parts;
    const { topic, partition } = log;
    this.world.logger.warn({ topic, partition }, why);
    this.taskQueues.leave(keyOf(log.topicId, partition), topic, async () => {
      await this.#discard(
        log,
        log.close().then(() => directories.of(log).moveToStray(topic, partition)),
      );
    });
  }

  /** Must run in the partition's serial queue. @returns null if the replica is no longer needed */
  async open(topic: string, partition: PartitionImage, isWanted: () => boolean): Promise<Replica | null> {
    const { topicId, index } = partition;
    const key = keyOf(topicId, index);
    const present = this.#held.get(key);
    if (present !== undefined) return present;
    await this.taskQueues.left(topic, index);
    await this.withoutId.clear(topic, index);
    // Coordinators do not wait behind the thousands of partitions that one request can create.
    const isUrgent = isInternalTopic(topic);
    if (!isUrgent) await this.taskQueues.pace();
    if (!isWanted()) return null; // its disk may have failed meanwhile
    const rules = this.#rules(topic);
    const found = this.#found.get(key);
    this.#found.delete(key);
    found?.configure(rules.log);
    const which = { topic, partition: index, topicId, settings: rules.log, durable: rules.durable, isUrgent };
    const log = found ?? (await this.#create(key, which, () => isWanted() && !this.#closed));
    if (log === null) return null;
    const { highWatermarks } = this.parts.directories.slotOf(log);
    const replica = new Replica(key, log, { ...rules, durable: true }, highWatermarks.get(log.key) ?? 0, {
      signal: this.signal,
      onLost: () => this.parts.coordination.reportLost([{ topicId, partition: index }]),
      isElectable: () => isElectable(this.parts.coordination, this.parts.nodeId, log),
      nowMs: () => this.world.clock.nowMs(),
      onDisk: (work) => this.parts.directories.attend(log, work),
      knowsConditions: () => this.parts.coordination.keepsConditions,
      traffic: this.traffic.of(topic),
    });
    this.#held.set(key, replica);
    this.#setTier(replica, this.parts.coordination.image.tiers.topics.get(topicId));
    this.onOpened(replica);
    this.#maintainLater.ask();
    if (!rules.durable) this.configure(replica);
    return replica;
  }

  /** Creates a log. If the chosen disk fails, it retries on another, which is safe because the log has no records. */
  async #create(key: string, which: NewLog, isWanted: () => boolean): Promise<PartitionLog | null> {
    const { directories } = this.parts;
    const slot = await directories.assignDirectory(partitionDirName(which.topic, which.partition));
    const onFull = () => {
      this.#waitingForSpace.add(key);
      this.onWaitForSpace(which);
    };
    // The cast is safe, because `place` returns an online slot.
    const opening = openWithRetries(this.world, slot.directory as LogDirectory, which, isWanted, onFull);
    const log = await directories.attend(slot, opening);
    slot.opening--;
    this.#waitingForSpace.delete(key);
    if (slot.failure === null) return log;
    this.onLeftBehind();
    return isWanted() ? this.#create(key, which, isWanted) : null;
  }

  /** Deletes a replica that is no longer assigned to this broker. Must run in the partition's serial queue. */
  async remove(replica: Replica): Promise<void> {
    const { directories } = this.parts;
    const { log } = replica;
    this.drop(replica);
    log.stopWaiting();
    await this.#discard(
      log,
      replica
        .idle()
        .then(() => this.taskQueues.pace())
        .then(() => directories.of(log).deleteLog(log)),
    );
  }

  /** Deletes a log that was found at startup, and lost its assignment before it became a replica. */
  async removeFound(key: string): Promise<void> {
    const log = this.#found.get(key);
    if (log === undefined) return;
    this.#found.delete(key);
    const { directories } = this.parts;
    await this.#discard(
      log,
      this.taskQueues.pace().then(() => directories.of(log).deleteLog(log)),
    );
  }

  async #discard(log: PartitionLog, removal: Promise<unknown>): Promise<void> {
    await this.parts.directories.attend(log, removal);
    if (this.parts.directories.slotOf(log).failure !== null) this.onLeftBehind();
  }

  /**
   * Called when a failed disk may still contain a log that should have been removed. Registers the broker again without
   * that directory, because the stale log could otherwise count as current.
   */
  onLeftBehind(): void {
    const { coordination, directories, nodeId } = this.parts;
    const registered = coordination.image.broker(nodeId)?.directories ?? [];
    const hasFailed = (id: Uuid) => directories.online.every(({ directoryId }) => directoryId !== id);
    if (this.#closed || this.#isUpdatingDirectories || !registered.some(hasFailed)) return;
    this.#isUpdatingDirectories = true;
    this.world.clock.soon(() => {
      this.#isUpdatingDirectories = false;
      coordination.reportLost([]);
    });
  }

  /**
   * Applies the topic's settings. Unsynced records are acknowledged only once the replica is listed in
   * non-durable-replicas.ts.
   */
  configure(replica: Replica): void {
    const rules = this.#rules(replica.topic);
    if (rules.durable || this.nonDurable.has(replica.key)) return replica.configure(rules);
    replica.configure({ ...rules, durable: true });
    const listed = this.nonDurable.add(replica.key).then(() => {
      if (!this.#closed && this.#held.get(replica.key) === replica) this.configure(replica);
    });
    this.world.own(listed, "listing non-durable replicas");
  }

  /** Applies the latest rows of tiered storage. */
  updateTiers(): void {
    const { image } = this.parts.coordination;
    const [before, now] = [this.#tiers, (this.#tiers = image.tiers.topics)];
    if (before === now) return;
    for (const id of new Set([...before.entries(), ...now.entries()].map(([key]) => key as Uuid))) {
      const tier = now.get(id);
      const count = tier === before.get(id) ? 0 : (image.topicById(id)?.partitionCount ?? 0);
      for (let partition = 0; partition < count; partition++) {
        const replica = this.#held.get(keyOf(id, partition));
        if (replica !== undefined && this.#setTier(replica, tier)) replica.notifyMoved();
      }
    }
  }

  /** @returns whether anything changed */
  #setTier(replica: Replica, topic: TopicTier | undefined): boolean {
    const tier = topic === undefined ? null : { prefix: topic.prefix, row: rowOf(topic, replica.partition) };
    replica.log.setTiered(tier?.row ?? null, tier?.prefix);
    if (tier?.prefix === replica.tier?.prefix && tier?.row === replica.tier?.row) return false;
    replica.tier = tier;
    this.parts.tier?.onChange(replica);
    return true;
  }

  #rules(topic: string): TopicRules {
    const { image } = this.parts.coordination;
    if (this.#lastRules?.image === image && this.#lastRules.topic === topic) return this.#lastRules.rules;
    const rules = topicRules(
      effectiveTopicSettings(image, topic, this.parts.defaults),
      this.parts.settings.number("producer.id.expiration.ms"),
    );
    this.#lastRules = { image, topic, rules };
    return rules;
  }

  async #maintain(): Promise<void> {
    const slice = this.world.slices.task("retention");
    for (const [key, replica] of [...this.#held]) {
      if (slice.isOver(replica.log.segments.length)) await slice.next();
      if (this.#closed) return;
      const active = replica.log.segments.at(-1);
      if (this.#held.get(key) === replica && !this.taskQueues.has(key))
        await this.parts.directories.attend(
          replica.log,
          replica.log.maintain({ nowMs: this.world.clock.wallMs(), upTo: replica.highWatermark }),
        );
      if (this.#held.get(key) === replica && !this.taskQueues.has(key) && replica.log.bytes > 0)
        await this.parts.directories.attend(replica.log, replica.log.repair.checkFiles());
      if (replica.tier !== null) this.parts.tier?.checkRetention(replica);
      // A segment roll writes its files at the end of the tick, so the time slice does not account for that work.
      if (replica.log.segments.at(-1) !== active) await slice.next();
    }
  }

  /** Writes all high watermarks to every directory, because logs can move between directories. */
  #writeHighWatermarks(): Promise<void> {
    const marks = marksOf(this.all);
    return this.parts.directories.each((directory) => directory.writeHighWatermarks(marks));
  }

  /** Resolves when no log is busy, and the high watermarks are checkpointed. */
  async settle(): Promise<void> {
    this.#closed = true;
    await Promise.all([this.#checkpointLater.close(), this.#maintainLater.close()]);
    await this.taskQueues.settled();
    await Promise.all([...this.all].map((replica) => this.parts.directories.attend(replica.log, replica.idle())));
    await this.#writeHighWatermarks();
  }

  /** Closes all logs. Call `settle` first. */
  async close(): Promise<void> {
    for (const replica of this.all) replica.goOffline(replica.epoch as Epoch);
    const logs = [...[...this.all].map(({ log }) => log), ...this.#found.values(), ...this.#duplicates];
    await Promise.all(logs.map((log) => this.parts.directories.attend(log, log.close())));
  }
}
