/**
 * Keeps the Room of a log directory up to date. Appends count it down, so that a fast producer cannot jump over the reserve. The disk is asked when
 * they have used a part of what was left, since others write there too, and by a timer only while room is short.
 *
 * A call that finds no room outweighs all numbers: the level is "none" until the ballast is whole again and a new file can be written.
 */
import { Coalesced } from "../../../platform/base/coalesced.js";
import { Ballast } from "../../../platform/world/ballast.js";
import type { Timer } from "../../../platform/world/clock.js";
import { spaceOf, type Disk } from "../../../platform/world/disk.js";
import { withBallast } from "../../../platform/world/full-disk.js";
import type { World } from "../../../platform/world/world.js";
import { markUnsynced } from "./mark-unsynced.js";
import {
  bytesToNextLevel,
  levelOf,
  nearBytesOf,
  reserveBytesOf,
  type Reserve,
  type Room,
  type RoomLevel,
} from "./room.js";

const POLL_MS = { near: 1000, reserve: 200, none: 200 } as const;
/** A write has the disk measured if the numbers are older. */
const STALE_MS = 1000;
const STRIDE_MIN_BYTES = 64 * 1024;
const STRIDE_MAX_BYTES = 64 * 1024 * 1024;
/** Segments and copies of them. */
const BULK = /(\.log(\.tmp)?|-journal(-2)?|\.cleaned|\.damaged[.\w]*)$/;

export class RoomWatch implements Room {
  level: RoomLevel = "ample";
  freeBytes = 0;
  totalBytes = 0;
  reserveBytes = 0;
  nearBytes = 0;
  /** The disk has refused a call. Queued batches wait, and so does whatever can: the rest of the ballast is for what cannot. */
  isFull = false;
  readonly ballast: Ballast;
  /** For all writes of the directory. */
  readonly disk: Disk;
  readonly #listeners = new Set<() => void>();
  readonly #measuring = new Coalesced(() => this.#measure());
  /** Accepted by the logs, and not written yet. */
  #queuedBytes = 0;
  /** Ever. */
  #writtenBytes = 0;
  /** Appends that are left until the next measurement. */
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
    const ballast = (this.ballast = new Ballast(world.disk, path));
    const isBulk = (file: string) => BULK.test(file);
    this.disk = withBallast(world.disk, world.clock, {
      ballast,
      isBulk,
      onFull: () => this.#refused(),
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

  /** A log has accepted so much. */
  take(bytes: number): void {
    this.#queuedBytes += bytes;
    this.freeBytes = Math.max(0, this.freeBytes - bytes);
    if (this.freeBytes < this.nearBytes) this.#decide();
    this.#strideBytes -= bytes;
    if (this.#strideBytes <= 0) this.#measureSoon();
  }

  /** Called with each write, and not with each batch: the clock has its price. */
  measureIfStale(): void {
    if (this.world.clock.nowMs() >= this.#staleAtMs) this.#measureSoon();
  }

  /** So much of what was taken has left a write queue. */
  written(bytes: number): void {
    this.#queuedBytes -= bytes;
    this.#writtenBytes += bytes;
  }

  /** The disk is left alone when it resolves. */
  stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    return this.#lastMeasuring;
  }

  #refused(): void {
    this.isFull = true;
    this.freeBytes = 0;
    this.#decide();
  }

  #measureSoon(): void {
    this.#strideBytes = this.#staleAtMs = Infinity; // until it is done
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
