/**
 * Selects the records that a share fetch acquires: redeliveries first, then new records. The amounts match Apache Kafka
 * 4.3.
 *
 * Records that have used half of their delivery attempts are throttled: they are delivered in ever smaller groups, and
 * alone on the last attempt. A record that crashes its consumer therefore does not cause its whole batch to be
 * dead-lettered.
 */
import { groupBy } from "../../../platform/base/group-by.js";
import { giveUpExhausted } from "./lock-expiry-transitions.js";
import { inFlight, inState, isAvailable, isDone, NOT_STARTED, rewriteSpans, sizeOf, undelivered } from "./ranges.js";
import type { Holder, InFlight, Limits, Range, Span } from "./ranges.js";

export interface Demand {
  readonly maxRecords: number;
  /** New records are split into acquired ranges of about this size. */
  readonly batchSize: number;
  /**
   * True for record_limit mode (KIP-1206). In batch_optimized mode, `maxRecords` may be exceeded to complete a batch.
   */
  readonly isStrict: boolean;
}

export interface LogBatch extends Span {
  /** Whether the batch belongs to an aborted transaction. Set only under read_committed. */
  readonly isAborted: boolean;
}

/** The log's contents from offset `from` to `next` (exclusive). */
export interface LogRead {
  readonly from: number;
  readonly next: number;
  /** The non-empty batches in offset order. The first may begin below `from`. */
  readonly batches: readonly LogBatch[];
}

/** The first offset that a fetch could get; Infinity at the in-flight limit. */
export function nextOffset(state: InFlight, limits: Limits): number {
  return state.ranges.find(isAvailable)?.first ?? (remainingCapacity(state, limits) > 0 ? state.end : Infinity);
}

/**
 * Returns the offset up to which the log must be read to satisfy the demand. Any number of completed records may follow
 * a delayed record, so a read skips at most the in-flight limit and leaves the rest to the next fetch.
 */
export function readEnd(state: InFlight, demand: Demand, limits: Limits): number {
  let left = budgetOf(state, demand, limits);
  let next: number | null = null;
  let skipped = 0;
  for (const range of state.ranges) {
    if (!isAvailable(range)) {
      if (next !== null) skipped += sizeOf(range);
      if (next !== null && skipped > limits.partitionMaxRecordLocks) return next;
      continue;
    }
    const comesWhole = !demand.isStrict && range.deliveryCount > 0 && range.batch.isLoaded !== true;
    if (sizeOf(range) >= left) return comesWhole ? range.batch.last + 1 : range.first + left;
    left -= sizeOf(range);
    next = range.last + 1;
  }
  return remainingCapacity(state, limits) > 0 ? state.end + left : state.end;
}

/**
 * Returns the remaining capacity under the in-flight limit. As in Kafka, all offsets from the first incomplete one
 * count as in flight. A delayed record counts only as itself, however, or its delay would block the partition.
 * Completed records after it still use memory, so the limit also applies to the number of ranges.
 */
function remainingCapacity({ end, ranges }: InFlight, limits: Limits): number {
  let used = 0;
  for (const range of ranges) {
    if (isDone(range)) continue;
    used += range.delay === null ? end - range.first : sizeOf(range);
    if (range.delay === null) break;
  }
  return limits.partitionMaxRecordLocks - Math.max(used, ranges.length);
}

/** Returns how many records to acquire. Redeliveries continue even at the in-flight limit. */
function budgetOf(state: InFlight, { maxRecords }: Demand, limits: Limits): number {
  const capacity = remainingCapacity(state, limits);
  return capacity > 0 ? Math.min(maxRecords, capacity) : maxRecords;
}

/**
 * Locks records of `read` for `holder`; `heldBy` lists them. As in Kafka, offsets between two batches and those of
 * transaction markers are acquired like records: the client acknowledges them as gaps.
 */
export function acquire(before: InFlight, read: LogRead, holder: Holder, demand: Demand, limits: Limits): InFlight {
  const first = read.batches[0]?.first ?? read.next;
  const state = giveUpExhausted(skipGap(before, { first: read.from, last: first - 1 }), limits);
  const last = read.batches.at(-1)?.last;
  if (last === undefined) return state;

  const budget = budgetOf(state, demand, limits);
  const again = pickAgain(state, { first: read.from, last }, { budget, isStrict: demand.isStrict }, limits);
  const left = again.isThrottled || remainingCapacity(state, limits) <= 0 ? 0 : budget - again.count;
  const fresh = newBatches(state.end, read.batches, left, demand);
  const picks = [...again.picks, ...(demand.isStrict ? fresh.map((batch) => firstOf(batch, left)) : fresh)];

  const end = (fresh.at(-1)?.last ?? state.end - 1) + 1;
  const extended = { start: state.start, end, ranges: [...state.ranges, ...fresh.map(undelivered)] };
  const lock = { holder, untilMs: NOT_STARTED };
  const locked = rewriteSpans(extended, picks, (part) => ({
    ...part,
    state: "acquired",
    deliveryCount: part.deliveryCount + 1,
    lock,
  }));
  const aborted = read.batches.filter(({ isAborted }) => isAborted);
  return rewriteSpans(locked, aborted, (part) => (part.lock === lock ? inState(part, "archived") : part));
}

export function heldBy(state: InFlight, holder: Holder): readonly Range[] {
  return state.ranges.filter(({ lock }) => lock?.holder === holder);
}

/** Archives offsets that compaction has removed from the log. */
function skipGap(state: InFlight, gap: Span): InFlight {
  if (gap.last < gap.first) return state;
  const beyond = gap.last < state.end ? [] : [undelivered({ first: state.end, last: gap.last })];
  const extended = { ...state, end: Math.max(state.end, gap.last + 1), ranges: [...state.ranges, ...beyond] };
  return rewriteSpans(extended, [gap], (part) => (isAvailable(part) ? inState(part, "archived") : part));
}

const firstOf = ({ first, last }: Span, count: number): Span => ({ first, last: Math.min(last, first + count - 1) });

/**
 * Picks available in-flight records within `read`, batch by batch. A throttled batch is never combined with another.
 */
function pickAgain(
  state: InFlight,
  read: Span,
  { budget, isStrict }: { readonly budget: number; readonly isStrict: boolean },
  limits: Limits,
): { readonly picks: readonly Span[]; readonly count: number; readonly isThrottled: boolean } {
  const available = state.ranges
    .filter((range) => isAvailable(range) && range.last >= read.first && range.first <= read.last)
    .map((range) => ({ ...range, first: Math.max(range.first, read.first), last: Math.min(range.last, read.last) }));
  const picks: Span[] = [];
  let count = 0;
  for (const ranges of groupBy(available, ({ batch }) => batch).values()) {
    if (count >= budget) break;
    const isThrottled = ranges.some(({ deliveryCount }) => deliveryCount >= throttledFrom(limits));
    if (isThrottled && count > 0) return { picks, count, isThrottled };
    for (const pick of pickOfBatch(ranges, isStrict ? budget - count : Infinity, limits)) {
      picks.push(pick);
      count += sizeOf(pick);
    }
    if (isThrottled) return { picks, count, isThrottled };
  }
  return { picks, count, isThrottled: false };
}

const throttledFrom = ({ deliveryCountLimit }: Limits): number => Math.max(2, Math.ceil(deliveryCountLimit / 2));

/** Picks records from one batch. Each delivery from `throttledFrom` onward halves their number. */
function pickOfBatch(ranges: readonly Range[], maxRecords: number, limits: Limits): readonly Span[] {
  const { deliveryCountLimit } = limits;
  const picks: Span[] = [];
  let count = 0;
  let portion = Infinity;
  for (const range of ranges) {
    if (deliveryCountLimit > 2 && range.deliveryCount === deliveryCountLimit - 1)
      return count > 0 ? picks : [firstOf(range, 1)];
    const halvings = range.deliveryCount - throttledFrom(limits) + 1;
    if (halvings > 0 && portion === Infinity) portion = Math.max(1, Math.floor(sizeOf(range.batch) / 2 ** halvings));
    const left = Math.min(maxRecords, portion) - count;
    if (left <= 0) break;
    const pick = firstOf(range, left);
    picks.push(pick);
    count += sizeOf(pick);
    if (sizeOf(pick) === left) break;
  }
  return picks;
}

/**
 * Returns ranges of new offsets from `first` through the log batch with the last wanted record, split at batch
 * boundaries.
 */
function newBatches(first: number, batches: readonly Span[], wanted: number, demand: Demand): readonly Span[] {
  if (wanted <= 0) return [];
  const cut: Span[] = [];
  let from = first;
  let last = first - 1;
  for (const batch of batches) {
    if (batch.first >= first + wanted) break;
    if (!demand.isStrict && batch.first - from >= Math.max(1, demand.batchSize)) {
      cut.push({ first: from, last: batch.first - 1 });
      from = batch.first;
    }
    last = batch.last;
  }
  return last < from ? cut : [...cut, { first: from, last }];
}

/** Drops in-flight records below the log start offset. Members may still acknowledge them, without effect. */
export function dropBelow(state: InFlight, logStart: number): InFlight {
  if (logStart <= state.start) return state;
  const kept = state.ranges
    .filter(({ last }) => last >= logStart)
    .map((range) => (range.first < logStart ? { ...range, first: logStart } : range));
  return inFlight(kept, Math.max(state.end, logStart));
}
