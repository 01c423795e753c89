/** The figures of one test, as `--json` prints them. */
import type { Percentiles } from "./histogram.js";
import type { TestName } from "./options.js";
import type { Phase } from "./plan.js";
import type { Ending, Tally } from "./tally.js";

export interface TestResult {
  readonly test: TestName;
  readonly endedBy: Ending;
  readonly seconds: number;
  readonly records: number;
  /** Of values before compression; of whole batches where the records are not ours. */
  readonly bytes: number;
  readonly wireBytes: number;
  readonly recordsPerSecond: number;
  readonly bytesPerSecond: number;
  /** Records a second; null at full speed. */
  readonly askedRate: number | null;
  readonly latencyMs: Percentiles | null;
  readonly errors: { readonly [name: string]: number };
  readonly retries: number;
  readonly throttled: number;
  readonly throttledMs: number;
  readonly leaderChanges: number;
  readonly unsent: number;
  readonly missing: number;
  /** The share of the time in which this process worked, from 0 to 1. */
  readonly clientBusy: number;
  readonly limitedByClient: boolean;
}

/** From here on responses wait for this process rather than it for them. */
const BUSY = 0.85;

interface Circumstances {
  readonly ending: Ending;
  readonly tookMs: number;
  /** Of each value, if known. */
  readonly size: number | null;
  readonly busy: number;
  readonly leaderChanges: number;
}

export function resultOf(test: TestName, { perSecond }: Phase, tally: Tally, how: Circumstances): TestResult {
  const { records, wireBytes, retries, throttled, throttledMs, unsent, missing } = tally;
  const bytes = how.size === null ? wireBytes : records * how.size;
  const seconds = Math.max(how.tookMs / 1_000, records / perSecond); // the last record's turn lasts beyond its arrival
  const rateOf = (count: number) => (count === 0 ? 0 : Number((count / seconds).toPrecision(6)));
  return {
    test,
    endedBy: how.ending,
    seconds: Number(seconds.toFixed(3)),
    records,
    bytes,
    wireBytes,
    recordsPerSecond: rateOf(records),
    bytesPerSecond: rateOf(bytes),
    askedRate: perSecond < Infinity ? perSecond : null,
    latencyMs: tally.latency.percentiles(),
    errors: Object.fromEntries(tally.errors),
    retries,
    throttled,
    throttledMs,
    leaderChanges: how.leaderChanges,
    unsent,
    missing,
    clientBusy: Number(Math.min(1, how.busy || 0).toFixed(2)),
    limitedByClient: how.busy >= BUSY,
  };
}
