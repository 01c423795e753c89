/**
 * Damages objects in the bucket at the moment when their first upload is committed. The leader has verified them, and
 * no replica can have begun the check that precedes local deletion, so the records must survive.
 *
 * Only the leader uploads records again. If other faults leave a leader without them, the object is put back, as an
 * operator would do from a version or a copy. No loss of records is excused.
 */
import type { ObjectFault, Run } from "../run-types.js";
import type { LogProbe } from "./log-probe.js";
import type { MetadataProbe } from "./metadata-probe.js";
import type { PartitionBatches } from "./partition-batches.js";
import type { BrokerProbe } from "./broker-probe.js";
import type { StoredPartition, TierProbe } from "./tier-probe.js";

/** The records [base, next) need this object. */
export interface DamagedObject {
  readonly key: string;
  readonly facts: PartitionBatches;
  readonly base: number;
  readonly next: number;
}

interface Sources {
  readonly tiers: TierProbe;
  readonly metadata: MetadataProbe;
  readonly brokers: BrokerProbe;
  readonly logs: LogProbe;
}

export class DamagedObjects {
  #damaged: readonly DamagedObject[] = [];
  readonly #everDamaged = new Set<string>();
  readonly #lostManifests = new Set<string>();

  constructor(
    private readonly run: Run,
    private readonly probes: Sources,
  ) {
    const ends = new Map<string, number>();
    probes.tiers.onCommitted.on((stored) => {
      const from = ends.get(stored.path) ?? 0;
      ends.set(stored.path, stored.row.end);
      for (const { key, facts, next } of this.#damaged)
        if (facts === stored.facts && !stored.keys.has(key) && !key.endsWith(".state") && next > stored.row.start)
          run.cover(key.endsWith(".manifest") ? "damaged manifest replaced" : "damaged segment uploaded again");
      this.#damaged = this.all;
      for (const fault of run.objectFaults ?? [])
        if (fault.seeded.chance(fault.share)) this.#damage(fault, stored, from);
    });
  }

  /** The damaged objects that a committed row references. */
  get all(): readonly DamagedObject[] {
    return this.#damaged.filter(({ key }) => this.run.sim.bucket.isDamaged(key) && this.probes.tiers.isReferenced(key));
  }

  /** Whether a fault has damaged one of these objects, even if it was put back since. */
  hasDamagedAny({ keys }: StoredPartition): boolean {
    return [...this.#everDamaged].some((key) => keys.has(key));
  }

  /** Whether a fault has ever removed a manifest under this path. The bucket has no trace of it. */
  hasLostManifest(path: string): boolean {
    return this.#lostManifests.has(path);
  }

  /** Called after each event, once the invariants have seen the replicas' states. */
  observe(): void {
    if (this.#damaged.length === 0) return;
    for (const damaged of this.all) {
      if (!this.#leaderLacks(damaged)) continue;
      this.run.sim.bucket.putBack(damaged.key);
      this.run.sim.say("bucket", () => `${damaged.key} is put back`);
      this.run.excuse?.("object-put-back", damaged.facts.key);
    }
  }

  /** @param from the end of the previous row */
  #damage({ effect, seeded, machines }: ObjectFault, stored: StoredPartition, from: number): void {
    const { sim } = this.run;
    const { facts, path, row, keys, segments } = stored;
    const added = segments.filter(({ base }) => base >= from);
    if (added.length === 0) return;
    const { id, objects, base, next } = seeded.pick(added);
    const ofSegment = (kind: string) => ({ facts, key: `${path}${id}.${kind}`, base, next });
    const ofRow = (kind: string) =>
      [...keys].filter((key) => key.endsWith(kind)).map((key) => ({ facts, key, base: from, next: row.end }));
    const damaged = seeded.pick([
      ofSegment(`${seeded.below(objects)}.log`),
      ofSegment("index"),
      ...ofRow(this.#isUnambiguous(stored) && seeded.chance(0.7) ? ".manifest" : ".state"),
    ]);
    if (sim.bucket.isDamaged(damaged.key) || this.#leaderLacks(damaged)) return;
    const length = sim.bucket.asWritten(damaged.key)?.length ?? 0;
    sim.bucket.damage(
      damaged.key,
      effect === "object-lost" ? null : seeded.pick([0, seeded.below(length), length - 1]),
    );
    this.#damaged = [...this.#damaged, damaged];
    this.#everDamaged.add(damaged.key);
    if (damaged.key.endsWith(".manifest") && effect === "object-lost") this.#lostManifests.add(path);
    sim.tookEffect(effect, ...machines);
    sim.say("bucket", () => `${effect}: ${damaged.key}, offsets ${damaged.base} to ${damaged.next - 1}`);
  }

  /** Next to an abandoned or replaced segment, only an operator can rebuild a manifest. */
  #isUnambiguous({ path, keys }: StoredPartition): boolean {
    return this.run.sim.bucket.keys(path).every((key) => keys.has(key) || !/\.(log|index)$/.test(key));
  }

  #leaderLacks({ facts, base, next }: DamagedObject): boolean {
    const { metadata, brokers, logs } = this.probes;
    const leader = metadata.image.topicById(facts.topicId)?.partition(facts.partition)?.leader;
    if (leader == null || leader < 1) return false;
    if (this.run.isCorrupt(leader) || facts.diverged.has(leader) || logs.replicaOf(leader, facts)?.damage != null)
      return true;
    const rows = brokers.rowsOf(this.run.cluster.node(leader));
    const row = rows.find(({ topic, partition }) => topic === facts.topic && partition === facts.partition);
    return row !== undefined && ((row.localStart ?? row.start) > Math.max(base, facts.start) || row.end < next);
  }
}
