/**
 * Accounts for the state of coordinators, and decides whether it may grow.
 *
 * Only the leader of a partition holds its state in memory, but any replica may have to take over. So each partition
 * has a quota: the share's limit divided by the number of partitions on its busiest replica. A broker pools the quotas
 * of the partitions that it leads, which lets one large group use what the others leave free. With three brokers and
 * three replicas each leader accepts a third of the limit, and the last survivor can hold everything.
 *
 * Brokers do not know each other's usage. If a lender moves to another leader and fills up there, the sum exceeds the
 * limit by what was borrowed. That state still loads, and its leader accepts no more until it is within its quotas.
 */
import type { MetadataImage } from "../../controller/metadata/image.js";
import type { Clock } from "../../platform/world/clock.js";
import type { MemoryClient, MemoryShare } from "../../platform/world/memory.js";

/** The fraction of the quotas up to which each kind of demand is accepted. */
const LEVELS = {
  /** A group or id that does not exist yet. */
  new: 0.8,
  /** More state for one that exists. */
  growth: 0.9,
  /** What an existing one needs to keep working at about its size, such as a member that replaces another. */
  upkeep: 1,
} as const;

export type Demand = keyof typeof LEVELS;

/** The fraction of a quota that is never lent, so that one runaway group does not block the other partitions. */
const GUARANTEED = 0.25;
/** An empty shard accepts this much under any limit. */
const FIRST_ENTRY_MAX_BYTES = 64 * 1024;

/** Heap bytes of a flat string. V8 uses two bytes for every character if one is outside Latin-1. */
export function stringBytes(text: string | null): number {
  if (text === null || text === "") return 0;
  return 24 + text.length * (/[\u0100-\uffff]/.test(text) ? 2 : 1);
}

/** The memory of one shard. Without a pool it only counts. */
export class ShardMemory {
  usedBytes = 0;
  /** Admitted in this tick. The records are still queued, so `usedBytes` does not include them yet. */
  reservedBytes = 0;
  /** The part of `usedBytes` that was loaded, or admitted otherwise than as upkeep. */
  settledBytes = 0;
  /** False while the size of the state is unknown. */
  isLoaded = false;
  #pool: CoordinatorMemory | null;

  constructor(
    pool: CoordinatorMemory | null = null,
    readonly partition = 0,
  ) {
    this.#pool = pool;
    pool?.shards.add(this);
  }

  /** Counts memory that is now held, even beyond the limit; a negative number releases it. */
  add(bytes: number): void {
    this.usedBytes += bytes;
    if (!this.isLoaded) this.settledBytes = this.usedBytes;
    else if (bytes < 0) this.settledBytes = Math.min(this.settledBytes, this.usedBytes);
    this.#pool?.share.add(bytes);
  }

  fits(demand: Demand, bytes: number): boolean {
    return bytes <= 0 || (this.#pool?.fits(this, demand, bytes) ?? true);
  }

  /** Decides on a request before its records are written, and records the outcome under the client's name. */
  admit(demand: Demand, bytes: number, client: MemoryClient | null): boolean {
    const pool = this.#pool;
    if (pool === null || bytes <= 0) return true;
    if (!this.fits(demand, bytes)) {
      pool.share.noteRejection(client ?? { principal: "", clientId: "", host: "" });
      return false;
    }
    if (client !== null) pool.share.attribute(client, bytes);
    if (this.reservedBytes === 0) pool.clock.soon(() => (this.reservedBytes = 0));
    this.reservedBytes += bytes;
    if (demand !== "upkeep") this.settledBytes = this.usedBytes + this.reservedBytes;
    return true;
  }

  /** Releases everything. Later calls no longer affect the share. */
  close(): void {
    this.add(-this.usedBytes);
    this.#pool?.shards.delete(this);
    this.#pool = null;
  }
}

type Topic = ReturnType<MetadataImage["topic"]>;

/** The shards of one internal topic that this broker leads. */
export class CoordinatorMemory {
  readonly shards = new Set<ShardMemory>();
  #placement: { readonly topic: Topic; readonly divisors: readonly number[] } = { topic: null, divisors: [] };

  constructor(
    readonly share: MemoryShare,
    readonly clock: Pick<Clock, "soon">,
    private readonly topic: () => Topic,
    private readonly quotaMinBytes = 0,
  ) {
    share.fillRatio = () => this.#fillRatio();
  }

  fits(asking: ShardMemory, demand: Demand, bytes: number): boolean {
    if (asking.usedBytes + asking.reservedBytes === 0 && bytes <= FIRST_ENTRY_MAX_BYTES) return true;
    const quotaOf = this.#quotas();
    let freeBytes = 0;
    // The reserve for upkeep also exists above the limit: state from before an upgrade has to keep working.
    let reserveBytes = 0;
    for (const shard of this.shards) {
      const quotaBytes = quotaOf(shard);
      const allowedBytes = quotaBytes * LEVELS[demand];
      const heldBytes = shard.usedBytes + shard.reservedBytes + (shard === asking ? bytes : 0);
      if (shard === asking && heldBytes <= allowedBytes * GUARANTEED) return true;
      reserveBytes += quotaBytes * (LEVELS.upkeep - LEVELS.growth) - Math.max(0, heldBytes - shard.settledBytes);
      const lends = shard.isLoaded || shard === asking;
      freeBytes += allowedBytes - Math.max(heldBytes, lends ? quotaBytes * GUARANTEED : allowedBytes);
    }
    // A broker that stands in for others lends no more to one shard than a leader could hold once they are back.
    const replicas = this.#placement.topic?.partition(asking.partition)?.replicas.length ?? 1;
    const maxBytes = Math.max(quotaOf(asking), this.share.limitBytes / replicas) * LEVELS[demand];
    return (
      (freeBytes >= 0 && asking.usedBytes + asking.reservedBytes + bytes <= maxBytes) ||
      (demand === "upkeep" && reserveBytes >= 0)
    );
  }

  /** What is held, as a fraction of that plus what the pool has left for new clients. */
  #fillRatio(): number {
    const quotaOf = this.#quotas();
    let [usedBytes, capacityBytes] = [0, 0];
    for (const shard of this.shards) {
      usedBytes += shard.usedBytes;
      capacityBytes += quotaOf(shard) * LEVELS.new - Math.max(0, quotaOf(shard) * GUARANTEED - shard.usedBytes);
    }
    return usedBytes === 0 ? 0 : usedBytes / capacityBytes;
  }

  #quotas(): (shard: ShardMemory) => number {
    const topic = this.topic();
    if (topic !== this.#placement.topic) this.#placement = { topic, divisors: quotaDivisors(topic) };
    const { divisors } = this.#placement;
    return ({ partition }) =>
      Math.max(this.quotaMinBytes, this.share.limitBytes / (divisors[partition] ?? this.shards.size));
  }
}

/** For each partition, the largest number of this topic's partitions that one of its replicas hosts. */
function quotaDivisors(topic: Topic): readonly number[] {
  const replicas = Array.from({ length: topic?.partitionCount ?? 0 }, (_, i) => topic?.partition(i)?.replicas ?? []);
  const hosted = new Map<number, number>();
  for (const broker of replicas.flat()) hosted.set(broker, (hosted.get(broker) ?? 0) + 1);
  return replicas.map((brokers) => Math.max(1, ...brokers.map((broker) => hosted.get(broker) ?? 0)));
}
