/**
 * Group commit for the core's writes: those that arrive while a group is being synced form the next one. Reports a sync
 * that takes too long, since a leader that cannot write must not lead.
 */
import type { Timer } from "../../../platform/world/clock.js";
import { isExhausted } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { RaftStore, Write } from "./raft-store.js";

/**
 * The stall timeout adapts to the slowest of this many recent group commits, up to `TIMEOUT_FACTOR_MAX` times its base.
 */
const RECENT_GROUPS = 8;
const TIMEOUT_FACTOR_MAX = 10;
const PROBE_EVERY_MS = 10_000;

export interface GroupCommitHooks {
  /** Called with the total number of writes that are now durable. */
  onSynced(writes: number): void;
  onStalled(stalled: boolean): void;
}

export class GroupCommitQueue {
  #waiting: Write[] = [];
  #wanted = 0;
  #syncing: Promise<void> | null = null;
  #begunMs = 0;
  #recentMs: readonly number[] = [];
  #watchdog: Timer | null = null;
  #isProbing = false;
  #stalled = false;
  #closed = false;

  constructor(
    readonly world: World,
    readonly store: RaftStore,
    readonly stalledAfterMs: number,
    readonly hooks: GroupCommitHooks,
  ) {}

  get queued(): number {
    return this.#waiting.length;
  }

  push(write: Write): void {
    this.#waiting.push(write);
    this.#wanted++;
  }

  begin(): void {
    if (this.#syncing !== null || this.#waiting.length === 0 || this.#closed) return;
    this.#syncing = this.#sync();
    this.world.own(this.#syncing, "writing the quorum's log");
  }

  /** Tests an idle disk, whose stall would otherwise go unnoticed until a failover needs it. */
  probeIfIdle(): void {
    if (this.#syncing !== null || this.#closed || this.world.clock.nowMs() - this.#begunMs < PROBE_EVERY_MS) return;
    this.#syncing = this.#sync();
    this.world.own(this.#syncing, "probing the disk of the quorum's log");
  }

  /** Resolves once all writes so far are on the disk. */
  async written(): Promise<void> {
    this.begin();
    await this.#syncing;
  }

  /** Stops starting group commits. Resolves when the current one is durable or has failed on a full disk. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#watchdog?.cancel();
    await this.#syncing;
  }

  async #sync(): Promise<void> {
    do {
      const writes = this.#waiting;
      const count = this.#wanted;
      this.#waiting = [];
      this.#isProbing = writes.length === 0;
      this.#begunMs = this.world.clock.nowMs();
      this.#watchdog ??= this.#watch(this.stalledAfterMs);
      try {
        await (this.#isProbing ? this.store.probe() : this.store.write(writes));
      } catch (error) {
        if (!this.#closed || !isExhausted(error)) throw error;
        // The writes are abandoned as in a crash, so no snapshot may get ahead of them.
        return this.store.snapshots.close();
      }
      this.#recentMs = [...this.#recentMs, this.world.clock.nowMs() - this.#begunMs].slice(-RECENT_GROUPS);
      if (this.#stalled) this.hooks.onStalled((this.#stalled = false));
      this.hooks.onSynced(count);
    } while (this.#waiting.length > 0);
    this.#syncing = null;
  }

  /** The stall timeout. A consistently slow disk does not count as stalled, or a slow cluster could keep no leader. */
  get #timeoutMs(): number {
    const isUrgent = !this.#isProbing || this.#waiting.length > 0;
    const expectedMs = isUrgent ? 4 * Math.max(0, ...this.#recentMs) : Infinity;
    return Math.min(Math.max(this.stalledAfterMs, expectedMs), TIMEOUT_FACTOR_MAX * this.stalledAfterMs);
  }

  /** One watchdog timer serves all syncs. When it fires, it is set again for the current sync's remaining time. */
  #watch(delayMs: number): Timer {
    return this.world.clock.after(delayMs, () => {
      this.#watchdog = null;
      if (this.#syncing === null || this.#closed || this.#stalled) return;
      const leftMs = this.#begunMs + this.#timeoutMs - this.world.clock.nowMs();
      if (leftMs > 0) {
        this.#watchdog = this.#watch(Math.min(leftMs, this.stalledAfterMs));
        return;
      }
      this.world.logger.warn(
        { stalledMs: Math.round(this.#timeoutMs) },
        "metadata log disk has stalled: this node cannot be the quorum leader until the fsync completes",
      );
      this.hooks.onStalled((this.#stalled = true));
    });
  }
}
