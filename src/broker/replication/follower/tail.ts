/**
 * The short round of replication, for partitions that are in sync with their leader in a known epoch: the follower reports (slot, synced end), and the leader
 * (leader/tail-feed.ts) delivers (slot, high watermark, records). Each partition has a round of its own, so a sync that hangs delays no other.
 *
 *   Fetch (fetcher.ts) ──caught up, in the ISR──▶ slot ──anything but records that follow our end──▶ Fetch
 */
import type { NodeId } from "../../../platform/base/ids.js";
import type { Coordination } from "../../../controller/coordination/coordination.js";
import { LogError } from "../../log/partition-log.js";
import { TAIL_LEVEL } from "../../../controller/metadata/records.js";
import { encodeReport, type TailDelivery, type TailReport } from "../../../protocol/wire/internal/tail.js";
import type { World } from "../../../platform/world/world.js";
import type { LogDirectories } from "../log-directories.js";
import type { Replica } from "../replica.js";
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

/** Of one connection. */
export class Tail {
  readonly #slots = new Map<number, TailSlot>();
  #nextSlot = 0;
  #report = emptyReport();
  readonly #reportSoon: () => void;

  /** @param onDetached the partition has to be fetched again */
  constructor(
    readonly parts: TailParts,
    readonly leader: NodeId,
    send: (parts: readonly Uint8Array[]) => void,
    readonly onDetached: (one: FollowedPartition) => void,
  ) {
    this.#reportSoon = parts.world.pass.step("feed", () => {
      send(encodeReport(this.#report));
      this.#report = emptyReport();
    });
  }

  get size(): number {
    return this.#slots.size;
  }

  /** Takes the partition over if it is in sync. No Fetch of it may be in flight. @param at its synced end */
  attach(one: FollowedPartition, at: FetchPosition, maxBytes: number): boolean {
    const { world, coordination, nodeId } = this.parts;
    const { brokerEpoch } = coordination;
    const { role, topicId, partition } = one.replica;
    if (role.name !== "follower" || brokerEpoch === null || this.#nextSlot === SLOTS_MAX) return false;
    if (one.isRejected || world.clock.nowMs() < one.detachedMs + DETACHED_MS) return false;
    if (!knowsTail(coordination.image, this.leader) || !isInSync(this.parts, one.replica, at)) return false;
    const slot: TailSlot = { id: this.#nextSlot++, one, role, logStart: at.logStart, reported: at.offset };
    one.slot = slot;
    this.#slots.set(slot.id, slot);
    const who = { slot: slot.id, replicaId: nodeId, replicaEpoch: brokerEpoch, topicId, partition };
    const where = { leaderEpoch: at.epoch, end: at.offset, lastEpoch: at.lastEpoch, logStart: at.logStart };
    this.#report.attached.push({ ...who, ...where, maxBytes });
    this.#reportSoon();
    return true;
  }

  /** Called each time that its replica moves. */
  onMove(slot: TailSlot): void {
    const { replica } = slot.one;
    if (!holds(slot)) return this.#giveBack(slot);
    const { end } = replica.log;
    if (end === slot.reported || replica.countedEnd < end) return;
    slot.reported = end;
    this.#report.synced.push({ slot: slot.id, end });
    this.#reportSoon();
  }

  /** The logs copy what they keep of it. */
  onDelivery({ partitions, detached }: TailDelivery): void {
    for (const { slot: id, highWatermark, records } of partitions) {
      const slot = this.#slots.get(id);
      if (slot === undefined) continue; // its detachment is on the way
      const hasRecords = records !== null && records.length > 0;
      const isTaken = holds(slot) && (!hasRecords || this.#append(slot, records, highWatermark));
      if (isTaken) slot.one.replica.onLeaderHighWatermark(highWatermark);
      else this.#giveBack(slot);
    }
    for (const id of detached) {
      const slot = this.#slots.get(id);
      if (slot !== undefined) this.#giveBack(slot);
    }
  }

  /** The partition is no longer followed from this leader. */
  detach(slot: TailSlot): void {
    this.#slots.delete(slot.id);
    slot.one.slot = null;
    const { attached, detached } = this.#report;
    const unsent = attached.findIndex((one) => one.slot === slot.id);
    if (unsent < 0) detached.push(slot.id);
    else attached.splice(unsent, 1);
    this.#reportSoon();
  }

  /** The connection has ended. */
  close(): void {
    for (const { one } of this.#slots.values()) one.slot = null;
    this.#slots.clear();
  }

  /** @returns false if nothing was appended: a Fetch gets the same records, and finds out why */
  #append({ one, role, reported }: TailSlot, records: Uint8Array, highWatermark: number): boolean {
    const { world, coordination, nodeId, directories } = this.parts;
    const { log, rules } = one.replica;
    if (log.end !== reported || !takesRecords(coordination, nodeId, log)) return false;
    try {
      const options = { fetchEpoch: role.epoch, highWatermark, nowMs: world.clock.wallMs(), awaitsSync: rules.durable };
      if (log.appendAsFollower(records, options) === reported) return false;
    } catch (error) {
      if (error instanceof LogError || directories.absorbs(log, error)) return false;
      throw error;
    }
    if (rules.durable) log.requestSync();
    one.backlog.update(log);
    return true;
  }

  #giveBack(slot: TailSlot): void {
    if (slot.one.slot !== slot) return; // its disk has failed meanwhile
    this.detach(slot);
    slot.one.detachedMs = this.parts.world.clock.nowMs();
    this.onDetached(slot.one);
  }
}

function knowsTail(image: Coordination["image"], leader: NodeId): boolean {
  return (image.broker(leader)?.features.max ?? 0) >= TAIL_LEVEL;
}

/** It is in the ISR, has what its leader has committed in this epoch and a durable log start, and has room for more. */
function isInSync({ coordination, nodeId }: TailParts, replica: Replica, at: FetchPosition): boolean {
  const { topicId, partition, epoch, isCaughtUp, log } = replica;
  if (epoch !== at.epoch || !isCaughtUp || at.logStart < log.start) return false;
  const isr = coordination.image.topicById(topicId)?.partition(partition)?.isr;
  return isr?.includes(nodeId) === true && takesRecords(coordination, nodeId, log);
}

/** The leader has to learn of a new log start, since it sends consumers here for offsets from that on. */
function holds({ one: { replica }, role, logStart }: TailSlot): boolean {
  return replica.role === role && !replica.busy && !replica.isCorrupt && replica.log.start <= logStart;
}

function emptyReport(): { [list in keyof TailReport]: TailReport[list][number][] } {
  return { detached: [], attached: [], synced: [] };
}
