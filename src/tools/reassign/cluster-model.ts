/** The planner's input, and the model of replicas, leaders and disk space that it changes while it builds a plan. */
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { type RackedBroker, RackSpread } from "../../platform/base/rack-spread.js";
import { nearBytesOf } from "../disks/copy-restore-space-check.js";
import { type Item, Load, minBy, sumOf } from "./even-out.js";

/** A partition after ongoing reassignments complete. The first replica is the preferred leader. */
export interface PlacedPartition {
  readonly topic: string;
  readonly topicId?: string;
  readonly partition: number;
  readonly replicas: readonly number[];
  /** Excludes uploaded segments, which a move does not copy. */
  readonly bytes: number;
  /** The size in both tiers. Absent unless the topic is tiered. */
  readonly tieredBytes?: number;
  /** Produced and consumed bytes per second. If null, it cannot be measured now, and leadership is not balanced. */
  readonly traffic?: number | null;
  /** -1 if there is none, in which case the partition cannot move. */
  readonly leader?: number;
  /** The replicas that are still being copied. */
  readonly adding?: readonly number[];
  readonly removing?: readonly number[];
}

export interface Disk {
  readonly totalBytes: number;
  /** Includes the files of other programs. */
  readonly usedBytes: number;
  /** The part of `usedBytes` that is also in the bucket, and that the broker frees when it needs the space. */
  readonly uploadedBytes?: number;
  readonly reserveBytes?: number;
  /** Overrides `MAX_DISK_USAGE`. */
  readonly maxUsage?: number;
  readonly path?: string;
  /** The sizes of its replicas, by `partitionKey`. By default, it has all replicas of the broker. */
  readonly sizes?: ReadonlyMap<string, number>;
}

/** A broker that may hold replicas. */
export interface CandidateBroker extends RackedBroker {
  /** The sum of its online log directories. Null: unknown. */
  readonly disk: Disk | null;
  /** The log directories that accept new replicas. By default, `disk` is the only one. */
  readonly logDirs?: readonly Disk[];
}

export interface Move extends PlacedPartition {
  readonly before: readonly number[];
  /** The log directories in which the plan has reserved space for new replicas. Absent in a manual assignment. */
  readonly targets?: readonly { readonly broker: number; readonly path: string }[];
}

/** Moves fill a disk only up to this fraction, to leave space for new records. */
export const MAX_DISK_USAGE = 0.8;
/** Partitions up to this size, and leaders up to this rate, have no weight and are balanced by count. */
const SMALL_BYTES = 1024 ** 2;
export const QUIET_BYTES_PER_SECOND = 10 * 1024;
/** Tiered partitions with at most this much data awaiting upload are balanced by count: uploads keep shrinking them. */
const SMALL_TIERED_BYTES = 2 * 1024 ** 3;

/**
 * The bytes that a disk can take before it exceeds its usage limit by the fraction `extra`, or comes so close to its
 * reserve that records are deleted early. Negative if it is beyond either.
 */
export const headroomOf = (
  { totalBytes, usedBytes, uploadedBytes = 0, reserveBytes = 0, maxUsage = MAX_DISK_USAGE }: Disk,
  extra = 0,
): number =>
  Math.min(totalBytes * (maxUsage + extra), totalBytes - nearBytesOf(reserveBytes)) - usedBytes + uploadedBytes;

/** Whether two disks may be one file system, measured at slightly different times. */
export const isAlike = (a: Disk, b: Disk): boolean =>
  a.totalBytes === b.totalBytes && Math.abs(a.usedBytes - b.usedBytes) <= a.totalBytes / 100;

interface Space extends Disk {
  headroom: number;
}

export interface Planned {
  readonly given: PlacedPartition;
  /** The replicas at the start of the current stage. */
  before: readonly number[];
  replicas: readonly number[];
  /** The disk of each broker in `before` and `replicas`, if known. */
  readonly disks: Map<number, Space | undefined>;
  readonly size: Item;
  readonly traffic: Item;
}

/**
 * A plan consists of stages. A source keeps its replica until the move ends, so that space is available only to the
 * next stage. The moves of one stage therefore fit in any order, and also all at once.
 */
export class ClusterModel {
  readonly partitions: readonly Planned[];
  readonly racks: RackSpread;
  readonly stored: Load;
  readonly led: Load;
  readonly #disks = new Map<number, readonly Space[]>();

  /** @param brokers all brokers, for the racks of those that are not candidates */
  constructor(
    held: readonly PlacedPartition[],
    readonly candidates: readonly CandidateBroker[],
    brokers: readonly RackedBroker[],
  ) {
    this.racks = new RackSpread(brokers);
    for (const { id, disk, logDirs } of candidates)
      if (disk !== null)
        this.#disks.set(
          id,
          (logDirs ?? [disk]).map((one) => ({ ...one, headroom: headroomOf(one) })),
        );
    const topics = new Map([...new Set(held.map(({ topic }) => topic))].map((name, i) => [name, i]));
    this.partitions = held.map((given, index) => {
      const topic = topics.get(given.topic) ?? 0;
      const item = (amount: number, least: number) => ({
        index,
        topic,
        weight: amount > least ? Math.round(amount) : 0,
      });
      const { replicas } = given;
      const disks = new Map(replicas.map((id) => [id, this.#locate(given, id)]));
      const size = item(given.bytes, given.tieredBytes === undefined ? SMALL_BYTES : SMALL_TIERED_BYTES);
      const traffic = item(given.traffic ?? 0, QUIET_BYTES_PER_SECOND);
      return { given, before: replicas, replicas, disks, size, traffic };
    });
    this.stored = new Load(
      this.#capacities(),
      topics.size,
      this.partitions.map((one) => [one.size, one.replicas]),
    );
    const equal = candidates.map(({ id }) => ({ id, capacity: 1, limit: Infinity }));
    this.led = new Load(
      equal,
      topics.size,
      this.partitions.map((one) => [one.traffic, one.replicas.slice(0, 1)]),
    );
  }

  /** Finds a replica's disk, and reserves the space that its ongoing copy still needs. */
  #locate(given: PlacedPartition, id: number): Space | undefined {
    const key = partitionKey(given);
    const found = this.#disks.get(id)?.find(({ sizes }) => sizes?.has(key) ?? true);
    if (!given.adding?.includes(id)) return found;
    const disk = found ?? this.#emptiest(id);
    if (disk !== undefined) disk.headroom -= given.bytes - (disk.sizes?.get(key) ?? 0);
    return disk;
  }

  /**
   * Other files lower only a broker's limit, not its capacity. They include deleted segments and the logs of brokers on
   * the same file system, so shares that followed them would change with every move.
   */
  #capacities() {
    const total = (disks: readonly Disk[]) => sumOf(disks, (one) => one.totalBytes);
    const average = sumOf([...this.#disks.values()], total) / this.#disks.size || 1;
    return this.candidates.map(({ id }) => {
      const disks = this.#disks.get(id);
      if (disks === undefined) return { id, capacity: average, limit: Infinity };
      const isOn = (disk: Space, one: Planned) =>
        one.given.removing?.includes(id) ? disk.sizes?.has(partitionKey(one.given)) : one.disks.get(id) === disk;
      const own = (disk: Space) => sumOf(this.partitions, (one) => (isOn(disk, one) ? one.given.bytes : 0));
      return { id, capacity: total(disks), limit: sumOf(disks, (disk) => Math.max(0, own(disk) + disk.headroom)) };
    });
  }

  #emptiest(id: number): Space | undefined {
    return minBy(this.#disks.get(id) ?? [], (one) => [-one.headroom]) ?? undefined;
  }

  /** The size of the largest replica that the broker can take. */
  headroom(id: number): number {
    return this.#disks.get(id)?.reduce((most, one) => Math.max(most, one.headroom), 0) ?? Infinity;
  }

  fits(one: Planned, id: number): boolean {
    return one.given.bytes <= this.headroom(id) || one.before.includes(id);
  }

  assign(one: Planned, replicas: readonly number[]): void {
    for (const id of one.replicas) if (!replicas.includes(id) && !one.before.includes(id)) this.#release(one, id);
    for (const id of replicas.filter((each) => !one.disks.has(each))) {
      const disk = this.#emptiest(id);
      one.disks.set(id, disk);
      if (disk !== undefined) disk.headroom -= one.given.bytes;
    }
    this.stored.move(one.size, one.replicas, replicas);
    this.led.move(one.traffic, one.replicas.slice(0, 1), replicas.slice(0, 1));
    one.replicas = replicas;
  }

  #release(one: Planned, id: number): void {
    const disk = one.disks.get(id);
    if (disk !== undefined) disk.headroom += one.given.bytes;
    one.disks.delete(id);
  }

  /** Returns the moves of the current stage, and frees the space on their sources. */
  endStage(): readonly Move[] {
    return this.partitions.flatMap((one) => {
      const { given, before, replicas, disks } = one;
      if (replicas[0] === before[0] && replicas.every((id) => before.includes(id))) return [];
      for (const id of before) if (!replicas.includes(id)) this.#release(one, id);
      one.before = replicas;
      const targets = [...disks].flatMap(([broker, disk]) =>
        // Empty replicas are left to the broker, which spreads them over its log directories.
        disk?.path === undefined || before.includes(broker) || given.bytes === 0 ? [] : { broker, path: disk.path },
      );
      return { ...given, before, replicas, targets };
    });
  }
}
