/**
 * One directory in `log.dirs`. It opens and owns the partition logs, their shared pools, the sync scheduler and the
 * checkpoints. It contains:
 *
 *   meta.properties · .lock · .ballast · .kafka_cleanshutdown · kontiki-journal, -2, -room, -logs
 *   recovery-point-, log-start- and replication-offset-checkpoint · <topic>-<n>/
 */
import { assert } from "../../../platform/base/assert.js";
import { uuid, uuidToBytes, type Uuid } from "../../../platform/base/branded-id-types.js";
import { unlinkDurably, writeFileAtomically } from "../../../platform/world/atomic-file.js";
import { DiskFault, type Disk, type DiskLock } from "../../../platform/world/disk.js";
import { unlessExhausted, retryWhileExhausted } from "../../../platform/world/full-disk.js";
import { MemoryPool } from "../../../platform/world/memory-backpressure-pool.js";
import type { World } from "../../../platform/world/world.js";
import { BufferPool } from "../../../platform/base/buffer-pool.js";
import { HIGH_WATERMARKS, decodeCheckpoint, encodeCheckpoint } from "./checkpoint-file.js";
import { Checkpoints } from "./checkpoints.js";
import { READ_MAX_BYTES } from "../read/pooled-buffer-reads.js";
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import { startDirectory, writeCleanShutdown, type DirectoryState } from "./startup-checks.js";
import { PartitionLog } from "../partition-log.js";
import { FilePool } from "../files/file-pool.js";
import { DelayedRemovals } from "./delayed-removals.js";
import { confirmTopicId, createPartitionDirectory, DirectoryNames } from "./partition-directory.js";
import { hasRecords, listStrays, readTopicId } from "./partition-directory.js";
import { markSyncFailed } from "./disk-error-marker-file.js";
import { UnusableLogDirectory } from "./directory-owner.js";
import { QuarantineExpiry } from "./quarantine-expiry.js";
import { Journal } from "../journal/journal.js";
import { Pacer } from "../pace/background-io-pacer.js";
import { DiskSpaceReclaimer } from "../pace/disk-space-reclaimer.js";
import { IndexFiles } from "../read/index-files.js";
import { META_PROPERTIES, writeMetaProperties, type MetaProperties } from "./meta-properties.js";
import { retiredDirectoryName, partitionDirName, isDeleted, PARTITION_METADATA } from "../files/file-names.js";
import type { LogSettings } from "../types.js";
import { recoverLog } from "../recover/recovery.js";
import { Searches } from "../read/sync-or-async-search.js";
import { partitionOf, type UnrecoveredLogs } from "./unrecovered-logs.js";
import type { UnreportedCrash } from "./unreported-crash.js";
import { nodeCaches, type DirectoryServices, type LogDirectoryOptions } from "./directory-services.js";
import type { DiskSpaceState } from "./free-space-levels.js";
import { leavingFor, retirePartitionDirectory } from "./mark-stray-or-deleted.js";
import { SyncScheduler } from "../append/sync-scheduler.js";
import { Semaphore } from "../../../platform/base/semaphore.js";
import { readAroundErrors } from "../files/unreadable-sectors.js";

const SMALL_WRITES_MAX = 16;
/**
 * Concurrency limits for opening logs. Each disk call takes an event loop iteration, and iterations are slow on a busy
 * broker. The limits are therefore separate, so that logs waiting for the shared directory sync do not block the
 * recovery of other logs.
 */
const OPENS_MAX = { all: 64, recovering: 16 };
const SYNCS_MAX = 8;
const READ_BUFFERS_MAX_BYTES = 32 * 1024 * 1024;

/**
 * Opens a log directory. If it is new and the disk is full, this waits for space.
 * @throws UnusableLogDirectory if another process uses it, or if it belongs to another cluster or node
 */
export async function openLogDirectory(world: World, options: LogDirectoryOptions): Promise<LogDirectory> {
  return new LogDirectory(world, options, await startDirectory(world, options));
}

export class LogDirectory {
  readonly path: string;
  readonly directoryId: Uuid;
  /** Whether the previous process shut down cleanly. */
  readonly cleanShutdown: boolean;
  /** The broker epoch recorded by the last clean shutdown, or -1. */
  readonly previousBrokerEpoch: bigint;
  readonly crash: UnreportedCrash;
  readonly unrecovered: UnrecoveredLogs;
  readonly space: DiskSpaceState;
  /** The `Disk` for all writes to this directory. On a full disk, it frees ballast space and updates `space`. */
  readonly disk: Disk;
  readonly #world: World;
  readonly #lock: DiskLock;
  readonly #sameBoot: boolean;
  readonly #checkpoints: Checkpoints;
  readonly services: DirectoryServices;
  readonly #logs = new Map<string, PartitionLog>();
  /** Newly created partition directories whose log could not be opened yet, for lack of descriptors or disk space. */
  readonly #unopened = new Set<string>();
  readonly #removals: DelayedRemovals;
  readonly #syncRoot: CoalescedTask;
  readonly #opens = new Semaphore(OPENS_MAX.all);
  readonly #recoveries = new Semaphore(OPENS_MAX.recovering);
  readonly #writes = new Semaphore(SMALL_WRITES_MAX);
  readonly #directoryNames: DirectoryNames;
  #meta: MetaProperties;
  #foundCount = 0;
  #mayWait = true;
  #closed = false;

  constructor(world: World, options: LogDirectoryOptions, state: DirectoryState) {
    const disk = (this.disk = state.space.disk);
    this.#world = world;
    this.path = options.path;
    this.space = state.space;
    this.#lock = state.lock;
    this.#meta = state.meta;
    this.directoryId = state.meta.directoryId;
    this.cleanShutdown = state.clean;
    this.previousBrokerEpoch = state.previousBrokerEpoch;
    this.crash = state.crash;
    this.#sameBoot = state.sameBoot;
    this.unrecovered = state.unrecovered;
    this.#checkpoints = new Checkpoints(state.space, state.checkpoints, options.checkpointMs ?? 5000);
    this.#syncRoot = new CoalescedTask(() => disk.syncDirectory(this.path));
    const pacer = new Pacer(world.clock, state.space);
    const reclaimer = new DiskSpaceReclaimer(world, state.space, pacer);
    this.#removals = new DelayedRemovals(world, state.space, reclaimer);
    this.#directoryNames = new DirectoryNames(disk);
    const { "record-cache": cache, responses } = world.memoryBudget.shares;
    const { openFilesMax = 2048 } = options;
    const files = new FilePool(disk, {
      openFilesMax,
      nowMs: () => world.clock.nowMs(),
      witness: `${this.path}/${META_PROPERTIES}`,
    });
    const syncs = new SyncScheduler(world, SYNCS_MAX, pacer);
    const { journalBytes = () => 0, caches = nodeCaches(world) } = options;
    const base = { world, disk, files, syncs, pacer, diskSpace: state.space, syncFailed: this.#syncFailed.bind(this) };
    const grownMaxBytes = options.journalGrownMaxBytes ?? (() => 0);
    this.services = {
      ...base,
      reclaimer,
      buffers: new BufferPool({
        keepMaxBytes: Math.min(READ_BUFFERS_MAX_BYTES, cache.limitBytes / 2),
        largestBytes: READ_MAX_BYTES,
        share: cache,
      }),
      coldReads: new MemoryPool(world, responses, {
        limitBytes: () => Math.min(READ_BUFFERS_MAX_BYTES, responses.limitBytes / 8),
      }),
      searches: new Searches(disk, world.clock),
      indexes: new IndexFiles(disk, caches.indexPages),
      cacheTraffic: caches.cacheTraffic,
      checkpoints: this.#checkpoints,
      wasTakenOver: options.wasTakenOver === true,
      journal: new Journal(base, { bytes: journalBytes, grownMaxBytes }),
      quarantined: new QuarantineExpiry(world, disk, this.path),
      inTurn: (write) => this.#writes.run(write),
      removeLater: (remove, delayMs) => this.#removals.add(remove, delayMs),
      mayWait: () => this.#mayWait,
    };
  }

  get clusterId(): string | null {
    return this.#meta.clusterId;
  }

  /** Whether a log with this directory name is open, whatever its topic id. */
  hasLog(name: string): boolean {
    return this.#logs.has(name);
  }

  /** Records which cluster this directory belongs to, once that is known. */
  async adoptCluster(clusterId: string): Promise<void> {
    if (this.#meta.clusterId === clusterId) return;
    if (this.#meta.clusterId !== null)
      throw new UnusableLogDirectory(
        `${this.path} belongs to cluster ${this.#meta.clusterId}, but the configured controllers belong to cluster ${clusterId}: set log.dirs to an empty directory, or correct controller.quorum.voters`,
      );
    this.#meta = { ...this.#meta, clusterId };
    await unlessExhausted(() => this.retryWhileFull(() => writeMetaProperties(this.disk, this.path, this.#meta)));
  }

  /** Retries a write until disk space is available. @throws DiskFault "full" after `stopWaiting` */
  retryWhileFull<T>(step: () => T | Promise<T>): Promise<T> {
    return retryWhileExhausted(this.#world.clock, step, () => this.#mayWait);
  }

  /** Stops all waits for disk space at shutdown: see `PartitionLog.stopWaiting`. */
  stopWaiting(): void {
    this.#mayWait = false;
    this.services.reclaimer.stop();
  }

  /**
   * Opens or creates a partition's log. Its topic id is durable before the first append. An existing directory with a
   * different topic id is renamed to `-stray`.
   * @throws DiskFault "full" or "crowded", after which the call can be retried
   */
  async openLog(which: {
    readonly topic: string;
    readonly partition: number;
    readonly topicId: Uuid;
    readonly settings: LogSettings;
    readonly durable: boolean;
    /** Skips the queue of logs that wait to be opened. */
    readonly isUrgent?: boolean;
    readonly defersTorn?: boolean;
    /** `found` has listed this log, so creating it means that its records are lost. */
    readonly wasFound?: boolean;
  }): Promise<PartitionLog> {
    assert(!this.#closed, "the directory is open");
    const key = partitionDirName(which.topic, which.partition);
    const before = this.#logs.get(key);
    assert(before === undefined || before.isClosed, `${key} is open already`);
    const directory = `${this.path}/${key}`;
    const recover = async () => {
      const isNew = (await this.#ensurePartitionDirectory(key, directory, which.topicId)) || this.#unopened.has(key);
      if (isNew) this.#unopened.add(key);
      const recovered = await recoverLog(this.services, {
        directory,
        fresh: isNew,
        hasVanished: isNew && which.wasFound === true,
        recoveryPoint: this.#checkpoints.recoveryPoint(key), // if set for a missing directory, data was lost
        start: this.#checkpoints.logStart(key),
        isStartLost: this.#checkpoints.hasLostStarts,
        cleanedTo: this.#checkpoints.cleanedTo(key),
        clean: this.cleanShutdown || isNew || before?.parts.state.abandoned === false,
        durable: which.durable,
        sameBoot: this.#sameBoot,
        settings: which.settings,
        nowMs: this.#world.clock.wallMs(),
        saveStart: (start) => unlessExhausted(() => this.#checkpoints.saveLogStart(key, start)),
        saveCleaned: (to) => unlessExhausted(() => this.#checkpoints.saveCleaned(key, to)),
        lowerCleaned: (to) => this.#checkpoints.lowerCleaned(key, to),
        defersTorn: which.defersTorn === true,
        beforeDiscard: () => this.crash.noteDiscard(which),
      });
      return { isNew, recovered };
    };
    const open = async () => {
      const { isNew, recovered } = await this.#recoveries.run(recover);
      // Nothing is appended until creation completes, so only an empty log can be the result of an interrupted
      // creation.
      const isDoubtful = !isNew && !this.cleanShutdown && before === undefined && recovered.end === 0;
      if (isDoubtful) await confirmTopicId(this.disk, directory, which.topicId);
      if (isNew || isDoubtful) await this.#syncRoot.run();
      this.#unopened.delete(key);
      // The marker file in the partition directory now records the loss.
      if (recovered.report.lostBelowDurable)
        await unlessExhausted(() => this.#checkpoints.lowerRecoveryPoint(key, recovered.end));
      await this.unrecovered.settled(key);
      const log = new PartitionLog(this.services, { ...which, directory }, recovered);
      this.#logs.set(key, log);
      if (!recovered.report.clean || recovered.report.cutBytes > 0) this.#checkpoints.changed(log);
      const { report, end, tornFrom } = recovered;
      const corruptRanges = recovered.corruptRanges.filter(({ base }) => base < (tornFrom ?? Infinity));
      for (const { base: offset } of corruptRanges.slice(0, 1))
        this.#world.events.notePartition(which, { kind: "damage-found", offset, hasOtherCopy: null });
      if (corruptRanges.length > 0)
        this.#world.logger.error(
          { event: "corruption-found", log: key, end, damaged: corruptRanges },
          "log has corrupt or missing batches: they are not served until another replica has repaired them",
        );
      else if (report.cutBytes > 0 || (report.lostBelowDurable && !isNew))
        this.#world.logger.warn({ log: key, end, ...report }, "log repaired during recovery");
      return log;
    };
    const use = () => this.#directoryNames.use(key, this.#logs.keys(), open);
    return which.isUrgent === true ? use() : this.#opens.run(use);
  }

  /**
   * Creates the partition directory unless one exists with this topic id. A new directory is durable only after
   * recovery and a sync of its parent.
   * @returns whether the directory was created
   */
  async #ensurePartitionDirectory(key: string, directory: string, topicId: Uuid): Promise<boolean> {
    const { disk } = this;
    const id = readTopicId(disk, directory);
    if (id === topicId) return false;
    if (await disk.exists(directory)) {
      const entries = await disk.list(directory);
      if (leavingFor(disk, directory) !== null) await this.moveAside(key, "stray");
      else if (id === null && !hasRecords(entries)) {
        await disk.removeTree(directory); // a crash interrupted its creation
      } else {
        this.#world.logger.warn(
          { log: key, found: id, wanted: topicId },
          "partition directory has a different topic id: renamed with the suffix -stray",
        );
        await this.moveAside(key, "stray");
      }
    }
    if (this.services.diskSpace.isFull) throw new DiskFault("full", directory, "not enough disk space for a new log");
    // A crash during the deletion of an earlier log with this name may have left its offsets behind.
    if ((this.#checkpoints.logStart(key) ?? 0) > 0) await this.#checkpoints.saveLogStart(key, 0);
    if (this.#checkpoints.purgedTo(key) > 0) await this.#checkpoints.savePurged(key, 0);
    if ((this.#checkpoints.cleanedTo(key) ?? 0) > 0) await this.#checkpoints.saveCleaned(key, 0);
    await this.#checkpoints.saveOwed();
    await createPartitionDirectory(disk, directory, topicId);
    return true;
  }

  /** Closes the log and renames its directory immediately. The files are deleted after `fileDeleteDelayMs`. */
  async deleteLog(log: PartitionLog): Promise<void> {
    const own = this.#logs.get(partitionDirName(log.topic, log.partition));
    assert(own === log, "the log is of this directory");
    await own.abandon();
    this.#checkpoints.abandon(own);
    const isAside = await unlessExhausted(async () => {
      const aside = await this.moveAside(own.key, "delete");
      this.#removals.addDirectory(`${this.path}/${aside}`, own.fileDeleteDelayMs);
    });
    if (!isAside) await this.removeInPlace(own.key);
    this.#logs.delete(own.key);
  }

  /**
   * Deletes a partition directory without renaming it, which a full disk may not allow. The topic id is removed first,
   * so that the remains of an interrupted deletion are never opened.
   */
  async removeInPlace(key: string): Promise<void> {
    await unlinkDurably(this.disk, `${this.path}/${key}/${PARTITION_METADATA}`);
    await this.disk.removeTree(`${this.path}/${key}`);
    await this.#forget(key);
  }

  /**
   * Renames the directory of a replica that is not in the metadata to `-stray`, and deletes nothing. If the disk is too
   * full for the rename, a later startup retries it.
   */
  async moveToStray(topic: string, partition: number): Promise<void> {
    const key = partitionDirName(topic, partition);
    const open = this.#logs.get(key);
    if (open !== undefined) {
      await open.abandon();
      this.#logs.delete(key);
      this.#checkpoints.abandon(open);
    }
    if (await this.disk.exists(`${this.path}/${key}`)) await unlessExhausted(() => this.moveAside(key, "stray"));
  }

  /**
   * @returns the directory's new name
   * @throws DiskFault "full", after which the call can be retried
   */
  async moveAside(key: string, suffix: "delete" | "stray"): Promise<string> {
    const unique = Buffer.from(uuidToBytes(this.#world.random.uuid())).toString("hex");
    const aside = await retirePartitionDirectory(this.disk, this.path, key, retiredDirectoryName(key, unique, suffix));
    await this.#forget(key);
    return aside;
  }

  async #forget(key: string): Promise<void> {
    await this.#syncRoot.run();
    await this.#checkpoints.forget(key);
    await this.unrecovered.settled(key);
  }

  holds(log: PartitionLog): boolean {
    return this.#logs.get(log.key) === log;
  }

  /** Takes ownership of a log that was moved here from another log directory. */
  adopt(log: PartitionLog): void {
    this.#logs.set(log.key, log);
  }

  /** Releases a log that was moved to another log directory. Its old files remain until `moveAside`. */
  letGo(log: PartitionLog): void {
    this.#logs.delete(log.key);
    this.#checkpoints.abandon(log);
  }

  /** Lists the partition directories at startup, for the caller to compare with the metadata. */
  async found(
    omitted?: ReadonlySet<string>,
  ): Promise<readonly { readonly topic: string; readonly partition: number; readonly topicId: Uuid | null }[]> {
    const { disk } = this;
    const found: { topic: string; partition: number; topicId: Uuid | null }[] = [];
    const slice = this.#world.slices.task("log recovery");
    for (const entry of await disk.list(this.path)) {
      if (entry.kind !== "directory") continue;
      if (isDeleted(entry.name)) {
        await this.#removals.removeLeftover(`${this.path}/${entry.name}`);
        continue;
      }
      const name = partitionOf(entry.name);
      if (name === null || omitted?.has(entry.name) === true) continue;
      const id = readTopicId(disk, `${this.path}/${entry.name}`);
      const isLeaving = id === null && leavingFor(disk, `${this.path}/${entry.name}`) !== null;
      // Completes an interrupted rename, using its original target name.
      if (isLeaving && (await unlessExhausted(() => this.moveAside(entry.name, "stray")))) continue;
      found.push({ ...name, topicId: id === null ? null : uuid(id) });
      if (slice.isOver(100)) await slice.next();
    }
    this.#foundCount = found.filter((one) => one.topicId !== null).length;
    return found;
  }

  /** Returns the checkpointed high watermarks by `<topic>-<partition>`. */
  async readHighWatermarks(): Promise<ReadonlyMap<string, number>> {
    return (
      decodeCheckpoint(await readAroundErrors(this.disk, `${this.path}/${HIGH_WATERMARKS}`)) ??
      new Map<string, number>()
    );
  }

  /** Skipped on a full disk, because stale high watermarks are harmless. */
  async writeHighWatermarks(marks: ReadonlyMap<string, number>): Promise<void> {
    if (this.services.diskSpace.isFull) return;
    await unlessExhausted(() =>
      writeFileAtomically(this.disk, `${this.path}/${HIGH_WATERMARKS}`, encodeCheckpoint(marks)),
    );
  }

  /** Returns the free disk space and the `-stray` directories, for DescribeLogDirs and `kontiki status`. */
  async usage(): Promise<{
    readonly freeBytes: number;
    readonly strays: readonly { readonly name: string; readonly bytes: number }[];
  }> {
    return { strays: await listStrays(this.disk, this.path), freeBytes: await this.disk.freeBytes(this.path) };
  }

  /** Removes the files of deleted segments and logs now, skipping the deletion delay. */
  finishRemovals(): Promise<void> {
    return this.#removals.finish();
  }

  /** Startup progress: the numbers of logs opened and found. */
  get recovery(): { readonly open: number; readonly found: number } {
    return { open: Math.min(this.#logs.size, this.#foundCount), found: this.#foundCount };
  }

  /** For tests and metrics. */
  inspect() {
    return {
      logs: this.#logs.size,
      openFiles: this.services.files.openFiles,
      syncsInFlight: this.services.syncs.inFlight,
      waitingRemovals: this.#removals.size,
    };
  }

  /** Runs a checkpoint now, for tests. Normally a timer runs it after changes. */
  checkpoint(): Promise<void> {
    return this.#checkpoints.run();
  }

  /**
   * Shuts down cleanly and records `brokerEpoch` in the clean-shutdown file. All logs must already be closed. If the
   * disk is too full for the final writes, the shutdown counts as a crash.
   */
  async close(brokerEpoch: bigint): Promise<void> {
    assert(
      [...this.#logs.values()].every((log) => log.isClosed),
      "all logs are closed before their directory",
    );
    this.#closed = true;
    this.stopWaiting();
    await this.services.journal.close();
    await this.services.quarantined.stop();
    await this.#checkpoints.stop();
    await this.#removals.finish();
    const isClean = this.unrecovered.count === 0 && ![...this.#logs.values()].some((log) => log.parts.state.abandoned);
    await unlessExhausted(async () => {
      await this.#checkpoints.saveRecoveryPoints();
      if (isClean) await writeCleanShutdown(this.disk, this.path, brokerEpoch, this.crash.exists);
    });
    await this.services.diskSpace.stop();
    await this.#lock.release();
  }

  /**
   * A failed fdatasync is never retried, because the kernel may have dropped the pages and marked them clean.
   * Previously synced data is safe, so a marker file records each log's durable end offset for the next startup.
   */
  #syncFailed(file: string, cause: unknown): void {
    // No marker is needed: no sync was attempted, so the pages are still dirty.
    if (cause instanceof DiskFault && cause.code === "crowded")
      return this.#world.halt(`${file} could not be opened for fsync`, cause);
    markSyncFailed(this.disk, this.path, new Map([...this.#logs].map(([key, log]) => [key, log.durableEnd])));
    this.#world.halt(`fdatasync failed on ${file}`, cause);
  }
}
