/** Records which member owns each partition over time, which is the basis for comparing the two groups. */
import type { Clock } from "../../../platform/world/clock.js";

export interface Ownership {
  readonly member: string;
  readonly partition: number;
  readonly sinceMs: number;
  /** Infinity while the member still owns the partition. */
  untilMs: number;
  readonly startOffset: number;
}

/** Partition to offset of the next record. */
export type Positions = ReadonlyMap<number, number>;

export class OwnershipHistory {
  readonly all: Ownership[] = [];
  readonly #current = new Map<string, readonly Ownership[]>();

  constructor(readonly clock: Pick<Clock, "nowMs">) {}

  current(member?: string): readonly Ownership[] {
    return member === undefined ? [...this.#current.values()].flat() : (this.#current.get(member) ?? []);
  }

  begin(member: string, from: Positions): void {
    const sinceMs = this.clock.nowMs();
    const begun = [...from].map(([partition, startOffset]) => ({
      ...{ member, partition, sinceMs, untilMs: Infinity, startOffset },
    }));
    this.#current.set(member, begun);
    this.all.push(...begun);
  }

  /**
   * Simulates reading one record per millisecond, because the comparison measures only ownership, not data transfer.
   */
  positions(member: string): Positions {
    const nowMs = this.clock.nowMs();
    return new Map(
      this.current(member).map((ownership) => [
        ownership.partition,
        ownership.startOffset + Math.floor(nowMs - ownership.sinceMs),
      ]),
    );
  }

  /** Releases the member's partitions, and returns its final positions. */
  end(member: string): Positions {
    const positions = this.positions(member);
    for (const ownership of this.current(member)) ownership.untilMs = this.clock.nowMs();
    this.#current.delete(member);
    return positions;
  }
}

export interface Coverage {
  /**
   * The time from the start of the span until every partition has, and keeps, exactly one reader. Null if never
   * reached.
   */
  readonly wholeAfterMs: number | null;
  /** The longest time that one partition had no reader. */
  readonly longestUnreadMs: number;
  /** The time without a reader and the time with several readers, each summed over all partitions. */
  readonly unreadMs: number;
  readonly doubledMs: number;
}

export function coverage(
  ownerships: readonly Ownership[],
  partitions: number,
  { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number },
): Coverage {
  let [wholeSinceMs, longestUnreadMs, unreadMs, doubledMs] = [fromMs, 0, 0, 0];
  const byPartition = Array.from({ length: partitions }, (): Ownership[] => []);
  for (const ownership of ownerships) if (ownership.untilMs > fromMs) byPartition[ownership.partition]?.push(ownership);
  for (const own of byPartition) {
    const changes = own.flatMap(({ sinceMs, untilMs }) => [sinceMs, untilMs]).filter((ms) => ms > fromMs && ms < toMs);
    let [atMs, gapMs] = [fromMs, 0];
    for (const nextMs of [...changes, toMs].sort((a, b) => a - b)) {
      const readers = own.filter(({ sinceMs, untilMs }) => sinceMs <= atMs && untilMs > atMs).length;
      gapMs = readers === 0 ? gapMs + nextMs - atMs : 0;
      longestUnreadMs = Math.max(longestUnreadMs, gapMs);
      if (readers === 0) unreadMs += nextMs - atMs;
      if (readers > 1) doubledMs += nextMs - atMs;
      if (readers !== 1) wholeSinceMs = Math.max(wholeSinceMs, nextMs);
      atMs = nextMs;
    }
  }
  const wholeAfterMs = wholeSinceMs === toMs ? null : wholeSinceMs - fromMs;
  return { wholeAfterMs, longestUnreadMs, unreadMs, doubledMs };
}

/**
 * Kafka's range assignment: contiguous ranges as even as possible, the first ones longer by one. The items are sorted
 * first, so that every member computes the same.
 */
export function rangesOf(partitions: readonly number[], members: number): readonly (readonly number[])[] {
  const sorted = [...partitions].sort((a, b) => a - b);
  const [each, rest] = [Math.floor(sorted.length / members), sorted.length % members];
  const start = (member: number): number => member * each + Math.min(member, rest);
  return Array.from({ length: members }, (_, i) => sorted.slice(start(i), start(i + 1)));
}
