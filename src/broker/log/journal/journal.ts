/**
 * The journal is a write-ahead log shared by all logs in a log directory, so that one fsync covers the small writes of
 * many partitions. Instead of syncing its segment, a log copies its unsynced bytes to the journal. After a crash,
 * redo.ts replays them before any log is opened. Segments can therefore be written later, in large chunks
 * (append/write-behind.ts).
 *
 *   segments     ▒▒▒▒▒▒░░   ▒▒▒░   ▒▒▒▒▒░░░     ▒ synced in the segment   ░ synced in the journal
 *   active half  header │░░ ░│ ░░░│             one frame and one fsync for all waiting logs
 *   other half   header                         receives frames while the first half is checkpointed
 *
 * A generation is one use of a half, and its members are the logs that depend on it. The generation ends when the half
 * is full or a member has to leave. A checkpoint (journal-checkpoint.ts) follows: every member syncs its segment, and
 * only then are the frames discarded. A log leaves the journal before any change other than an append, so a replay
 * never restores removed bytes. Whenever the journal cannot accept a sync request, the log syncs its segment directly.
 */
import { assert } from "../../../platform/base/assert.js";
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { Timer } from "../../../platform/world/clock.js";
import { isExhausted, isFull } from "../../../platform/world/disk.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import { never } from "../../../platform/world/halt-guard.js";
import { SlowSyncs } from "../../../platform/world/slow-fsync-tracker.js";
import { JOURNAL_HALVES } from "../files/file-names.js";
import type { FilePool } from "../files/file-pool.js";
import type { Pacer } from "../pace/background-io-pacer.js";
import { JournalCheckpoint } from "./journal-checkpoint.js";
import { SpaceReservation } from "./space-reservation.js";
import { JournalFile, type JournalServices, type UnsyncedRange } from "./journal-file.js";
import { JournaledLogs } from "./journaled-logs.js";
import { growthBytes } from "./sizing.js";

/** A larger range is cheaper to sync in its segment than to write twice. */
const RANGE_MAX_BYTES = 128 * 1024;
/**
 * The initial limit on all write-behind buffers together: a share of the journal's size, capped so that reserving the
 * disk space takes only a few milliseconds.
 */
const BUFFERED_MAX = { share: 1 / 4, bytes: 4 * 1024 * 1024 } as const;
/**
 * The journal is created only after this many small syncs within this time, because creating and removing it costs
 * three syncs.
 */
const BEGIN_AFTER = { syncs: 16, withinMs: 1_000 } as const;
/** The journal is removed after one to two periods of this length without a new frame. */
const IDLE_MS = 10_000;
/**
 * The limit on concurrent segment syncs in a checkpoint. The limit is low so that producers' syncs are not delayed, and
 * higher while the journal is being removed, because a truncation or a shutdown may be waiting.
 */
const FLUSHES_MAX = { overwrite: 2, remove: 8 } as const;
/** How long a generation may continue after a member rolled its segment, so that one checkpoint covers many rolls. */
const SEALED_MS = 1_000;

export interface JournalMember {
  /** The name of the log's partition directory. */
  readonly key: string;
  /** Returns the range that the next sync must cover, or null if there is none or it cannot be journaled. */
  unsynced(): UnsyncedRange | null;
  /** Notifies the log that its unsynced range was written to a frame. `sync` resolves when the frame is durable. */
  beginJournaledSync(sync: Promise<void>): void;
  /** Rises whenever the log buffers or journals bytes. */
  readonly dirtyVersion: number;
  /** Resolves when the bytes up to this version are synced in the segment, which they may be already. */
  syncSegment(dirtyVersion: number): Promise<void>;
  /** Notifies the log that the journal declined its request, so the log must sync its segment directly. */
  syncDirectly(): void;
}

interface Services extends JournalServices {
  readonly files: Pick<FilePool, "limit">;
  readonly pacer: Pick<Pacer, "onSync">;
  syncFailed(path: string, cause: unknown): void;
}

export interface JournalSettings {
  /** The initial total size of the journal's files. 0 disables the journal. */
  bytes(): number;
  /** The total size to which the journal may grow while many logs use it. */
  grownMaxBytes(): number;
}

interface Generation {
  readonly file: JournalFile;
  /** The logs that have bytes in this generation's frames, or have buffered bytes during it. */
  readonly members: Set<JournalMember>;
  /** Callbacks to run when the checkpoint has finished and the frames are discarded. */
  readonly checkpointWaiters: (() => void)[];
  /** Resolves when the generation is closed and its last sync has finished, so that the checkpoint can start. */
  readonly ended: Promise<void>;
  /** Resolves `ended`. */
  readonly end: () => void;
  /** True once the generation accepts no more frames. */
  isClosed: boolean;
  /** The timer that closes the generation for `waitForCheckpoint`. */
  deadline: Timer | null;
  /** Null until the generation has ended. */
  checkpoint: JournalCheckpoint | null;
}

const isCheckpointed = ({ checkpoint }: Generation): boolean => checkpoint?.isFinished === true;

export class Journal {
  /** The number of frames synced so far. */
  frames = 0;
  /** The logs that are waiting for the next frame, in order of arrival. */
  readonly #waiting = new Set<JournalMember>();
  readonly #slow: SlowSyncs;
  /** The generations that recovery would replay, oldest first. Invariant: at most one per file. */
  #generations: readonly Generation[] = [];
  /** The oldest open generation, which receives new frames. */
  #active: Generation | null = null;
  /** Closed generations whose checkpoint has not started. */
  readonly #ending: Generation[] = [];
  /** Starts generations one at a time, so that they become active in the order of their numbers. */
  readonly #beginning = new Semaphore(1);
  /** The number of generations started so far, which is also the next generation number. */
  #generationCount = 0;
  /** The disk space reserved for write-behind buffers. Null until both halves exist. */
  #reservation: SpaceReservation | null = null;
  /** The logs that may use the journal. Null while there is no journal. */
  #logs: JournaledLogs | null = null;
  /** The life cycle of the journal's files, which exist only while there is a load of small syncs. */
  #state: "absent" | "running" | "removing" = "absent";
  /** The journal's task, which runs from the creation of the files to their removal. */
  #running = Promise.resolve();
  /** The file in which a frame's fsync is running. At most one frame is unsynced at a time. */
  #syncing: JournalFile | null = null;
  readonly #commitSoon: () => void;
  /** The timer that removes an unused or damaged journal. */
  #idle: Timer | null = null;
  /** Counts the recent small syncs made without a journal, for BEGIN_AFTER. */
  #unjournaled = { sinceMs: -Infinity, syncs: 0 };
  /** True after `close`: the journal is never created again. */
  #isClosed = false;

  constructor(
    readonly services: Services,
    readonly settings: JournalSettings,
  ) {
    this.#slow = new SlowSyncs(services.world.events);
    this.#commitSoon = services.world.pass.step("sync", () => this.#commit());
  }

  get #isRemoving(): boolean {
    return this.#state === "removing";
  }

  /** Requests a sync of a log's new bytes. @returns false if the log must sync its segment directly */
  request(log: JournalMember, bytes: number): boolean {
    const { diskSpace } = this.services;
    const maxBytes = this.settings.bytes();
    // The journal must not be the reason why free disk space approaches the disk reserve.
    const spareBytes = diskSpace.freeBytes - diskSpace.nearBytes;
    if (maxBytes === 0 || spareBytes < maxBytes) this.#remove();
    if (bytes > Math.min(RANGE_MAX_BYTES, maxBytes / 4)) return false;
    if (this.#state === "absent" && spareBytes >= (2 + BUFFERED_MAX.share) * maxBytes && this.#isBusy())
      this.#begin(maxBytes);
    if (!this.#admits(log)) return false;
    this.#waiting.add(log);
    this.#commitSoon();
    return true;
  }

  /** Returns the reservation under which the log may buffer these bytes, or null if it must write them now. */
  reservationFor(log: JournalMember, bytes: number): Pick<SpaceReservation, "fits"> | null {
    return bytes <= RANGE_MAX_BYTES && this.#admits(log) ? this.#reservation : null;
  }

  /**
   * Records that a log's write-behind buffer has grown. The log becomes a member of the active generation, so the
   * buffer is written out before the journal is removed.
   */
  onHeld(log: JournalMember, fromBytes: number, toBytes: number): void {
    assert(this.#active !== null && this.#reservation !== null, "buffered bytes have a generation and reserved space");
    this.#active.members.add(log);
    this.#reservation.count(fromBytes, toBytes);
  }

  onHeldWritten(bytes: number): void {
    this.#reservation?.count(bytes, 0);
  }

  /**
   * Frees reserved space for buffered bytes on a full disk, and starts removing the journal.
   * @returns whether any space was freed
   */
  releaseReservedSpace(): boolean {
    this.#remove();
    return this.#reservation?.releaseChunk() ?? false;
  }

  /** Immediately ends the log's generations. Resolves when recovery would no longer replay their frames. */
  async leave(log: JournalMember): Promise<void> {
    if (this.#waiting.delete(log)) log.syncDirectly();
    if (this.#generations.some(({ members }) => members.has(log))) this.#remove();
    await this.waitForCheckpoint(log);
  }

  /**
   * Resolves when the log's generations are checkpointed: its segments are synced and the frames are discarded. Unlike
   * `leave`, this method lets the generations continue for up to SEALED_MS.
   */
  async waitForCheckpoint(log: JournalMember): Promise<void> {
    const { clock } = this.services.world;
    const generations = this.#generations.filter(({ members }) => members.has(log));
    for (const generation of generations) {
      if (!generation.isClosed) generation.deadline ??= clock.after(SEALED_MS, () => this.#endGeneration(generation));
      generation.checkpoint?.advance(1);
    }
    await Promise.all(
      generations.map(({ checkpointWaiters }) => new Promise<void>((resolve) => checkpointWaiters.push(resolve))),
    );
  }

  /** Resolves when the journal's files have been removed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#remove();
    await this.#running;
  }

  /** Whether the log may use the journal. Members keep their files open, so the file pool limits their number. */
  #admits(log: JournalMember): boolean {
    if (this.#active?.members.has(log) === true) return true;
    if (this.#logs?.use(log.key) !== true || this.#active === null) return false;
    if (this.#generations.some(({ members }) => members.has(log))) return true;
    const count = this.#generations.reduce((sum, { members }) => sum + members.size, this.#waiting.size);
    return count < this.services.files.limit / 2;
  }

  #remove(): void {
    if (this.#state !== "running") return;
    this.#state = "removing";
    for (const generation of this.#generations) this.#endGeneration(generation);
  }

  #endGeneration(generation: Generation): void {
    if (generation.isClosed) return;
    generation.isClosed = true;
    generation.deadline?.cancel();
    this.#ending.push(generation);
    this.#setGenerations(this.#generations);
    this.#commitSoon();
  }

  #setGenerations(generations: readonly Generation[]): void {
    this.#generations = generations;
    this.#active = generations.find(({ isClosed }) => !isClosed) ?? null;
  }

  /** Counts a small sync made without a journal. @returns whether such syncs are frequent enough to create one */
  #isBusy(): boolean {
    const nowMs = this.services.world.clock.nowMs();
    if (nowMs - this.#unjournaled.sinceMs > BEGIN_AFTER.withinMs) this.#unjournaled = { sinceMs: nowMs, syncs: 0 };
    return ++this.#unjournaled.syncs >= BEGIN_AFTER.syncs;
  }

  #begin(maxBytes: number): void {
    if (this.#isClosed) return;
    assert(this.#generations.length === 0 && this.#reservation === null, "the previous journal was removed");
    this.#unjournaled.syncs = 0;
    this.#state = "running";
    this.#running = this.#run(maxBytes);
    this.services.world.own(this.#running, "the journal");
  }

  async #run(maxBytes: number): Promise<void> {
    const files: JournalFile[] = [];
    const generations: Generation[] = [];
    const logs = (this.#logs = new JournaledLogs(this.services));
    this.#watch(files);
    for (const name of JOURNAL_HALVES) {
      const file = this.#create(name, Math.floor(maxBytes / 2), logs.journalId);
      if (file !== null) files.push(file);
      const generation = file === null ? null : await this.#beginGeneration(file);
      if (generation === null) this.#remove();
      else generations.push(generation);
      if (this.#isRemoving) break;
    }
    if (!this.#isRemoving) {
      // Recovery detects a missing half by this file, so it is created after both, and is durable before any frame.
      const heldBytes = Math.min(Math.floor(maxBytes * BUFFERED_MAX.share), BUFFERED_MAX.bytes);
      this.#reservation = new SpaceReservation(this.services, heldBytes);
      logs.open();
    }
    const { settings } = this;
    const grownMaxBytes = settings.grownMaxBytes();
    const isCurrent = () => settings.bytes() === maxBytes && settings.grownMaxBytes() === grownMaxBytes;
    await Promise.all(generations.map((generation) => this.#runGenerations(generation, isCurrent)));
    assert(this.#generations.every(isCheckpointed), "segments are synced before the journal is removed");
    this.#idle?.cancel();
    await this.#reservation?.remove();
    await logs.remove();
    for (const file of files.toReversed()) await file.remove();
    for (const generation of this.#generations) this.#discard(generation);
    this.#reservation = this.#logs = null;
    this.#state = "absent";
  }

  #create(name: string, maxBytes: number, journalId: string): JournalFile | null {
    try {
      return new JournalFile(this.services, name, maxBytes, journalId);
    } catch (error) {
      if (isExhausted(error)) return null;
      throw error;
    }
  }

  /** Checkpoints and reuses one file, generation after generation, until the journal is being removed. */
  async #runGenerations(first: Generation, isCurrent: () => boolean): Promise<void> {
    for (
      let generation: Generation | null = first;
      generation !== null;
      generation = await this.#beginning.run(() => this.#beginGeneration(first.file))
    ) {
      await generation.ended;
      await this.#checkpoint(generation);
      if (!isCurrent()) this.#remove();
    }
  }

  #checkpoint(generation: Generation): Promise<void> {
    assert(generation.isClosed && generation.checkpoint === null, "a generation is checkpointed once, after it closed");
    assert(this.#syncing !== generation.file, "a checkpoint starts after the last frame is synced");
    const syncs = [...generation.members].map((log) => {
      const { dirtyVersion } = log; // later bytes belong to the other half
      return () => log.syncSegment(dirtyVersion);
    });
    const checkpoint = (generation.checkpoint = new JournalCheckpoint(this.services.world.clock));
    this.#advanceCheckpoints();
    return checkpoint.run(syncs, FLUSHES_MAX[this.#isRemoving ? "remove" : "overwrite"]);
  }

  /** A checkpoint is not spread if something waits for it, or if no half is left for new frames. */
  #advanceCheckpoints(): void {
    const filledShare = this.#active?.file.filledShare ?? 1;
    for (const { checkpoint, checkpointWaiters } of this.#generations)
      checkpoint?.advance(checkpointWaiters.length > 0 ? 1 : filledShare);
  }

  /** Discards the file's frames and starts a new generation. @returns null if the journal is being removed */
  async #beginGeneration(file: JournalFile): Promise<Generation | null> {
    const previous = this.#generations.find((generation) => generation.file === file);
    assert(previous === undefined || isCheckpointed(previous), "segments are synced before frames are overwritten");
    if (this.#isRemoving || !(await unlessExhausted(() => file.beginGeneration(this.#generationCount++))))
      this.#remove();
    if (this.#isRemoving) return null;
    if (previous !== undefined) this.#discard(previous);
    let end: () => void = () => undefined;
    const ended = new Promise<void>((resolve) => (end = resolve));
    const generation: Generation = {
      file,
      members: new Set(),
      checkpointWaiters: [],
      ended,
      end,
      isClosed: false,
      deadline: null,
      checkpoint: null,
    };
    this.#setGenerations([...this.#generations, generation]);
    return generation;
  }

  #discard(generation: Generation): void {
    this.#setGenerations(this.#generations.filter((other) => other !== generation));
    for (const resolve of generation.checkpointWaiters) resolve();
  }

  /** Group commit: writes and syncs one frame for all waiting logs, unless the previous frame is still syncing. */
  #commit(): void {
    if (this.#syncing !== null) return;
    while (this.#ending.length > 0) this.#ending.shift()?.end();
    this.#advanceCheckpoints();
    if (this.#waiting.size === 0) return;
    const generation = this.#active;
    if (generation === null) return this.#takeWaiting().forEach((log) => log.syncDirectly());
    const logs = this.#writeFrame(generation);
    if (logs.length === 0) return;
    const sync = this.#sync(generation.file);
    for (const { log } of logs) log.beginJournaledSync(sync);
  }

  #takeWaiting(): readonly JournalMember[] {
    const logs = [...this.#waiting];
    this.#waiting.clear();
    return logs;
  }

  /**
   * Writes one frame. Even a single log benefits, because syncing an overwrite costs half as much as syncing an append.
   * @returns the logs whose bytes are in the frame
   */
  #writeFrame(generation: Generation): readonly { readonly log: JournalMember }[] {
    const { file } = generation;
    // A larger range might never fit in any frame.
    const maxBytes = Math.min(RANGE_MAX_BYTES, file.frameMaxBytes / 2);
    const wanted: { readonly log: JournalMember; readonly range: UnsyncedRange }[] = [];
    for (const log of this.#takeWaiting()) {
      const range = log.unsynced();
      if (range === null || range.bytes > maxBytes) log.syncDirectly();
      else wanted.push({ log, range });
    }
    if (wanted.length === 0) return [];
    const left = wanted.findIndex(({ range }) => !file.add(range));
    const taken = left < 0 ? wanted : wanted.slice(0, left);
    // The remaining logs are first in the next frame, so that smaller writes cannot starve them.
    for (const { log } of wanted.slice(taken.length)) this.#waiting.add(log);
    if (taken.length === 0) {
      if (this.#grow(generation)) this.#commitSoon();
      else this.#endGeneration(generation);
      return [];
    }
    assert(
      taken.every(({ log }) => this.#logs?.has(log.key)),
      "a frame contains only listed logs",
    );
    // The logs become members before the write, because even a failed write may leave a complete frame.
    for (const { log } of taken) generation.members.add(log);
    try {
      file.writeFrame();
    } catch (error) {
      if (!isFull(error)) throw error;
      this.#remove();
      for (const { log } of taken) log.syncDirectly();
      return [];
    }
    return taken;
  }

  /** Grows a full journal file if a checkpoint now would sync many segments with only a few bytes each. */
  #grow({ file, members }: Generation): boolean {
    const { diskSpace } = this.services;
    const maxBytes = this.settings.grownMaxBytes();
    if (this.#reservation === null || diskSpace.freeBytes - diskSpace.nearBytes < (2 + BUFFERED_MAX.share) * maxBytes)
      return false;
    const half = { bytes: file.maxBytes, logs: members.size };
    const bytes = growthBytes(half, { initialBytes: this.settings.bytes(), maxBytes });
    if (bytes === 0) return false;
    file.maxBytes += bytes;
    this.#reservation.grow(Math.floor(bytes * BUFFERED_MAX.share));
    return true;
  }

  /** Syncs the latest frame. On failure, the log directory is taken offline and the promise never settles. */
  #sync(file: JournalFile): Promise<void> {
    const { clock } = this.services.world;
    const beganMs = clock.nowMs();
    this.#syncing = file;
    return file.sync().then(
      () => {
        this.frames++;
        this.#syncing = null;
        this.#commitSoon();
        const endedMs = clock.nowMs();
        this.#slow.onSync(beganMs, endedMs);
        this.services.pacer.onSync(beganMs, endedMs);
      },
      (error: unknown) => {
        this.services.syncFailed(file.path, error);
        return never();
      },
    );
  }

  /** Removes an idle journal, and one that recovery could not replay. Further load creates new files. */
  #watch(files: readonly JournalFile[]): void {
    const { frames } = this;
    const { clock, logger } = this.services.world;
    this.#idle = clock.after(IDLE_MS, () => {
      const lost = files.find((file) => !file.isInPlace());
      if (lost !== undefined && !this.#isRemoving)
        logger.warn({ path: lost.path }, "journal file was deleted or truncated: flushing its records to the segments");
      if (lost !== undefined || this.frames === frames) this.#remove();
      this.#logs?.prune([...this.#waiting, ...this.#generations.flatMap(({ members }) => [...members])]);
      this.#watch(files);
    });
  }
}
