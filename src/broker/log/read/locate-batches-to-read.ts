/**
 * Locates the batches of a read, using the cached positions of the newest batches or else an index lookup and a header
 * scan.
 */
import { offset } from "../../../platform/base/branded-id-types.js";
import { corruptRangeError } from "../recover/corrupt-range.js";
import type { LogState } from "../log-state.js";
import { LogError, type FileRange, type ReadPlan } from "../types.js";
import type { Segment } from "../segment.js";
import { LeaderEpochCheck } from "./leader-epoch-check.js";
import { VerifiedHeaderWalk } from "./verified-header-walk.js";
import { findBatchIn, segmentOf, type BatchLocation } from "./find-batch.js";
import { offsetGapsIn, checkSegmentEnd } from "./segment-end.js";
import type { Search } from "./sync-or-async-search.js";
import type { OffsetEntry } from "./paged-index.js";

export interface PlanOptions {
  readonly maxBytes: number;
  /** Batches that begin at or after this offset are excluded. Must not exceed `writtenEnd`. */
  readonly upTo: number;
  readonly wholeFirstBatch: boolean;
  /**
   * Allows an approximate `next` that lies inside the following batch. Cheaper, if the reader does not resume there.
   */
  readonly roughNext?: boolean;
  /** Skips leading empty batches. If all batches below `upTo` are empty, the plan includes them and sets `isEmpty`. */
  readonly skipsEmpty?: boolean;
  /** The plan may be an estimate (`ReadPlan.deferred`). Otherwise planning may block on the disk. */
  readonly defersCold?: boolean;
}

/** An approximate plan may fall short of the size limit by this much, to avoid reading the batch header at its end. */
const ROUGH_BYTES = 128 * 1024;

/** The maximum number of segments per read, because each needs a file descriptor. */
const SEGMENTS_MAX = 64;

/** The plan for one of the newest batches, which needs no I/O; null for other reads. */
export function planNewest(log: LogState, from: number, options: PlanOptions): ReadPlan | null {
  const upTo = Math.min(options.upTo, log.writtenEnd);
  const inTail = from < upTo && log.corruption.ranges.length === 0 ? log.tail.find(from) : -1;
  return inTail < 0 ? null : planTail(log, inTail, from, upTo, options);
}

/**
 * @param from an offset within [start, end]
 * @throws LogError "corrupt-batch" for a corrupt range or an invalid header
 */
export function* planRead(log: LogState, from: number, options: PlanOptions): Search<ReadPlan> {
  const range = log.corruption.ranges.find((one) => one.next > from);
  const upTo = Math.min(options.upTo, log.writtenEnd, range?.base ?? Infinity);
  if (range !== undefined && range.base <= from && from < options.upTo) throw corruptRangeError("the log", range);
  const plan = from >= upTo ? null : yield* planBatches(log, from, upTo, options);
  if (plan !== null) return plan;
  if (range !== undefined && Math.max(from, range.base) < options.upTo) throw corruptRangeError("the log", range);
  const empty =
    from < upTo && options.skipsEmpty === true
      ? yield* planBatches(log, from, upTo, { ...options, skipsEmpty: false })
      : null;
  if (empty !== null) return { ...empty, full: false, isEmpty: true };
  const at = offset(from);
  return { ranges: [], bytes: 0, begin: at, next: at, full: false, isEmpty: true, fromDisk: false, stamps: null };
}

/** Null if no wanted batch begins below `upTo`. */
function* planBatches(log: LogState, from: number, upTo: number, options: PlanOptions): Search<ReadPlan | null> {
  const inTail = log.tail.find(from);
  if (inTail >= 0) return planTail(log, inTail, from, upTo, options);
  try {
    return yield* planSegments(log, from, upTo, options);
  } catch (error) {
    // Serve the intact batches before a corrupt header first.
    const at = error instanceof LogError ? (error.at ?? from) : from;
    const before = at > from && at < upTo ? yield* planBatches(log, from, at, options) : null;
    if (before === null) throw error;
    return before;
  }
}

function planTail(log: LogState, found: number, from: number, upTo: number, options: PlanOptions): ReadPlan | null {
  let first = found;
  while (options.skipsEmpty === true && log.tail.at(first)?.isEmpty === true) first++;
  const begin = log.tail.at(first)?.base ?? Infinity;
  if (begin >= upTo) return null;
  const ranges: FileRange[] = [];
  const hot = log.isHot(from);
  let segment: Segment | null = null;
  let position = 0;
  let run = 0;
  let total = 0;
  let next = from;
  for (let i = first; ; i++) {
    const batch = log.tail.at(i);
    if (batch === undefined || batch.base >= upTo) break;
    if (total + batch.bytes > options.maxBytes && !(total === 0 && options.wholeFirstBatch)) break;
    if (batch.segment !== segment) {
      if (segment !== null) ranges.push({ file: segment.file, position, bytes: run, hot });
      segment = batch.segment;
      position = batch.position;
      run = 0;
    }
    run += batch.bytes;
    total += batch.bytes;
    next = batch.last + 1;
  }
  if (segment !== null) ranges.push({ file: segment.file, position, bytes: run, hot });
  return {
    ranges,
    bytes: total,
    begin: offset(Math.max(from, begin)),
    next: offset(next),
    full: isFull(log, ranges, { bytes: total, next }, options),
    isEmpty: false,
    fromDisk: !hot,
    stamps: { first: begin, isRough: false, gaps: offsetGapsIn(log), epochs: new LeaderEpochCheck(log) },
  };
}

function* planSegments(log: LogState, from: number, upTo: number, options: PlanOptions): Search<ReadPlan | null> {
  const ranges: FileRange[] = [];
  let begin = -1; // the base offset of the first selected batch
  let total = 0;
  let next = from;
  let isRough = false;
  let i = segmentOf(log.segments, from);
  const hot = log.isHot(from);
  for (; i < log.segments.length && ranges.length < SEGMENTS_MAX; i++) {
    const segment = log.segments[i] as Segment;
    if (segment.base >= upTo) break;
    if (hot) segment.offsets.seekEnd();
    const skipsEmpty = begin < 0 && options.skipsEmpty === true;
    const range = yield* findBatchIn(log, segment, Math.max(next, segment.base), skipsEmpty);
    if (range === null) {
      yield* checkSegmentEnd(log, segment, upTo);
      continue;
    }
    if (range.base >= upTo) break;
    if (begin < 0) begin = range.base;
    const remainingBytes = options.maxBytes - total;
    const stop = yield* stopIn(log, segment, range, { remainingBytes, upTo, roughNext: options.roughNext === true });
    let { position: end, next: after } = stop;
    if (end === range.position) {
      if (total > 0 || !options.wholeFirstBatch) break;
      end = range.position + range.bytes;
      after = range.last + 1;
    }
    if (end === segment.written) yield* checkSegmentEnd(log, segment, upTo);
    ranges.push({ file: segment.file, position: range.position, bytes: end - range.position, hot });
    total += end - range.position;
    next = after;
    isRough = stop.isRough === true;
    if (total >= options.maxBytes || end < segment.written) break;
  }
  if (begin < 0) return null;
  if (next < from || next > log.writtenEnd)
    throw new LogError("corrupt-batch", `batch at offset ${from} claims to end at ${next}`, from);
  return {
    ranges,
    bytes: total,
    begin: offset(Math.max(from, begin)),
    next: offset(next),
    full: isFull(log, ranges, { bytes: total, next }, options),
    isEmpty: false,
    fromDisk: !hot,
    stamps: { first: begin, isRough, gaps: offsetGapsIn(log), epochs: new LeaderEpochCheck(log) },
  };
}

function isFull(
  log: LogState,
  ranges: readonly FileRange[],
  read: { readonly bytes: number; readonly next: number },
  options: PlanOptions,
): boolean {
  return read.bytes >= options.maxBytes || read.next < options.upTo || ranges[0]?.file !== log.segments.at(-1)?.file;
}

/**
 * Finds the file position and offset at which a read ends: after the last whole batch that begins below `upTo` and fits
 * into `remainingBytes` bytes from `place`.
 *
 * With `roughNext`, the header at that position is not read. For a consumer that reads old records sequentially,
 * touching a later page breaks the kernel's read-ahead and halves the disk's throughput.
 */
function* stopIn(
  log: LogState,
  segment: Segment,
  range: BatchLocation,
  {
    remainingBytes,
    upTo,
    roughNext,
  }: { readonly remainingBytes: number; readonly upTo: number; readonly roughNext: boolean },
): Search<{ readonly position: number; readonly next: number; readonly isRough?: true }> {
  const limit = Math.min(segment.written, range.position + Math.max(0, remainingBytes));
  const end = Math.min(segment.next, log.writtenEnd);
  if (limit === segment.written && end <= upTo) return { position: limit, next: end };
  const { indexes } = log.services;
  const { offsets } = segment;
  const isWithin = (entry: OffsetEntry) => entry.position <= limit && entry.offset < Math.min(upTo, end);
  const last = (yield* offsets.findLast(indexes.source(segment, offsets), isWithin))?.entry;
  const isBehind = last !== undefined && last.position >= range.position + range.bytes && last.offset > range.last;
  if (roughNext && isBehind && limit - last.position <= ROUGH_BYTES) {
    const atLimit = yield* offsets.findLast(indexes.source(segment, offsets), (entry) => entry.position <= limit);
    if (atLimit?.entry.position === last.position) return { position: last.position, next: last.offset, isRough: true };
  }
  const walk = new VerifiedHeaderWalk(indexes, segment);
  const { batch } = walk;
  if (
    !(isBehind && (yield* walk.beginAt(last))) &&
    !(yield* walk.beginAt({ position: range.position, offset: range.last }))
  )
    throw new LogError("corrupt-batch", `${segment.file.path} has no batch at ${range.position}`, range.base);
  let next = -1;
  do {
    if (batch.base >= upTo || batch.position + batch.bytes > limit)
      return { position: batch.position, next: next < 0 ? batch.base : next };
    next = batch.last + 1;
  } while (next < upTo && (yield* walk.next()));
  if (next < upTo) return { position: batch.position, next };
  yield* walk.confirm(offsetGapsIn(log));
  return { position: batch.position + batch.bytes, next };
}
