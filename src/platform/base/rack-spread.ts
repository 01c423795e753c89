/** The measure of rack spread that the controller, `kontiki status` and the reassignment planners share. */

export interface RackedBroker {
  readonly id: number;
  readonly rack: string | null;
}

/** A broker without a rack might share one: it ranks after an unused rack, and before a rack that has a replica. */
const UNKNOWN = 0.5;

export class RackSpread {
  readonly #byBroker: ReadonlyMap<number, string | null>;

  /** @param brokers includes fenced and cordoned brokers, because their replicas occupy a rack too */
  constructor(brokers: readonly RackedBroker[]) {
    this.#byBroker = new Map(brokers.map(({ id, rack }) => [id, rack]));
  }

  of(id: number): string | null {
    return this.#byBroker.get(id) ?? null;
  }

  /** Counts the replicas in the rack of broker `id`, except the one on broker `without`. Lower is better. */
  sharing(id: number, replicas: readonly number[], without = id): number {
    const rack = this.of(id);
    if (rack === null) return UNKNOWN;
    let count = 0;
    for (const other of replicas) if (other !== without && this.of(other) === rack) count++;
    return count;
  }

  /** The candidates for an additional replica whose racks have the fewest replicas, in the given order. */
  bestFor<Id extends number>(replicas: readonly number[], candidates: readonly Id[]): readonly Id[] {
    const free = candidates.filter((id) => !replicas.includes(id));
    const counts = free.map((id) => this.sharing(id, replicas));
    const fewest = Math.min(...counts);
    return free.filter((_, i) => counts[i] === fewest);
  }

  /** Whether the spread is at least as good after a replica has moved. */
  keepsSpread(replicas: readonly number[], from: number, to: number): boolean {
    return this.sharing(to, replicas, from) <= this.sharing(from, replicas);
  }

  /** Every move of one replica from a shared rack to a known rack where it has fewer neighbors. */
  repairs<Broker extends RackedBroker>(
    replicas: readonly number[],
    candidates: readonly Broker[],
  ): readonly { readonly from: number; readonly to: Broker }[] {
    return replicas.flatMap((from) => {
      const now = this.sharing(from, replicas);
      if (now < 1) return [];
      return candidates
        .filter(({ id, rack }) => rack !== null && !replicas.includes(id) && this.sharing(id, replicas, from) < now)
        .map((to) => ({ from, to }));
    });
  }
}

export const rackCount = (brokers: readonly RackedBroker[]): number =>
  new Set(brokers.flatMap(({ rack }) => rack ?? [])).size;

/** The entry of DescribeMetrics whose labels `rack` and `machine` say where a node runs. */
export const PLACEMENT_METRIC = "kontiki_node_placement";

const NO_ZONE = "no-zone-";

/** The rack of a pod that needs one, but has no zone label. Its name lets `kontiki status` report the missing label. */
export const rackOfMachine = (address: string): string => NO_ZONE + address;
export const isRackOfMachine = (rack: string): boolean => rack.includes(NO_ZONE);
