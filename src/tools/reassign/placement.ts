/**
 * Pure functions that plan replica moves when brokers are drained or added. Replicas move only if necessary. The
 * priorities are rack spread, then replica counts, then sizes. No disk is filled beyond `MAX_DISK_USAGE`.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { UserError } from "../../client/cluster/errors.js";
import { type RackedBroker, Racks } from "../../platform/base/rack-spread.js";
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";

/** A partition after ongoing reassignments complete. The first replica is the preferred leader. */
export interface PlacedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly number[];
  readonly bytes: number;
}

/** A broker that may hold replicas. */
export interface CandidateBroker {
  readonly id: number;
  readonly rack: string | null;
  /** Null: unknown. */
  readonly disk: { readonly totalBytes: number; readonly usedBytes: number } | null;
}

export interface Move extends PlacedPartition {
  readonly before: readonly number[];
}

/** Moves fill a disk only up to this fraction, to leave space for new records. */
export const MAX_DISK_USAGE = 0.8;

class Tally<K> {
  readonly #counts = new Map<K, number>();

  of(key: K): number {
    return this.#counts.get(key) ?? 0;
  }

  add(key: K, by: number): void {
    this.#counts.set(key, this.of(key) + by);
  }
}

/** Tracks each broker's replica count, leader count and added bytes while a plan is built. */
class Loads {
  readonly #held = new Tally<number>();
  readonly #led = new Tally<number>();
  readonly #added = new Tally<number>();
  readonly #topics = new Map<string, Tally<number>>();

  constructor(held: readonly PlacedPartition[]) {
    for (const one of held) this.#count(one, 1);
  }

  #count({ topic, replicas }: Pick<PlacedPartition, "topic" | "replicas">, by: number): void {
    let held = this.#topics.get(topic);
    if (held === undefined) this.#topics.set(topic, (held = new Tally()));
    for (const id of replicas) {
      this.#held.add(id, by);
      held.add(id, by);
    }
    this.#led.add(replicas[0] ?? -1, by);
  }

  move(from: PlacedPartition, replicas: readonly number[]): void {
    this.#count(from, -1);
    this.#count({ topic: from.topic, replicas }, 1);
    for (const id of replicas) if (!from.replicas.includes(id)) this.#added.add(id, from.bytes);
  }

  held = (id: number): number => this.#held.of(id);
  led = (id: number): number => this.#led.of(id);
  of = (id: number, topic: string): number => this.#topics.get(topic)?.of(id) ?? 0;
  added = (id: number): number => this.#added.of(id);

  /** Whether the broker's disk stays within `MAX_DISK_USAGE` after adding `bytes`. */
  fits({ id, disk }: CandidateBroker, bytes: number): boolean {
    return bytes === 0 || disk === null || disk.usedBytes + this.added(id) + bytes <= disk.totalBytes * MAX_DISK_USAGE;
  }
}

/**
 * Moves all replicas of the brokers in `leaving` to `candidates`.
 *
 * @param brokers all brokers, to look up the racks of non-candidates
 * @throws UserError if a partition has more replicas than there are remaining brokers, or a disk would be too full
 */
export function planDrain(
  held: readonly PlacedPartition[],
  candidates: readonly CandidateBroker[],
  leaving: ReadonlySet<number>,
  brokers: readonly RackedBroker[] = candidates,
): readonly Move[] {
  const concerned = held
    .filter(({ replicas }) => replicas.some((id) => leaving.has(id)))
    .sort((a, b) => b.bytes - a.bytes);
  checkReplicationFactors(concerned, candidates, leaving);
  const tries = [byReplicas, byDiskUsage].map((order) =>
    drainedBy(held, concerned, candidates, new Racks(brokers), leaving, order),
  );
  const found = tries.find((one) => one.stuck === null);
  if (found !== undefined) return found.moves;
  throw tooFull(concerned, candidates, leaving, tries[0]?.stuck ?? null);
}

/** Returns a candidate's sort key. The broker with the lexicographically smallest key is chosen. */
type Order = (candidate: CandidateBroker, topic: string, loads: Loads) => readonly number[];
const byReplicas: Order = ({ id }, topic, loads) => [loads.held(id), loads.of(id, topic), loads.added(id), id];
/** The fallback order, for clusters with very different disk sizes. */
const byDiskUsage: Order = ({ id, disk }, topic, loads) => [
  disk === null ? 0 : (disk.usedBytes + loads.added(id)) / disk.totalBytes,
  ...byReplicas({ id, disk, rack: null }, topic, loads),
];

/** @param factor how many replicas each partition has afterwards */
function drainedBy(
  held: readonly PlacedPartition[],
  concerned: readonly PlacedPartition[],
  candidates: readonly CandidateBroker[],
  racks: Racks,
  leaving: ReadonlySet<number>,
  order: Order,
  factor = ({ replicas }: PlacedPartition) => replicas.length,
): { readonly moves: readonly Move[]; readonly stuck: PlacedPartition | null } {
  const loads = new Loads(held);
  const moves: Move[] = [];
  for (const one of concerned) {
    const replicas = one.replicas.filter((id) => !leaving.has(id));
    while (replicas.length < factor(one)) {
      const free = candidates.filter(({ id }) => !replicas.includes(id));
      const unused = free.filter(({ id }) => racks.sharing(id, replicas) === 0);
      const open = (unused.length > 0 ? unused : free).filter((candidate) => loads.fits(candidate, one.bytes));
      const next = minBy(open, (candidate) => [
        racks.sharing(candidate.id, replicas),
        ...order(candidate, one.topic, loads),
      ]);
      if (next === null) return { moves, stuck: one };
      replicas.push(next.id);
    }
    const [first = -1] = one.replicas;
    const leader = leaving.has(first) ? minBy(replicas, (id) => [loads.led(id), id]) : first;
    const next = leader === null ? replicas : [leader, ...replicas.filter((id) => id !== leader)];
    loads.move(one, next);
    moves.push({ ...one, before: one.replicas, replicas: next });
  }
  return { moves, stuck: null };
}

/** Adds replicas to partitions that have fewer than `factor`. Stops at the first partition that fits on no broker. */
export function planMoreReplicas(
  held: readonly PlacedPartition[],
  candidates: readonly CandidateBroker[],
  factor: (one: PlacedPartition) => number,
  brokers: readonly RackedBroker[] = candidates,
): readonly Move[] {
  return drainedBy(
    held,
    held.filter((one) => one.replicas.length < factor(one)),
    candidates,
    new Racks(brokers),
    new Set(),
    byReplicas,
    factor,
  ).moves;
}

/** Returns the element with the lexicographically smallest key. */
function minBy<T>(among: readonly T[], of: (one: T) => readonly number[]): T | null {
  let best: { readonly one: T; readonly by: readonly number[] } | null = null;
  for (const one of among) {
    const by = of(one);
    const at = best === null ? 0 : by.findIndex((n, i) => n !== best?.by[i]);
    if (best === null || (at >= 0 && (by[at] ?? 0) < (best.by[at] ?? 0))) best = { one, by };
  }
  return best?.one ?? null;
}

function checkReplicationFactors(
  concerned: readonly PlacedPartition[],
  candidates: readonly CandidateBroker[],
  leaving: ReadonlySet<number>,
): void {
  const able = ({ replicas }: PlacedPartition) => [
    ...new Set([...candidates.map(({ id }) => id), ...replicas.filter((id) => !leaving.has(id))]),
  ]; // a broker that is down keeps its replicas
  const wide = concerned.filter((one) => one.replicas.length > able(one).length);
  if (wide.length === 0) return;
  const [first = wide[0]] = [...wide].sort((a, b) => b.replicas.length - a.replicas.length);
  const topics = [...new Set(wide.map(({ topic }) => topic))];
  const ids = first === undefined ? [] : able(first).sort((a, b) => a - b);
  const left =
    ids.length === 0
      ? "no broker would remain"
      : `only ${counted(ids.length, "broker")} would remain (${ids.join(", ")})`;
  throw new UserError(
    `${someNames(topics)} ${topics.length === 1 ? "has" : "have"} ${counted(first?.replicas.length ?? 0, "replica")} of each partition, and ${left}: keep more brokers${ids.length === 0 ? "" : `, or reduce the replicas first ("kontiki topics move ${topics[0] ?? ""} --to ${ids.join(",")} --replicas ${ids.length}")`}`,
  );
}

function tooFull(
  concerned: readonly PlacedPartition[],
  candidates: readonly CandidateBroker[],
  leaving: ReadonlySet<number>,
  stuck: PlacedPartition | null,
): UserError {
  const coming = concerned.reduce(
    (sum, { replicas, bytes }) => sum + bytes * replicas.filter((id) => leaving.has(id)).length,
    0,
  );
  const disks = candidates.flatMap(({ id, disk }) =>
    disk === null
      ? []
      : [
          `  broker ${id}: ${sizeText(disk.usedBytes)} of ${sizeText(disk.totalBytes)} used, ${sizeText(Math.max(0, disk.totalBytes * MAX_DISK_USAGE - disk.usedBytes))} left up to ${MAX_DISK_USAGE * 100} %`,
        ],
  );
  const where =
    stuck === null
      ? ""
      : `; no broker has enough disk space for ${stuck.topic}-${stuck.partition} (${sizeText(stuck.bytes)})`;
  return new UserError(
    `${sizeText(coming)} would have to move, and a disk would be more than ${MAX_DISK_USAGE * 100} % full${where}:\n${disks.join("\n")}\n  enlarge the disks, add brokers, or reduce retention`,
  );
}

/**
 * Moves replicas out of shared racks. Then moves replicas from brokers that have more to brokers that have fewer, until
 * no two differ by more than one, or racks and disks allow no move. Then balances leadership, which moves no data.
 *
 * @param brokers all brokers, for the racks of those that are not candidates
 */
export function planBalance(
  held: readonly PlacedPartition[],
  candidates: readonly CandidateBroker[],
  brokers: readonly RackedBroker[] = candidates,
): readonly Move[] {
  const now = held.map((one): Planned => ({ before: one, replicas: one.replicas }));
  const plan = { now, candidates, loads: new Loads(held), racks: new Racks(brokers) };
  // One move can enable another. The loop terminates because each move improves the rack spread, or preserves it and
  // evens out the replica counts.
  do repairRacks(plan);
  while (balanceReplicas(plan));
  balanceLeaders(plan);
  return now.flatMap(({ before, replicas }) =>
    replicas.every((id, i) => id === before.replicas[i]) ? [] : [{ ...before, before: before.replicas, replicas }],
  );
}

interface Plan {
  readonly now: readonly Planned[];
  readonly candidates: readonly CandidateBroker[];
  readonly loads: Loads;
  readonly racks: Racks;
}

function replace(loads: Loads, one: Planned, from: number, to: number): void {
  const replicas = one.replicas.map((id) => (id === from ? to : id));
  loads.move({ ...one.before, replicas: one.replicas }, replicas);
  one.replicas = replicas;
}

/**
 * Moves each partition's replicas from its most used rack to its least used rack, which minimizes the number of moves.
 */
function repairRacks({ now, candidates, loads, racks }: Plan): void {
  const ids = new Set(candidates.map(({ id }) => id));
  const next = ({ before: { topic, bytes }, replicas }: Planned) =>
    minBy(
      racks.repairs(replicas, candidates).filter(({ to }) => loads.fits(to, bytes)),
      ({ from, to }) => [
        racks.sharing(to.id, replicas) - racks.sharing(from, replicas),
        Number(ids.has(from)), // prefer moving replicas off brokers that are down or cordoned
        loads.held(to.id) - loads.held(from),
        loads.of(to.id, topic) - loads.of(from, topic),
        Number(from === replicas[0]),
      ],
    );
  for (const one of now)
    for (let move = next(one); move !== null; move = next(one)) replace(loads, one, move.from, move.to.id);
}

/** @returns whether a replica moved */
function balanceReplicas({ now, candidates, loads, racks }: Plan): boolean {
  /** Each broker's replicas that have not yet moved in this pass. A replica moves at most once per pass. */
  const own = new Map(candidates.map(({ id }) => [id, byTopic(now.filter(({ replicas }) => replicas.includes(id)))]));
  const give = (from: CandidateBroker, to: CandidateBroker): boolean => {
    const able = ({ before, replicas }: Planned) =>
      !replicas.includes(to.id) && loads.fits(to, before.bytes) && racks.keepsSpread(replicas, from.id, to.id);
    const leads = loads.led(from.id) > loads.led(to.id);
    const more = (topic: string) => loads.of(to.id, topic) - loads.of(from.id, topic);
    const movable: Planned[] = []; // at most one per topic, since there may be many thousands of partitions
    for (const [topic, some] of own.get(from.id) ?? []) {
      const last = movable.at(-1);
      if (last !== undefined && more(topic) > more(last.before.topic)) continue;
      const one = some.find((each) => (each.replicas[0] === from.id) === leads && able(each)) ?? some.find(able);
      if (one !== undefined) movable.push(one);
    }
    const chosen = minBy(movable, ({ before: { topic, bytes }, replicas }) => [
      more(topic),
      (replicas[0] === from.id) === leads ? 0 : 1,
      bytes,
    ]);
    if (chosen === null) return false;
    replace(loads, chosen, from.id, to.id);
    const rest = own.get(from.id)?.get(chosen.before.topic);
    rest?.splice(rest.indexOf(chosen), 1);
    return true;
  };
  return balance(candidates, loads.held, give);
}

function balanceLeaders({ now, candidates, loads }: Plan): void {
  const handOver = (from: CandidateBroker, to: CandidateBroker): boolean => {
    const chosen = now.find(({ replicas }) => replicas[0] === from.id && replicas.includes(to.id));
    if (chosen === undefined) return false;
    const replicas = [to.id, ...chosen.replicas.filter((id) => id !== to.id)];
    loads.move({ ...chosen.before, replicas: chosen.replicas }, replicas);
    chosen.replicas = replicas;
    return true;
  };
  balance(candidates, loads.led, handOver);
}

interface Planned {
  readonly before: PlacedPartition;
  replicas: readonly number[];
}

/** Groups partitions by topic, each group sorted by ascending size. */
function byTopic(some: readonly Planned[]): ReadonlyMap<string, Planned[]> {
  const sorted = [...some].sort((a, b) => a.before.bytes - b.before.bytes);
  return groupBy(sorted, ({ before }) => before.topic);
}

/**
 * Repeatedly moves load from the most loaded to the least loaded broker, falling back to other pairs, until no pair
 * that differs by two or more has a valid move.
 */
function balance(
  candidates: readonly CandidateBroker[],
  has: (id: number) => number,
  give: (from: CandidateBroker, to: CandidateBroker) => boolean,
): boolean {
  let hasMoved = false;
  for (let moved = true; moved;) {
    moved = false;
    // Pairs without a valid move. The search is expensive, so they are retried only after all other pairs.
    const stuck = new Set<string>();
    for (let pair = widestGap(candidates, has, stuck); pair !== null; pair = widestGap(candidates, has, stuck)) {
      if (give(pair.from, pair.to)) hasMoved = moved = true;
      else stuck.add(pairKey(pair.from, pair.to));
    }
  }
  return hasMoved;
}

function widestGap(
  candidates: readonly CandidateBroker[],
  has: (id: number) => number,
  stuck: ReadonlySet<string>,
): { readonly from: CandidateBroker; readonly to: CandidateBroker } | null {
  const sorted = [...candidates].sort((a, b) => has(a.id) - has(b.id) || a.id - b.id);
  for (const from of [...sorted].reverse())
    for (const to of sorted) if (has(from.id) - has(to.id) >= 2 && !stuck.has(pairKey(from, to))) return { from, to };
  return null;
}

const pairKey = (from: CandidateBroker, to: CandidateBroker): string => `${from.id} ${to.id}`;
