/**
 * The follower's side of tail replication, for partitions that are in sync with their leader in a known epoch. The
 * follower reports (slot, synced end) and grants a window of bytes. The leader (leader/tail-feed.ts) delivers (slot,
 * high watermark, records) within that window, so records arrive and are appended while earlier ones are being synced.
 *
 *   Fetch (fetcher.ts) ──caught up, in the ISR──▶ slot ──anything but records that follow our end──▶ Fetch
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { Coordination } from "../../../controller/coordination/coordination.js";
import { LogError } from "../../log/partition-log.js";
import { TAIL_LEVEL, TAIL_WINDOW_LEVEL } from "../../../controller/metadata/records.js";
import {
  encodeReport,
  WINDOW_VERSION,
  type TailDelivery,
  type TailReport,
} from "../../../protocol/wire/internal/tail.js";
import type { World } from "../../../platform/world/world.js";
import type { LogDirectories } from "../log-directories.js";
import type { Replica } from "../replica.js";
import { InFlight, type TailWindow } from "../tail-window.js";
import { takesRecords } from "./eligibility.js";
import type { FollowedPartition, TailSlot } from "./followed-partition.js";
import type { FetchPosition } from "./next-fetch.js";

/** A partition that was detached stays with Fetch for so long, so that two brokers that disagree do not pass it back and forth. */
const DETACHED_MS = 200;
const SLOTS_MAX = 0x7fffffff;

export interface TailParts {
  readonly world: World;
  readonly coordination: Coordination;
  readonly nodeId: NodeId;
  readonly directories: Pick<LogDirectories, "absorbs">;
}

/** Each connection to a leader has one. */
export class Tail {
  readonly #slots = new Map<number, TailSlot>();
  readonly #window: TailWindow = { grantedBytes: 0, usedBytes: 0 };
  #nextSlot = 0;
  #report = emptyReport();
  /** The leader's build accepts a window. A rollback restarts the leader, which ends this connection. */
  #hasWindow = false;
  readonly #reportSoon: () => void;

  /**
   * @param onDetached the partition has to be fetched again
   * @param windowBytes the window to grant now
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

  /** Takes the partition over if it is in sync. No Fetch of it may be in flight. @param at its synced end */
  attach(followed: FollowedPartition, at: FetchPosition, maxBytes: number): boolean {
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
      unsynced: new InFlight(this.#window),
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

  /** Called each time that its replica moves. */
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

  /** The logs copy what they keep of it. */
  onDelivery({ partitions, detached }: TailDelivery): void {
    for (const { slot: id, highWatermark, records } of partitions) {
      const slot = this.#slots.get(id);
      if (slot === undefined) continue; // its detachment is on the way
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

  /** The partition is no longer followed from this leader. */
  detach(slot: TailSlot): void {
    this.#slots.delete(slot.id);
    slot.followed.slot = null;
    slot.unsynced.release(Infinity);
    const { attached, detached } = this.#report;
    const unsent = attached.findIndex((attachment) => attachment.slot === slot.id);
    if (unsent < 0) detached.push(slot.id);
    else attached.splice(unsent, 1);
    this.#reportSoon();
  }

  /** The connection has ended. */
  close(): void {
    for (const { followed } of this.#slots.values()) followed.slot = null;
    this.#slots.clear();
  }

  /** @returns false if nothing was appended: a Fetch gets the same records, and finds out why */
  #append(slot: TailSlot, records: Uint8Array, highWatermark: number): boolean {
    const { followed, role } = slot;
    const { world, coordination, nodeId, directories } = this.parts;
    const { log, rules } = followed.replica;
    if (log.end !== slot.appended || !takesRecords(coordination, nodeId, log)) return false;
    try {
      slot.appended = log.appendAsFollower(records, {
        fetchEpoch: role.epoch,
        highWatermark,
        nowMs: world.clock.wallMs(),
        awaitsSync: rules.durable,
        isAllOrNothing: true, // the next delivery may be on its way, and must not follow a gap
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
    if (slot.followed.slot !== slot) return; // its disk has failed meanwhile
    this.detach(slot);
    slot.followed.detachedMs = this.parts.world.clock.nowMs();
    this.onDetached(slot.followed);
  }
}

function buildLevel({ coordination }: TailParts, broker: NodeId): number {
  return coordination.image.broker(broker)?.features.max ?? 0;
}

/** It is in the ISR, has what its leader has committed in this epoch and a durable log start, and has room for more. */
function isInSync({ coordination, nodeId }: TailParts, replica: Replica, at: FetchPosition): boolean {
  const { topicId, partition, epoch, isCaughtUp, log } = replica;
  if (epoch !== at.epoch || !isCaughtUp || at.logStart < log.start) return false;
  const isr = coordination.image.topicById(topicId)?.partition(partition)?.isr;
  return isr?.includes(nodeId) === true && takesRecords(coordination, nodeId, log);
}

/** The leader has to learn of a new log start, since it sends consumers here for offsets from that on. */
function isSlotValid({ followed: { replica }, role, logStart }: TailSlot): boolean {
  return replica.role === role && !replica.busy && !replica.isCorrupt && replica.log.start <= logStart;
}

function emptyReport() {
  const attached: TailReport["attached"][number][] = [];
  const synced: TailReport["synced"][number][] = [];
  return { detached: [] as number[], attached, synced, windowBytes: 0 };
}
