/** Executes a read plan: returns its records and aborted transactions, unless the log changes during the read. */
import { bytesTotal } from "../../../platform/base/bytes.js";
import type { Offset } from "../../../platform/base/branded-id-types.js";
import { isPromise } from "../../../platform/base/cross-realm-type-checks.js";
import { DiskFault } from "../../../platform/world/disk.js";
import type { Lease } from "../../../platform/world/memory-backpressure-pool.js";
import type { PartitionLog } from "../partition-log.js";
import type { AbortedTransaction } from "../producers/aborted-transaction-index-format.js";
import { LogError, type LentBytes, type ReadPlan } from "../types.js";
import { findAllAborted } from "./find-aborted.js";
import { StaleSearch } from "./sync-or-async-search.js";
import { DeferredRead } from "./deferred-read.js";

type Read = ReadRecords | typeof INTERRUPTED;

export interface ReadRecords extends LentBytes, Pick<ReadPlan, "begin" | "next"> {
  /** The aborted transactions that overlap the records; empty unless the read is `isolated`. */
  readonly aborted: readonly AbortedTransaction[];
  /** The location of the records in the log. Null unless the reader is a client. */
  readonly stored: DeferredRead | null;
}

export interface ReadOptions {
  /** The offset that the plan was made for. */
  readonly from: Offset;
  readonly isolated?: boolean;
  /** Verifies the checksums of recently written batches too. */
  readonly verifiesAll?: boolean;
  /** Set if a client reads. Its cold reads wait for memory; those of followers and coordinators never do. */
  readonly client?: {
    /** See `ReadMemory`. */
    readonly storedFromBytes: number;
    /** See `DeferredRead`. */
    readonly onFault: (error: unknown) => void;
  } | null;
}

/**
 * The log was truncated, compacted, moved or closed during a cold read. An empty result would be mistaken for a
 * compaction gap.
 */
export const INTERRUPTED = "NOT_LEADER_OR_FOLLOWER";

/** The maximum number of transaction index blocks that are read synchronously on the event loop. */
const HOT_READS_MAX = 4;
const NONE: readonly never[] = [];
const nothing = (): void => undefined;

/** Reads hot ranges immediately, and cold ones through the thread pool. @throws LogError "corrupt-batch" */
export function readRecords(log: PartitionLog, plan: ReadPlan, options: ReadOptions): Read | Promise<Read> {
  if (plan.deferred !== undefined)
    return plan.deferred((exact) => readRecords(log, exact, options)).then((read) => read ?? INTERRUPTED);
  if (options.verifiesAll === true && !plan.fromDisk) return readRecords(log, { ...plan, fromDisk: true }, options);
  if (options.isolated !== true || plan.bytes === 0) return readRanges(log, plan, options, NONE);
  // Exclude transactions that ended before `begin`. Otherwise, a consumer would drop their producers' later records.
  const { state, services } = log.parts;
  const search = () => findAllAborted(state, plan.begin, plan.next);
  const aborted = services.searches.within(state.isHot(plan.begin) ? HOT_READS_MAX : 0, search());
  if (aborted !== undefined) return readRanges(log, plan, options, aborted);
  // Compaction removes records and transaction index entries together, so both must come from the same segments.
  const { layout } = state;
  const isCurrent = () => !state.closed && state.layout === layout;
  return services.searches.later(search(), isCurrent).then(
    (found) => (isCurrent() ? readRanges(log, plan, options, found) : INTERRUPTED),
    (error: unknown) => {
      if (error instanceof StaleSearch) return INTERRUPTED;
      throw error;
    },
  );
}

function readRanges(
  log: PartitionLog,
  plan: ReadPlan,
  options: ReadOptions,
  aborted: ReadRecords["aborted"],
): Read | Promise<Read> {
  const { begin, next } = plan;
  const { state, services } = log.parts;
  const { cuts, layout } = state;
  const { client = null } = options;
  const stored = client === null ? null : new DeferredRead(state, plan, client.onFault);
  const isLeftInLog = stored !== null && plan.bytes >= (client?.storedFromBytes ?? Infinity);
  const result = (parts: ReadRecords["parts"], release = nothing) => ({ parts, release, begin, next, aborted, stored });
  const done = (lent: LentBytes): ReadRecords =>
    isLeftInLog ? result(stored.parts(0, bytesTotal(lent.parts)), stored.keep(lent)) : result(lent.parts, lent.release);
  if (plan.ranges.every((range) => range.hot))
    return isLeftInLog && !plan.fromDisk ? result(stored.parts(0, plan.bytes)) : done(log.readNow(plan));
  const readCold = (lease?: Lease): Promise<Read> =>
    log.read(plan).then(
      (lent) => {
        lease?.release(); // `done` accounts for the records' memory
        if (state.cuts === cuts) return done(lent);
        lent.release();
        return INTERRUPTED;
      },
      (error: unknown) => {
        // The log was closed while the read waited for a file descriptor.
        if (error instanceof DiskFault && error.code === "closed") return INTERRUPTED;
        const isCorrupt = error instanceof LogError && error.code === "corrupt-batch";
        if (state.cuts === cuts || !isCorrupt) throw error;
        return INTERRUPTED;
      },
    );
  if (client === null) return readCold();
  const readWithin = async (lease: Lease) => {
    try {
      return state.closed || state.layout !== layout ? INTERRUPTED : await readCold(lease);
    } finally {
      lease.release();
    }
  };
  const lease = services.coldReads.take(plan.bytes);
  return isPromise(lease) ? lease.then(readWithin) : readWithin(lease);
}
