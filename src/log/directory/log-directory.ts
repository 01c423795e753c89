/**
 * One `log.dirs` entry on a disk: opens and keeps partition logs, their shared pools, the sync scheduler and the checkpoints.
 *
 *   meta.properties · .lock · .kafka_cleanshutdown · recovery-point-, log-start-, replication-offset-checkpoint · <topic>-<n>/
 */
import { assert } from "../../base/assert.js";
import { uuid, uuidToBytes, type NodeId, type Uuid } from "../../base/ids.js";
import { makeDirectoryDurably, writeFileAtomically } from "../../world/atomic-file.js";
import { DiskFault, type DiskLock } from "../../world/disk.js";
import type { World } from "../../world/world.js";
import { BufferPool } from "../../base/buffer-pool.js";
import { HIGH_WATERMARKS, decodeCheckpoint, encodeCheckpoint } from "./checkpoint-file.js";
import { Checkpoints, readCheckpoints, type FoundCheckpoints } from "./checkpoints.js";
import { READ_MAX_BYTES } from "../read/log-reads.js";
import { Coalesced } from "../../base/coalesced.js";
import { settleMeta, spreadSyncFailure, takeCleanShutdown } from "./directory-start.js";
import { PartitionLog } from "../partition-log.js";
import { FilePool } from "../files/file-pool.js";
import { DelayedRemovals } from "./delayed-removals.js";
import { FolderNames } from "./folder-names.js";
import { LogDirectoryRefused } from "./folder-owner.js";
import { IndexFiles } from "../read/index-files.js";
import { writeMetaProperties, type MetaProperties } from "./meta-properties.js";
import { CLEAN_SHUTDOWN, SYNC_FAILED, retiredFolderName, folderName, isDeleted, isStray } from "../files/file-names.js";
import type { LogSettings } from "../types.js";
import { recoverLog } from "../recover/recovery.js";
import { HeaderWalk } from "../read/header-walk.js";
import { logFolders, partitionOf, Unrecovered } from "./unrecovered.js";
import type { DirectoryServices } from "./directory-services.js";
import { confirmTopicId, createPartitionFolder, readTopicId } from "./partition-folder.js";
import { DEFAULT_RESERVE, type Reserve, type Room } from "./room.js";
import { RoomWatch } from "./room-watch.js";
import { SyncScheduler } from "../append/sync-scheduler.js";
import { Semaphore } from "../../base/semaphore.js";

const LOCK = ".lock";
const BOOT_ID = "boot-id";
const SMALL_WRITES_MAX = 16;
const OPENS_MAX = 16;
const SYNCS_MAX = 8;
const READ_BUFFERS_MAX_BYTES = 16 * 1024 * 1024;

export interface LogDirectoryOptions {
  readonly path: string;
  readonly nodeId: NodeId;
  /** Null until this node knows its cluster: see adoptCluster. */
  readonly clusterId: string | null;
  readonly openFilesMax?: number; // of .log files
  readonly checkpointMs?: number; // log.flush.offset.checkpoint.interval.ms
  /** Asked at each measurement. */
  readonly reserve?: () => Reserve; // kontiki.disk.reserve.percent
}

/** @throws LogDirectoryRefused if another process uses it, or if it belongs to another cluster or node */
export async function openLogDirectory(world: World, options: LogDirectoryOptions): Promise<LogDirectory> {
  const { disk } = world;
  const { path } = options;
  if (!(await disk.exists(path))) await makeDirectoryDurably(disk, path);
  const lock = await disk.lock(`${path}/${LOCK}`);
  if (lock === null) throw new LogDirectoryRefused(`${path} is in use by another process`);
  try {
    const meta = await settleMeta(world, options);
    const clean = await takeCleanShutdown(world, path);
    const bootId = await disk.bootId();
    const before = await disk.readFile(`${path}/${BOOT_ID}`);
    const sameBoot = before !== null && bootId !== "unknown" && Buffer.from(before).toString("utf8") === bootId;
    await spreadSyncFailure(world, path);
    const saveBootId = () => writeFileAtomically(disk, `${path}/${BOOT_ID}`, Buffer.from(bootId));
    const unrecovered = new Unrecovered(clean === null ? await logFolders(disk, path) : [], async () => {
      if (!sameBoot) await saveBootId();
    });
    if (!sameBoot && unrecovered.count === 0) await saveBootId();
    const checkpoints = await readCheckpoints(world, path);
    const room = new RoomWatch(world, path, options.reserve ?? (() => DEFAULT_RESERVE));
    await room.measure();
    return new LogDirectory(world, options, {
      room,
      lock,
      meta,
      clean: clean !== null && checkpoints.recoveryPoints !== null,
      previousBrokerEpoch: clean ?? -1n,
      sameBoot,
      unrecovered,
      checkpoints,
    });
  } catch (error) {
    if (!(error instanceof DiskFault)) await lock.release(); // on a disk fault the process ends, which releases the lock
    throw error;
  }
}

interface DirectoryState {
  readonly room: RoomWatch;
  readonly lock: DiskLock;
  readonly meta: MetaProperties;
  readonly clean: boolean;
  readonly previousBrokerEpoch: bigint;
  readonly sameBoot: boolean;
  readonly unrecovered: Unrecovered;
  readonly checkpoints: FoundCheckpoints;
}

export class LogDirectory {
  readonly path: string;
  readonly directoryId: Uuid;
  /** The last process closed all logs. */
  readonly cleanShutdown: boolean;
  /** The broker epoch by its clean stop; -1 without. */
  readonly previousBrokerEpoch: bigint;
  readonly room: Room;
  readonly #world: World;
  readonly #lock: DiskLock;
  readonly #sameBoot: boolean;
  readonly #unrecovered: Unrecovered;
  readonly #checkpoints: Checkpoints;
  readonly #services: DirectoryServices;
  readonly #logs = new Map<string, PartitionLog>();
  /** Folders created here whose log is not open yet, for lack of file descriptors. */
  readonly #unopened = new Set<string>();
  readonly #removals: DelayedRemovals;
  readonly #syncRoot: Coalesced;
  readonly #opens = new Semaphore(OPENS_MAX);
  readonly #writes = new Semaphore(SMALL_WRITES_MAX);
  readonly #folders: FolderNames;
  #meta: MetaProperties;
  #foundCount = 0;
  #closed = false;

  constructor(world: World, options: LogDirectoryOptions, state: DirectoryState) {
    const { disk } = world;
    this.#world = world;
    this.path = options.path;
    this.room = state.room;
    this.#lock = state.lock;
    this.#meta = state.meta;
    this.directoryId = state.meta.directoryId;
    this.cleanShutdown = state.clean;
    this.previousBrokerEpoch = state.previousBrokerEpoch;
    this.#sameBoot = state.sameBoot;
    this.#unrecovered = state.unrecovered;
    this.#checkpoints = new Checkpoints(world, options.path, state.checkpoints, options.checkpointMs ?? 5000);
    this.#syncRoot = new Coalesced(() => disk.syncDirectory(this.path));
    this.#removals = new DelayedRemovals(world);
    this.#folders = new FolderNames(disk);
    const walk = new HeaderWalk();
    this.#services = {
      world,
      disk,
      files: new FilePool(disk, { openFilesMax: options.openFilesMax ?? 2048 }),
      buffers: new BufferPool({ keepMaxBytes: READ_BUFFERS_MAX_BYTES, largestBytes: READ_MAX_BYTES }),
      walk,
      indexes: new IndexFiles(disk, walk),
      syncs: new SyncScheduler(world, SYNCS_MAX),
      checkpoints: this.#checkpoints,
      room: state.room,
      inTurn: (write) => this.#writes.run(write),
      removeLater: (remove, delayMs) => this.#removals.add(remove, delayMs),
      syncFailed: (file, cause) => this.#syncFailed(file, cause),
    };
  }

  get clusterId(): string | null {
    return this.#meta.clusterId;
  }

  /** Records which cluster this directory belongs to, once that is known. */
  async adoptCluster(clusterId: string): Promise<void> {
    if (this.#meta.clusterId === clusterId) return;
    if (this.#meta.clusterId !== null)
      throw new LogDirectoryRefused(
        `${this.path} belongs to cluster ${this.#meta.clusterId}, and the controllers of this node to cluster ${clusterId}: give the node an empty folder with log.dirs, or the controllers of its own cluster with controller.quorum.voters`,
      );
    this.#meta = { ...this.#meta, clusterId };
    await writeMetaProperties(this.#world.disk, this.path, this.#meta);
  }

  /** Opens the folder, or creates it: its topic id is durable before the first append. A folder of another topic id is renamed to `-stray`. */
  async openLog(which: {
    readonly topic: string;
    readonly partition: number;
    readonly topicId: Uuid;
    readonly settings: LogSettings;
    readonly durable: boolean;
  }): Promise<PartitionLog> {
    assert(!this.#closed, "the directory is open");
    const key = folderName(which.topic, which.partition);
    const before = this.#logs.get(key);
    assert(before === undefined || before.isClosed, `${key} is open already`);
    const open = async () => {
      const folder = `${this.path}/${key}`;
      const isNew = (await this.#settleFolder(key, folder, which.topicId)) || this.#unopened.has(key);
      if (isNew) this.#unopened.add(key);
      const recovered = await recoverLog(this.#services, {
        folder,
        fresh: isNew,
        recoveryPoint: this.#checkpoints.recoveryPoint(key), // known for a missing folder: its data is lost
        start: this.#checkpoints.logStart(key),
        cleanedTo: this.#checkpoints.cleanedTo(key),
        clean: this.cleanShutdown || isNew || before !== undefined,
        durable: which.durable,
        sameBoot: this.#sameBoot,
        settings: which.settings,
        nowMs: this.#world.clock.wallMs(),
      });
      // Nothing is appended before a creation is complete, so only that of an empty log can have been interrupted.
      const isDoubtful = !isNew && !this.cleanShutdown && before === undefined && recovered.end === 0;
      if (isDoubtful) await confirmTopicId(this.#world.disk, folder, which.topicId);
      if (isNew || isDoubtful) await this.#syncRoot.run();
      this.#unopened.delete(key);
      await this.#unrecovered.settled(key);
      const log = new PartitionLog(this.#services, { ...which, folder }, recovered);
      this.#logs.set(key, log);
      if (!recovered.report.clean || recovered.report.cutBytes > 0) this.#checkpoints.changed(log);
      const { damaged, report, end } = recovered;
      if (damaged.length > 0)
        this.#world.logger.error(
          { log: key, end, damaged },
          "damaged batches in log: nothing is removed, and another replica's copy replaces them if it leads",
        );
      else if (report.cutBytes > 0 || (report.lostBelowDurable && !isNew))
        this.#world.logger.warn({ log: key, end, ...report }, "log repaired during recovery");
      return log;
    };
    return this.#opens.run(() => this.#folders.use(key, this.#logs.keys(), open));
  }

  /** Creates the folder if there is none for this topic id. Its name and files are durable after recovery and the sync of the parent folder. */
  async #settleFolder(key: string, folder: string, topicId: Uuid): Promise<boolean> {
    const { disk } = this.#world;
    const id = readTopicId(disk, folder);
    if (id === topicId) return false;
    if (await disk.exists(folder)) {
      const entries = await disk.list(folder);
      if (id === null && !entries.some((entry) => entry.name.includes(".log") && entry.bytes > 0)) {
        await disk.removeTree(folder); // a crash interrupted its creation
      } else {
        this.#world.logger.warn(
          { log: key, found: id, wanted: topicId },
          "log folder has another topic id: renamed to -stray",
        );
        await this.#moveAside(key, "stray");
      }
    }
    await createPartitionFolder(disk, folder, topicId);
    return true;
  }

  /** Closes it and moves the folder out of the way at once; its files are removed after `fileDeleteDelayMs`. */
  async deleteLog(log: PartitionLog): Promise<void> {
    const own = this.#logs.get(folderName(log.topic, log.partition));
    assert(own === log, "the log is of this directory");
    await own.abandon();
    this.#checkpoints.abandon(own);
    const aside = await this.#moveAside(own.key, "delete");
    this.#logs.delete(own.key);
    this.#removals.add(() => this.#world.disk.removeTree(`${this.path}/${aside}`), own.fileDeleteDelayMs);
  }

  /** Renames the folder to `-stray` and removes nothing: the metadata does not know this replica. */
  async moveToStray(topic: string, partition: number): Promise<void> {
    const key = folderName(topic, partition);
    const open = this.#logs.get(key);
    if (open !== undefined) {
      await open.abandon();
      this.#logs.delete(key);
      this.#checkpoints.abandon(open);
    }
    if (await this.#world.disk.exists(`${this.path}/${key}`)) await this.#moveAside(key, "stray");
  }

  async #moveAside(key: string, suffix: "delete" | "stray"): Promise<string> {
    const unique = Buffer.from(uuidToBytes(this.#world.random.uuid())).toString("hex");
    const aside = retiredFolderName(key, unique, suffix);
    await this.#world.disk.rename(`${this.path}/${key}`, `${this.path}/${aside}`);
    await this.#syncRoot.run();
    await this.#checkpoints.forget(key);
    await this.#unrecovered.settled(key);
    return aside;
  }

  /** Folders found at start, for the caller to compare with the metadata. */
  async found(): Promise<
    readonly { readonly topic: string; readonly partition: number; readonly topicId: Uuid | null }[]
  > {
    const { disk, clock } = this.#world;
    const found: { topic: string; partition: number; topicId: Uuid | null }[] = [];
    for (const entry of await disk.list(this.path)) {
      if (entry.kind !== "directory") continue;
      if (isDeleted(entry.name)) {
        await disk.removeTree(`${this.path}/${entry.name}`);
        continue;
      }
      const name = partitionOf(entry.name);
      if (name === null) continue;
      const id = readTopicId(disk, `${this.path}/${entry.name}`);
      found.push({ ...name, topicId: id === null ? null : uuid(id) });
      if (id === null) await this.#unrecovered.settled(entry.name);
      if (found.length % 64 === 0) await clock.yield();
    }
    this.#foundCount = found.filter((one) => one.topicId !== null).length;
    return found;
  }

  /** By `<topic>-<partition>`. */
  async readHighWatermarks(): Promise<ReadonlyMap<string, number>> {
    return (
      decodeCheckpoint(await this.#world.disk.readFile(`${this.path}/${HIGH_WATERMARKS}`)) ?? new Map<string, number>()
    );
  }

  async writeHighWatermarks(marks: ReadonlyMap<string, number>): Promise<void> {
    await writeFileAtomically(this.#world.disk, `${this.path}/${HIGH_WATERMARKS}`, encodeCheckpoint(marks));
  }

  /** Free bytes and the strays, for DescribeLogDirs and status. */
  async usage(): Promise<{
    readonly freeBytes: number;
    readonly strays: readonly { readonly name: string; readonly bytes: number }[];
  }> {
    const { disk } = this.#world;
    const strays: { name: string; bytes: number }[] = [];
    for (const { name } of (await disk.list(this.path)).filter((entry) => isStray(entry.name))) {
      const files = await disk.list(`${this.path}/${name}`);
      strays.push({ name, bytes: files.reduce((sum, file) => sum + (file.kind === "file" ? file.bytes : 0), 0) });
    }
    return { freeBytes: await disk.freeBytes(this.path), strays };
  }

  /** Progress of the start: open logs, of those that were found. */
  get recovery(): { readonly open: number; readonly found: number } {
    return { open: Math.min(this.#logs.size, this.#foundCount), found: this.#foundCount };
  }

  /** For tests and metrics. */
  inspect() {
    return {
      logs: this.#logs.size,
      openFiles: this.#services.files.openFiles,
      syncsInFlight: this.#services.syncs.inFlight,
      waitingRemovals: this.#removals.size,
    };
  }

  /** For tests; otherwise a timer runs it after changes. */
  checkpoint(): Promise<void> {
    return this.#checkpoints.run();
  }

  /** A clean stop; all logs must be closed. `brokerEpoch` goes into the clean-shutdown file. */
  async close(brokerEpoch: bigint): Promise<void> {
    assert(
      [...this.#logs.values()].every((log) => log.isClosed),
      "all logs are closed before their directory",
    );
    this.#closed = true;
    await this.#checkpoints.stop();
    await this.#removals.finish();
    await this.#checkpoints.saveRecoveryPoints();
    if (this.#unrecovered.count === 0)
      await writeFileAtomically(
        this.#world.disk,
        `${this.path}/${CLEAN_SHUTDOWN}`,
        Buffer.from(JSON.stringify({ version: 0, brokerEpoch: String(brokerEpoch) }).replace(/"(-?\d+)"/, "$1")),
      );
    this.#services.room.stop();
    await this.#lock.release();
  }

  // ---- for the logs

  /**
   * A failed fdatasync is never retried: the kernel may have dropped the pages and marked them clean. Data of earlier syncs is on the disk; the marker records how far
   * that is in each log, for the next start.
   */
  #syncFailed(file: string, cause: unknown): void {
    if (cause instanceof DiskFault && cause.code === "crowded")
      return this.#world.halt(`${file} could not be opened to be synced`, cause); // no sync was attempted: the pages are still dirty
    try {
      const marker = this.#world.disk.open(`${this.path}/${SYNC_FAILED}`, { create: true });
      marker.writeAt(0, [encodeCheckpoint(new Map([...this.#logs].map(([key, log]) => [key, log.durableEnd])))]);
      marker.close();
    } catch {
      // The disk is failing, and the marker is optional.
    }
    this.#world.halt(`fdatasync failed on ${file}`, cause);
  }
}
