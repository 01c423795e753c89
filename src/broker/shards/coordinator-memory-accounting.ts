/**
 * Accounts for the state of coordinators, and decides whether it may grow.
 *
 * Only the leader of a partition holds its state in memory, but any replica may have to take over. Brokers do not know
 * each other's usage, so each assumes that the partitions it follows are as large as those it leads. With three brokers
 * and three replicas its state counts three times, and the last survivor can hold everything.
 */
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import type { Clock } from "../../platform/world/clock.js";
import type { Demand, MemoryClient, MemoryShare } from "../../platform/world/memory-budget.js";

/** State loaded above the limit must keep working, so "upkeep" writes may exceed it by this fraction of the limit. */
const UPKEEP_RESERVE = 0.05;
/** An empty shard accepts this much under any limit. */
const FIRST_ENTRY_MAX_BYTES = 64 * 1024;

/** Heap bytes of a flat string. V8 uses two bytes for every character if one is outside Latin-1. */
export function stringBytes(text: string | null): number {
  if (text === null || text === "") return 0;
  return 24 + text.length * (/[\u0100-\uffff]/.test(text) ? 2 : 1);
}

/** The memory account of one shard. Without a pool, usage is counted but not limited. */
export class ShardMemory {
  usedBytes = 0;
  /** Admitted in this tick. The records are still queued, so `usedBytes` does not include them yet. */
  reservedBytes = 0;
  /** The part of `usedBytes` that was loaded, or admitted with a demand other than "upkeep". */
  settledBytes = 0;
  isLoaded = false;
  #pool: CoordinatorMemory | null;

  constructor(pool: CoordinatorMemory | null = null) {
    this.#pool = pool;
    pool?.shards.add(this);
    pool?.updateWeight();
  }

  /** Counts memory that is now held, even beyond the limit; a negative number releases it. */
  add(bytes: number): void {
    this.usedBytes += bytes;
    if (!this.isLoaded) this.settledBytes = this.usedBytes;
    else if (bytes < 0) this.settledBytes = Math.min(this.settledBytes, this.usedBytes);
    this.#pool?.share.add(bytes);
  }

  fits(demand: Demand, bytes: number, client: MemoryClient | null = null): boolean {
    return bytes <= 0 || (this.#pool?.fits(this, demand, bytes, client) ?? true);
  }

  /** Admits or rejects a request before its records are written, and attributes the outcome to the client. */
  admit(demand: Demand, bytes: number, client: MemoryClient | null): boolean {
    const pool = this.#pool;
    if (pool === null || bytes <= 0) return true;
    if (!this.fits(demand, bytes, client)) {
      pool.share.noteRejection(client ?? { principal: "", clientId: "", host: "" });
      return false;
    }
    if (this.reservedBytes === 0) pool.clock.soon(() => (this.reservedBytes = 0));
    this.reservedBytes += bytes;
    if (demand === "upkeep") return true; // upkeep memory is temporary, so it is not attributed to the client
    this.settledBytes = this.usedBytes + this.reservedBytes;
    if (client !== null) pool.share.attribute(client, bytes);
    return true;
  }

  /** Releases everything. Later calls no longer affect the share. */
  close(): void {
    this.add(-this.usedBytes);
    this.#pool?.shards.delete(this);
    this.#pool?.updateWeight();
    this.#pool = null;
  }
}

type Topic = ReturnType<MetadataImage["topic"]>;

/** The shards of one internal topic that this broker leads. */
export class CoordinatorMemory {
  readonly shards = new Set<ShardMemory>();
  #placement = placementOf(null);

  constructor(
    readonly share: MemoryShare,
    readonly clock: Pick<Clock, "soon">,
    private readonly topic: () => Topic,
  ) {}

  fits(asking: ShardMemory, demand: Demand, bytes: number, client: MemoryClient | null): boolean {
    const { share } = this;
    const heldBytes = asking.usedBytes + asking.reservedBytes;
    if (heldBytes === 0 && bytes <= FIRST_ENTRY_MAX_BYTES) return true;
    this.updateWeight();
    let [pendingBytes, unsettledBytes] = [bytes, bytes];
    for (const { usedBytes, reservedBytes, settledBytes } of this.shards) {
      pendingBytes += reservedBytes;
      unsettledBytes += Math.max(0, usedBytes + reservedBytes - settledBytes);
    }
    const { hosted, replicas } = this.#placement;
    // During a failover, a shard must not outgrow what its usual leader can hold when the other brokers return.
    const aloneBytes = (heldBytes + bytes) * Math.max(1, Math.min(hosted, replicas)) - share.usedBytes * share.weight;
    const pressure = share.pressure(Math.max((pendingBytes + this.#unloadedBytes()) * share.weight, aloneBytes));
    if (demand !== "upkeep") return share.admits(demand, client, pressure);
    const reserveFill = share.pressure(unsettledBytes * share.weight).fill - share.pressure().fill;
    return share.admits(demand, null, pressure) || reserveFill <= UPKEEP_RESERVE;
  }

  /** Estimates the memory that loading shards still need, so that other shards do not grow into it. */
  #unloadedBytes(): number {
    let [loaded, loadedBytes] = [0, 0];
    for (const { isLoaded, usedBytes } of this.shards)
      if (isLoaded) [loaded, loadedBytes] = [loaded + 1, loadedBytes + usedBytes];
    return loaded === this.shards.size
      ? 0
      : Math.max(0, (loadedBytes / Math.max(1, loaded)) * this.shards.size - this.share.usedBytes);
  }

  updateWeight(): void {
    const topic = this.topic();
    if (topic !== this.#placement.topic) this.#placement = placementOf(topic);
    const { hosted, replicas } = this.#placement;
    // The cap applies after a restart, when a broker leads so few partitions that one large group would skew the
    // estimate.
    this.share.setWeight(Math.max(1, Math.min(replicas + 1, hosted / Math.max(1, this.shards.size))));
  }
}

/**
 * `hosted`: the maximum number of partitions on one broker. `replicas`: the replication factor, which reassignments
 * raise briefly.
 */
function placementOf(topic: Topic) {
  const lists = Array.from({ length: topic?.partitionCount ?? 0 }, (_, i) => topic?.partition(i)?.replicas ?? []);
  const hosted = new Map<number, number>();
  for (const broker of lists.flat()) hosted.set(broker, (hosted.get(broker) ?? 0) + 1);
  const replicas = lists.length === 0 ? 1 : Math.min(...lists.map(({ length }) => length));
  return { topic, hosted: Math.max(0, ...hosted.values()), replicas };
}
