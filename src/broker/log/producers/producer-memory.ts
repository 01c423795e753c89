/** Accounts for the memory used by producer state in all leader and follower logs of a broker. */
import type { MemoryShare } from "../../../platform/world/memory-budget.js";
import type { World } from "../../../platform/world/world.js";
import type { ProducerKey } from "./producer-table.js";

/** The memory per producer and partition: a table row and its Map entry. */
export const ENTRY_BYTES = 216;
/** The memory per producer id, regardless of how many partitions it writes to. */
export const ID_BYTES = 40;
/** The producer limit per partition, because a snapshot is taken synchronously between two batches. */
export const PARTITION_ENTRIES_MAX = 1_000_000;
/** Every partition may have this many producers, regardless of memory limits. */
export const PARTITION_ENTRIES_MIN = 8;
/** The ids are sharded over this many Maps, because resizing one Map of a million ids would block the event loop. */
const MAPS = 31;
const LOG_INTERVAL_MS = 60_000;

export class ProducerMemory {
  /** Producers, summed over partitions. */
  entries = 0;
  /** Pending transaction verifications, summed over partitions. */
  guards = 0;
  readonly share: MemoryShare;
  /** The number of partitions that know each producer. */
  readonly #counts: Map<ProducerKey, number>[] = [];
  #loggedMs = -Infinity;

  constructor(readonly world: World) {
    this.share = world.memoryBudget.shares.producers;
  }

  has(key: ProducerKey): boolean {
    return this.#countsOf(key).has(key);
  }

  count(key: ProducerKey, change: 1 | -1): void {
    const counts = this.#countsOf(key);
    const idsBefore = counts.size;
    const partitions = (counts.get(key) ?? 0) + change;
    if (partitions === 0) counts.delete(key);
    else counts.set(key, partitions);
    this.entries += change;
    this.share.add(change * ENTRY_BYTES + (counts.size - idsBefore) * ID_BYTES);
  }

  noteExpiredByTimestamp(): void {
    const { clock, logger } = this.world;
    if (clock.nowMs() - this.#loggedMs < LOG_INTERVAL_MS) return;
    this.#loggedMs = clock.nowMs();
    logger.warn(
      { producers: this.entries, usedBytes: this.share.usedBytes, limitBytes: this.share.limitBytes },
      "replicated or recovered logs contain too many producer ids: expiring producers whose record timestamps are older than producer.id.expiration.ms",
    );
  }

  #countsOf(key: ProducerKey): Map<ProducerKey, number> {
    return (this.#counts[Math.abs(Number(key)) % MAPS] ??= new Map());
  }
}

/** All log directories of a node use the same instance. */
export function producerMemory(world: World): ProducerMemory {
  return world.memoryBudget.shares.producers.ledger(ProducerMemory, world);
}
