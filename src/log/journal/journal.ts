/**
 * The door of `journal/`: one sync for the small writes of all logs in a directory. Batches are written to their segments as always, and are read from there. The
 * journal only takes the place of a segment's sync: it gets a copy of the unsynced bytes, which the next start writes again (redo.ts) before any log is opened.
 *
 *   segments   ▒▒▒▒▒▒░░   ▒▒▒░   ▒▒▒▒▒░░░        ▒ synced in place   ░ in the page cache, and synced in the journal
 *   journal    header │░░ ░│ ░░░│                one frame, and one sync, for all logs that wait
 *
 * A lap ends when the file is full, or a log has to leave: each member syncs its segment, and only then are the frames given up. A log leaves before one of its
 * files changes other than by an append, so the journal never has bytes that a file should no longer have. Whenever the journal cannot take a sync, the log does its own.
 */
import { Semaphore } from "../../base/semaphore.js";
import type { Timer } from "../../world/clock.js";
import { DiskFault, isFull } from "../../world/disk.js";
import { ifRoom } from "../../world/full-disk.js";
import { never } from "../../world/lifetime.js";
import { SlowSyncs } from "../../world/slow-syncs.js";
import type { FilePool } from "../files/file-pool.js";
import { JournalFile, type JournalPlace, type UnsyncedRange } from "./journal-file.js";

/** More is cheaper to sync in place than to write twice. */
const RANGE_MAX_BYTES = 48 * 1024;
/** While the segments together lack more, one after the other is synced. If all waited for the lap's end, that burst would hold up every write for 30 ms. */
const BACKLOG_MAX_BYTES = 1024 * 1024;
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
  /** Resolves when the journal has the only durable copy of none of its bytes. */
  syncSegment(): Promise<void>;
  /** The journal does not take the sync that it has asked for. */
  syncAlone(): void;
}

interface Services extends JournalPlace {
  readonly files: Pick<FilePool, "limit">;
  syncFailed(path: string, cause: unknown): void;
}

/** What becomes of the file. */
type LapEnd = "overwrite" | "remove";

interface Lap {
  /** Logs with bytes in its frames. */
  readonly members: Set<JournalMember>;
  /** Called once its frames count no more. */
  readonly waits: (() => void)[];
  /** Null while it takes frames. */
  end: LapEnd | null;
  deadline: Timer | null;
}

export class Journal {
  /** Frames that were synced. */
  frames = 0;
  readonly #waiting = new Set<JournalMember>(); // in order of arrival
  /** Bytes that each log has synced in the journal alone, the oldest first. */
  readonly #backlog = new Map<JournalMember, number>();
  #backlogBytes = 0;
  #isWritingBack = false;
  readonly #slow: SlowSyncs;
  #lap: Lap | null = null;
  /** From the file's creation to its removal. */
  #running: Promise<void> | null = null;
  /** Set while a lap takes frames. */
  #serving: { readonly file: JournalFile; readonly lap: Lap; readonly onEnd: (end: LapEnd) => void } | null = null;
  #isSyncing = false;
  readonly #commitSoon: () => void;
  #idle: Timer | null = null;
  #without = { sinceMs: -Infinity, syncs: 0 };
  #isClosed = false;

  /** @param maxBytes of the file; 0: there is to be none. Asked with each sync */
  constructor(
    readonly services: Services,
    readonly maxBytes: () => number,
  ) {
    this.#slow = new SlowSyncs(services.world.events);
    this.#commitSoon = services.world.pass.step("sync", () => this.#commit());
  }

  /** Asks for a sync of so many bytes. @returns false if the log has to do it by itself */
  request(log: JournalMember, bytes: number): boolean {
    const { files, room } = this.services;
    const lap = this.#lap;
    const maxBytes = this.maxBytes();
    // It must not be what brings a disk near its reserve.
    const spareBytes = room.freeBytes - room.nearBytes;
    if (maxBytes === 0 || spareBytes < maxBytes) this.#end();
    if (bytes > Math.min(RANGE_MAX_BYTES, maxBytes / 4)) return false;
    if (this.#running === null && spareBytes >= 2 * maxBytes && this.#isBusy()) this.#begin(maxBytes);
    if (lap === null || lap.end !== null) return false;
    if (lap.members.size + this.#waiting.size >= files.limit / 2 && !lap.members.has(log)) return false; // their files stay open
    this.#waiting.add(log);
    this.#commitSoon();
    return true;
  }

  /** The log has begun a sync of its segment. */
  onSyncInPlace(log: JournalMember): void {
    this.#backlogBytes -= this.#backlog.get(log) ?? 0;
    this.#backlog.delete(log);
  }

  /** Resolves when no frame counts that has bytes of this log now. */
  leave(log: JournalMember): Promise<void> {
    const lap = this.#lap;
    if (this.#waiting.delete(log)) log.syncAlone();
    if (lap?.members.has(log) !== true) return Promise.resolve();
    this.#end();
    return new Promise((resolve) => lap.waits.push(resolve));
  }

  /** The same, without haste. */
  outlast(log: JournalMember): Promise<void> {
    const lap = this.#lap;
    if (lap?.members.has(log) !== true) return Promise.resolve();
    if (lap.end === null)
      lap.deadline ??= this.services.world.clock.after(SEALED_MS, () => {
        lap.end ??= "overwrite";
        this.#commitSoon();
      });
    return new Promise((resolve) => lap.waits.push(resolve));
  }

  /** Resolves when there is no file. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#end();
    await this.#running;
  }

  #end(): void {
    if (this.#lap === null) return;
    this.#lap.end = "remove";
    this.#commitSoon();
  }

  /** Counts a small sync that has found no journal. */
  #isBusy(): boolean {
    const nowMs = this.services.world.clock.nowMs();
    if (nowMs - this.#without.sinceMs > BEGIN_AFTER.withinMs) this.#without = { sinceMs: nowMs, syncs: 0 };
    return ++this.#without.syncs >= BEGIN_AFTER.syncs;
  }

  #begin(maxBytes: number): void {
    this.#without.syncs = 0;
    let file: JournalFile;
    try {
      file = new JournalFile(this.services, maxBytes);
    } catch (error) {
      if (isFull(error) || (error instanceof DiskFault && error.code === "crowded")) return;
      throw error;
    }
    this.#running = this.#run(file);
    this.services.world.own(this.#running, "the journal");
  }

  async #run(file: JournalFile): Promise<void> {
    this.#watchIdle();
    while ((await ifRoom(() => file.beginLap())) && !this.#isClosed) {
      this.#forgetLap();
      const lap: Lap = (this.#lap = { members: new Set(), waits: [], end: null, deadline: null });
      const end = await new Promise<LapEnd>((onEnd) => (this.#serving = { file, lap, onEnd }));
      lap.deadline?.cancel();
      for (const log of this.#takeWaiting()) log.syncAlone();
      const flushes = new Semaphore(FLUSHES_MAX[end]);
      await Promise.all([...lap.members].map((log) => flushes.run(() => log.syncSegment())));
      if (lap.end === "remove" || file.maxBytes !== this.maxBytes()) break;
    }
    this.#idle?.cancel();
    await file.remove();
    this.#forgetLap();
    this.#running = null;
  }

  #forgetLap(): void {
    for (const resolve of this.#lap?.waits ?? []) resolve();
    this.#lap = null;
  }

  /** One frame at a time, each at the end of a pass, with all logs that wait by then. */
  #commit(): void {
    if (this.#serving === null || this.#isSyncing) return;
    const { file, lap, onEnd } = this.#serving;
    if (lap.end === null) this.#writeBack();
    const logs = lap.end === null ? this.#writeFrame(file, lap) : [];
    if (logs.length > 0) {
      const sync = this.#sync(file);
      for (const log of logs) log.beginJournaledSync(sync);
    } else if (lap.end !== null) {
      this.#serving = null;
      onEnd(lap.end);
    }
  }

  #writeBack(): void {
    if (this.#backlogBytes <= BACKLOG_MAX_BYTES || this.#isWritingBack) return;
    const [oldest] = this.#backlog.keys();
    if (oldest === undefined) return;
    this.#isWritingBack = true;
    const synced = oldest.syncSegment().then(() => void (this.#isWritingBack = false));
    this.services.world.own(synced, "syncing a segment behind the journal");
  }

  #takeWaiting(): readonly JournalMember[] {
    const logs = [...this.#waiting];
    this.#waiting.clear();
    return logs;
  }

  /** A log that is alone gains from it too: overwriting costs half as much as appending. @returns the logs in it */
  #writeFrame(file: JournalFile, lap: Lap): readonly JournalMember[] {
    const wanted: { readonly log: JournalMember; readonly range: UnsyncedRange }[] = [];
    for (const log of this.#takeWaiting()) {
      const range = log.unsynced();
      if (range === null || range.bytes > RANGE_MAX_BYTES) log.syncAlone();
      else wanted.push({ log, range });
    }
    if (wanted.length === 0) return [];
    const left = wanted.findIndex(({ range }) => !file.add(range));
    const taken = left < 0 ? wanted : wanted.slice(0, left);
    for (const { log } of wanted.slice(taken.length)) this.#waiting.add(log); // first in the next frame, so that smaller ones cannot pass them for ever
    if (taken.length === 0) {
      lap.end = "overwrite";
      return [];
    }
    for (const { log } of taken) lap.members.add(log); // also if the write fails: the frame may be whole all the same
    try {
      file.writeFrame();
    } catch (error) {
      if (!isFull(error)) throw error;
      lap.end = "remove";
      for (const { log } of taken) log.syncAlone();
      return [];
    }
    for (const { log, range } of taken) {
      this.#backlog.set(log, (this.#backlog.get(log) ?? 0) + range.bytes);
      this.#backlogBytes += range.bytes;
    }
    return taken.map(({ log }) => log);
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
        this.#slow.onSync(beganMs, clock.nowMs());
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
      if (this.frames === frames) this.#end();
      this.#watchIdle();
    });
  }
}
