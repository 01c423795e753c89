/** Decides where the batches of a read lie: from the positions of the newest batches in memory, else from an index and a walk over headers. */
import { offset } from "../../../platform/base/ids.js";
import { damagedError } from "../recover/damaged-range.js";
import type { LogState } from "../log-state.js";
import { LogError, type FileRange, type ReadPlan } from "../types.js";
import type { Segment } from "../segment.js";
import { EpochCheck } from "./epoch-check.js";
import { OrderedWalk } from "./ordered-walk.js";
import { placeIn, segmentOf, type Place } from "./place.js";

export interface PlanOptions {
  readonly maxBytes: number;
  /** Exclusive: batches that begin at or after it are left out; <= writtenEnd. */
  readonly upTo: number;
  readonly wholeFirstBatch: boolean;
  /** The plan's `next` may lie within the batch that follows: cheaper, for readers who do not go on from there. */
  readonly roughNext?: boolean;
  /** Begins with the first batch that has records. Where none has below `upTo`, the plan holds those without, and says so (`isEmpty`). */
  readonly skipsEmpty?: boolean;
  /** The plan may be an estimate (`ReadPlan.deferred`). Otherwise planning may block on the disk. */
  readonly defersCold?: boolean;
}

/** A response may be shorter by so much to save reading that header. */
const ROUGH_BYTES = 128 * 1024;

/** The page cache is assumed to have so much of the log's end. */
const HOT_BYTES = 64 * 1024 * 1024;

/** @throws LogError "offset-out-of-range" outside [start, end], "corrupt-batch" in a damaged range and for an invalid header */
export function planRead(log: LogState, from: number, options: PlanOptions): ReadPlan {
  if (!(from >= log.start && from <= log.end))
    throw new LogError("offset-out-of-range", `${from} is outside [${log.start}, ${log.end}]`, from);
  const place = log.damaged.find((one) => one.next > from);
  const upTo = Math.min(options.upTo, log.writtenEnd, place?.base ?? Infinity);
  if (place !== undefined && place.base <= from && from < options.upTo) throw damagedError("the log", place);
  const plan = from >= upTo ? null : planBatches(log, from, upTo, options);
  if (plan !== null) return plan;
  if (place !== undefined && Math.max(from, place.base) < options.upTo) throw damagedError("the log", place);
  const empty =
    from < upTo && options.skipsEmpty === true ? planBatches(log, from, upTo, { ...options, skipsEmpty: false }) : null;
  if (empty !== null) return { ...empty, full: false, isEmpty: true };
  const at = offset(from);
  return { ranges: [], bytes: 0, begin: at, next: at, full: false, isEmpty: true, fromDisk: false, stamps: null };
}

/** Null if no wanted batch begins below `upTo`. */
function planBatches(log: LogState, from: number, upTo: number, options: PlanOptions): ReadPlan | null {
  const inTail = log.tail.find(from);
  if (inTail >= 0) return planTail(log, inTail, from, upTo, options);
  try {
    return planSegments(log, from, upTo, options);
  } catch (error) {
    // The batches before a damaged header are served first.
    const at = error instanceof LogError ? (error.at ?? from) : from;
    const before = at > from && at < upTo ? planBatches(log, from, at, options) : null;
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
      if (segment !== null) ranges.push({ file: segment.file, position, bytes: run, hot: true });
      segment = batch.segment;
      position = batch.position;
      run = 0;
    }
    run += batch.bytes;
    total += batch.bytes;
    next = batch.last + 1;
  }
  if (segment !== null) ranges.push({ file: segment.file, position, bytes: run, hot: true });
  return {
    ranges,
    bytes: total,
    begin: offset(Math.max(from, begin)),
    next: offset(next),
    full: isFull(log, ranges, { bytes: total, next }, options),
    isEmpty: false,
    fromDisk: from < log.checkedFrom,
    stamps: { first: begin, isRough: false, epochs: new EpochCheck(log) },
  };
}

function planSegments(log: LogState, from: number, upTo: number, options: PlanOptions): ReadPlan | null {
  const ranges: FileRange[] = [];
  let begin = -1; // of the first batch that is wanted
  let total = 0;
  let next = from;
  let isRough = false;
  let i = segmentOf(log.segments, from);
  const hotFrom = hotSegment(log.segments);
  for (; i < log.segments.length; i++) {
    const segment = log.segments[i] as Segment;
    if (segment.base >= upTo) break;
    const skipsEmpty = begin < 0 && options.skipsEmpty === true;
    const place = placeIn(log, segment, Math.max(next, segment.base), skipsEmpty);
    if (place === null) continue;
    if (place.base >= upTo) break;
    if (begin < 0) begin = place.base;
    const room = options.maxBytes - total;
    const stop = stopIn(log, segment, place, { room, upTo, roughNext: options.roughNext === true });
    let { position: end, next: after } = stop;
    if (end === place.position) {
      if (total > 0 || !options.wholeFirstBatch) break;
      end = place.position + place.bytes;
      after = place.last + 1;
    }
    ranges.push({ file: segment.file, position: place.position, bytes: end - place.position, hot: i >= hotFrom });
    total += end - place.position;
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
    fromDisk: from < log.checkedFrom || ranges.some((range) => !range.hot),
    stamps: { first: begin, isRough, epochs: new EpochCheck(log) },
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
 * Where whole batches that begin below `upTo` end, at most `room` bytes after `place`, and the offset after them.
 *
 * With `roughNext` it does not read the header there: for a consumer that reads old records in sequence, touching a page ahead breaks the kernel's read-ahead, which halves the
 * throughput of the disk.
 */
function stopIn(
  log: LogState,
  segment: Segment,
  place: Place,
  { room, upTo, roughNext }: { readonly room: number; readonly upTo: number; readonly roughNext: boolean },
): { readonly position: number; readonly next: number; readonly isRough?: true } {
  const limit = Math.min(segment.written, place.position + Math.max(0, room));
  const end = Math.min(segment.next, log.writtenEnd);
  if (limit === segment.written && end <= upTo) return { position: limit, next: end };
  const { indexes, walk: batch } = log.services;
  const { offsets } = indexes.of(segment, log.indexIntervalBytes);
  const last = offsets.batchBefore(limit);
  const isBehind = last.position >= place.position + place.bytes && last.offset > place.last;
  if (roughNext && isBehind && last.offset < Math.min(upTo, end) && limit - last.position <= ROUGH_BYTES)
    return { position: last.position, next: last.offset, isRough: true };
  const walk = new OrderedWalk(batch, segment);
  const entry = offsets.batchBefore(Math.min(last.position, offsets.positionBefore(upTo - 1)));
  if (entry.position <= place.position || !walk.beginAt(entry))
    walk.beginAt({ position: place.position, offset: place.last });
  let next = -1;
  do {
    if (batch.base >= upTo || batch.position + batch.bytes > limit)
      return { position: batch.position, next: next < 0 ? batch.base : next };
    next = batch.last + 1;
  } while (next < upTo && walk.next());
  if (next < upTo) return { position: segment.written, next };
  walk.confirm();
  return { position: batch.position + batch.bytes, next };
}

function hotSegment(segments: readonly Segment[]): number {
  let bytes = 0;
  let i = segments.length - 1;
  while (i > 0 && bytes < HOT_BYTES) bytes += (segments[i--] as Segment).written;
  return bytes < HOT_BYTES ? 0 : i + 1;
}
