/** Decides when the local segments of a tiered partition are rolled, uploaded and deleted. No I/O. */
import type { EffectiveTopicSettings } from "../../controller/metadata/topic-settings.js";
import { expiredSegments } from "../log/delete/retention.js";
import type { PartitionLog } from "../log/partition-log.js";

export type LocalSegment = PartitionLog["segments"][number];

/** One commit covers up to this many segments, and ends with the segment that reaches this size. */
const UPLOAD_MAX = { segments: 32, bytes: 64 * 2 ** 20 };

/** Limits are -1 if unlimited. */
export interface TierRules {
  readonly localMs: number;
  readonly localBytes: number;
  readonly lagMs: number;
  readonly lagBytes: number;
  readonly isCopying: boolean;
  readonly allowsUnclean: boolean;
}

export function tierRules(settings: EffectiveTopicSettings): TierRules {
  const local = (unit: "ms" | "bytes") => {
    const limit = settings.number(`local.retention.${unit}`);
    return limit === -2 ? settings.number(`retention.${unit}`) : limit;
  };
  const lag = (unit: "ms" | "bytes") => {
    const limit = settings.number(`remote.copy.lag.${unit}`);
    return limit === -1 ? local(unit) : limit;
  };
  const isCopying = !settings.flag("remote.log.copy.disable");
  const allowsUnclean = settings.flag("unclean.leader.election.enable");
  return {
    localMs: local("ms"),
    localBytes: local("bytes"),
    lagMs: lag("ms"),
    lagBytes: lag("bytes"),
    isCopying,
    allowsUnclean,
  };
}

export interface UploadRange {
  readonly from: number;
  /** The last stable offset. */
  readonly upTo: number;
  readonly nowMs: number;
  /** Disk space is low, which overrides remote.copy.lag.*. */
  readonly isUrgent: boolean;
}

/** The closed segments whose upload is due, oldest first. */
export function dueSegments(segments: readonly LocalSegment[], rules: TierRules, range: UploadRange): LocalSegment[] {
  const { lagMs, lagBytes } = rules;
  const pending = rules.isCopying ? segments.slice(segments.findLastIndex(({ next }) => next <= range.from) + 1) : [];
  let newerBytes = pending.reduce((sum, { bytes }) => sum + bytes, 0);
  const due: LocalSegment[] = [];
  for (const segment of pending.slice(0, -1)) {
    newerBytes -= segment.bytes;
    const isOld = lagMs >= 0 && Math.abs(range.nowMs - segment.lastAppendMs) >= lagMs;
    const isDue = range.isUrgent || isOld || (lagBytes < 0 ? lagMs < 0 : newerBytes >= lagBytes);
    if (!isDue || segment.next > range.upTo) break;
    due.push(segment);
  }
  return due;
}

/** The first of the due segments, as far as their producer snapshots are written. */
export function nextUpload(due: readonly LocalSegment[]): readonly LocalSegment[] {
  let [count, bytes] = [0, 0];
  for (const segment of due) {
    if (!segment.indexed || count === UPLOAD_MAX.segments || bytes >= UPLOAD_MAX.bytes) break;
    count++;
    bytes += segment.bytes;
  }
  return due.slice(0, count);
}

/**
 * The offset below which local retention deletes segments. It uses append times, because a producer's future timestamp
 * would keep a segment on the disk (KAFKA-20609).
 */
export function localRetentionEnd(segments: readonly LocalSegment[], rules: TierRules, upTo: number, nowMs: number) {
  const facts = segments.map(({ base, next, bytes, lastAppendMs }) => ({
    base,
    next,
    bytes,
    maxTimestampMs: lastAppendMs,
  }));
  const rule = { retentionMs: rules.localMs, retentionBytes: rules.localBytes, start: 0, nowMs, upTo };
  return segments[Math.min(segments.length - 1, expiredSegments(facts, rule).length)]?.base ?? 0;
}

/** An active segment that is deleted, or older than the local retention, must be rolled to leave the disk. */
export function mustRoll(active: LocalSegment, { localMs }: TierRules, start: number, nowMs: number): boolean {
  return active.bytes > 0 && (active.next <= start || (localMs >= 0 && nowMs - active.lastAppendMs > localMs));
}
