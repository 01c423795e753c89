/** How long each test of `kontiki perf` runs, how fast, and how much it may write. Pure. */
import { thousands } from "../../platform/base/counted.js";
import { UsageError } from "../../client/cluster/errors.js";
import { sizeText } from "../../platform/format/sizes.js";
import type { PerfOptions } from "./options.js";

/** A warm-up, or what is measured after it. It ends with the first limit that it reaches. */
export interface Phase {
  /** Records; Infinity: as fast as they are taken. */
  readonly perSecond: number;
  readonly forMs: number;
  readonly records: number;
  /** In the log, before compression. */
  readonly bytes: number;
}

export interface TestPlan {
  readonly warmUp: Phase;
  readonly measured: Phase;
}

export interface Plan {
  /** What all tests together write to a replica at most. */
  readonly limitBytes: number;
  readonly produce: TestPlan;
  readonly consume: TestPlan;
  readonly endToEnd: TestPlan;
}

/** Lengths, deltas and flags of a record, at most. */
export const RECORD_OVERHEAD_BYTES = 16;
/** A batch's header and the mark of an end-to-end test, at most. */
export const BATCH_OVERHEAD_BYTES = 112;

const USUAL_MS = 10_000;
const USUAL_LIMIT_BYTES = 2 ** 30;
/** Where the brokers do not say how much room they have. */
const BLIND_LIMIT_BYTES = 256 * 2 ** 20;
const FREE_SHARE = 0.1;
/** With a little over two reserves free, brokers begin to delete records of other topics before their time. */
const KEPT_RESERVES = 3;
/** Of the bytes that are written, and of the records that can be read. */
export const WARM_UP_SHARE = 0.1;
/** Latency is measured far below what a cluster can take. */
const END_TO_END = { records: 1_000, bytes: 4 * 2 ** 20 };

/**
 * @param freeBytes on the fullest disk; null if unknown
 * @param produces  the produce test runs, if only for something to consume
 * @throws UsageError if what was asked for does not fit
 */
export function planOf(options: PerfOptions, freeBytes: number | null, produces: boolean): Plan {
  const { size, tests, rate, duration, records = Infinity } = options;
  const perSecond = rate === undefined ? Infinity : "bytes" in rate ? rate.bytes / size : rate.records;
  const asked = { perSecond, records, forMs: duration ?? (records < Infinity ? Infinity : USUAL_MS) };
  const usualRate = Math.max(1, Math.min(END_TO_END.records, Math.floor(END_TO_END.bytes / size)));
  const paced = {
    perSecond: rate === undefined ? usualRate : perSecond,
    records,
    forMs: rate === undefined && tests.length > 1 ? (duration ?? USUAL_MS) : asked.forMs, // a count is meant for the fast tests
  };
  const isPaced = tests.includes("end-to-end");
  const limitBytes = limitOf(options, freeBytes);
  const recordBytes = size + RECORD_OVERHEAD_BYTES;
  const pacedMostBytes = ((recordBytes + BATCH_OVERHEAD_BYTES) * countOf(paced)) / (1 - WARM_UP_SHARE);
  const pacedBytes = !isPaced ? 0 : produces ? Math.min(limitBytes / 2, Math.ceil(pacedMostBytes) + 1) : limitBytes;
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
  const allowing = enough + (writing.length > 1 ? Math.min(enough, pacedMostBytes + 1) : 0);
  const remedy =
    allowing > (freeBytes ?? Infinity)
      ? "use fewer or smaller records, because this test would fill the disk"
      : `raise the limit with --max-bytes ${Math.ceil(allowing / 2 ** 20)}MiB`;
  throw new UsageError(
    `${thousands(needs(short))} × ${sizeText(size)} and the warm-up do not fit into ${sizeText(limitBytes)} (${whyLimited(options, freeBytes)}): nothing was written; ${remedy}`,
  );
}

/** What may be written to a disk without harm to other topics. Negative if the broker does not say. */
export function spareBytes(disk: { readonly freeBytes: number; readonly reserveBytes: number }): number {
  const { freeBytes: usable, reserveBytes: reserve } = disk;
  return usable < 0 || reserve < 0 ? usable : Math.max(0, usable - KEPT_RESERVES * reserve);
}

/** Infinity where it depends on the cluster's speed. */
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
