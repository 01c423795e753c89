/**
 * The leader's side of tail replication (follower/tail.ts). It sends an in-sync follower the new records and high
 * watermarks, within the follower's window. On any error or epoch change, the partition falls back to Fetch.
 *
 *   report: synced end ──▶ isr-and-watermark-rules.ts raises the high watermark
 *   replica moves ──▶ changed ──pass──▶ delivery
 */
import { isCrowded } from "../../../platform/world/disk.js";
import { InvariantError } from "../../../platform/base/assert.js";
import { bytesTotal } from "../../../platform/base/bytes.js";
import { nodeId, offset, type Epoch, type NodeId } from "../../../platform/base/branded-id-types.js";
import { LogError, type LentBytes } from "../../log/partition-log.js";
import { encodeDelivery, type TailReport } from "../../../protocol/wire/internal/tail-replication-frames.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { LogDirectories } from "../log-directories.js";
import type { ReplicaChangeNotifier } from "../replica-change-notifier.js";
import type { Replica, Role } from "../replica.js";
import {
  divergence,
  HIGH_WATERMARK_WAIT_MS,
  onFollowerFetch,
  type FollowerView,
  type LeaderView,
} from "./isr-and-watermark-rules.js";
import { replicationBytes } from "../memory-bounded-transfer-size.js";
import { RESPONSE_MAX_BYTES } from "./leader-reader.js";
import { PushWindow, type TailWindow } from "../push-window.js";

/** No more partitions are added to a delivery of this size. The remaining partitions follow in the next pass. */
const DELIVERY_BYTES = 1024 * 1024;
const NO_RECORDS: readonly Uint8Array[] = [];

/** The follower's connection. */
export interface TailLink {
  /** Whether the send buffer is full. `TailPusher.onDrain` is called when it has drained. */
  isCongested(): boolean;
  send(parts: readonly Uint8Array[], release?: () => void): void;
  /** Reports that records were sent, `waitedMs` after the follower's last report. */
  onDelivered(waitedMs: number): void;
  /** Whether the connection has presented this broker's session token. */
  proves(id: number, brokerEpoch: bigint): boolean;
}

export interface TailFeedParts {
  readonly world: World;
  readonly replicas: Pick<LocalReplicas, "findLeader">;
  readonly signal: ReplicaChangeNotifier;
  readonly directories: Pick<LogDirectories, "absorbs">;
  readonly registeredEpoch: (broker: NodeId) => bigint | null;
}

type Attaching = TailReport["attached"][number];

interface Slot {
  readonly id: number;
  readonly replica: Replica;
  /** The replica's role when the slot was attached. A different object means that the leader epoch changed. */
  readonly role: Role;
  readonly view: LeaderView;
  readonly from: { readonly id: NodeId; readonly brokerEpoch: bigint };
  readonly follower: FollowerView;
  /** The follower's log start offset when the slot was attached. */
  readonly logStart: number;
  /** The size limit for this partition's records in one delivery. */
  readonly maxBytes: number;
  readonly unsubscribe: () => void;
  readonly inFlight: PushWindow;
  /** The synced end offset that the follower reported. Only this offset counts toward the high watermark. */
  synced: number;
  /** The offset at which the next delivery starts. Invariant: no report above it is counted. */
  sent: number;
  /** The high watermark in the latest delivery, or -1 before the first delivery. It never falls. */
  sentHighWatermark: number;
}

export class TailPusher {
  /** The attached partitions, by the slot id that the follower chose. */
  readonly #slots = new Map<number, Slot>();
  /** The slots that may have records or a high watermark to send, longest waiting first. */
  readonly #changed = new Set<Slot>();
  /** The slots that have records to send but no capacity in the follower's window. */
  readonly #blocked = new Set<Slot>();
  readonly #window: TailWindow = { grantedBytes: 0, usedBytes: 0 };
  /** The slot ids that the next delivery reports as detached. */
  #detached: number[] = [];
  /** The deadline for sending pending high watermarks if no records arrive to carry them. */
  #dueMs = Infinity;
  /** The timer for `#dueMs`. */
  #timer: Timer | null = null;
  /** When the follower's last report arrived. */
  #reportedMs = 0;
  readonly #feedSoon: () => void;

  constructor(
    readonly parts: TailFeedParts,
    readonly link: TailLink,
  ) {
    this.#feedSoon = parts.world.pass.step("feed", () => this.#feed());
  }

  onReport({ detached, attached, synced, windowBytes }: TailReport): void {
    const hasGrown = windowBytes > this.#window.grantedBytes;
    this.#window.grantedBytes = windowBytes;
    this.#reportedMs = this.parts.world.clock.nowMs();
    for (const id of detached) this.#removeSlot(this.#slots.get(id));
    for (const attachment of attached) this.#attach(attachment);
    for (const { slot: id, end } of synced) {
      const slot = this.#slots.get(id);
      // The slot was detached, and the follower has not processed that notice yet.
      if (slot === undefined) continue;
      const wasSent = Number.isInteger(end) && end >= slot.synced && end <= slot.sent;
      if (!wasSent || !isSlotValid(slot) || !this.#recordSyncedEnd(slot, end)) this.#detach(slot);
    }
    if (hasGrown) for (const slot of this.#blocked) this.#onMove(slot);
  }

  onDrain(): void {
    this.#feedSoon();
  }

  /** Releases all slots after the connection has closed. */
  close(): void {
    for (const slot of this.#slots.values()) this.#removeSlot(slot);
    this.#detached = [];
    this.#timer?.cancel();
  }

  #attach(request: Attaching): void {
    const { slot: id, replicaId, replicaEpoch: brokerEpoch, end, logStart } = request;
    this.#removeSlot(this.#slots.get(id));
    const found = this.link.proves(replicaId, brokerEpoch) ? this.parts.replicas.findLeader(request) : null;
    const followed = found?.ok === true ? followedBy(found.replica, request) : null;
    if (followed === null) return this.#reportDetached(id);
    const slot: Slot = {
      ...followed,
      id,
      from: { id: nodeId(replicaId), brokerEpoch },
      logStart,
      maxBytes: Math.min(request.maxBytes, RESPONSE_MAX_BYTES),
      unsubscribe: this.parts.signal.on(followed.replica.key, () => this.#onMove(slot)),
      inFlight: new PushWindow(this.#window),
      synced: followed.follower.end,
      sent: end,
      sentHighWatermark: -1,
    };
    this.#slots.set(id, slot);
    if (!isSlotValid(slot) || !this.#recordSyncedEnd(slot, end)) this.#detach(slot);
  }

  /** Records the follower's synced end. @returns false if its broker epoch changed since the slot was attached */
  #recordSyncedEnd(slot: Slot, end: number): boolean {
    if (end > slot.sent) throw new InvariantError("only records that were sent count as synced");
    const { replica, from, logStart } = slot;
    const registered = this.parts.registeredEpoch(from.id);
    if (registered !== from.brokerEpoch) return false;
    const at = { offset: end, logStart, leaderEnd: replica.log.writtenEnd, nowMs: this.#reportedMs };
    onFollowerFetch(slot.view, { id: from.id, brokerEpoch: registered, registered }, at);
    slot.follower.caughtUpMs = Math.max(slot.follower.caughtUpMs, slot.inFlight.release(end));
    // This must precede `progressed`, which validates the slot against `synced`.
    slot.synced = end;
    replica.progressed();
    return true;
  }

  #onMove(slot: Slot): void {
    if (!isSlotValid(slot)) return this.#detach(slot);
    if (this.#canDeliver(slot)) {
      this.#changed.add(slot);
      this.#feedSoon();
    } else if (slot.sentHighWatermark < slot.view.highWatermark) {
      this.#changed.add(slot);
      if (this.#dueMs < Infinity) return;
      const { clock } = this.parts.world;
      this.#dueMs = clock.nowMs() + HIGH_WATERMARK_WAIT_MS;
      this.#timer ??= clock.after(HIGH_WATERMARK_WAIT_MS, this.#onTimer);
    }
  }

  /** Whether the slot has records that may be sent now. Also updates the slot's membership in `#blocked`. */
  #canDeliver(slot: Slot): boolean {
    if (slot.sent >= slot.replica.log.writtenEnd) return false;
    const { maySend } = slot.inFlight;
    if (maySend) this.#blocked.delete(slot);
    else this.#blocked.add(slot);
    return maySend;
  }

  /** Deliveries do not cancel the timer, so it may fire before the current deadline and has to be set again. */
  readonly #onTimer = (): void => {
    this.#timer = null;
    if (this.#dueMs === Infinity) return;
    const { clock } = this.parts.world;
    const leftMs = this.#dueMs - clock.nowMs();
    if (leftMs >= 1) this.#timer = clock.after(leftMs, this.#onTimer);
    else this.#feedSoon();
  };

  #feed(): void {
    if (this.link.isCongested()) return;
    const partitions: { slot: number; highWatermark: number; records: readonly Uint8Array[] }[] = [];
    const borrowed: LentBytes[] = [];
    const unfinished: Slot[] = [];
    let bytes = 0;
    for (const slot of this.#changed) {
      if (bytes >= DELIVERY_BYTES) break;
      this.#changed.delete(slot);
      const canDeliver = this.#canDeliver(slot);
      const read = canDeliver ? this.#read(slot) : null;
      if (canDeliver && read === null) {
        this.#detach(slot);
        continue;
      }
      if (read !== null) borrowed.push(read);
      if (this.#canDeliver(slot)) unfinished.push(slot);
      for (const part of read?.parts ?? NO_RECORDS) bytes += part.length;
      if (slot.view.highWatermark < slot.sentHighWatermark)
        throw new InvariantError("the high watermark never falls within a leader epoch");
      slot.sentHighWatermark = slot.view.highWatermark;
      partitions.push({ slot: slot.id, highWatermark: slot.sentHighWatermark, records: read?.parts ?? NO_RECORDS });
    }
    for (const slot of unfinished) if (this.#slots.has(slot.id)) this.#changed.add(slot);
    if (this.#changed.size > 0) this.#feedSoon();
    this.#dueMs = Infinity;
    if (partitions.length === 0 && this.#detached.length === 0) return;
    const frame = encodeDelivery({ partitions, detached: this.#detached });
    this.#detached = [];
    if (borrowed.length === 0) return this.link.send(frame);
    this.link.onDelivered(this.parts.world.clock.nowMs() - this.#reportedMs);
    const share = this.parts.world.memoryBudget.shares.replication;
    share.add(bytes);
    this.link.send(frame, () => {
      share.add(-bytes);
      for (const buffer of borrowed) buffer.release();
    });
  }

  /** Reads the slot's next records. Returns null if they are not cached or are corrupt. */
  #read(slot: Slot): LentBytes | null {
    const { log } = slot.replica;
    try {
      const plan = log.plan(offset(slot.sent), {
        maxBytes: Math.min(slot.maxBytes, replicationBytes(this.parts.world.memoryBudget.shares.replication, 2)),
        upTo: log.writtenEnd,
        wholeFirstBatch: true,
        defersCold: true,
      });
      if (plan.bytes === 0 || plan.ranges[0]?.hot !== true) return null;
      const read = log.readNow(plan);
      slot.sent = plan.next;
      const caughtUpMs = slot.sent >= log.writtenEnd ? this.parts.world.clock.nowMs() : -Infinity;
      slot.inFlight.add(slot.sent, bytesTotal(read.parts), caughtUpMs);
      return read;
    } catch (error) {
      if (error instanceof LogError || isCrowded(error) || this.parts.directories.absorbs(log, error)) return null;
      throw error;
    }
  }

  #detach(slot: Slot): void {
    this.#removeSlot(slot);
    this.#reportDetached(slot.id);
  }

  #reportDetached(id: number): void {
    this.#detached.push(id);
    this.#feedSoon();
  }

  #removeSlot(slot: Slot | undefined): void {
    if (slot === undefined) return;
    slot.unsubscribe();
    slot.inFlight.release(Infinity);
    this.#slots.delete(slot.id);
    this.#blocked.delete(slot);
    this.#changed.delete(slot);
  }
}

/**
 * Returns the state for a new slot, or null unless the follower is in the current leader epoch and its log is a prefix
 * of the leader's log.
 */
function followedBy(replica: Replica, { replicaId, leaderEpoch, end, lastEpoch }: Attaching) {
  const { role, log } = replica;
  if (role.name !== "leader" || role.view.epoch !== leaderEpoch) return null;
  const follower = role.view.followers.get(nodeId(replicaId));
  if (follower === undefined || !Number.isSafeInteger(end) || end < log.start || end > log.writtenEnd) return null;
  // The cast is safe, because the epoch is only compared.
  const diverges = divergence((epoch) => log.endOfEpoch(epoch as Epoch), { offset: end, epoch: lastEpoch });
  return diverges === null ? { replica, role, view: role.view, follower } : null;
}

/**
 * A slot is valid while the leader epoch is unchanged, the follower is in the ISR and has reached the leader's log
 * start offset, and no Fetch has reported a different end offset.
 */
function isSlotValid({ replica, role, view, from, follower, synced, logStart }: Slot): boolean {
  return (
    replica.role === role &&
    follower.end === synced &&
    logStart >= replica.log.visibleStart &&
    view.isr.includes(from.id)
  );
}
