/** Reads rejected or exhausted records from their source partition, and fills a batch with their dead letters. */
import type { Slice } from "../../../platform/world/time-slices.js";
import { readBatchHeader, splitBatches } from "../../../protocol/records/batch.js";
import { CodecError } from "../../../protocol/records/compression-codecs.js";
import { eachRecord, RecordFault, type RecordView } from "../../../protocol/records/record-reader.js";
import type { ReplicaManager } from "../../replication/replica-manager.js";
import type { FetchOptions } from "../../replication/request-types.js";
import type { SharePartitionKey } from "../persister.js";
import type { DeadRecords } from "./dead-letters.js";
import type { DeadLetterBatch, Source } from "./dead-letter-batch.js";

/** The size limit of one read. The first batch is always read completely. */
const READ_BYTES = 128 * 1024;
/**
 * A compressed batch can have millions of records, so only those within this distance of the requested offset are kept.
 */
const NEARBY_RECORDS = 2_000;
const AT_ONCE: FetchOptions = {
  maxWaitMs: 0,
  minBytes: 0,
  maxBytes: READ_BYTES,
  isolation: "read-uncommitted",
  replica: null,
  onCancel: () => undefined,
};

const AFTER_DOWNLOAD: FetchOptions = { ...AT_ONCE, maxWaitMs: 5_000, minBytes: 1 };

export type SourceReplicas = Pick<ReplicaManager, "fetch" | "replica">;

/** The position at which to resume: `offset` within `ranges[index]`. */
export interface Progress {
  readonly index: number;
  readonly offset: number;
}

/** The result of one read, which covers the offsets from `from` to `end` (exclusive). */
interface Window {
  readonly from: number;
  readonly end: number;
  /** Null for an offset without a record: a marker, or a gap that compaction has left. */
  at(offset: number, slice?: Slice): Promise<Source | null>;
}

/**
 * Adds dead letters until the batch is full. Nearby ranges share a read.
 * @returns the position at which to resume, or an error message if the partition cannot be read
 */
export async function fillBatch(
  replicas: SourceReplicas,
  key: SharePartitionKey,
  ranges: readonly DeadRecords[],
  batch: DeadLetterBatch,
  slice?: Slice,
): Promise<Progress | string> {
  let window: Window | null = null;
  for (const [index, dead] of ranges.entries())
    for (let offset = dead.firstOffset; offset <= dead.lastOffset; offset++) {
      if (window === null || offset < window.from || offset >= window.end) {
        const read = await readWindow(replicas, key, offset);
        if (typeof read === "string") return read;
        window = read;
      }
      const source = await window.at(offset, slice);
      if (source !== null && !batch.add(offset, dead, source)) return { index, offset };
    }
  return { index: ranges.length, offset: 0 };
}

async function readWindow(replicas: SourceReplicas, key: SharePartitionKey, from: number): Promise<Window | string> {
  const { topicId, partition } = key;
  const log = replicas.replica(topicId, partition)?.log;
  const start = log?.visibleStart ?? 0;
  if (from < start) return { from, end: start, at: () => Promise.resolve<Source>("deleted") };
  const item = {
    ref: { topicId, partition },
    fetchOffset: BigInt(from),
    currentEpoch: -1,
    lastFetchedEpoch: -1,
    logStart: -1n,
    maxBytes: READ_BYTES,
    knownHighWatermark: null,
  };
  const outcome = await replicas.fetch([item], from < (log?.start ?? 0) ? AFTER_DOWNLOAD : AT_ONCE);
  const [found] = outcome.partitions;
  const bytes = Buffer.concat(found?.records?.parts ?? []);
  outcome.release();
  const batches = splitBatches(bytes).spans.map(({ position, bytes: size }) =>
    bytes.subarray(position, position + size),
  );
  const last = batches.at(-1);
  if (last === undefined)
    return `offset ${from} of the source partition cannot be read: ${found?.error ?? "no result"}`;
  return { from, end: readBatchHeader(last).lastOffset + 1, at: lookUpIn(batches) };
}

/** Only batches with a dead record are decompressed, and one is kept at a time. */
function lookUpIn(batches: readonly Uint8Array[]): Window["at"] {
  const headed = batches.map((bytes) => ({ bytes, header: readBatchHeader(bytes) }));
  let open: { readonly first: number; readonly last: number; readonly records: Records } | null = null;
  return async (offset, slice) => {
    if (open === null || offset < open.first || offset > open.last) {
      const found = headed.find(({ header }) => header.baseOffset <= offset && offset <= header.lastOffset);
      if (found === undefined || found.header.control) return null;
      const first = Math.max(found.header.baseOffset, offset - NEARBY_RECORDS);
      const last = Math.min(found.header.lastOffset, offset + NEARBY_RECORDS);
      open = { first, last, records: await recordsOf(found.bytes, first, last, slice) };
    }
    return open.records === "unreadable" ? open.records : (open.records.get(offset) ?? null);
  };
}

type Records = ReadonlyMap<number, RecordView> | "unreadable";

async function recordsOf(batch: Uint8Array, first: number, last: number, slice?: Slice): Promise<Records> {
  try {
    const records = new Map<number, RecordView>();
    for (const record of eachRecord(batch)) {
      if (record.offset > last) break;
      if (record.offset >= first) records.set(record.offset, record);
      if (slice?.isOver() === true) await slice.next();
    }
    return records;
  } catch (error) {
    if (error instanceof RecordFault || error instanceof CodecError) return "unreadable";
    throw error;
  }
}
