/**
 * Keeps the Room of a log directory up to date. Appends count it down, so that a fast producer cannot jump over the reserve. The disk is asked when
 * they have used a part of what was left, since others write there too, and by a timer only while room is short.
 */
import { Coalesced } from "../../base/coalesced.js";
import type { Timer } from "../../world/clock.js";
import { spaceOf } from "../../world/disk.js";
import type { World } from "../../world/world.js";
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
/** An append has the disk measured if the numbers are older. */
const STALE_MS = 1000;
const STRIDE_MIN_BYTES = 64 * 1024;
const STRIDE_MAX_BYTES = 64 * 1024 * 1024;

export class RoomWatch implements Room {
  level: RoomLevel = "ample";
  freeBytes = 0;
  totalBytes = 0;
  reserveBytes = 0;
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
  #stopped = false;

  constructor(
    readonly world: World,
    readonly path: string,
    readonly reserve: () => Reserve,
  ) {}

  get nearBytes(): number {
    return nearBytesOf(this.reserveBytes);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  measure(): Promise<void> {
    return this.#measuring.run();
  }

  /** A log has accepted so much. */
  take(bytes: number): void {
    this.#queuedBytes += bytes;
    this.freeBytes = Math.max(0, this.freeBytes - bytes);
    if (this.freeBytes < this.nearBytes) this.#decide();
    this.#strideBytes -= bytes;
    if (this.#strideBytes > 0 && this.world.clock.nowMs() < this.#staleAtMs) return;
    this.#strideBytes = this.#staleAtMs = Infinity;
    this.#measureSoon();
  }

  /** So much of what was taken has left a write queue. */
  written(bytes: number): void {
    this.#queuedBytes -= bytes;
    this.#writtenBytes += bytes;
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  #measureSoon(): void {
    this.world.own(this.measure(), "measuring the room on the disk");
  }

  async #measure(): Promise<void> {
    const before = this.#writtenBytes;
    const { freeBytes, totalBytes } = await spaceOf(this.world.disk, this.path);
    this.totalBytes = totalBytes;
    this.reserveBytes = reserveBytesOf(totalBytes, this.reserve());
    this.freeBytes = Math.max(0, freeBytes - this.#queuedBytes - (this.#writtenBytes - before));
    this.#decide();
    this.#strideBytes = Math.max(STRIDE_MIN_BYTES, Math.min(STRIDE_MAX_BYTES, bytesToNextLevel(this) / 8));
    this.#staleAtMs = this.world.clock.nowMs() + STALE_MS;
  }

  #decide(): void {
    const level = levelOf(this);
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
