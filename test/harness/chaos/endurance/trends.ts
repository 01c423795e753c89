/** Decides whether a measured quantity grows over a run. */
import { median } from "../../../../src/testing/lab/compare/summary/statistics.js";
import { LONG_LIVED, NODE_IDS } from "./schedule.js";

export interface Sample {
  readonly atMs: number;
  /** Whether a fault was active or healing. Such samples are plotted, but not part of a trend. */
  readonly isDisturbed: boolean;
  /** By quantity and series, such as "memory node 1". A value is missing if it could not be measured. */
  readonly values: { readonly [name: string]: number };
}

export interface Quantity {
  readonly name: string;
  readonly title: string;
  readonly series: readonly string[];
  /** The series that must not grow. */
  readonly checked: readonly string[];
  /** Growth up to this amount is noise, however small the quantity is. */
  readonly noise: number;
  /** Selects the undisturbed samples that are used for the trend. The default is all of them. */
  readonly select?: (samples: readonly Sample[]) => readonly Sample[];
}

export interface Trend {
  readonly name: string;
  readonly median: number;
  /**
   * The larger of two values: the rise of the fitted line since the end of the warm-up, and the last period's median
   * minus the overall median.
   */
  readonly growth: number;
  readonly allowed: number;
}

/** Retention and expiry reach their steady state, and the compilers finish, within this time. */
export const WARM_UP_MS = 20 * 60_000;
/** Shorter runs cannot tell a trend from the cycles of retention. */
export const LEAST_TREND_RUN_MS = 2 * WARM_UP_MS;
const ALLOWED_SHARE = 0.1;
/** At a constant machine speed, the p99 latency of one ten-minute period differs from the next by up to a quarter. */
const ALLOWED_P99_SHARE = 0.25;
const SPEED_TOLERANCE = 0.1;
const SPEED_WINDOW_MS = 60_000;
const LEAST_SAMPLES = 30;
/** The fitted line ignores growth that is confined to the last part of a run. */
const LAST_PERIOD_MS = 15 * 60_000;

const nodes = NODE_IDS.map((id) => `node ${id}`);
const ofProcess = { series: nodes, checked: [`node ${LONG_LIVED}`] };
const withGarbage = { series: nodes, checked: [] };
const ofMemory = { noise: 0, select: secondHalf };
const allOf = (...series: string[]) => ({ series, checked: series });

export const QUANTITIES: readonly Quantity[] = [
  { name: "memory", title: "Resident memory without files, MiB", ...withGarbage, noise: 0 },
  { name: "heap", title: "JavaScript heaps in use, MiB", ...withGarbage, noise: 0 },
  {
    name: "retained",
    title: `Heaps of node ${LONG_LIVED} after a full collection, MiB`,
    series: ["objects", "code"],
    checked: ["objects"],
    ...ofMemory,
  },
  {
    name: "malloc",
    title: `Memory of node ${LONG_LIVED} from malloc after a full collection, MiB`,
    series: ["other", "cache", "free"],
    checked: ["other"],
    ...ofMemory,
  },
  {
    name: "resident",
    title: `Resident memory of node ${LONG_LIVED} after a full collection, MiB`,
    ...allOf("trimmed"),
    ...ofMemory,
  },
  { name: "descriptors", title: "Open file descriptors, without cached old segments", ...ofProcess, noise: 0 },
  {
    name: "disk",
    title: "Disk use without the topic that has no retention, MiB",
    ...allOf(...nodes, "bucket"),
    noise: 0,
  },
  {
    name: "latency",
    title: "Produce latency with acks=all, ms",
    ...allOf("p50", "p99"),
    noise: 5,
    select: atUsualSpeed,
  },
  { name: "cpu", title: "CPU time per acknowledged record, µs", series: [...nodes, "rest"], checked: [], noise: 0 },
  // Faults move the controller and the leaders, and with them a part of the work.
  { name: "relative", title: `CPU time of node ${LONG_LIVED}, % of the other nodes' mean`, ...allOf("cpu"), noise: 20 },
  { name: "idle", title: "Idle CPU time of the machine, %", series: ["cpu"], checked: [], noise: 0 },
  { name: "machine", title: "Speed of the machine: a fixed computation, ms", series: ["cpu"], checked: [], noise: 0 },
  { name: "count", title: "State that expires", ...allOf("groups", "transactions", "producers"), noise: 5 },
  { name: "compacted", title: "Keys and tombstones in the compacted topic", ...allOf("keys"), noise: 2_000 },
];

/** A series with too few samples has a growth of NaN, which `isRising` counts as rising. */
export function trendsOf(samples: readonly Sample[]): readonly Trend[] {
  const steady = samples.filter(({ atMs, isDisturbed }) => atMs >= WARM_UP_MS && !isDisturbed);
  const spanMs = (samples.at(-1)?.atMs ?? 0) - WARM_UP_MS;
  return QUANTITIES.flatMap((quantity) => {
    const selected = quantity.select?.(steady) ?? steady;
    return quantity.checked.map((series) => {
      const name = `${quantity.name} ${series}`;
      const points = selected.flatMap(({ atMs, values: { [name]: y } }) => (y === undefined ? [] : [{ x: atMs, y }]));
      if (points.length < LEAST_SAMPLES) return { name, median: NaN, growth: NaN, allowed: NaN };
      const middle = median(points.map(({ y }) => y));
      const allowed = Math.max(quantity.noise, middle * (series === "p99" ? ALLOWED_P99_SHARE : ALLOWED_SHARE));
      const lastMs = points.at(-1)?.x ?? 0;
      const last = median(points.flatMap(({ x, y }) => (x > lastMs - LAST_PERIOD_MS ? y : [])));
      return { name, median: middle, growth: Math.max(slopeOf(points) * spanMs, last - middle), allowed };
    });
  });
}

/** Bounded state, such as compiled code and upload buffers, fills for an hour. A leak continues at the same rate. */
function secondHalf(samples: readonly Sample[]): readonly Sample[] {
  return samples.filter(({ atMs }) => 2 * atMs >= (samples.at(-1)?.atMs ?? 0));
}

/** Latency doubles when the machine is a third slower, so it is comparable only at the same speed. */
function atUsualSpeed(samples: readonly Sample[]): readonly Sample[] {
  const workMs = samples.map(({ atMs }) => {
    const near = samples.filter((other) => Math.abs(other.atMs - atMs) <= SPEED_WINDOW_MS);
    return median(near.flatMap(({ values }) => values["machine cpu"] ?? []));
  });
  const usualMs = median(workMs);
  return samples.filter((_, i) => Math.abs((workMs[i] ?? NaN) / usualMs - 1) <= SPEED_TOLERANCE);
}

export const isRising = ({ growth, allowed }: Trend): boolean => !(growth <= allowed);

/** The Theil-Sen estimator: the median slope between all pairs of points, which outliers do not move. */
function slopeOf(points: readonly { readonly x: number; readonly y: number }[]): number {
  const stride = Math.ceil(points.length / 1_000); // bounds the number of pairs in a very long run
  const some = points.filter((_, i) => i % stride === 0);
  return median(some.flatMap((a, i) => some.slice(i + 1).map((b) => (b.y - a.y) / (b.x - a.x))));
}
