/** The names and contents of the objects in the bucket. See docs/internals/tiered-storage.md. No I/O. */
import { Packr } from "msgpackr";
import type { TierRow } from "../../controller/metadata/tier-table.js";
import { asBuffer, concatBytes, toHex } from "../../platform/base/bytes.js";
import { crc32c } from "../../platform/base/crc32c.js";
import { ObjectStoreError } from "../../platform/world/object-store.js";
import type { Random } from "../../platform/world/random.js";

/** The unit of downloads. A larger batch is a block of its own. */
export const BLOCK_BYTES = 2 ** 20;
const VERSION = 1;
const HEAD_BYTES = 5;
const packr = new Packr({ useRecords: false, variableMapSize: true, copyBuffers: true });

/** The offsets [base, next) of a block, a segment or a page. */
export interface Span {
  readonly base: number;
  readonly next: number;
  /** The offset after the last batch that has records, or 0 if all batches are empty. */
  readonly recordsEnd: number;
  readonly maxTimestampMs: number;
  /** The size of the batches. */
  readonly bytes: number;
}

export interface BlockEntry extends Span {
  /** The number of the segment's data object. */
  readonly object: number;
  readonly position: number;
  /** The size of the aborted transactions after the batches. */
  readonly abortedBytes: number;
  readonly crc: number;
}

export interface PageEntry extends Span {
  readonly id: string;
}

export interface SegmentEntry extends PageEntry {
  /** The number of data objects. */
  readonly objects: number;
  /** The total size of all earlier segments, including deleted ones. */
  readonly position: number;
  readonly appendedMs: number;
}

/** What is needed to create the topic again. */
export interface TopicDescription {
  readonly name: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  readonly settings: readonly (readonly [string, string])[];
  /** The effective values, which may be inherited from the brokers. */
  readonly retentionMs: number;
  readonly retentionBytes: number;
  /** The topic was restored, and `kontiki tier claim` has ended the histories from which it inherits. */
  readonly hasClaimedSources?: boolean;
}

/** The segments of a partition: those in `pages`, then `segments`. The first page may list deleted ones. */
export interface SegmentList {
  readonly pages: readonly PageEntry[];
  readonly segments: readonly SegmentEntry[];
  /** The position after the last segment. */
  readonly endPosition: number;
}

export interface Manifest extends SegmentList {
  readonly row: TierRow;
  /** The id of the state at `row.end`. Null if the bucket has no records. */
  readonly state: string | null;
  readonly topic: TopicDescription;
  readonly clusterId: string;
  /** The cluster had not allocated this or any higher producer id. */
  readonly nextProducerId: bigint;
  readonly writtenMs: number;
}

export interface Documents {
  readonly manifest: Manifest;
  readonly page: readonly SegmentEntry[];
  readonly index: readonly BlockEntry[];
  /** An encoded ResumePoint. */
  readonly state: Uint8Array;
}

/** A restored cluster needs the objects under `path` up to this generation. See restore-holds.ts. */
export interface Hold {
  readonly path: string;
  readonly generation: number;
}

/** Names sort by generation. */
export const generationPrefix = (generation: number): string => String(generation).padStart(12, "0");
export const generationOf = (id: string): number => Number.parseInt(id, 10);
export const isId = (text: string): boolean => /^\d{12}-[\da-f]{16}$/.test(text);
export const newId = (generation: number, random: Random): string =>
  `${generationPrefix(generation)}-${toHex(random.bytes(8))}`;

export interface ObjectName {
  readonly id: string;
  readonly kind: keyof Documents | `${number}.log`;
}

/** Parses the key of a partition's object. Null for any other key, such as a user's copy of an object. */
export function parseKey(key: string): ObjectName | null {
  const [, id, kind] =
    /^[^/]+\/[^/]+\/\d+\/(\d{12}-[\da-f]{16})\.(manifest|page|index|state|\d+\.log)$/.exec(key) ?? [];
  return id === undefined ? null : { id, kind: kind as ObjectName["kind"] };
}

/** @param parts consecutive, and not empty */
export function spanOf(parts: readonly Span[]): Span {
  const span = {
    base: parts[0]?.base ?? 0,
    next: parts.at(-1)?.next ?? 0,
    recordsEnd: 0,
    maxTimestampMs: -1,
    bytes: 0,
  };
  for (const { recordsEnd, maxTimestampMs, bytes } of parts) {
    span.recordsEnd = Math.max(span.recordsEnd, recordsEnd);
    span.maxTimestampMs = Math.max(span.maxTimestampMs, maxTimestampMs);
    span.bytes += bytes;
  }
  return span;
}

/**
 * Ends a segment or a block at `end`. Its size is then unknown, and a low one only retains more. It is not 0, because
 * a rebuild would then take the loss of this segment for a gap of compaction (rebuild-list.ts).
 */
export function cutSegment<T extends Span>(segment: T, end: number): T {
  return segment.next <= end
    ? segment
    : { ...segment, next: end, recordsEnd: Math.min(segment.recordsEnd, end), bytes: 1 };
}

/** The checksum covers the key, so that an object is never mistaken for another. */
const checksumOf = (key: string, bytes: Uint8Array) => crc32c(bytes.subarray(4), crc32c(Buffer.from(key)));

export function encodeDocument(key: string, value: Documents[keyof Documents] | readonly Hold[]): Uint8Array {
  const bytes = concatBytes([Uint8Array.of(0, 0, 0, 0, VERSION), packr.pack(value)]);
  asBuffer(bytes).writeUInt32BE(checksumOf(key, bytes));
  return bytes;
}

/** @throws ObjectStoreError */
export function decodeDocument(key: string, bytes: Uint8Array): unknown {
  if (bytes.length <= HEAD_BYTES || asBuffer(bytes).readUInt32BE() !== checksumOf(key, bytes)) throw corruptObject(key);
  if (bytes[4] !== VERSION) throw new ObjectStoreError("unavailable", `${key} requires a newer version of Kontiki`);
  return packr.unpack(bytes.subarray(HEAD_BYTES));
}

export const corruptObject = (key: string): ObjectStoreError =>
  new ObjectStoreError("corrupt", `${key} has an invalid checksum`);
