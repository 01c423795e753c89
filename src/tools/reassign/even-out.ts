/** Distributes weighted items over brokers. The planner applies it to replicas by size, and to leaders by traffic. */

/** A partition's replica or leadership. `index` and `topic` number the partitions and the topics from 0. */
export interface Item {
  readonly index: number;
  readonly topic: number;
  readonly weight: number;
}

export const sumOf = <T>(all: readonly T[], of: (one: T) => number): number =>
  all.reduce((sum, one) => sum + of(one), 0);

/** Returns the element with the lexicographically smallest key. */
export function minBy<T>(among: readonly T[], of: (one: T) => readonly number[]): T | null {
  let best: { readonly one: T; readonly by: readonly number[] } | null = null;
  for (const one of among) {
    const by = of(one);
    const at = best === null ? 0 : by.findIndex((n, i) => n !== best?.by[i]);
    if (best === null || (at >= 0 && (by[at] ?? 0) < (best.by[at] ?? 0))) best = { one, by };
  }
  return best?.one ?? null;
}

/** One broker's items. */
class Bin {
  readonly weighted = new Set<Item>();
  readonly weightless = new Set<Item>();
  weight = 0;
  /** The weight that it has if the load is even. */
  share = 1;

  constructor(
    readonly id: number,
    readonly byTopic: Int32Array,
    readonly capacity = 1,
  ) {}

  get count(): number {
    return this.weighted.size + this.weightless.size;
  }

  /** The deviation from its share: 0.1 is 10 % too much. */
  get skew(): number {
    return this.weight / this.share - 1;
  }

  ofTopic({ topic }: Item): number {
    return this.byTopic[topic] ?? 0;
  }

  add(item: Item, by: 1 | -1): void {
    (item.weight > 0 ? this.weighted : this.weightless)[by > 0 ? "add" : "delete"](item);
    this.weight += by * item.weight;
    this.byTopic[item.topic] = this.ofTopic(item) + by;
  }
}

export class Load {
  readonly bins = new Map<number, Bin>();

  /** Shares are proportional to `capacity`. What exceeds a broker's `limit` is divided among the others. */
  constructor(
    brokers: readonly { readonly id: number; readonly capacity: number; readonly limit: number }[],
    topics: number,
    items: readonly (readonly [Item, readonly number[]])[],
  ) {
    for (const { id, capacity } of brokers) this.bins.set(id, new Bin(id, new Int32Array(topics), capacity));
    for (const [item, ids] of items) this.move(item, [], ids);
    let weight = sumOf([...this.bins.values()], (bin) => bin.weight);
    let capacity = sumOf(brokers, (one) => one.capacity);
    for (const one of brokers.toSorted((a, b) => a.limit / a.capacity - b.limit / b.capacity || 0)) {
      const bin = this.of(one.id);
      bin.share = Math.max(1, Math.min(one.limit, (weight * one.capacity) / capacity));
      weight -= bin.share;
      capacity -= one.capacity;
    }
  }

  /** A broker that is not a candidate appears empty. */
  of(id: number): Bin {
    return this.bins.get(id) ?? new Bin(id, new Int32Array());
  }

  move(item: Item, before: readonly number[], after: readonly number[]): void {
    for (const id of before) if (!after.includes(id)) this.bins.get(id)?.add(item, -1);
    for (const id of after) if (!before.includes(id)) this.bins.get(id)?.add(item, 1);
  }
}

export interface Rules {
  /** The dead band: weighted items move only if a broker's skew exceeds it. */
  readonly band: number;
  readonly allows: (item: Item, from: number, to: number) => boolean;
  readonly move: (item: Item, from: number, to: number) => void;
  /** Whether the broker had the item before the plan. Passing on any other item costs nothing extra. */
  readonly had: (item: Item, id: number) => boolean;
}

/** The search for an exchange is quadratic, so it considers only this many of each broker's lightest items. */
const EXCHANGE_ITEMS = 50;
/** An exchange may move this multiple of the gap. Swapping two large items for their small difference gains little. */
const EXCHANGE_COST_MAX = 4;

const byWeight = (a: Item, b: Item) => a.weight - b.weight || a.index - b.index;

/** @returns whether anything moved */
export function evenOutWeights(load: Load, rules: Rules): boolean {
  const { band } = rules;
  const bins = [...load.bins.values()];
  const outside = bins.map((bin) => ({ bin, was: Math.abs(bin.skew) })).filter(({ was }) => was > band);
  if (outside.length === 0) return false;
  const made: (readonly [Item, number, number])[] = [];
  const give = (item: Item | undefined, from: Bin, to: Bin) => {
    if (item === undefined) return false;
    rules.move(item, from.id, to.id);
    made.push([item, from.id, to.id]);
    return true;
  };
  const skew = (bin: Bin) => bin.skew;
  const meanWeight = sumOf(bins, (bin) => bin.weight) / sumOf(bins, (bin) => bin.weighted.size);
  const isUneven = (from: Bin, to: Bin) => Math.max(from.skew, -to.skew) > band && from.skew - to.skew > band / 2;
  const own = new Map(bins.map((bin) => [bin, [...bin.weighted].sort(byWeight)]));
  eachPair(bins, skew, (from, to) => give(takeSurplus(own.get(from) ?? [], from, to, rules, meanWeight), from, to));
  // Large items, racks or full disks may have kept brokers outside the band.
  const exchange = (from: Bin, to: Bin) => {
    const [out, back] = isUneven(from, to) ? exchangedItems(from, to, rules) : [];
    return give(out, from, to) && give(back, to, from);
  };
  do eachPair(bins, skew, (from, to) => isUneven(from, to) && give(levelingItem(from, to, rules), from, to));
  while (eachPair(bins, skew, exchange));
  // If the band is out of reach, every fluctuation allows a slightly better placement, which is not worth its moves.
  if (outside.some(({ bin, was }) => Math.abs(bin.skew) <= Math.max(band * 0.9, was - band / 2))) return true;
  for (const [item, from, to] of made.reverse()) rules.move(item, to, from);
  return false;
}

/** Removes an item from `sorted` that is within both the surplus and the deficit, so that its move wastes nothing. */
function takeSurplus(sorted: Item[], from: Bin, to: Bin, rules: Rules, meanWeight: number): Item | undefined {
  const slack = rules.band / 5;
  if (from.skew <= 0 || to.skew >= 0 || Math.max(from.skew, -to.skew) <= 2 * slack) return undefined;
  const most = Math.min((from.skew + slack) * from.share, (slack - to.skew) * to.share, 1.8 * gapOf(from, to));
  const fits = (item: Item) => item.weight <= most && rules.allows(item, from.id, to.id);
  const spreadsTopic = (item: Item) => to.ofTopic(item) === 0 || from.ofTopic(item) - to.ofTopic(item) > 1;
  // Heavy items fit best while the deficit is large. Light ones in between keep the counts in step with the weights.
  const find = to.weight > to.weighted.size * meanWeight && from.count > to.count ? "findIndex" : "findLastIndex";
  const preferred = sorted[find]((item) => (item.weight > rules.band * to.share || spreadsTopic(item)) && fits(item));
  const at = preferred < 0 ? sorted[find](fits) : preferred;
  return at < 0 ? undefined : sorted.splice(at, 1)[0];
}

/** The weight whose transfer makes both skews equal. Anything less than twice that is an improvement. */
const gapOf = (from: Bin, to: Bin): number => (from.skew - to.skew) / (1 / from.share + 1 / to.share);

function levelingItem(from: Bin, to: Bin, rules: Rules): Item | undefined {
  const gap = gapOf(from, to);
  return bestItem(from.weighted, from, to, rules, (item) => {
    if (item.weight > 1.8 * gap) return -Infinity;
    const saved = Number(rules.had(item, to.id)) - Number(rules.had(item, from.id));
    return saved * gap + (item.weight <= gap ? item.weight : gap - item.weight);
  });
}

/** The cheapest two items whose exchange closes at least half of the gap. */
function exchangedItems(from: Bin, to: Bin, { allows, had }: Rules): readonly Item[] {
  const gap = gapOf(from, to);
  const movable = (a: Bin, b: Bin) =>
    [...a.weighted]
      .filter((item) => allows(item, a.id, b.id))
      .sort(byWeight)
      .slice(0, EXCHANGE_ITEMS);
  const cost = (item: Item, a: Bin, b: Bin) => item.weight * (Number(had(item, a.id)) - Number(had(item, b.id)));
  const backs = movable(to, from);
  const pairs = movable(from, to).flatMap((out) =>
    backs.filter((back) => Math.abs(out.weight - back.weight - gap) <= gap / 2).map((back) => [out, back] as const),
  );
  const costOf = ([out, back]: readonly [Item, Item]) => cost(out, from, to) + cost(back, to, from);
  const best = minBy(pairs, (pair) => [costOf(pair)]);
  return best !== null && costOf(best) <= EXCHANGE_COST_MAX * gap ? best : [];
}

/**
 * Moves weightless items to brokers that have at least two fewer, both of these and in total. By the total alone, a new
 * topic would gather on the brokers that have a few large partitions.
 *
 * @param prefers breaks ties between items
 * @returns whether anything moved
 */
export function evenOutCounts(load: Load, rules: Rules, prefers: Rules["allows"] = () => false): boolean {
  const give = (from: Bin, to: Bin) => {
    if (from.count - to.count < 2 || from.weightless.size - to.weightless.size < 2) return false;
    const item = bestItem(from.weightless, from, to, rules, (one, best) => {
      const surplus = from.ofTopic(one) - to.ofTopic(one);
      return surplus >= best && prefers(one, from.id, to.id) ? surplus + 0.5 : surplus;
    });
    if (item !== undefined) rules.move(item, from.id, to.id);
    return item !== undefined;
  };
  return eachPair([...load.bins.values()], (bin) => bin.count, give);
}

/** The item with the highest score among those that may move. */
function bestItem(
  items: Set<Item>,
  from: Bin,
  to: Bin,
  { allows }: Rules,
  scoreOf: (item: Item, best: number) => number,
) {
  let found: Item | undefined;
  let best = -Infinity;
  for (const item of items) {
    const score = scoreOf(item, best);
    if (score <= best || !allows(item, from.id, to.id)) continue;
    found = item;
    best = score;
  }
  return found;
}

/** Calls `give` with the most and the least loaded broker, falling back to other pairs, until it fails for all. */
function eachPair(bins: readonly Bin[], has: (bin: Bin) => number, give: (from: Bin, to: Bin) => boolean): boolean {
  for (let hasMoved = false; ; hasMoved = true) {
    // The search is expensive, so a pair without a valid move is retried only after all other pairs.
    const open = new Map(bins.map((bin) => [bin, new Set(bins)]));
    const giveOne = () => {
      const sorted = bins.toSorted((a, b) => has(a) - has(b));
      for (const from of sorted.toReversed())
        for (const to of sorted) {
          if (to === from) break;
          if (open.get(from)?.has(to) && give(from, to)) return true;
          open.get(from)?.delete(to);
        }
      return false;
    };
    if (!giveOne()) return hasMoved;
    while (giveOne());
  }
}
