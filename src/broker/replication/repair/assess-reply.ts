/**
 * Decides whether another replica's batches may replace corrupt ones. They must be the very same batches, although that
 * replica may be out of sync and may have diverged.
 */
import {
  HEADER_BYTES,
  isIntact,
  readBatchHeader,
  splitBatches,
  stampBase,
  type BatchHeader,
} from "../../../protocol/records/batch.js";
import type { RepairReply } from "./repair-messages.js";

export interface Wanted {
  /** The first batch must have this offset, and must not begin below `floor`. */
  readonly offset: number;
  readonly floor: number;
  /** The end of the corrupt range. */
  readonly next: number;
  /** The leader epoch of our first intact batch after the range, or null if there is none. */
  readonly anchorEpoch: number | null;
  readonly compactedTo: number;
  /** The topic is compacted. A source may have lost its compaction mark, so its batches are checked too. */
  readonly isCompacted?: boolean;
  /**
   * Takes batches of an epoch that we do not know. If they are committed, they are ours. If not, and no other replica
   * has ours, the alternative is a permanent hole.
   */
  readonly takesUnknownEpoch?: boolean;
  /** Takes batches of the expected epoch that are not known to be committed, for the same reason. */
  readonly takesUncommitted?: boolean;
  /** Takes a batch whose leader epoch is in doubt, for the same reason. */
  readonly takesDoubted?: boolean;
  /** The checksum of our own batch, if only its leader epoch is in doubt. No other batch may replace it. */
  readonly crc?: number | undefined;
  /** From our leader epoch cache, which may lack an epoch that began within the range. -1 if unknown. */
  epochAt(offset: number): number;
}

export type Answer =
  /** `isCommitted`: the first batch is below that replica's high watermark. */
  | { readonly is: "batches"; readonly batches: Uint8Array; readonly next: number; readonly isCommitted: boolean }
  /** The replica has lost these offsets too, or has deleted them locally. It may have those from `next` on. */
  | { readonly is: "corrupt"; readonly next: number; readonly hasDoubted?: true }
  | { readonly is: "deleted"; readonly next: number; readonly start: number }
  /** The replica is behind, has diverged, or no longer exists. `isBehind`: its log ends before these offsets. */
  | { readonly is: "absent"; readonly isBehind?: true; readonly hasDoubted?: true }
  /**
   * It has the offsets, but one of the logs was compacted there. It may have dropped a tombstone whose older value is
   * still in our log, so only a whole log can be copied.
   */
  | { readonly is: "compacted"; readonly isIntact: boolean; readonly end: number }
  /** It has batches that may be ours, but they are not known to be committed. */
  | { readonly is: "uncommitted" }
  /** `isDown`: the broker is fenced or its disk has failed, so it was not asked. */
  | { readonly is: "silent"; readonly isDown?: true };

export function assessReply(wanted: Wanted, reply: RepairReply | null): Answer {
  if (reply === null) return { is: "silent" };
  if (wanted.offset < reply.localStart) return { is: "deleted", next: reply.localStart, start: reply.start };
  if (wanted.offset >= reply.end) return { is: "absent", isBehind: true };
  const plain: Answer = reply.isCorrupt ? { is: "corrupt", next: reply.next } : assessBatches(wanted, reply);
  if (reply.records === null || reply.records.length < HEADER_BYTES) return plain;
  if (plain.is !== "corrupt" && (plain.is !== "absent" || !isOlderInEqualLog(wanted, reply, reply.records)))
    return plain;
  if (wanted.takesDoubted !== true) return { ...plain, hasDoubted: true };
  const answer = assessBatches(wanted, { ...reply, records: withFittingEpoch(wanted, reply, reply.records) });
  return answer.is === "absent" ? plain : answer;
}

/** Then our epoch is in doubt: an earlier repair may have given the batch before this one too late an epoch. */
function isOlderInEqualLog(wanted: Wanted, { anchorEpoch }: RepairReply, records: Uint8Array): boolean {
  return wanted.anchorEpoch === anchorEpoch && readBatchHeader(records).leaderEpoch < wanted.epochAt(wanted.offset);
}

/** The epoch of a doubted batch is a guess. If the logs are known to be equal, our neighbors correct it. */
function withFittingEpoch(wanted: Wanted, { anchorEpoch }: RepairReply, doubted: Uint8Array): Uint8Array {
  const { baseOffset, leaderEpoch } = readBatchHeader(doubted);
  if (wanted.anchorEpoch !== anchorEpoch || baseOffset < 0) return doubted;
  const batch = Buffer.from(doubted);
  const epoch = Math.min(Math.max(leaderEpoch, wanted.epochAt(baseOffset)), anchorEpoch);
  stampBase(batch, 0, { offset: baseOffset, epoch });
  return batch;
}

function assessBatches(wanted: Wanted, reply: RepairReply): Answer {
  const compacted: Answer = { is: "compacted", isIntact: reply.corruptEnd === 0, end: reply.end };
  if (wanted.offset < Math.max(wanted.compactedTo, reply.compactedTo)) return compacted;
  const records = reply.records ?? new Uint8Array(0);
  let previous: BatchHeader | null = null;
  let bytes = 0;
  let rejection: Answer = { is: "absent" };
  for (const span of splitBatches(records).spans) {
    const header = readBatchHeader(records, span.position);
    if (!isIntact(records, span.position, span.bytes)) rejection = { is: "silent" }; // altered in transit
    if (rejection.is === "silent") break;
    const followsGap = header.baseOffset > (previous === null ? wanted.offset : previous.lastOffset + 1);
    if (wanted.isCompacted === true && (followsGap || header.recordCount <= header.lastOffsetDelta)) return compacted;
    if (!fits(wanted, previous, header)) break;
    if (!isSameBatch(wanted, reply, header)) {
      if (header.leaderEpoch === wanted.epochAt(header.baseOffset)) rejection = { is: "uncommitted" };
      break;
    }
    previous = header;
    bytes += span.bytes;
  }
  if (previous === null) return rejection;
  const isCommitted = wanted.offset < reply.highWatermark;
  return { is: "batches", batches: records.subarray(0, bytes), next: previous.lastOffset + 1, isCommitted };
}

function fits(wanted: Wanted, previous: BatchHeader | null, header: BatchHeader): boolean {
  const { baseOffset, lastOffset, leaderEpoch } = header;
  const continues =
    previous === null
      ? baseOffset >= wanted.floor && baseOffset <= wanted.offset && lastOffset >= wanted.offset
      : baseOffset === previous.lastOffset + 1 && lastOffset >= baseOffset && leaderEpoch >= previous.leaderEpoch;
  const isEpochPossible = leaderEpoch >= wanted.epochAt(baseOffset) && leaderEpoch <= (wanted.anchorEpoch ?? Infinity);
  return continues && lastOffset < wanted.next && isEpochPossible && header.crc === (wanted.crc ?? header.crc);
}

/** Two logs with the same leader epoch at an offset are equal up to there, because an epoch has one leader. */
function isSameBatch(
  wanted: Wanted,
  reply: RepairReply,
  { baseOffset, lastOffset, leaderEpoch }: BatchHeader,
): boolean {
  if (wanted.anchorEpoch === reply.anchorEpoch || wanted.anchorEpoch === leaderEpoch) return true;
  if (leaderEpoch !== wanted.epochAt(baseOffset)) return wanted.takesUnknownEpoch === true;
  return lastOffset < reply.highWatermark || wanted.takesUncommitted === true;
}
