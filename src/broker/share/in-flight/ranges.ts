/**
 * The in-flight records of one share partition, as ranges of offsets with the same state. All functions in `in-flight/`
 * are pure: they take a state and return the next one.
 *
 *       ┌── released, or lock expired ──┐
 *       ▼                               │
 *   available ────── acquire ──────▶ acquired ── accepted ──▶ acknowledged
 *                                       │ rejected, or delivery limit reached
 *                                       ▼
 *                                   archiving ── dead letter written ──▶ archived
 *
 * Without a dead-letter topic, archiving records are archived immediately, before the state is stored. Offsets without
 * a record, and aborted records under read_committed, are archived directly.
 */
import { assert } from "../../../platform/base/assert.js";
import type { DeadRecords } from "../dead-letters/dead-letters.js";
import type { RecordState } from "../test-inspection-types.js";

export interface Span {
  readonly first: number;
  readonly last: number;
}

/**
 * The member that acquired records in one fetch. Each acquisition has its own object, which is compared by identity.
 */
export interface Holder {
  readonly memberId: string;
  readonly clientId: string;
  readonly host: string;
  readonly sinceMs: number;
}

export interface Lock {
  readonly holder: Holder;
  /** When the lock expires. NOT_STARTED until the records are sent to the member. */
  readonly untilMs: number;
}

/**
 * A lock's timer starts only after the new delivery count is stored, so a slow coordinator does not shorten the lock.
 */
export const NOT_STARTED = Infinity;

export interface Letter extends Pick<DeadRecords, "cause" | "reason"> {
  readonly isSending: boolean;
}

/**
 * The redelivery delay of released records, compared by identity. It is not persisted, so a new leader redelivers them
 * immediately.
 */
export interface Delay {
  readonly ms: number;
}

export interface Batch extends Span {
  /** The batch was loaded from stored state, which may merge the acquisitions of many members. */
  readonly isLoaded?: true;
}

export interface Range extends Span {
  readonly state: RecordState;
  readonly deliveryCount: number;
  /** The offsets that were first acquired together: they are delivered again together. Compared by identity. */
  readonly batch: Batch;
  /** Set only in the acquired state. */
  readonly lock: Lock | null;
  /** The pending dead letter. Set only in the archiving state. */
  readonly letter: Letter | null;
  /** The current redelivery delay, "over" if it has elapsed, or null if the records were never delayed. */
  readonly delay: Delay | "over" | null;
}

export interface InFlight {
  /** The start offset. All earlier records are acknowledged or archived. */
  readonly start: number;
  /** The end offset. No record at or after it has been delivered. */
  readonly end: number;
  /** Contiguous ranges that cover the offsets from `start` to `end`. */
  readonly ranges: readonly Range[];
}

export interface Limits {
  readonly deliveryCountLimit: number;
  /** How far `end` may be ahead of `start` before no new record is acquired. */
  readonly partitionMaxRecordLocks: number;
}

export const sizeOf = ({ first, last }: Span): number => last - first + 1;
export const isDone = ({ state }: Range): boolean => state === "acknowledged" || state === "archived";
const isDelayed = ({ delay }: Range): boolean => delay !== null && delay !== "over";
export const isAvailable = (range: Range): boolean => range.state === "available" && !isDelayed(range);

export function countOf(ranges: readonly Range[], counts: (range: Range) => boolean): number {
  return ranges.reduce((sum, range) => (counts(range) ? sum + sizeOf(range) : sum), 0);
}

/** Offsets that were never delivered. */
export function undelivered(batch: Batch): Range {
  return {
    first: batch.first,
    last: batch.last,
    state: "available",
    deliveryCount: 0,
    batch,
    lock: null,
    letter: null,
    delay: null,
  };
}

export function inState(range: Range, state: "available" | "acknowledged" | "archived"): Range {
  return { ...range, state, lock: null, letter: null };
}

/** Moves rejected or exhausted records to the archiving state. */
export function givenUp(range: Range, why: Omit<Letter, "isSending">): Range {
  return { ...range, state: "archiving", lock: null, letter: { ...why, isSending: false }, delay: null };
}

/** Makes the records available again, unless they have reached the delivery limit. */
export function released(range: Range, limits: Limits): Range {
  if (range.deliveryCount < limits.deliveryCountLimit) return inState(range, "available");
  return givenUp(range, { cause: "delivery-limit", reason: null });
}

/**
 * Merges equal adjacent ranges, and advances the start offset past completed records.
 * @param ranges contiguous, and ending at `end`
 */
export function inFlight(ranges: readonly Range[], end: number): InFlight {
  const joined: Range[] = [];
  for (const range of ranges) {
    const before = joined.at(-1);
    if (before === undefined && isDone(range)) continue;
    if (before !== undefined && isAlike(before, range)) joined[joined.length - 1] = { ...before, last: range.last };
    else joined.push(range);
  }
  return { start: joined[0]?.first ?? end, end, ranges: joined };
}

function isAlike(a: Range, b: Range): boolean {
  if (a.state !== b.state || a.deliveryCount !== b.deliveryCount) return false;
  if (isDone(a)) return true;
  const hasSameLock = a.lock?.holder === b.lock?.holder && a.lock?.untilMs === b.lock?.untilMs;
  return a.batch === b.batch && a.delay === b.delay && hasSameLock && isSameLetter(a.letter, b.letter);
}

function isSameLetter(a: Letter | null, b: Letter | null): boolean {
  return a?.cause === b?.cause && a?.reason === b?.reason && a?.isSending === b?.isSending;
}

/** Changes the ranges that match. Returns the same state if none does. */
export function rewriteWhere(
  state: InFlight,
  matches: (range: Range) => boolean,
  change: (range: Range) => Range,
): InFlight {
  if (!state.ranges.some(matches)) return state;
  const ranges = state.ranges.map((range) => (matches(range) ? change(range) : range));
  return inFlight(ranges, state.end);
}

/** Changes the parts of ranges that lie in the spans, in one pass. @param spans ascending, without overlaps */
export function rewriteSpans<S extends Span>(
  state: InFlight,
  spans: readonly S[],
  change: (part: Range, span: S) => Range,
): InFlight {
  if (spans.length === 0) return state;
  const ranges: Range[] = [];
  let i = 0;
  for (const range of state.ranges) {
    for (let first = range.first; first <= range.last;) {
      while ((spans[i]?.last ?? Infinity) < first) i++;
      const span = spans[i];
      const isInside = span !== undefined && span.first <= first;
      const last = Math.min(range.last, isInside ? span.last : (span?.first ?? Infinity) - 1);
      const part = first === range.first && last === range.last ? range : { ...range, first, last };
      ranges.push(isInside ? change(part, span) : part);
      first = last + 1;
    }
  }
  return inFlight(ranges, state.end);
}

/** Asserts the invariants that hold after every change. */
export function checkInFlight({ start, end, ranges }: InFlight): void {
  let next = start;
  for (const range of ranges) {
    assert(range.first === next && range.last >= next, "in-flight ranges ascend without holes");
    assert(range.first > start || !isDone(range), "the start offset is the first that is not done");
    assert((range.state === "acquired") === (range.lock !== null), "exactly the acquired records have a lock");
    assert((range.state === "archiving") === (range.letter !== null), "exactly the archiving records have a letter");
    assert(range.state === "available" || !isDelayed(range), "only released records are delayed");
    next = range.last + 1;
  }
  assert(next === end, "in-flight ranges reach the end offset");
}
