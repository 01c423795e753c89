/**
 * Pure functions that plan replica moves when brokers are drained or added. Replicas move only if necessary. The
 * priorities are rack spread, bytes, replica counts, and then leaders. No disk is filled beyond `MAX_DISK_USAGE`.
 */
import { UserError } from "../../client/cluster/errors.js";
import type { RackedBroker } from "../../platform/base/rack-spread.js";
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import {
  type CandidateBroker,
  ClusterModel,
  headroomOf,
  MAX_DISK_USAGE,
  type Move,
  type PlacedPartition,
  type Planned,
  QUIET_BYTES_PER_SECOND,
} from "./cluster-model.js";
import { evenOutCounts, evenOutWeights, type Item, minBy, type Rules, sumOf } from "./even-out.js";

export { type CandidateBroker, MAX_DISK_USAGE, type Move, type PlacedPartition };

/** How far a broker may deviate from its share before anything moves. */
const BYTES_BAND = 0.1;
const TRAFFIC_BAND = 0.2;
/** Only nearly full disks need more than one stage. */
const STAGES_MAX = 10;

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
  let stuck: PlacedPartition | null = null;
  for (const order of [byUsage, byTightestFit]) {
    const model = new ClusterModel(held, candidates, brokers);
    stuck = addReplicas(model, leaving, order, ({ replicas }) => replicas.length);
    if (stuck === null) return model.endStage();
  }
  throw tooFull(concerned, candidates, leaving, stuck);
}

/** Returns a candidate's sort key. The broker with the lexicographically smallest key is chosen. */
type Order = (model: ClusterModel, id: number, size: Item) => readonly number[];
const byUsage: Order = ({ stored }, id, size) => {
  const bin = stored.of(id);
  return size.weight > 0
    ? [(bin.weight + size.weight) / bin.capacity, bin.ofTopic(size), bin.count]
    : [bin.weightless.size, bin.ofTopic(size), bin.count];
};
/** The fallback if disk space is scarce. */
const byTightestFit: Order = (model, id, size) => [
  size.weight > 0 ? model.headroom(id) : 0,
  ...byUsage(model, id, size),
];

const ledBy = (leader: number, replicas: readonly number[]) => [leader, ...replicas.filter((id) => id !== leader)];
const replaced = ({ replicas }: Planned, from: number, to: number) => replicas.map((id) => (id === from ? to : id));

/**
 * Gives each partition `factor` replicas outside `leaving`, starting with the largest.
 *
 * @returns the first partition that fits on no broker, or null
 */
function addReplicas(
  model: ClusterModel,
  leaving: ReadonlySet<number>,
  order: Order,
  factor: (one: PlacedPartition) => number,
): PlacedPartition | null {
  const { candidates, racks, led } = model;
  let stuck: PlacedPartition | null = null;
  for (const one of model.partitions.toSorted((a, b) => b.given.bytes - a.given.bytes)) {
    const replicas = one.replicas.filter((id) => !leaving.has(id));
    while (replicas.length < factor(one.given)) {
      const free = candidates.filter(({ id }) => !replicas.includes(id));
      const unused = free.filter(({ id }) => racks.sharing(id, replicas) === 0);
      const open = (unused.length > 0 ? unused : free).filter(({ id }) => model.fits(one, id));
      const next = minBy(open, ({ id }) => [racks.sharing(id, replicas), ...order(model, id, one.size)]);
      if (next === null) break;
      replicas.push(next.id);
    }
    const busy = (id: number) => [
      Number(!led.bins.has(id)),
      one.traffic.weight > 0 ? led.of(id).weight : 0,
      led.of(id).count,
      id,
    ];
    const leader = leaving.has(one.replicas[0] ?? -1) ? minBy(replicas, busy) : null;
    if (replicas.length < factor(one.given)) stuck ??= one.given;
    else model.assign(one, leader === null ? replicas : ledBy(leader, replicas));
  }
  return stuck;
}

/** Adds replicas to partitions that have fewer than `factor`. Skips partitions that fit on no broker. */
export function planMoreReplicas(
  held: readonly PlacedPartition[],
  candidates: readonly CandidateBroker[],
  factor: (one: PlacedPartition) => number,
  brokers: readonly RackedBroker[] = candidates,
): readonly Move[] {
  const model = new ClusterModel(held, candidates, brokers);
  addReplicas(model, new Set(), byUsage, factor);
  return model.endStage();
}

/** The brokers that can hold a partition after a drain. A broker that is down keeps its replicas. */
export const possibleHolders = (
  { replicas }: PlacedPartition,
  candidates: readonly CandidateBroker[],
  leaving: ReadonlySet<number>,
): number[] => [...new Set([...candidates.map(({ id }) => id), ...replicas.filter((id) => !leaving.has(id))])];

function checkReplicationFactors(
  concerned: readonly PlacedPartition[],
  candidates: readonly CandidateBroker[],
  leaving: ReadonlySet<number>,
): void {
  const able = (one: PlacedPartition) => possibleHolders(one, candidates, leaving);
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
  const percent = Math.round(100 * (candidates[0]?.logDirs?.[0]?.maxUsage ?? MAX_DISK_USAGE));
  const disks = candidates.flatMap(({ id, disk, logDirs }) =>
    disk === null
      ? []
      : [
          `  broker ${id}: ${sizeText(disk.usedBytes)} of ${sizeText(disk.totalBytes)} used, ${sizeText(sumOf(logDirs ?? [disk], (one) => Math.max(0, headroomOf(one))))} left up to ${percent} %`,
        ],
  );
  const where =
    stuck === null
      ? ""
      : `; no broker has enough disk space for ${stuck.topic}-${stuck.partition} (${sizeText(stuck.bytes)})`;
  return new UserError(
    `${sizeText(coming)} would have to move, and a disk would be more than ${percent} % full${where}:\n${disks.join("\n")}\n  enlarge the disks, add brokers, or reduce retention\n  "kontiki brokers drain" accepts a higher --max-disk-usage, but always keeps over twice the disk reserve free`,
  );
}

/**
 * Moves replicas out of shared racks, evens out bytes and replica counts, and then leadership, which moves no data.
 *
 * @param brokers all brokers, for the racks of those that are not candidates
 * @returns stages of moves, each of which may need the disk space that the previous one frees
 */
export function* planBalanceStages(
  held: readonly PlacedPartition[],
  candidates: readonly CandidateBroker[],
  brokers: readonly RackedBroker[] = candidates,
): Generator<readonly Move[], undefined> {
  const model = new ClusterModel(held, candidates, brokers);
  const { stored, led, racks } = model;
  const of = ({ index }: Item) => model.partitions[index] as Planned; // The model numbers the items.
  const copies: Rules = {
    band: BYTES_BAND,
    allows: (item, from, to) => {
      const one = of(item);
      return (
        !one.replicas.includes(to) &&
        one.given.leader !== -1 &&
        racks.keepsSpread(one.replicas, from, to) &&
        model.fits(one, to)
      );
    },
    move: (item, from, to) => model.assign(of(item), replaced(of(item), from, to)),
    had: (item, id) => of(item).before.includes(id),
  };
  const elections: Rules = {
    band: TRAFFIC_BAND,
    allows: (item, _, to) => {
      const { replicas, given } = of(item);
      return replicas.includes(to) && given.leader !== -1 && given.traffic !== null;
    },
    move: (item, _, to) => model.assign(of(item), ledBy(to, of(item).replicas)),
    had: (item, id) => of(item).before[0] === id,
  };
  const evensLeaders = (item: Item, from: number, to: number) =>
    (of(item).replicas[0] === from) === led.of(from).count > led.of(to).count;
  for (let stage = 0; stage < STAGES_MAX; stage++) {
    // One move can enable another. The loop terminates because each move improves the rack spread, the bytes or the
    // counts, and worsens nothing that is earlier in this list.
    do repairRacks(model);
    while (evenOutWeights(stored, copies) || evenOutCounts(stored, copies, evensLeaders));
    while (evenOutWeights(led, elections));
    const hasMoves = model.partitions.some(({ before, replicas }) => replicas.some((id, i) => id !== before[i]));
    if (hasMoves || hasLeaderSurplus(model)) evenOutCounts(led, elections);
    const moves = model.endStage();
    if (moves.length === 0) return;
    yield moves;
  }
}

/**
 * The dead band for leader counts. Estimates drift across the limit for quiet partitions between runs, so a surplus
 * must hold with half and with twice that limit, unless the traffic is uneven in the same direction.
 */
function hasLeaderSurplus({ partitions, candidates }: ClusterModel): boolean {
  const rateOf = ({ given }: Planned) => given.traffic ?? 0;
  const brokers = candidates.map(({ id }) => {
    const led = partitions.filter(({ replicas }) => replicas[0] === id);
    const upTo = (factor: number) => led.filter((one) => rateOf(one) <= factor * QUIET_BYTES_PER_SECOND);
    return { id, count: led.length, rate: sumOf(led, rateOf), quiet: upTo(0.5), maybeQuiet: upTo(2) };
  });
  return brokers.some((from) =>
    brokers.some((to) => {
      if (from.count - to.count < 2) return false;
      if (from.rate * (1 - TRAFFIC_BAND) > to.rate * (1 + TRAFFIC_BAND)) return true;
      return from.quiet.length - to.maybeQuiet.length >= 2 && from.quiet.some((one) => one.replicas.includes(to.id));
    }),
  );
}

/** The first stage of `planBalanceStages`: the moves that fit on the disks as they are. */
export function planBalance(...cluster: Parameters<typeof planBalanceStages>): readonly Move[] {
  return planBalanceStages(...cluster).next().value ?? [];
}

/**
 * Moves each partition's replicas from its most used rack to its least used rack, which minimizes the number of moves.
 */
function repairRacks(model: ClusterModel): void {
  const { candidates, racks, stored } = model;
  const next = (one: Planned) =>
    minBy(
      racks.repairs(one.replicas, candidates).filter(({ to }) => one.given.leader !== -1 && model.fits(one, to.id)),
      ({ from, to }) => {
        const [source, target] = [stored.of(from), stored.of(to.id)];
        return [
          racks.sharing(to.id, one.replicas) - racks.sharing(from, one.replicas),
          Number(stored.bins.has(from)), // prefer moving replicas off brokers that are down or cordoned
          one.size.weight > 0 ? target.skew - source.skew : target.count - source.count,
          target.ofTopic(one.size) - source.ofTopic(one.size),
          Number(from === one.replicas[0]),
        ];
      },
    );
  for (const one of model.partitions)
    for (let move = next(one); move !== null; move = next(one)) model.assign(one, replaced(one, move.from, move.to.id));
}
