/**
 * Drives the Raft core: processes one event at a time, and performs its effects in order. Slow work goes to two queues:
 * disk writes, which are synced in groups, and committed entries, which the state machine applies in order.
 */
import { unreachable } from "../../platform/base/assert.js";
import { RoleHistory } from "../../platform/base/role-history.js";
import type { RaftRole } from "../../protocol/reports/quorum-view-types.js";
import type { Timer } from "../../platform/world/clock.js";
import { LeaseClock } from "../../platform/world/lease-clock.js";
import type { World } from "../../platform/world/world.js";
import { Applier, type ApplierHooks, type SnapshotEvery } from "./applier.js";
import type { Effect, Event, Message, Timing } from "./core/messages.js";
import { heartbeat } from "./core/replication-to-follower.js";
import { step } from "./core/raft.js";
import { mayRenew, renewalMs } from "./core/broker-lease-window.js";
import { makeRaft, nextTickMs, type RaftState } from "./core/raft-state.js";
import type { StateMachine } from "./quorum-interfaces.js";
import { roleOf } from "./member-state-report.js";
import type { OpenedDisk } from "./store/open-metadata-directory.js";
import type { RaftStore } from "./store/raft-store.js";
import { GroupCommitQueue } from "./store/group-commit-queue.js";
import type { Index, Member, MemberKey, Snapshot } from "./types.js";

/**
 * After a snapshot chunk hits a full disk, chunks are dropped for this long, as each response would trigger a resend.
 */
const NO_CHUNKS_MS = 500;
/** A timer this late means that the thread was paused. */
const HELD_UP_MS = 100;
/**
 * On a fast disk, an fsync counts as stalled after this many election timeouts. Until then, entries are committed by
 * the followers' disks alone.
 */
const STALLED_TIMEOUTS = 1.5;

export interface CoreLoopHooks extends Pick<ApplierHooks, "onApplied" | "onRestored" | "onNotice"> {
  /** @param heartbeat  a heartbeat that may be sent between parts of the message */
  send(to: MemberKey, message: Message, heartbeat: () => Message | null): void;
  /** All events so far have been processed. */
  onStepped(): void;
}

export class CoreLoop {
  readonly raft: RaftState;
  readonly roles: RoleHistory<RaftRole>;
  readonly #store: RaftStore;
  readonly #leaseClock: LeaseClock;
  readonly #events: Event[] = [];
  #stepping = false;
  #timer: Timer | null = null;
  #armedForMs = 0;
  readonly #writes: GroupCommitQueue;
  readonly #applier: Applier;
  readonly #heartbeat = () => heartbeat(this.raft);
  #installing: Promise<void> | null = null;
  #noChunksUntilMs = -Infinity;
  /** The snapshot whose last chunk was sent most recently. */
  #fullySent: Snapshot | null = null;
  #toldTerm = 0;
  #closed = false;

  constructor(
    readonly world: World,
    self: Member,
    { store, restored }: OpenedDisk,
    options: { readonly timing: Timing; readonly snapshotEvery: SnapshotEvery; readonly machine: StateMachine },
    readonly hooks: CoreLoopHooks,
  ) {
    const { timing, snapshotEvery, machine } = options;
    this.#store = store;
    this.#leaseClock = new LeaseClock(world);
    this.roles = new RoleHistory(world.clock);
    this.raft = makeRaft(self, restored, timing, () => world.random.fraction(), world.clock.nowMs());
    this.#writes = new GroupCommitQueue(world, store, STALLED_TIMEOUTS * timing.electionMs, {
      onSynced: (writes) => this.event({ kind: "synced", writes }),
      onStalled: (stalled) => this.event({ kind: "disk", stalled }),
    });
    this.#applier = new Applier(world, machine, snapshotEvery, {
      ...hooks,
      onNotice: (notice) => {
        if (notice.do === "lead") this.#toldTerm = notice.term;
        hooks.onNotice(notice);
      },
      // A snapshot with a term that is not on the disk yet would look like a lost vote at the next start.
      written: () => this.#writes.written(),
      snapshots: () => store.snapshots,
      membersAt: (index) => this.raft.log.membersAt(index),
      onSnapshot: (snapshot) => this.event({ kind: "compacted", snapshot }),
    });
    if (restored.snapshot !== null) this.#applier.push({ do: "restore", snapshot: restored.snapshot });
  }

  /** Whether a Raft step is running, during which new events are queued. */
  get isStepping(): boolean {
    return this.#stepping;
  }

  /** Whether the state machine has been notified of the current term. Until then, it may act on an earlier term. */
  get isTermTold(): boolean {
    return this.#toldTerm === this.raft.term;
  }

  get appliedIndex(): Index {
    return this.#applier.index;
  }

  get queued(): { readonly events: number; readonly writes: number; readonly deliveries: number } {
    return { events: this.#events.length, writes: this.#writes.queued, deliveries: this.#applier.queued };
  }

  /** Whether this member may renew brokers' leases now. */
  mayRenew(): boolean {
    const oldestRoundMs = this.world.clock.nowMs() - renewalMs(this.raft.timing);
    return mayRenew(this.raft, this.#leaseClock.nowMs(oldestRoundMs));
  }

  /** Suspends this member's vote, also across restarts, until it has the leader's committed entries. */
  async onOlderCopy(): Promise<void> {
    this.world.logger.warn(
      {},
      "metadata directory is an older copy: this node does not vote until it has fetched the missing entries",
    );
    await this.#store.needsRepair("the directory is an older copy");
    this.event({ kind: "older-copy" });
  }

  /** Processes the event, after those that are queued. */
  event(event: Event): void {
    if (this.#closed) return;
    const isChunk = event.kind === "message" && event.message.kind === "snapshot";
    if (isChunk && this.world.clock.nowMs() < this.#noChunksUntilMs) return;
    this.#events.push(event);
    if (this.#stepping) return; // the loop below will process it
    this.#stepping = true;
    try {
      for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift()) {
        for (const effect of step(this.raft, next, this.world.clock.nowMs())) this.#perform(effect);
      }
    } catch (error) {
      this.world.halt("the Raft core failed", error);
      throw error;
    } finally {
      this.#stepping = false;
    }
    this.wake();
  }

  /** Starts the queued disk writes and state machine deliveries, and schedules the next tick. */
  wake(): void {
    this.roles.note(roleOf(this.raft), this.raft.term);
    this.hooks.onStepped();
    this.#writes.begin();
    this.#applier.begin();
    this.#arm();
  }

  #perform(effect: Effect): void {
    switch (effect.do) {
      case "save":
      case "append":
      case "truncate":
      case "reset":
      case "compact":
        return this.#writes.push(effect);
      case "send":
        return this.hooks.send(effect.to, effect.message, this.#heartbeat);
      case "send-chunk":
        return this.world.own(this.#sendChunk(effect), "sending a snapshot");
      case "store-chunk":
        if (this.#store.snapshots.storeChunk(effect.position, effect.chunk)) return;
        this.#noChunksUntilMs = this.world.clock.nowMs() + NO_CHUNKS_MS;
        return void this.#events.push({ kind: "install-failed", point: effect.point });
      case "install":
        // Its last chunk did not fit. The core already expects another transfer, which uses the same file.
        if (this.#events.some(({ kind }) => kind === "install-failed")) return;
        this.#installing = this.#install(effect);
        return this.world.own(this.#installing, "installing a snapshot");
      case "repaired":
        this.world.logger.info({ index: this.raft.writing.durable }, "metadata log repaired: this node can vote again");
        return this.world.own(this.#store.repaired(), "ending the repair of the log");
      case "apply":
      case "restore":
      case "lead":
      case "read-ready":
      case "read-failed":
        return this.#applier.push(effect);
      default:
        unreachable(effect);
    }
  }

  /**
   * Schedules the next tick. The timer is not reset when the deadline moves later, as it does with every append,
   * because an early tick is harmless. It fires at least once per heartbeat interval, to detect process pauses.
   */
  #arm(): void {
    if (this.#closed) return;
    const atMs = Math.min(nextTickMs(this.raft), this.world.clock.nowMs() + this.raft.timing.heartbeatMs);
    if (this.#timer !== null && atMs >= this.#armedForMs) return;
    this.#timer?.cancel();
    this.#armedForMs = atMs;
    const dueMs = Math.max(atMs, this.world.clock.nowMs());
    this.#timer = this.world.clock.after(dueMs - this.world.clock.nowMs(), () => {
      this.#leaseClock.sample();
      const forMs = this.world.clock.nowMs() - dueMs;
      if (forMs >= HELD_UP_MS) this.event({ kind: "held-up", forMs });
      this.#timer = null;
      this.event({ kind: "tick" });
      if (this.raft.role.name === "leader" && this.raft.log.members.voters.length > 1) this.#writes.probeIfIdle();
    });
  }

  async #sendChunk(chunk: Extract<Effect, { do: "send-chunk" }>): Promise<void> {
    const { snapshot, position, term, round } = chunk;
    const { snapshots } = this.#store;
    // A follower that finds the snapshot corrupt asks for it again.
    const isResent = position === 0 && this.#fullySent === snapshot;
    if (isResent) this.#fullySent = null;
    const isDamaged = isResent && !(await snapshots.isIntact(snapshot));
    const bytes = isDamaged ? null : await snapshots.readChunk(snapshot, position, chunk.bytes);
    // The snapshot was replaced or must be, so reset the follower's progress to send the newer one.
    if (bytes === null) {
      if (snapshot === this.raft.snapshot) this.#applier.replaceSnapshot();
      return this.event({ kind: "connected", peer: chunk.to });
    }
    if (position + bytes.length === snapshot.bytes) this.#fullySent = snapshot;
    const message = {
      kind: "snapshot",
      term,
      point: { index: snapshot.index, term: snapshot.term },
      position,
      total: snapshot.bytes,
      chunk: bytes,
      round,
    } as const;
    this.hooks.send(chunk.to, message, this.#heartbeat);
  }

  async #install({ point, total }: Extract<Effect, { do: "install" }>): Promise<void> {
    await this.#writes.written();
    if (this.#closed) return;
    const snapshot = await this.#store.snapshots.install(point, total);
    if (snapshot === null)
      this.world.logger.warn(
        { index: point.index },
        "snapshot from the leader is corrupt or does not fit on the disk: fetching it again",
      );
    this.event(snapshot === null ? { kind: "install-failed", point } : { kind: "installed", snapshot });
  }

  /** Waits for work in progress, and closes the files. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    const written = this.#writes.close();
    await this.#applier.close();
    await this.#installing;
    await written;
    this.#store.close();
  }
}
