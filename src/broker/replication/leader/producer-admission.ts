/**
 * Decides whether a partition accepts a producer that it does not know yet (the problem of KIP-936). Producers that it
 * knows, transaction markers and the broker's own writes are never rejected.
 *
 * Up to OPEN_FILL everyone is accepted. The rest is headroom, of which a client gets less the more it has taken, so an
 * application that leaks producer ids is stopped while others can still start. The last part is kept for producers
 * that already write to other partitions of this broker.
 */
import type { Coordination } from "../../../controller/coordination/coordination.js";
import { clientIdPattern, type MemoryClient } from "../../../platform/world/client-usage.js";
import type { World } from "../../../platform/world/world.js";
import type { BatchHeader } from "../../../protocol/records/batch.js";
import {
  ENTRY_BYTES,
  ID_BYTES,
  PARTITION_ENTRIES_MAX,
  PARTITION_ENTRIES_MIN,
  producerMemory,
  type ProducerMemory,
} from "../../log/producers/producer-memory.js";
import { producerKey } from "../../log/producers/producer-table.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { Replica } from "../replica.js";

const OPEN_FILL = 0.7;
const NEW_PRODUCER_FILL = 0.9;
/** A client's new producers are rejected once it has taken this fraction of the headroom that is still free. */
const CLIENT_FRACTION = 0.25;
const CLIENTS_MAX = 1_024;
const EXPIRY_INTERVAL_MS = 5_000;
const ESTIMATE_INTERVAL_MS = 1_000;

const ADVICE = "reuse producers, or lower producer.id.expiration.ms";

/** How full the tightest limit is, and how much one more entry adds to that. */
interface Pressure {
  readonly fill: number;
  readonly step: number;
  readonly reason: string;
}

/** What this broker has in common with another one. */
interface Overlap {
  partitions: number;
  entries: number;
}

export class ProducerAdmission {
  readonly #memory: ProducerMemory;
  /** The headroom that each client has taken, least recently active first. */
  readonly #taken = new Map<string, { readonly fill: number; readonly sinceMs: number }>();
  readonly #overlaps = new Map<number, Overlap>();
  #estimatedMs = -Infinity;
  #nextExpiryMs = 0;

  constructor(
    private readonly world: World,
    private readonly replicas: Pick<LocalReplicas, "all" | "count">,
    private readonly coordination: Pick<Coordination, "image">,
  ) {
    const { share } = (this.#memory = producerMemory(world));
    share.fillRatio = () => share.usedBytes / (OPEN_FILL * share.limitBytes);
  }

  /**
   * @param header a batch of a producer that is new to this partition
   * @returns the reason why the batch has to be retried later; null if it may be appended
   */
  check(replica: Replica, header: BatchHeader, client: MemoryClient): string | null {
    const { producers } = replica.log.parts.state;
    const nowMs = this.world.clock.nowMs();
    const pressure = this.#pressure(replica);
    if (pressure.fill >= OPEN_FILL && nowMs >= this.#nextExpiryMs) this.world.own(this.#expire(), "producer expiry");
    const isExisting = this.#memory.has(producerKey(header.producerId));
    if (producers.size >= PARTITION_ENTRIES_MIN && !this.#fits(replica, pressure.fill, client, isExisting)) {
      this.#memory.share.noteRejection(client);
      return `${pressure.reason}: ${ADVICE}`;
    }
    return null;
  }

  /** Charges the client for the entry that its batch has just added. */
  charge(replica: Replica, client: MemoryClient): void {
    this.#memory.share.attribute(client, ENTRY_BYTES);
    for (const id of this.#brokersOf(replica)) {
      const overlap = this.#overlaps.get(id);
      if (overlap !== undefined) overlap.entries++;
    }
    const { fill, step } = this.#pressure(replica);
    if (fill <= OPEN_FILL) return;
    for (const name of namesOf(client)) {
      const before = this.#takenBy(name, replica);
      this.#taken.set(name, { ...before, fill: before.fill + step });
    }
    for (const name of this.#taken.keys()) {
      if (this.#taken.size <= CLIENTS_MAX) break;
      this.#taken.delete(name);
    }
  }

  #fits(replica: Replica, fill: number, client: MemoryClient, isExisting: boolean): boolean {
    if (fill < OPEN_FILL) return true;
    const [own = 0, ...related] = namesOf(client).map((name) => this.#takenBy(name, replica).fill);
    if (isExisting) return own < 1 - fill;
    return Math.max(own / CLIENT_FRACTION, ...related) < NEW_PRODUCER_FILL - fill;
  }

  /** A charge lapses when the producers that caused it can have expired. */
  #takenBy(name: string, { rules }: Replica) {
    const nowMs = this.world.clock.nowMs();
    const taken = this.#taken.get(name);
    this.#taken.delete(name);
    if (taken === undefined || nowMs - taken.sinceMs >= rules.log.producerExpirationMs)
      return { fill: 0, sinceMs: nowMs };
    this.#taken.set(name, taken);
    return taken;
  }

  #pressure(replica: Replica): Pressure {
    const { usedBytes, limitBytes } = this.#memory.share;
    const step = (usedBytes / this.#memory.entries || ENTRY_BYTES + ID_BYTES) / limitBytes;
    const all: Pressure[] = [
      { fill: usedBytes / limitBytes, step, reason: "the broker has reached its memory limit for producer state" },
      {
        fill: replica.log.parts.state.producers.size / PARTITION_ENTRIES_MAX,
        step: 1 / PARTITION_ENTRIES_MAX,
        reason: "the partition has too many producers",
      },
    ];
    const brokers = this.coordination.image.brokers().length;
    if (brokers > 1 && usedBytes * brokers >= OPEN_FILL * limitBytes) {
      // A follower also has partitions that this broker cannot see. The common ones get their proportion of its limit.
      this.#estimate();
      for (const id of this.#brokersOf(replica)) {
        const { partitions = 0, entries = 0 } = this.#overlaps.get(id) ?? {};
        const scaled = step * Math.min(brokers, this.replicas.count / partitions);
        all.push({
          fill: entries * scaled,
          step: scaled,
          reason: `broker ${id} has reached its memory limit for producer state`,
        });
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
        overlap.entries += replica.log.parts.state.producers.size;
      }
  }

  #brokersOf({ topicId, partition }: Replica): readonly number[] {
    return this.coordination.image.topicById(topicId)?.partition(partition)?.replicas ?? [];
  }

  /** Rejected clients would time out before the next retention check frees memory. */
  async #expire(): Promise<void> {
    const { clock, slices } = this.world;
    this.#nextExpiryMs = Infinity;
    const slice = slices.task("producer expiry");
    for (const { log, rules } of this.replicas.all) {
      await log.parts.state.producers.expireInSlices(slice, clock.wallMs(), rules.log.producerExpirationMs);
      if (slice.isOver()) await slice.next();
    }
    this.#nextExpiryMs = clock.nowMs() + EXPIRY_INTERVAL_MS;
  }
}

/** The client itself, its application on all hosts, and all applications on its host. */
function namesOf({ principal, clientId, host }: MemoryClient): readonly string[] {
  const [user, application] = [principal.slice(0, 200), clientIdPattern(clientId)];
  return [`${user}\n${host}\n${application}`, `${user}\n*\n${application}`, `${user}\n${host}`];
}
