/**
 * The follower's side of tail replication, for partitions that are in sync with their leader in a known epoch. The
 * follower reports (slot, synced end) and grants a window of bytes. The leader (leader/tail-pusher.ts)
 * delivers (slot, high watermark, records) within that window, so records arrive and are appended while earlier ones
 * are being synced.
 *
 *   Fetch (fetcher.ts) ──caught up, in the ISR──▶ slot ──anything but records that follow our end──▶ Fetch
 */
import { assert } from "../../../platform/base/assert.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { LogError } from "../../log/partition-log.js";
import { TAIL_LEVEL, TAIL_WINDOW_LEVEL } from "../../../controller/metadata/records.js";
import {
  encodeReport,
  WINDOW_VERSION,
  type TailDelivery,
  type TailReport,
} from "../../../protocol/wire/internal/tail-replication-frames.js";
import type { World } from "../../../platform/world/world.js";
import type { LogDirectories } from "../log-directories.js";
import type { Replica } from "../replica.js";
import { PushWindow, type TailWindow } from "../push-window.js";
import { takesRecords } from "./replica-electability-checks.js";
import type { FollowedPartition, TailSlot } from "./followed-partition.js";
import type { FetchPosition } from "./partition-fetch-readiness.js";

/** A detached partition uses Fetch for at least this long, so that it does not flap if two brokers disagree. */
const DETACHED_MS = 200;
const SLOTS_MAX = 0x7fffffff;

export interface TailParts {
  readonly world: World;
  readonly coordination: Coordination;
  readonly nodeId: NodeId;
  readonly directories: Pick<LogDirectories, "absorbs">;
}

/** The follower's tail replication state for one connection to a leader. */
export class Tail {
  /** The attached partitions by slot id. A slot id identifies a partition on this connection. */
  readonly #slots = new Map<number, TailSlot>();
  readonly #window: TailWindow = { grantedBytes: 0, usedBytes: 0 };
  /** The next slot id. Ids are never reused, so a late delivery cannot reach the wrong partition. */
  #nextSlot = 0;
  /** The changes collected for the next report to the leader. */
  #report = emptyReport();
  /** Whether the leader's build supports the window. A rollback restarts the leader, which closes this connection. */
  #hasWindow = false;
  readonly #reportSoon: () => void;

  /**
   * @param onDetached called when a partition falls back to Fetch
   * @param windowBytes returns the size of the window to grant to the leader
   */
  constructor(
    readonly parts: TailParts,
    readonly leader: NodeId,
    send: (parts: readonly Uint8Array[]) => void,
    readonly onDetached: (followed: FollowedPartition) => void,
    readonly windowBytes: (unsyncedBytes: number) => number = () => 0,
  ) {
    this.#reportSoon = parts.world.pass.step("feed", () => {
      this.#hasWindow ||= buildLevel(parts, leader) >= TAIL_WINDOW_LEVEL;
      if (this.#hasWindow) this.#report.windowBytes = this.#window.grantedBytes = windowBytes(this.#window.usedBytes);
      send(encodeReport(this.#report, this.#hasWindow ? WINDOW_VERSION : 0));
      this.#report = emptyReport();
    });
  }

  get size(): number {
    return this.#slots.size;
  }

  /**
   * Switches an in-sync partition to tail replication. No Fetch for the partition may be in flight.
   * @param at the partition's synced end
   * @returns false if the partition must continue to use Fetch
   */
  attach(followed: FollowedPartition, at: FetchPosition, maxBytes: number): boolean {
    assert(followed.slot === null, "a partition has at most one slot");
    const { world, coordination, nodeId } = this.parts;
    const { brokerEpoch } = coordination;
    const { role, topicId, partition } = followed.replica;
    if (role.name !== "follower" || brokerEpoch === null || this.#nextSlot === SLOTS_MAX) return false;
    if (followed.isRejected || world.clock.nowMs() < followed.detachedMs + DETACHED_MS) return false;
    if (buildLevel(this.parts, this.leader) < TAIL_LEVEL || !isInSync(this.parts, followed.replica, at)) return false;
    const slot: TailSlot = {
      id: this.#nextSlot++,
      followed,
      role,
      logStart: at.logStart,
      unsynced: new PushWindow(this.#window),
      appended: at.offset,
      reported: at.offset,
    };
    followed.slot = slot;
    this.#slots.set(slot.id, slot);
    const identity = { slot: slot.id, replicaId: nodeId, replicaEpoch: brokerEpoch, topicId, partition };
    const position = { leaderEpoch: at.epoch, end: at.offset, lastEpoch: at.lastEpoch, logStart: at.logStart };
    this.#report.attached.push({ ...identity, ...position, maxBytes });
    this.#reportSoon();
    return true;
  }

  /** Reports a new synced end to the leader. Called whenever the replica's offsets or role change. */
  onMove(slot: TailSlot): void {
    const { replica } = slot.followed;
    if (!isSlotValid(slot)) return this.#fallBackToFetch(slot);
    const end = replica.countedEnd;
    if (end <= slot.reported) return;
    if (end < slot.appended && !this.#hasWindow) return; // an older leader expects one report per delivery
    slot.reported = end;
    slot.unsynced.release(end);
    this.#report.synced.push({ slot: slot.id, end });
    this.#reportSoon();
  }

  /** Appends the delivered records. The logs copy any bytes that they retain, so the buffer can be reused. */
  onDelivery({ partitions, detached }: TailDelivery): void {
    for (const { slot: id, highWatermark, records } of partitions) {
      const slot = this.#slots.get(id);
      // The slot was detached, and the leader has not processed that report yet.
      if (slot === undefined) continue;
      const hasRecords = records !== null && records.length > 0;
      const isAccepted = isSlotValid(slot) && (!hasRecords || this.#append(slot, records, highWatermark));
      if (isAccepted) slot.followed.replica.onLeaderHighWatermark(highWatermark);
      else this.#fallBackToFetch(slot);
    }
    for (const id of detached) {
      const slot = this.#slots.get(id);
      if (slot !== undefined) this.#fallBackToFetch(slot);
    }
    // A long sync delays the next report. Records that the leader held back until then would miss the next sync.
    const { usedBytes, grantedBytes } = this.#window;
    if (this.#hasWindow && usedBytes >= grantedBytes / 4 && this.windowBytes(usedBytes) > grantedBytes)
      this.#reportSoon();
  }

  /** Ends tail replication of a partition, and notifies the leader in the next report. */
  detach(slot: TailSlot): void {
    assert(slot.followed.slot === slot, "only a partition's current slot is detached");
    this.#slots.delete(slot.id);
    slot.followed.slot = null;
    slot.unsynced.release(Infinity);
    const { attached, detached } = this.#report;
    const unsent = attached.findIndex((attachment) => attachment.slot === slot.id);
    if (unsent < 0) detached.push(slot.id);
    else attached.splice(unsent, 1);
    this.#reportSoon();
  }

  /** Releases all slots after the connection has closed. */
  close(): void {
    for (const { followed } of this.#slots.values()) followed.slot = null;
    this.#slots.clear();
  }

  /** @returns false if nothing was appended. Fetch then requests the same records and handles the error. */
  #append(slot: TailSlot, records: Uint8Array, highWatermark: number): boolean {
    const { followed, role } = slot;
    const { world, coordination, nodeId, directories } = this.parts;
    const { log, rules } = followed.replica;
    if (log.end !== slot.appended || !takesRecords(coordination, nodeId, log)) return false;
    try {
      // The next delivery may already be in flight, so a partial append would leave a gap.
      slot.appended = log.appendAsFollower(records, {
        fetchEpoch: role.epoch,
        highWatermark,
        nowMs: world.clock.wallMs(),
        awaitsSync: rules.durable,
        isAllOrNothing: true,
      });
    } catch (error) {
      if (error instanceof LogError || directories.absorbs(log, error)) return false;
      throw error;
    }
    if (rules.durable) log.requestSync();
    slot.unsynced.add(slot.appended, records.length);
    followed.backlog.update(log);
    return true;
  }

  #fallBackToFetch(slot: TailSlot): void {
    // A disk failure has already detached the slot.
    if (slot.followed.slot !== slot) return;
    this.detach(slot);
    slot.followed.detachedMs = this.parts.world.clock.nowMs();
    this.onDetached(slot.followed);
  }
}

function buildLevel({ coordination }: TailParts, broker: NodeId): number {
  return coordination.image.broker(broker)?.features.max ?? 0;
}

/**
 * Whether the replica is in the ISR, has caught up in this leader epoch, has a durable log start offset, and has disk
 * space for more records.
 */
function isInSync({ coordination, nodeId }: TailParts, replica: Replica, at: FetchPosition): boolean {
  const { topicId, partition, epoch, isCaughtUp, log } = replica;
  if (epoch !== at.epoch || !isCaughtUp || at.logStart < log.start) return false;
  const isr = coordination.image.topicById(topicId)?.partition(partition)?.isr;
  return isr?.includes(nodeId) === true && takesRecords(coordination, nodeId, log);
}

/**
 * Whether tail replication can continue for this slot. A new log start offset invalidates the slot: the leader must
 * receive that offset in a Fetch, because it uses the offset to redirect consumers to this follower.
 */
function isSlotValid({ followed: { replica }, role, logStart }: TailSlot): boolean {
  return replica.role === role && !replica.busy && !replica.hasReportedLoss && replica.log.start <= logStart;
}

function emptyReport() {
  const attached: TailReport["attached"][number][] = [];
  const synced: TailReport["synced"][number][] = [];
  return { detached: [] as number[], attached, synced, windowBytes: 0 };
}
