/** Counts the producer state of all logs of a broker, led or followed. */
import type { MemoryShare } from "../../../platform/world/memory.js";
import type { World } from "../../../platform/world/world.js";
import type { ProducerKey } from "./producer-table.js";

/** One producer in one partition: its row and its entry in the table's Map. */
export const ENTRY_BYTES = 216;
/** One producer id, however many partitions it writes to. */
export const ID_BYTES = 40;
/** A partition's snapshot is taken between two batches and cannot be sliced, so its size is limited. */
export const PARTITION_ENTRIES_MAX = 1_000_000;
/** Every partition may have this many entries under any limit. */
export const PARTITION_ENTRIES_MIN = 8;
/** Growing a single Map of a million ids would block the event loop. */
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
  const share = world.memoryBudget.shares.producers;
  return share.ledger instanceof ProducerMemory ? share.ledger : (share.ledger = new ProducerMemory(world));
}
