/** The measurements of one test, as printed by `--json`. */
import type { Percentiles } from "./histogram.js";
import type { TestName } from "./options.js";
import type { Phase } from "./test-durations-and-rates.js";
import type { Ending, Counters } from "./counters.js";

export interface TestResult {
  readonly test: TestName;
  readonly endedBy: Ending;
  readonly seconds: number;
  readonly records: number;
  /** The uncompressed size of the values. When consuming an existing topic, the size of the whole batches. */
  readonly bytes: number;
  readonly wireBytes: number;
  readonly recordsPerSecond: number;
  readonly bytesPerSecond: number;
  /** The target rate in records per second, or null if unthrottled. */
  readonly askedRate: number | null;
  readonly latencyMs: Percentiles | null;
  readonly errors: { readonly [name: string]: number };
  readonly retries: number;
  readonly throttled: number;
  readonly throttledMs: number;
  readonly leaderChanges: number;
  readonly unsent: number;
  readonly missing: number;
  /** The fraction of the time during which this process was busy, from 0 to 1. */
  readonly clientBusy: number;
  readonly limitedByClient: boolean;
}

/** At or above this busy fraction, the client counts as the bottleneck. */
const BUSY = 0.85;

interface Circumstances {
  readonly ending: Ending;
  readonly tookMs: number;
  /** The size of each record's value, if known. */
  readonly size: number | null;
  readonly busy: number;
  readonly leaderChanges: number;
}

export function resultOf(test: TestName, { perSecond }: Phase, tally: Counters, how: Circumstances): TestResult {
  const { records, wireBytes, retries, throttled, throttledMs, unsent, missing } = tally;
  const bytes = how.size === null ? wireBytes : records * how.size;
  // At a fixed rate, the last record's time slot extends past its arrival.
  const seconds = Math.max(how.tookMs / 1_000, records / perSecond);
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
