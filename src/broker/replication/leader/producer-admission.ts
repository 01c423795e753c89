/**
 * Decides whether a partition accepts a producer that it does not know yet (the problem of KIP-936). Producers that it
 * knows, transaction markers and the broker's own writes are never rejected.
 */
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { OPEN_FILL } from "../../../platform/world/memory-budget-split.js";
import type { MemoryClient, Pressure } from "../../../platform/world/memory-budget.js";
import type { World } from "../../../platform/world/world.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import {
  PARTITION_ENTRIES_MAX,
  PARTITION_ENTRIES_MIN,
  producerMemory,
  type ProducerMemory,
} from "../../log/producers/producer-memory.js";
import { producerKey } from "../../log/producers/producer-table.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { Replica } from "../replica.js";

const EXPIRY_INTERVAL_MS = 5_000;
const ESTIMATE_INTERVAL_MS = 1_000;

const ADVICE = "reuse producers, or lower producer.id.expiration.ms";

/** The numbers of partitions and producer entries that this broker shares with another broker. */
interface Overlap {
  partitions: number;
  entries: number;
}

export class ProducerAdmission {
  readonly #memory: ProducerMemory;
  /** The partition with the most producers, among the partitions in which this broker has admitted a producer. */
  #largest: Replica | null = null;
  readonly #overlaps = new Map<number, Overlap>();
  #estimatedMs = -Infinity;
  #nextExpiryMs = 0;

  constructor(
    private readonly world: World,
    private readonly replicas: Pick<LocalReplicas, "all" | "count">,
    private readonly coordination: Pick<Coordination, "image">,
  ) {
    const { share } = (this.#memory = producerMemory(world));
    share.setFixedLimit(() => {
      const largest = this.#largest;
      const fill = largest === null ? 0 : partitionFill(largest);
      if (largest === null || fill <= share.pressure().fill) return null;
      return { name: `partition ${largest.topic}-${largest.partition}`, fillRatio: fill / OPEN_FILL };
    });
  }

  /**
   * @param header a batch of a producer that is new to this partition
   * @returns the reason why the batch has to be retried later; null if it may be appended
   */
  check(replica: Replica, header: BatchHeader, client: MemoryClient): string | null {
    const { share } = this.#memory;
    const pressure = this.#pressure(replica);
    if (pressure.fill <= OPEN_FILL) return null;
    if (this.world.clock.nowMs() >= this.#nextExpiryMs) this.world.own(this.#expire(), "producer expiry");
    if (replica.log.producers.count < PARTITION_ENTRIES_MIN) return null;
    const isExisting = this.#memory.has(producerKey(header.producerId));
    if (share.admits(isExisting ? "upkeep" : "new", client, pressure)) return null;
    share.noteRejection(client);
    return `${pressure.reason}: ${ADVICE}`;
  }

  /** Charges the client for the entry that its batch has just added. */
  charge(replica: Replica, client: MemoryClient): void {
    const { share, entries } = this.#memory;
    share.attribute(client, share.usedBytes / entries);
    if (this.#largest === null || partitionFill(replica) > partitionFill(this.#largest)) this.#largest = replica;
    for (const id of this.#brokersOf(replica)) {
      const overlap = this.#overlaps.get(id);
      if (overlap !== undefined) overlap.entries++;
    }
  }

  /** The tightest of the limits that a new entry counts against. */
  #pressure(replica: Replica): Pressure & { readonly reason: string } {
    const { share, entries } = this.#memory;
    const fill = partitionFill(replica);
    const all = [
      { ...share.pressure(), reason: "the broker has reached its memory limit for producer state" },
      { fill, ownFill: fill, reason: "the partition has too many producers" },
    ];
    const brokers = this.coordination.image.brokers().length;
    if (brokers > 1 && share.pressure(share.usedBytes * (brokers - 1)).fill > OPEN_FILL) {
      // A follower also hosts partitions that this broker cannot see. Assume that they resemble the shared ones.
      this.#estimate();
      for (const id of this.#brokersOf(replica)) {
        const common = this.#overlaps.get(id) ?? { partitions: 0, entries: 0 };
        const ratio =
          (common.entries / Math.max(1, entries)) * Math.min(brokers, this.replicas.count / common.partitions);
        const reason = `broker ${id} has reached its memory limit for producer state`;
        all.push({ ...share.pressure(share.usedBytes * (ratio - 1)), reason });
      }
    }
    return all.reduce((tightest, one) => (one.fill > tightest.fill ? one : tightest));
  }

  #estimate(): void {
    const nowMs = this.world.clock.nowMs();
    if (nowMs - this.#estimatedMs < ESTIMATE_INTERVAL_MS) return;
    this.#estimatedMs = nowMs;
    this.#overlaps.clear();
    for (const replica of this.replicas.all)
      for (const id of this.#brokersOf(replica)) {
        const overlap = this.#overlaps.get(id) ?? { partitions: 0, entries: 0 };
        this.#overlaps.set(id, overlap);
        overlap.partitions++;
        overlap.entries += replica.log.producers.count;
      }
  }

  #brokersOf({ topicId, partition }: Replica): readonly number[] {
    return this.coordination.image.topicById(topicId)?.partition(partition)?.replicas ?? [];
  }

  /** Expires producers now, because rejected clients would time out before the next retention check frees memory. */
  async #expire(): Promise<void> {
    const { clock, slices } = this.world;
    this.#nextExpiryMs = Infinity;
    const slice = slices.task("producer expiry");
    for (const { log, rules } of this.replicas.all) {
      await log.producers.expire(slice, clock.wallMs(), rules.log.producerExpirationMs);
      if (slice.isOver()) await slice.next();
    }
    this.#nextExpiryMs = clock.nowMs() + EXPIRY_INTERVAL_MS;
  }
}

const partitionFill = ({ log }: Replica) => log.producers.count / PARTITION_ENTRIES_MAX;
