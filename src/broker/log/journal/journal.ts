/**
 * The door of `journal/`: one sync for the small writes of all logs in a directory. The journal takes the place of a segment's sync: it gets a copy of the unsynced
 * bytes, which the next start writes again (redo.ts) before any log is opened. So the segments can be written later, in large pieces (append/write-behind.ts).
 *
 *   segments   ▒▒▒▒▒▒░░   ▒▒▒░   ▒▒▒▒▒░░░        ▒ synced in place   ░ synced in the journal
 *   one half   header │░░ ░│ ░░░│                one frame, and one sync, for all logs that wait
 *   the other  header                            takes the frames while the logs of the first sync their segments
 *
 * A lap ends when its half is full, or a log has to leave: each member syncs its segment, and only then are the frames given up. A log leaves before one of its
 * files changes other than by an append, so the journal never has bytes that a file should no longer have. Whenever the journal cannot take a sync, the log does its own.
 */
import { assert } from "../../../platform/base/assert.js";
import { Semaphore } from "../../../platform/base/semaphore.js";
import type { Timer } from "../../../platform/world/clock.js";
import { DiskFault, isFull } from "../../../platform/world/disk.js";
import { ifRoom } from "../../../platform/world/full-disk.js";
import { never } from "../../../platform/world/lifetime.js";
import { SlowSyncs } from "../../../platform/world/slow-syncs.js";
import { JOURNAL_HALVES } from "../files/file-names.js";
import type { FilePool } from "../files/file-pool.js";
import type { Pacer } from "../pace/pacer.js";
import { SpaceReservation } from "./space-reservation.js";
import { JournalFile, type JournalServices, type UnsyncedRange } from "./journal-file.js";
import type { JournalVersion } from "./journal-format.js";
import { growthBytes } from "./sizing.js";

/** More is cheaper to sync in place than to write twice. */
const RANGE_MAX_BYTES = 128 * 1024;
/** So much may be held back from the segments at first: a share of the journal's size, and no more than takes a few milliseconds to keep room for. */
const BUFFERED_MAX = { share: 1 / 4, bytes: 4 * 1024 * 1024 } as const;
/** A directory has no journal before it has had so many small syncs within this time: to create and remove it takes three. */
const BEGIN_AFTER = { syncs: 16, withinMs: 1_000 } as const;
/** It is removed after one to two such periods without a frame. */
const IDLE_MS = 10_000;
/** Syncs at the end of a lap. Few, so that those for which a producer waits get past them; more where a truncation or a stop may be waiting. */
const FLUSHES_MAX = { overwrite: 2, remove: 8 } as const;
/** How long a lap may go on after a segment in it was sealed: with many logs, one lap's end serves several. */
const SEALED_MS = 1_000;

export interface JournalMember {
  /** What the next sync has to cover; null if there is nothing, or a copy of it would not do. */
  unsynced(): UnsyncedRange | null;
  /** That range is in the frame whose sync this is. */
  beginJournaledSync(sync: Promise<void>): void;
  /** Resolves when all that it has held or journaled by now is synced in its segment. */
  syncSegment(): Promise<void>;
  /** The journal does not take the sync that it has asked for. */
  syncDirectly(): void;
}

interface Services extends JournalServices {
  readonly files: Pick<FilePool, "limit">;
  readonly pacer: Pick<Pacer, "onSync">;
  syncFailed(path: string, cause: unknown): void;
}

export interface JournalSettings {
  /** Of its files together; 0: there is to be none. */
  bytes(): number;
  /** The size to which it may grow while many logs use it. */
  grownMaxBytes(): number;
  /** False while an earlier build may have to replay it: then it is one file, and no log holds bytes back. */
  hasHalves(): boolean;
}

interface Generation {
  readonly file: JournalFile;
  /** Logs with bytes in its frames, or that hold bytes for them. */
  readonly members: Set<JournalMember>;
  /** Called once its frames count no more. */
  readonly checkpointWaiters: (() => void)[];
  /** Resolves once it is over and has no sync in flight. */
  readonly ended: Promise<void>;
  readonly end: () => void;
  isClosed: boolean;
  deadline: Timer | null;
}

export class Journal {
  /** Frames that were synced. */
  frames = 0;
  readonly #waiting = new Set<JournalMember>(); // in order of arrival
  readonly #slow: SlowSyncs;
  /** Laps whose frames count, the oldest first. */
  #generations: readonly Generation[] = [];
  /** The first of them that is not over. */
  #active: Generation | null = null;
  /** Laps that are over, and have not been told yet. */
  readonly #ending: Generation[] = [];
  /** Laps begin one at a time, so they serve in the order of their numbers. */
  readonly #beginning = new Semaphore(1);
  #generationCount = 0;
  #reservation: SpaceReservation | null = null;
  #state: "absent" | "running" | "removing" = "absent";
  /** From the creation of the files to their removal. */
  #running = Promise.resolve();
  #isSyncing = false;
  readonly #commitSoon: () => void;
  #idle: Timer | null = null;
  #unjournaled = { sinceMs: -Infinity, syncs: 0 };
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

  /** Asks for a sync of so many bytes. @returns false if the log has to do it by itself */
  request(log: JournalMember, bytes: number): boolean {
    const { diskSpace } = this.services;
    const maxBytes = this.settings.bytes();
    // It must not be what brings a disk near its reserve.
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

  /** Null if the log has to write so many bytes at once. */
  reservationFor(log: JournalMember, bytes: number): Pick<SpaceReservation, "fits"> | null {
    return bytes <= RANGE_MAX_BYTES && this.#admits(log) ? this.#reservation : null;
  }

  /** What the log holds has grown. It is a member now, so it writes that before the journal is removed. */
  onHeld(log: JournalMember, fromBytes: number, toBytes: number): void {
    assert(this.#active !== null, "bytes are held for a lap");
    this.#active.members.add(log);
    this.#reservation?.count(fromBytes, toBytes);
  }

  onHeldWritten(bytes: number): void {
    this.#reservation?.count(bytes, 0);
  }

  /** Held bytes have found no room on the disk. @returns whether there is more now */
  releaseReservedSpace(): boolean {
    this.#remove();
    return this.#reservation?.releaseChunk() ?? false;
  }

  /** Ends the laps that this log is in at once. Resolves when recovery needs none of its present frames any more. */
  async leave(log: JournalMember): Promise<void> {
    if (this.#waiting.delete(log)) log.syncDirectly();
    if (this.#generations.some(({ members }) => members.has(log))) this.#remove();
    await this.waitForCheckpoint(log);
  }

  /**
   * Resolves when the laps that this log is in have ended in their checkpoint: its segments are synced, and the frames
   * are given up. Unlike `leave`, it lets them go on for up to SEALED_MS.
   */
  async waitForCheckpoint(log: JournalMember): Promise<void> {
    const { clock } = this.services.world;
    const generations = this.#generations.filter(({ members }) => members.has(log));
    for (const generation of generations)
      if (!generation.isClosed) generation.deadline ??= clock.after(SEALED_MS, () => this.#endGeneration(generation));
    await Promise.all(
      generations.map(({ checkpointWaiters }) => new Promise<void>((resolve) => checkpointWaiters.push(resolve))),
    );
  }

  /** Resolves when there is no file. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#remove();
    await this.#running;
  }

  /** The files of members stay open. */
  #admits(log: JournalMember): boolean {
    if (this.#active === null) return false;
    if (this.#active.members.has(log) || this.#generations.some(({ members }) => members.has(log))) return true;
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

  /** Counts a small sync that has found no journal. */
  #isBusy(): boolean {
    const nowMs = this.services.world.clock.nowMs();
    if (nowMs - this.#unjournaled.sinceMs > BEGIN_AFTER.withinMs) this.#unjournaled = { sinceMs: nowMs, syncs: 0 };
    return ++this.#unjournaled.syncs >= BEGIN_AFTER.syncs;
  }

  #begin(maxBytes: number): void {
    if (this.#isClosed) return;
    this.#unjournaled.syncs = 0;
    this.#state = "running";
    this.#running = this.#run(maxBytes, this.settings.hasHalves());
    this.services.world.own(this.#running, "the journal");
  }

  async #run(maxBytes: number, hasHalves: boolean): Promise<void> {
    const files: JournalFile[] = [];
    const generations: Generation[] = [];
    this.#watchIdle();
    for (const name of JOURNAL_HALVES.slice(0, hasHalves ? 2 : 1)) {
      const file = this.#create(name, hasHalves ? Math.floor(maxBytes / 2) : maxBytes, hasHalves ? 2 : 1);
      if (file !== null) files.push(file);
      const generation = file === null ? null : await this.#beginGeneration(file);
      if (generation === null) this.#remove();
      else generations.push(generation);
      if (this.#isRemoving) break;
    }
    const heldBytes = Math.min(Math.floor(maxBytes * BUFFERED_MAX.share), BUFFERED_MAX.bytes);
    if (hasHalves && !this.#isRemoving) this.#reservation = new SpaceReservation(this.services, heldBytes);
    const { settings } = this;
    const grownMaxBytes = settings.grownMaxBytes();
    const isCurrent = () =>
      settings.bytes() === maxBytes && settings.grownMaxBytes() === grownMaxBytes && settings.hasHalves() === hasHalves;
    await Promise.all(generations.map((generation) => this.#runGenerations(generation, isCurrent)));
    this.#idle?.cancel();
    await this.#reservation?.remove();
    for (const file of files.toReversed()) await file.remove();
    for (const generation of this.#generations) this.#discard(generation);
    this.#reservation = null;
    this.#state = "absent";
  }

  #create(name: string, maxBytes: number, version: JournalVersion): JournalFile | null {
    try {
      return new JournalFile(this.services, name, maxBytes, version);
    } catch (error) {
      if (isFull(error) || (error instanceof DiskFault && error.code === "crowded")) return null;
      throw error;
    }
  }

  /** The laps of one file, until the journal is to be removed. */
  async #runGenerations(first: Generation, isCurrent: () => boolean): Promise<void> {
    for (
      let generation: Generation | null = first;
      generation !== null;
      generation = await this.#beginning.run(() => this.#beginGeneration(first.file))
    ) {
      await generation.ended;
      const flushes = new Semaphore(FLUSHES_MAX[this.#isRemoving ? "remove" : "overwrite"]);
      await Promise.all([...generation.members].map((log) => flushes.run(() => log.syncSegment())));
      if (!isCurrent()) this.#remove();
    }
  }

  /** Gives up the frames that the file has. @returns null if the journal is to be removed */
  async #beginGeneration(file: JournalFile): Promise<Generation | null> {
    if (this.#isRemoving || !(await ifRoom(() => file.beginGeneration(this.#generationCount++)))) this.#remove();
    if (this.#isRemoving) return null;
    for (const before of this.#generations) if (before.file === file) this.#discard(before);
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
    };
    this.#setGenerations([...this.#generations, generation]);
    return generation;
  }

  #discard(generation: Generation): void {
    this.#setGenerations(this.#generations.filter((other) => other !== generation));
    for (const resolve of generation.checkpointWaiters) resolve();
  }

  /** One frame at a time, each at the end of a pass, with all logs that wait by then. */
  #commit(): void {
    if (this.#isSyncing) return;
    while (this.#ending.length > 0) this.#ending.shift()?.end();
    if (this.#waiting.size === 0) return;
    const generation = this.#active;
    if (generation === null) return this.#takeWaiting().forEach((log) => log.syncDirectly());
    const logs = this.#writeFrame(generation);
    if (logs.length === 0) return;
    const sync = this.#sync(generation.file);
    for (const log of logs) log.beginJournaledSync(sync);
  }

  #takeWaiting(): readonly JournalMember[] {
    const logs = [...this.#waiting];
    this.#waiting.clear();
    return logs;
  }

  /** A log that is alone gains from it too: overwriting costs half as much as appending. @returns the logs in it */
  #writeFrame(generation: Generation): readonly JournalMember[] {
    const { file } = generation;
    const maxBytes = Math.min(RANGE_MAX_BYTES, file.frameMaxBytes / 2); // or it might fit into no frame
    const wanted: { readonly log: JournalMember; readonly range: UnsyncedRange }[] = [];
    for (const log of this.#takeWaiting()) {
      const range = log.unsynced();
      if (range === null || range.bytes > maxBytes) log.syncDirectly();
      else wanted.push({ log, range });
    }
    if (wanted.length === 0) return [];
    const left = wanted.findIndex(({ range }) => !file.add(range));
    const taken = left < 0 ? wanted : wanted.slice(0, left);
    for (const { log } of wanted.slice(taken.length)) this.#waiting.add(log); // first in the next frame, so that smaller ones cannot pass them for ever
    if (taken.length === 0) {
      if (this.#grow(generation)) this.#commitSoon();
      else this.#endGeneration(generation);
      return [];
    }
    for (const { log } of taken) generation.members.add(log); // also if the write fails: the frame may be whole all the same
    try {
      file.writeFrame();
    } catch (error) {
      if (!isFull(error)) throw error;
      this.#remove();
      for (const { log } of taken) log.syncDirectly();
      return [];
    }
    return taken.map(({ log }) => log);
  }

  /** Extends a full half if its logs would otherwise sync their segments for few bytes each. */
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

  /** Never rejects: a failed sync halts the directory's World. */
  #sync(file: JournalFile): Promise<void> {
    const { clock } = this.services.world;
    const beganMs = clock.nowMs();
    this.#isSyncing = true;
    return file.sync().then(
      () => {
        this.frames++;
        this.#isSyncing = false;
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

  #watchIdle(): void {
    const { frames } = this;
    this.#idle = this.services.world.clock.after(IDLE_MS, () => {
      if (this.frames === frames) this.#remove();
      this.#watchIdle();
    });
  }
}
