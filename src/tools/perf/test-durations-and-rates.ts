/** Computes the duration, rate and write limit of each `kontiki perf` test. */
import { thousands } from "../../platform/base/plurals.js";
import { UsageError } from "../../client/cluster/errors.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { PerfOptions } from "./options.js";

/** A warm-up or measured phase. It ends when it reaches any of its limits. */
export interface Phase {
  /** Records per second. Infinity means as fast as the cluster allows. */
  readonly perSecond: number;
  readonly forMs: number;
  readonly records: number;
  /** The maximum number of log bytes, before compression. */
  readonly bytes: number;
}

export interface TestPlan {
  readonly warmUp: Phase;
  readonly measured: Phase;
}

export interface Plan {
  /** The maximum number of bytes that all tests together write, before replication. */
  readonly limitBytes: number;
  readonly produce: TestPlan;
  readonly consume: TestPlan;
  readonly endToEnd: TestPlan;
}

/** An upper bound for a record's length, delta and attribute fields. */
export const RECORD_OVERHEAD_BYTES = 16;
/** An upper bound for the batch header plus the end-to-end test's record header. */
export const BATCH_OVERHEAD_BYTES = 112;

const USUAL_MS = 10_000;
const USUAL_LIMIT_BYTES = 2 ** 30;
/** The write limit if brokers do not report their free disk space. */
const BLIND_LIMIT_BYTES = 256 * 2 ** 20;
const FREE_SHARE = 0.1;
/**
 * The free disk space to leave, as a multiple of the reserve. At just over twice the reserve, brokers may start
 * deleting other topics' records early.
 */
const KEPT_RESERVES = 3;
/** The warm-up's share of the write limit, and of the records available to consume. */
export const WARM_UP_SHARE = 0.1;
/** The default per-second rate limits of the end-to-end test, which measures latency far below saturation. */
const END_TO_END = { records: 1_000, bytes: 4 * 2 ** 20 };

/**
 * @param freeBytes the usable space on the fullest disk, or null if unknown
 * @param produces whether the produce test runs, even if only to create records to consume
 * @throws UsageError if the requested workload exceeds the write limit
 */
export function planOf(options: PerfOptions, freeBytes: number | null, produces: boolean): Plan {
  const { size, tests, rate, duration, records = Infinity } = options;
  const perSecond = rate === undefined ? Infinity : "bytes" in rate ? rate.bytes / size : rate.records;
  const asked = { perSecond, records, forMs: duration ?? (records < Infinity ? Infinity : USUAL_MS) };
  const usualRate = Math.max(1, Math.min(END_TO_END.records, Math.floor(END_TO_END.bytes / size)));
  const paced = {
    perSecond: rate === undefined ? usualRate : perSecond,
    records,
    // With several tests, `--records` is intended for the unthrottled ones, so the paced test keeps a time limit.
    forMs: rate === undefined && tests.length > 1 ? (duration ?? USUAL_MS) : asked.forMs,
  };
  const isPaced = tests.includes("end-to-end");
  const limitBytes = limitOf(options, freeBytes);
  const recordBytes = size + RECORD_OVERHEAD_BYTES;
  const pacedMaxBytes = ((recordBytes + BATCH_OVERHEAD_BYTES) * countOf(paced)) / (1 - WARM_UP_SHARE);
  const pacedBytes = !isPaced ? 0 : produces ? Math.min(limitBytes / 2, Math.ceil(pacedMaxBytes) + 1) : limitBytes;
  const plan = {
    limitBytes,
    produce: withWarmUp(asked, options.warmUp, limitBytes - pacedBytes),
    consume: withWarmUp({ ...asked, perSecond: Infinity }, options.warmUp, Infinity),
    endToEnd: withWarmUp(paced, options.warmUp, pacedBytes),
  };
  const writing = [...(produces ? [plan.produce.measured] : []), ...(isPaced ? [plan.endToEnd.measured] : [])];
  const isCounted = options.maxBytes === undefined && (rate !== undefined || records < Infinity);
  const needs = (phase: Phase) => (isCounted && countOf(phase) < Infinity ? countOf(phase) : 1);
  const short = writing.find((phase) => needs(phase) * recordBytes + BATCH_OVERHEAD_BYTES > phase.bytes);
  if (short === undefined) return plan;
  const enough = (needs(short) * recordBytes + BATCH_OVERHEAD_BYTES) * (1 + 2 * WARM_UP_SHARE);
  const allowing = enough + (writing.length > 1 ? Math.min(enough, pacedMaxBytes + 1) : 0);
  const remedy =
    allowing > (freeBytes ?? Infinity)
      ? "use fewer or smaller records, because this test would fill the disk"
      : `raise the limit with --max-bytes ${Math.ceil(allowing / 2 ** 20)}MiB`;
  throw new UsageError(
    `${thousands(needs(short))} × ${sizeText(size)} and the warm-up do not fit into ${sizeText(limitBytes)} (${whyLimited(options, freeBytes)}): nothing was written; ${remedy}`,
  );
}

/**
 * Returns the bytes that can be written to a disk without affecting other topics. Negative if the broker does not
 * report its free space.
 */
export function spareBytes(disk: { readonly freeBytes: number; readonly reserveBytes: number }): number {
  const { freeBytes: usable, reserveBytes: reserve } = disk;
  return usable < 0 || reserve < 0 ? usable : Math.max(0, usable - KEPT_RESERVES * reserve);
}

/** Returns a phase's record count, or Infinity if it depends on the cluster's throughput. */
export function countOf({ perSecond, forMs, records }: Omit<Phase, "bytes">): number {
  return Math.min(records, Math.ceil((perSecond * forMs) / 1_000));
}

function withWarmUp(phase: Omit<Phase, "bytes">, warmUpMs: number, bytes: number): TestPlan {
  const share = warmUpMs === 0 ? 0 : WARM_UP_SHARE;
  return {
    warmUp: { ...phase, forMs: warmUpMs, records: warmUpMs === 0 ? 0 : Infinity, bytes: share && bytes * share },
    measured: { ...phase, bytes: bytes * (1 - share) },
  };
}

function limitOf({ maxBytes, rate, duration, records }: PerfOptions, freeBytes: number | null): number {
  if (maxBytes !== undefined) return maxBytes;
  if (freeBytes === null) return BLIND_LIMIT_BYTES;
  const isUsual = rate === undefined && duration === undefined && records === undefined;
  return Math.floor(Math.min(freeBytes * FREE_SHARE, isUsual ? USUAL_LIMIT_BYTES : Infinity));
}

function whyLimited({ maxBytes }: PerfOptions, freeBytes: number | null): string {
  if (maxBytes !== undefined) return "--max-bytes";
  return freeBytes === null
    ? "the default limit if brokers do not report their free disk space"
    : `a tenth of the ${sizeText(freeBytes)} available on the fullest disk`;
}
