/** Finds records by timestamp: looks up the time index, scans for the matching batch, and decodes only that batch. */
import { epoch, offset } from "../../../platform/base/branded-id-types.js";
import { isIntact } from "../../../protocol/records/batch.js";
import { findTimestamp as findRecord } from "../../../protocol/records/find-timestamp.js";
import type { Slice } from "../../../platform/world/time-slices.js";
import type { LogState, RunSearch } from "../log-state.js";
import type { FoundBatch } from "../recover/batch-scan.js";
import { corruptRangeError, isPlaceholder } from "../recover/corrupt-range.js";
import { scanIntact, type ScanPoint } from "../recover/find-first-corrupt-batch.js";
import type { Segment } from "../segment.js";
import { LogError, type TimestampHit } from "../types.js";
import { VerifiedHeaderWalk } from "./verified-header-walk.js";
import { scanStart } from "./find-batch.js";
import { checkSegmentEnd, checkSegmentEndOnce } from "./segment-end.js";
import type { IndexVerifier } from "./index-verifier.js";
import { StaleSearch, unlessCorrupt, type Search } from "./sync-or-async-search.js";
import type { TimeEntry } from "./time-index.js";

/** First record at or after the log's start and below `upTo` that is not earlier than `timestampMs`. */
export function findTimestamp(checks: IndexVerifier, timestampMs: number, upTo: number): Promise<TimestampHit | null> {
  const log = checks.state;
  return searchByTime(log, upTo, async (run, end, slice) => {
    const segments = [...log.segments];
    for (const [i, segment] of segments.entries()) {
      if (segment.base >= end) return null;
      if (slice.isOver()) await slice.next();
      if (segment.max === undefined) await checks.loadMax(segment);
      if (maxOf(segment) < Math.max(0, timestampMs)) {
        await checkNoneMissing(log, run, segment);
        continue;
      }
      const hit = await findInSegment(checks, run, segment, timestampMs, end);
      const previous = segments[i - 1];
      // An earlier match may be in a missing segment.
      if (hit?.offset === segment.base && previous !== undefined && segment.base > log.start)
        await run(checkSegmentEnd(log, previous, end));
      if (hit !== null) return hit;
    }
    return null;
  });
}

/** First record that has the largest timestamp of all below `upTo`. */
export function findMaxTimestamp(checks: IndexVerifier, upTo: number): Promise<TimestampHit | null> {
  const log = checks.state;
  return searchByTime(log, upTo, async (run, end, slice) => {
    let best: { readonly segment: Segment; readonly timestampMs: number } | null = null;
    for (const segment of [...log.segments]) {
      if (segment.base >= end) break;
      if (slice.isOver()) await slice.next();
      if (segment.max === undefined) await checks.loadMax(segment);
      await checkNoneMissing(log, run, segment);
      let timestampMs = maxOf(segment);
      const at = segment.max?.offset ?? -1;
      if (at >= end || at < log.start) timestampMs = timestampMs < 0 ? -1 : await maxBetween(log, run, segment, end);
      if (timestampMs >= 0 && timestampMs > (best?.timestampMs ?? -1)) best = { segment, timestampMs };
    }
    return best === null ? null : findInSegment(checks, run, best.segment, best.timestampMs, end);
  });
}

/** The timestamps of missing records are unknown, so a search does not pass them while they may be repaired. */
async function checkNoneMissing(log: LogState, run: RunSearch, segment: Segment): Promise<void> {
  if (log.corruption.mayBeRepaired && !segment.isEndChecked && segment.next > log.start)
    await run(checkSegmentEndOnce(log, segment));
}

function searchByTime<T>(log: LogState, upTo: number, find: (run: RunSearch, end: number, slice: Slice) => Promise<T>) {
  const { indexes, world } = log.services;
  const slice = world.slices.task("search by timestamp");
  return indexes.timeSearches.run(() => log.search((run) => find(run, Math.min(upTo, log.writtenEnd), slice)));
}

/** The segment's largest timestamp, or -1 if it has none. */
function maxOf({ max }: Segment): number {
  if (max === undefined) throw new StaleSearch("the segment was removed from the log");
  return max?.timestampMs ?? -1;
}

async function maxBetween(log: LogState, run: RunSearch, segment: Segment, upTo: number): Promise<number> {
  const known = await run(lastTimeEntry(log, segment, ({ offset }) => offset < upTo));
  let max = -1;
  await scan(log, segment, await run(scanStart(log, segment, Math.max(known, log.start))), (header) => {
    if (header.baseOffset >= upTo) return false;
    if (header.lastOffset >= log.start) max = Math.max(max, header.maxTimestamp);
    return true;
  });
  return max;
}

async function findInSegment(
  checks: IndexVerifier,
  run: RunSearch,
  segment: Segment,
  timestampMs: number,
  upTo: number,
): Promise<TimestampHit | null> {
  const log = checks.state;
  await checks.repair(segment);
  const earlier = await run(lastTimeEntry(log, segment, (entry) => entry.timestampMs < timestampMs));
  for (let from = await run(scanStart(log, segment, Math.max(earlier, log.start))); ;) {
    const found: FoundBatch[] = [];
    await scan(log, segment, from, (header, position) => {
      if (header.baseOffset >= upTo) return false;
      if (header.lastOffset < log.start || header.maxTimestamp < timestampMs) return true;
      found.push({ position, header });
      return false;
    });
    const [batch] = found;
    if (batch === undefined) return null;
    const hit = await findInBatch(log, segment, batch, timestampMs, upTo);
    if (hit !== null) return hit;
    // The batch has no matching record within the offset range, so continue after it.
    from = { position: batch.position + batch.header.bytes, base: batch.header.lastOffset + 1 };
    if (from.position >= segment.written) return null;
  }
}

/** The offset of the last matching entry, or -1. The time index has no checksum, so the batch has to agree. */
function* lastTimeEntry(log: LogState, segment: Segment, matches: (entry: TimeEntry) => boolean): Search<number> {
  const { indexes } = log.services;
  const { times } = segment;
  const isWanted = (entry: TimeEntry) => entry.offset < log.writtenEnd && matches(entry);
  const entry = (yield* times.findLast(indexes.source(segment, times), isWanted))?.entry;
  if (entry === undefined) return -1;
  const agrees = yield* unlessCorrupt(new VerifiedHeaderWalk(indexes, segment).hasTime(entry));
  if (agrees === false && !segment.wasReindexed) times.needsRebuild = true;
  return agrees === true ? entry.offset : -1;
}

/** @throws LogError "corrupt-batch" on a corrupt batch, because it might contain the requested record */
async function scan(log: LogState, segment: Segment, from: ScanPoint, visit: Parameters<typeof scanIntact>[3]) {
  const { cuts } = log;
  const { base, isCorrupt } = await scanIntact(log, segment, { ...from, passesKnown: true }, visit);
  if (isCorrupt && log.cuts === cuts)
    throw new LogError("corrupt-batch", `${segment.file.path} has a corrupt batch at ${base}`, base);
}

async function findInBatch(
  log: LogState,
  segment: Segment,
  { position, header }: FoundBatch,
  timestampMs: number,
  upTo: number,
): Promise<TimestampHit | null> {
  if (isPlaceholder(header))
    throw corruptRangeError(segment.file.path, { base: header.baseOffset, next: header.lastOffset + 1 });
  const leader = epoch(header.leaderEpoch);
  if (header.logAppendTime) {
    const first = Math.max(header.baseOffset, log.start);
    return first < upTo ? { timestampMs: header.maxTimestamp, offset: offset(first), epoch: leader } : null;
  }
  const batch = Buffer.allocUnsafe(header.bytes);
  // The log may have been truncated since the scan.
  if ((await segment.file.read(position, batch)) < batch.length || !isIntact(batch, 0, batch.length)) return null;
  const record = await findRecord(log.services.world, batch, { timestamp: timestampMs, offset: log.start });
  if (record === null || record.offset >= upTo) return null;
  return { timestampMs: record.timestamp, offset: offset(record.offset), epoch: leader };
}
