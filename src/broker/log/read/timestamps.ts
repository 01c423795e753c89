/** Finds records by time: the time index gives the start, batch headers the batch, and only that batch is read. */
import { epoch, offset } from "../../../platform/base/ids.js";
import { isIntact } from "../../../protocol/records/batch.js";
import { readRecords } from "../../../protocol/records/record.js";
import type { LogState } from "../log-state.js";
import type { FoundBatch } from "../recover/batch-scan.js";
import { damagedError, isPlaceholder, unlessDamaged } from "../recover/damaged-range.js";
import { scanIntact, type ScanPoint } from "../recover/intact-scan.js";
import type { Segment } from "../segment.js";
import { LogError, type TimestampHit } from "../types.js";
import { OrderedWalk } from "./ordered-walk.js";
import { scanStart } from "./place.js";

/** First record at or after the log's start and below `upTo` that is not earlier than `timestampMs`. */
export async function findTimestamp(log: LogState, timestampMs: number, upTo: number): Promise<TimestampHit | null> {
  for (const segment of [...log.segments]) {
    if (segment.base >= upTo) return null;
    if (maxOf(log, segment) < Math.max(0, timestampMs)) continue;
    const hit = await findInSegment(log, segment, timestampMs, upTo);
    if (hit !== null) return hit;
  }
  return null;
}

/** First record that has the largest timestamp of all below `upTo`. */
export async function findMaxTimestamp(log: LogState, upTo: number): Promise<TimestampHit | null> {
  let best: { readonly segment: Segment; readonly timestampMs: number } | null = null;
  for (const segment of [...log.segments]) {
    if (segment.base >= upTo) break;
    let timestampMs = maxOf(log, segment);
    if (segment.next > upTo || segment.base < log.start) timestampMs = await maxBetween(log, segment, upTo);
    if (timestampMs >= 0 && timestampMs > (best?.timestampMs ?? -1)) best = { segment, timestampMs };
  }
  return best === null ? null : findInSegment(log, best.segment, best.timestampMs, upTo);
}

/** -1 without any. */
function maxOf({ services: { indexes }, indexIntervalBytes }: LogState, segment: Segment): number {
  indexes.confirmMax(segment, indexIntervalBytes);
  return indexes.maxOf(segment, indexIntervalBytes)?.timestampMs ?? -1;
}

async function maxBetween(log: LogState, segment: Segment, upTo: number): Promise<number> {
  let max = -1;
  await scan(log, segment, scanStart(log, segment, log.start), (header) => {
    if (header.baseOffset >= upTo) return false;
    if (header.lastOffset >= log.start) max = Math.max(max, header.maxTimestamp);
    return true;
  });
  return max;
}

async function findInSegment(
  log: LogState,
  segment: Segment,
  timestampMs: number,
  upTo: number,
): Promise<TimestampHit | null> {
  const earlier = earlierThan(log, segment, timestampMs);
  for (let from = scanStart(log, segment, Math.max(earlier, log.start)); ;) {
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
    from = { position: batch.position + batch.header.bytes, base: batch.header.lastOffset + 1 }; // no record in it matches, or those that do are out of range
    if (from.position >= segment.written) return null;
  }
}

/** An offset up to which all records of the segment are earlier. The time index has no checksum, so its entry counts only if the batch agrees. */
function earlierThan(log: LogState, segment: Segment, timestampMs: number): number {
  const { offsets, times } = log.services.indexes.of(segment, log.indexIntervalBytes);
  const entry = times.entryBefore(timestampMs);
  const walk = new OrderedWalk(log.services.walk, segment);
  return entry !== null && unlessDamaged(() => walk.hasTime(offsets, entry)) === true ? entry.offset : -1;
}

/** @throws LogError "corrupt-batch": the answer may lie in the damaged batch */
async function scan(log: LogState, segment: Segment, from: ScanPoint, visit: Parameters<typeof scanIntact>[3]) {
  const { cuts } = log;
  const { base, isDamaged } = await scanIntact(log, segment, { ...from, passesKnown: true }, visit);
  if (isDamaged && log.cuts === cuts)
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
    throw damagedError(segment.file.path, { base: header.baseOffset, next: header.lastOffset + 1 });
  const leader = epoch(header.leaderEpoch);
  if (header.logAppendTime) {
    const first = Math.max(header.baseOffset, log.start);
    return first < upTo ? { timestampMs: header.maxTimestamp, offset: offset(first), epoch: leader } : null;
  }
  const batch = Buffer.allocUnsafe(header.bytes);
  if ((await segment.file.read(position, batch)) < batch.length || !isIntact(batch, 0, batch.length)) return null; // truncated since the scan
  for (const record of readRecords(batch)) {
    if (record.timestamp < timestampMs || record.offset < log.start) continue;
    return record.offset < upTo
      ? { timestampMs: record.timestamp, offset: offset(record.offset), epoch: leader }
      : null;
  }
  return null;
}
