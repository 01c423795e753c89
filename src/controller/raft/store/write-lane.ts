/**
 * Group commit for the core's writes: those that arrive while a group is being synced form the next one. Reports a sync that takes too long,
 * since a leader that cannot write must not lead.
 */
import type { Timer } from "../../../platform/world/clock.js";
import { isFull } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import type { RaftStore, Write } from "./raft-store.js";

export interface WriteLaneHooks {
  /** The first `writes` of all writes are durable. */
  onSynced(writes: number): void;
  onStalled(stalled: boolean): void;
}

export class WriteLane {
  #waiting: Write[] = [];
  #wanted = 0;
  #syncing: Promise<void> | null = null;
  #begunMs = 0;
  #watchdog: Timer | null = null;
  #stalled = false;
  #closed = false;

  constructor(
    readonly world: World,
    readonly store: RaftStore,
    readonly stalledAfterMs: number,
    readonly hooks: WriteLaneHooks,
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

  /** Resolves once all writes so far are on the disk. */
  async written(): Promise<void> {
    this.begin();
    await this.#syncing;
  }

  /** Starts no more groups; resolves when the current one is durable, or has found no room. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#watchdog?.cancel();
    await this.#syncing;
  }

  async #sync(): Promise<void> {
    while (this.#waiting.length > 0) {
      const writes = this.#waiting;
      const count = this.#wanted;
      this.#waiting = [];
      this.#begunMs = this.world.clock.nowMs();
      this.#watchdog ??= this.#watch(this.stalledAfterMs);
      try {
        await this.store.write(writes);
      } catch (error) {
        if (!this.#closed || !isFull(error)) throw error;
        return this.store.snapshots.close(); // given up as by a crash: a snapshot must not get ahead of these writes
      }
      if (this.#stalled) this.hooks.onStalled((this.#stalled = false));
      this.hooks.onSynced(count);
    }
    this.#syncing = null;
  }

  /** A single timer for all syncs: when it fires, it checks the current one, and waits for the rest of its time. */
  #watch(delayMs: number): Timer {
    return this.world.clock.after(delayMs, () => {
      this.#watchdog = null;
      if (this.#syncing === null || this.#closed || this.#stalled) return;
      const leftMs = this.#begunMs + this.stalledAfterMs - this.world.clock.nowMs();
      if (leftMs > 0) {
        this.#watchdog = this.#watch(leftMs);
        return;
      }
      this.world.logger.warn(
        { stalledMs: this.stalledAfterMs },
        "disk of the metadata log has stalled: this node does not lead until the sync completes",
      );
      this.hooks.onStalled((this.#stalled = true));
    });
  }
}
