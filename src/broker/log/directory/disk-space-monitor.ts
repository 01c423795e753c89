/**
 * Tracks a log directory's free disk space. Appends are subtracted immediately, so that a fast producer cannot overrun
 * the reserve. Other writers also use the disk, so it is measured again after appends consume part of the remaining
 * space. A timer polls it only while space is low.
 *
 * A disk-full error overrides all measurements: the level stays "none" until the ballast file is restored and a new
 * file can be written.
 */
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import { BallastFile } from "../../../platform/world/ballast-file.js";
import type { Timer } from "../../../platform/world/clock.js";
import { spaceOf, type Disk } from "../../../platform/world/disk.js";
import { withBallast } from "../../../platform/world/full-disk.js";
import type { World } from "../../../platform/world/world.js";
import { markUnsynced } from "./disk-error-marker-file.js";
import {
  bytesToNextLevel,
  levelOf,
  nearBytesOf,
  reserveBytesOf,
  type Reserve,
  type DiskSpaceState,
  type SpaceLevel,
} from "./free-space-levels.js";

const POLL_MS = { near: 1000, reserve: 200, none: 200 } as const;
/** A write triggers a measurement if the last one is older than this. */
const STALE_MS = 1000;
const STRIDE_MIN_BYTES = 64 * 1024;
const STRIDE_MAX_BYTES = 64 * 1024 * 1024;
/** Matches the names of bulk data files: segments, their copies, and the journal. */
const BULK = /(\.log(\.tmp)?|-journal(-2)?|\.cleaned|\.damaged[.\w]*)$/;

export class DiskSpaceMonitor implements DiskSpaceState {
  level: SpaceLevel = "ample";
  freeBytes = 0;
  totalBytes = 0;
  reserveBytes = 0;
  nearBytes = 0;
  /**
   * Whether an operation failed because the disk is full. Queued batches and other deferrable writes then wait, which
   * leaves the remaining ballast for essential writes.
   */
  isFull = false;
  readonly ballast: BallastFile;
  /** The `Disk` to use for all writes to this directory. */
  readonly disk: Disk;
  readonly #listeners = new Set<() => void>();
  readonly #measuring = new CoalescedTask(() => this.#measure());
  /** The bytes that logs have accepted but not yet written. */
  #queuedBytes = 0;
  #writtenBytes = 0;
  /** The bytes that may be appended before the next measurement. */
  #strideBytes = 0;
  #staleAtMs = 0;
  #timer: Timer | null = null;
  #lastMeasuring: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(
    readonly world: World,
    readonly path: string,
    readonly reserve: () => Reserve,
  ) {
    const ballast = (this.ballast = new BallastFile(world.disk, path));
    const isBulk = (file: string) => BULK.test(file);
    this.disk = withBallast(world.disk, world.clock, {
      ballast,
      isBulk,
      onFull: () => this.#onDiskFull(),
      onFailure: () => markUnsynced(world.disk, path),
    });
  }

  /** Bytes written by logs, compaction and moves since the directory was opened. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  measure(): Promise<void> {
    return this.#stopped ? Promise.resolve() : (this.#lastMeasuring = this.#measuring.run());
  }

  /** Subtracts bytes that a log has accepted from the free space. */
  take(bytes: number): void {
    this.#queuedBytes += bytes;
    this.freeBytes = Math.max(0, this.freeBytes - bytes);
    if (this.freeBytes < this.nearBytes) this.#decide();
    this.#strideBytes -= bytes;
    if (this.#strideBytes <= 0) this.#measureSoon();
  }

  /** Called per write instead of per batch, because reading the clock has a cost. */
  measureIfStale(): void {
    if (this.world.clock.nowMs() >= this.#staleAtMs) this.#measureSoon();
  }

  /** Records that bytes passed to `take` have left their write queue. */
  written(bytes: number): void {
    this.#queuedBytes -= bytes;
    this.#writtenBytes += bytes;
  }

  /** Stops measuring. Resolves when the last measurement has finished. */
  stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    return this.#lastMeasuring;
  }

  #onDiskFull(): void {
    this.isFull = true;
    this.freeBytes = 0;
    this.#decide();
  }

  #measureSoon(): void {
    this.#strideBytes = this.#staleAtMs = Infinity; // no further triggers until this measurement finishes
    this.world.own(this.measure(), "measuring the room on the disk");
  }

  async #measure(): Promise<void> {
    const before = this.#writtenBytes;
    const { freeBytes, totalBytes } = await spaceOf(this.world.disk, this.path);
    const lacked = Math.max(0, this.ballast.wantedBytes - this.ballast.bytes);
    if (!this.ballast.refill(freeBytes)) this.isFull = true;
    else if (this.isFull && (await this.ballast.probe(freeBytes - lacked))) this.isFull = !this.ballast.isWhole;
    this.totalBytes = totalBytes;
    this.reserveBytes = reserveBytesOf(totalBytes, this.reserve());
    this.nearBytes = nearBytesOf(this.reserveBytes);
    const taken = lacked + this.#queuedBytes + (this.#writtenBytes - before);
    this.freeBytes = this.isFull ? 0 : Math.max(0, freeBytes - taken);
    this.#decide();
    this.#strideBytes = Math.max(STRIDE_MIN_BYTES, Math.min(STRIDE_MAX_BYTES, bytesToNextLevel(this) / 8));
    this.#staleAtMs = this.world.clock.nowMs() + STALE_MS;
  }

  #decide(): void {
    const level = this.isFull ? "none" : levelOf(this);
    if (level !== this.level) {
      this.level = level;
      this.#timer?.cancel();
      this.#timer = null;
      this.world.clock.soon(() => [...this.#listeners].forEach((listener) => listener()));
    }
    if (level === "ample" || this.#stopped) return;
    this.#timer ??= this.world.clock.after(POLL_MS[level], () => {
      this.#timer = null;
      this.#measureSoon();
    });
  }
}
