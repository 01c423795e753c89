/** Finds the intact batches in segment files that may be damaged. This is independent of the broker's own recovery. */
import {
  type BatchHeader,
  HEADER_BYTES,
  isIntact,
  MAGIC,
  readBatchHeader,
  sizeAt,
} from "../../../protocol/records/batch.js";
import { type FileContent, PAGE_BYTES } from "../../sim-host/file-content.js";
import type { TreeNode } from "../../sim-host/file-tree.js";
import type { BatchIdentity, ReplicaDamage } from "./damaged-replicas.js";
import { numbered, type View } from "./segment-directory.js";

const MAGIC_AT = 16;

export interface StoredBatch extends BatchIdentity {
  readonly at: number;
  readonly end: number;
  readonly isFiller: boolean;
}

export interface StoredSegment {
  readonly base: number;
  readonly content: FileContent;
  /** The batches that are intact and readable. */
  readonly batches: readonly StoredBatch[];
  /** Whether those batches make up the whole file. */
  readonly isIntact: boolean;
}

/**
 * Returns the first intact batch at or after a file position, or null.
 * @param damage reveals a changed base offset or leader epoch, which the checksum does not cover
 */
export function nextIntactBatch(bytes: Buffer, from: number, damage: ReplicaDamage | null): StoredBatch | null {
  for (let at = from; at + HEADER_BYTES <= bytes.length; at++) {
    if (bytes[at + MAGIC_AT] !== MAGIC) continue;
    const size = sizeAt(bytes, at);
    if (size < HEADER_BYTES || at + size > bytes.length || !isIntact(bytes, at, size)) continue;
    const header = readBatchHeader(bytes, at);
    const { baseOffset: base, lastOffset: last, leaderEpoch: epoch, crc } = header;
    if (damage?.altered.some((one) => one.crc === crc && one.base === base && one.epoch === epoch) !== true)
      return { base, last, epoch, crc, at, end: at + size, isFiller: isFiller(header) };
  }
  return null;
}

/**
 * Returns the first intact batch after a hole, or null if there is none or the hole has offsets from `deletedEnd` on.
 * @param expected the offset at the position `from`, where the hole begins
 */
export function batchAfterDeletedHole(
  bytes: Buffer,
  from: number,
  expected: number,
  deletedEnd: number,
): StoredBatch | null {
  if (expected >= deletedEnd) return null;
  let next = nextIntactBatch(bytes, from, null);
  // A batch whose offset is torn off belongs to the hole.
  while (next !== null && next.base <= expected) next = nextIntactBatch(bytes, next.end, null);
  return next !== null && next.base <= deletedEnd ? next : null;
}

export function* intactBatches(bytes: Buffer, damage: ReplicaDamage | null): Iterable<StoredBatch> {
  for (let one = nextIntactBatch(bytes, 0, damage); one !== null; one = nextIntactBatch(bytes, one.end, damage))
    yield one;
}

/**
 * A power loss may drop a page that holds only the offset field of a batch. The torn batch still has a valid checksum.
 */
export function lacksFirstPage(bytes: Buffer, at: number): boolean {
  const inPage = PAGE_BYTES - (at % PAGE_BYTES);
  return inPage < HEADER_BYTES && bytes.subarray(at, at + inPage).every((byte) => byte === 0);
}

/** A repair replaces corrupt records below the log start offset with such a batch. It is a copy of nothing. */
export function isFiller({ recordCount, producerId, maxTimestamp }: BatchHeader): boolean {
  return recordCount === 0 && producerId === -1n && maxTimestamp === -1;
}

/** Reads the segments of a partition directory, oldest first. */
export function storedSegments(
  directory: TreeNode | null,
  view: View,
  damage: ReplicaDamage | null,
): readonly StoredSegment[] {
  if (directory?.kind !== "directory") return [];
  return numbered(view === "written" ? directory.entries : directory.durable, ".log").map(({ number, content }) => {
    const bytes = view === "written" ? content.peek() : content.peekDurable();
    const batches = [...intactBatches(bytes, damage)].filter(({ at, end }) => content.isReadable(at, end));
    const intactBytes = batches.reduce((sum, { at, end }) => sum + end - at, 0);
    return {
      base: number,
      content,
      batches: batches.filter((one) => !one.isFiller),
      isIntact: intactBytes === bytes.length,
    };
  });
}

/** @returns the first offset from `start` to below `end` that is in no intact batch; null if there is none */
export function firstGap(segments: readonly StoredSegment[], start: number, end: number): number | null {
  let next = start;
  for (const { batches } of segments)
    for (const { base, last } of batches) if (base <= next && last >= next) next = last + 1;
  return next < end ? next : null;
}

/**
 * A power loss may keep unsynced batches, but not their compaction mark. Recovery then truncates the log at their first
 * offset gap.
 * @returns the last batch before a gap that ends above `gapsEnd`, or null
 */
export function lastRecoverable(segments: readonly StoredSegment[], gapsEnd: number): StoredBatch | null {
  let last: StoredBatch | null = null;
  for (const batch of segments.flatMap(({ batches }) => batches)) {
    if (batch.base > Math.max(gapsEnd, last === null ? (segments[0]?.base ?? 0) : last.last + 1)) break;
    last = batch;
  }
  return last;
}
