/**
 * Manages the directories in `log.dirs`: tracks which are online, places new logs, and replaces failed disks (KIP-112).
 * The broker halts when the last directory fails.
 */
import { assert } from "../../platform/base/assert.js";
import { CoalescedTask } from "../../platform/base/coalesced-task.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { isSamePath } from "../../platform/base/same-path.js";
import type { Rejection } from "../../controller/coordination/admin-command-types.js";
import { isDirectoryCordoned } from "../../controller/metadata/cordon.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { DiskFault } from "../../platform/world/disk.js";
import { unlessExhausted } from "../../platform/world/full-disk.js";
import type { World } from "../../platform/world/world.js";
import { nodeCaches } from "../log/directory/directory-services.js";
import { UnusableLogDirectory } from "../log/directory/directory-owner.js";
import { readMetaProperties } from "../log/directory/meta-properties.js";
import type { DiskSpaceState } from "../log/directory/free-space-levels.js";
import { UndecidedCopies } from "../log/move/undecided-copies.js";
import type { PartitionLog } from "../log/partition-log.js";
import type { LogDirectory } from "../log/directory/log-directory.js";
import {
  isListed,
  listWith,
  mountProblem,
  NO_LIST,
  readList,
  removedPaths,
  writeList,
} from "./disks/persisted-log-directory-list.js";
import { DirectorySlot, chooseDirectory, type SlotOptions } from "./disks/directory-slot.js";
import { noteFailure, takeNotes } from "./disks/fsync-failure-markers.js";

/** A log's directory is identified by the `DiskSpaceState` object that the two share. */
type OnDisk = Pick<PartitionLog, "space">;

/** Subdirectories that a disk may contain and still count as empty. */
const NO_LOGS: ReadonlySet<string> = new Set(["lost+found", "quorum"]);

/** @throws UnusableLogDirectory if a directory is in use, or belongs to another node or cluster */
export async function openLogDirectories(world: World, options: SlotOptions): Promise<LogDirectories> {
  const directories = new LogDirectories(world, { ...options, caches: nodeCaches(world) });
  await directories.open();
  return directories;
}

export class LogDirectories {
  /** The requested log directory for logs that do not exist yet, by partition directory name. */
  readonly preferred = new Map<string, string>();
  readonly undecided = new UndecidedCopies();
  readonly #slots: DirectorySlot[];
  readonly #bySpace = new WeakMap<DiskSpaceState, DirectorySlot>();
  readonly #failureListeners: ((slot: DirectorySlot) => void)[] = [];
  readonly #onlineListeners: ((directory: LogDirectory) => void)[] = [];
  readonly #measure = new CoalescedTask(() => this.each(({ space }) => space.measure()));
  readonly #saveList = new CoalescedTask(() =>
    this.each((directory) =>
      unlessExhausted(() => directory.retryWhileFull(() => writeList(directory.disk, directory.path, this.#list))),
    ),
  );
  readonly #replacing = new Set<string>();
  #list = NO_LIST;
  #removed: readonly string[] = [];
  /** The callbacks of pending `attend` calls, which run after every disk failure. */
  readonly #attending = new Set<() => void>();

  constructor(
    readonly world: World,
    readonly options: SlotOptions,
  ) {
    this.#slots = options.paths.map((path) => this.#slot(path));
  }

  /** In the order of `log.dirs`. */
  get slots(): readonly DirectorySlot[] {
    return this.#slots;
  }

  get online(): readonly LogDirectory[] {
    return this.#slots.flatMap((slot) => slot.online ?? []);
  }

  /** No directory is offline. */
  get isComplete(): boolean {
    return this.#slots.every(({ failure }) => failure === null);
  }

  /** Paths of directories that were removed from `log.dirs`, and may contain the logs of replicas that are offline. */
  get removed(): readonly string[] {
    return this.#removed;
  }

  /** The cluster id, or null if no directory belongs to a cluster yet. */
  get clusterId(): string | null {
    return this.online.find(({ clusterId }) => clusterId !== null)?.clusterId ?? null;
  }

  /** Whether there are logs, but no directory names their cluster: see disks/claim-unidentified-logs.ts. */
  get hasUnidentifiedLogs(): boolean {
    return this.clusterId === null && this.recovery.found > 0;
  }

  /** Records which cluster the directories belong to. Halts the broker if they belong to another one. */
  adoptCluster(clusterId: string): void {
    this.world.own(
      this.each((one) => one.adoptCluster(clusterId)),
      "writing the cluster id to meta.properties",
    );
  }

  /** Startup progress: the numbers of logs opened and found. */
  get recovery(): { readonly open: number; readonly found: number } {
    const sum = (of: "open" | "found") => this.online.reduce((count, { recovery }) => count + recovery[of], 0);
    return { open: sum("open"), found: sum("found") };
  }

  async open(): Promise<void> {
    await this.#checkMounts();
    for (const slot of this.#slots) if (slot.failure === null) await this.#open(slot);
    const { clusterId, online } = this;
    const other = online.find((one) => one.clusterId !== null && one.clusterId !== clusterId);
    if (other !== undefined)
      throw new UnusableLogDirectory(
        `${other.path} belongs to cluster ${other.clusterId}, but another log directory belongs to cluster ${clusterId}: all directories in log.dirs must belong to the same cluster`,
      );
    const copy = online.find((one, i) => online.findIndex((first) => first.directoryId === one.directoryId) < i);
    if (copy !== undefined)
      throw new UnusableLogDirectory(
        `${copy.path} has the same directory.id as another log directory, so one is a copy of the other: remove one of them from log.dirs`,
      );
    this.#removed = removedPaths(this.#list, this.#ids());
  }

  /** Called before `saveList` if no replica depends on a removed directory. */
  forgetRemoved(): void {
    this.#removed = [];
  }

  /** Whether the log's directory was in use when the broker last ran. */
  isKnown(log: OnDisk): boolean {
    return isListed(this.#list, this.of(log).directoryId);
  }

  /** Persists the current directory list. Call only after the controller has learned which replicas were lost. */
  async saveList(): Promise<void> {
    const list = listWith(this.#list, this.#ids(), this.#removed);
    if (list === NO_LIST) return;
    this.#list = list;
    await this.#saveList.run();
  }

  slotOf(log: OnDisk): DirectorySlot {
    const slot = this.#bySpace.get(log.space);
    assert(slot !== undefined, "a log is in one of the broker's directories");
    return slot;
  }

  /** Returns the log's directory, even if it has gone offline. */
  of(log: OnDisk): LogDirectory {
    return this.slotOf(log).directory as LogDirectory; // not null, because this directory opened the log
  }

  /** Resolves a user-supplied path to its spelling in `log.dirs`, or null if it is not listed. */
  pathOf(text: string): string | null {
    return this.options.paths.find((path) => isSamePath(path, text)) ?? null;
  }

  /** Returns the directory at this path, or null if it is offline or not in `log.dirs`. */
  byPath(text: string): LogDirectory | null {
    const path = this.pathOf(text);
    return this.#slots.find((slot) => slot.path === path)?.online ?? null;
  }

  /** Whether `cordoned.log.dirs` excludes the directory from receiving new logs. */
  isCordoned(path: string): boolean {
    return isDirectoryCordoned(this.options.cordoned?.() ?? [], path);
  }

  /**
   * Whether the error is a failure of the log's disk or a consequence of one. If so, that directory is now offline and
   * the caller continues without it.
   */
  absorbs(log: OnDisk, error: unknown): boolean {
    return this.slotOf(log).absorbs(error);
  }

  /** Awaits work on a log or directory. Resolves to null if the disk fails first, because the work may never finish. */
  attend<T>(on: OnDisk | DirectorySlot, work: Promise<T>): Promise<T | null> {
    if (this.options.paths.length === 1) return work;
    const slot = () => (on instanceof DirectorySlot ? on : this.slotOf(on)); // a log may move meanwhile
    return new Promise((resolve, reject) => {
      const check = () => void (slot().failure !== null && this.#attending.delete(check) && resolve(null));
      this.#attending.add(check);
      check();
      void work
        .then(resolve, (error: Error) => (slot().absorbs(error) ? resolve(null) : reject(error)))
        .finally(() => this.#attending.delete(check));
    });
  }

  /** Chooses the slot for a new log and increments its `opening` count. @param name the partition directory name */
  async assignDirectory(name: string): Promise<DirectorySlot> {
    if (this.#slots.length > 1) await this.#measure.run();
    const slot = this.#choose(name);
    slot.opening++;
    return slot;
  }

  #choose(name: string): DirectorySlot {
    const preferred = this.#slots.find((slot) => slot.path === this.preferred.get(name) && slot.online !== null);
    this.preferred.delete(name);
    if (preferred !== undefined) return preferred;
    const chosen = chooseDirectory(
      this.#slots.flatMap((slot) => {
        if (slot.online === null) return [];
        const { freeBytes, level } = slot.online.space;
        const logs = slot.online.inspect().logs + slot.opening;
        return { slot, logs, freeBytes, level, isCordoned: this.isCordoned(slot.path) };
      }),
    );
    assert(chosen !== null, "a broker has a directory that is online");
    return chosen.slot;
  }

  /** Registers a listener that is called synchronously from the failed disk operation. */
  onFailure(listener: (slot: DirectorySlot) => void): void {
    this.#failureListeners.push(listener);
  }

  /** Calls the listener for each directory that is online now, and later for each replacement directory. */
  onOnline(listener: (directory: LogDirectory) => void): void {
    this.#onlineListeners.push(listener);
    for (const directory of this.online) listener(directory);
  }

  /** Runs `work` on all online directories concurrently, and stops waiting for any directory that fails. */
  async each(work: (directory: LogDirectory, slot: DirectorySlot) => Promise<unknown>): Promise<void> {
    await Promise.all(
      this.#slots.flatMap((slot) => (slot.online === null ? [] : this.attend(slot, work(slot.online, slot)))),
    );
  }

  /**
   * Opens an empty disk in place of a failed one. The failed disk itself is trusted again only after a restart has
   * recovered its logs.
   */
  async replace(text: string): Promise<{ readonly ok: true; readonly path: string } | Rejection> {
    const path = this.pathOf(text);
    if (path === null)
      return rejection("LOG_DIR_NOT_FOUND", `${text} is not in log.dirs: ${this.options.paths.join(", ")}`);
    if (this.byPath(path) !== null || this.#replacing.has(path))
      return rejection("INVALID_REQUEST", `${path} has not failed, or has already been replaced`);
    this.#replacing.add(path);
    try {
      const entry = (await this.world.disk.list(path)).find(
        ({ name, kind }) => kind === "directory" && !NO_LOGS.has(name),
      );
      if (entry !== undefined)
        return rejection(
          "INVALID_REQUEST",
          `${path} is not empty (it contains ${entry.name}): mount an empty disk at this path. If you remounted the original disk, restart the node instead`,
        );
      const slot = this.#slot(path, this.clusterId);
      await this.#open(slot);
      const directory = slot.online;
      if (directory === null) return rejection("KAFKA_STORAGE_ERROR", `${path} cannot be used: ${slot.failure}`);
      this.#slots[this.options.paths.indexOf(path)] = slot;
      await this.saveList();
      this.world.logger.info({ event: "disk-replaced", path }, "log directory is online again, on an empty disk");
      this.world.events.note({ kind: "disk-replaced", path });
      for (const listener of this.#onlineListeners) listener(directory);
      return { ok: true, path };
    } catch (error) {
      if (!(error instanceof DiskFault || error instanceof UnusableLogDirectory)) throw error;
      return rejection("KAFKA_STORAGE_ERROR", `${path} cannot be used: ${error.message}`);
    } finally {
      this.#replacing.delete(path);
    }
  }

  #ids(): ReadonlyMap<string, Uuid | null> {
    return new Map(this.#slots.map((slot) => [slot.path, slot.online?.directoryId ?? null]));
  }

  #slot(path: string, clusterId = this.options.clusterId): DirectorySlot {
    return new DirectorySlot(this.world, path, { ...this.options, clusterId }, (slot, cause) => {
      for (const check of this.#attending) check();
      if (!this.#slots.includes(slot)) return; // a replacement that could not be opened
      if (this.#slots.every(({ failure }) => failure !== null))
        return this.world.halt("all log directories have failed", cause);
      this.world.logger.error(
        { event: "disk-failed", path, detail: errorMessage(cause) },
        'log directory is offline: leadership of its partitions moves to other brokers. If the disk is unmounted or can be repaired, mount it and restart this node. Otherwise mount an empty disk and run "kontiki disks replace"',
      );
      this.world.events.note({ kind: "disk-failed", path }); // omits the error message, which may contain a topic name
      if (slot.directory !== null) this.world.own(noteFailure(this, slot), "noting the failure of a disk");
      for (const listener of this.#failureListeners) listener(slot);
    });
  }

  async #checkMounts(): Promise<void> {
    const found = new Map<string, Uuid | null>();
    for (const slot of this.#slots) {
      const read = async ({ disk }: World) => {
        const list = await readList(disk, slot.path);
        if (list.generation > this.#list.generation) this.#list = list;
        found.set(slot.path, (await readMetaProperties(disk, slot.path))?.directoryId ?? null);
      };
      await this.attend(slot, read(slot.world));
    }
    for (const slot of this.#slots) {
      const problem = mountProblem(this.#list, slot.path, found);
      if (problem !== null) slot.markOffline(problem);
    }
  }

  async #open(slot: DirectorySlot): Promise<void> {
    await this.attend(
      slot,
      takeNotes(this, slot).then(() => slot.open()),
    );
    if (slot.directory !== null) this.#bySpace.set(slot.directory.space, slot);
  }
}

function rejection(error: ErrorName, message: string): Rejection {
  return { ok: false, error, message };
}
