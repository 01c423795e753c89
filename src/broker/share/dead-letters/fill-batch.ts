/** Reads dead records from their partition, and makes their letters. */
import { readBatchHeader, splitBatches } from "../../../protocol/records/batch.js";
import { CodecError } from "../../../protocol/records/codecs.js";
import { readRecords, RecordFault, type RecordView } from "../../../protocol/records/record.js";
import type { ReplicaManager } from "../../replication/replica-manager.js";
import type { FetchOptions } from "../../replication/replicas.js";
import type { SharePartitionKey } from "../persister.js";
import type { DeadRecords } from "./dead-letters.js";
import type { LetterBatch, Source } from "./letter.js";

/** Of one read; the first batch is read whole. */
const READ_BYTES = 128 * 1024;
const AT_ONCE: FetchOptions = {
  maxWaitMs: 0,
  minBytes: 0,
  maxBytes: READ_BYTES,
  isolation: "read-uncommitted",
  replica: null,
  onCancel: () => undefined,
};

export type SourceReplicas = Pick<ReplicaManager, "fetch" | "replica">;

/** Where to go on: `ranges[index]`, from `offset`. */
export interface Progress {
  readonly index: number;
  readonly offset: number;
}

/** What one read has shown of the offsets `from` up to `end`. */
interface Window {
  readonly from: number;
  readonly end: number;
  /** Null for an offset without a record: a marker, or a gap that compaction has left. */
  at(offset: number): Source | null;
}

/** Adds letters until the batch is full. Ranges that are close to each other share a read. @returns why the partition cannot be read, if so */
export async function fillBatch(
  replicas: SourceReplicas,
  key: SharePartitionKey,
  ranges: readonly DeadRecords[],
  batch: LetterBatch,
): Promise<Progress | string> {
  let window: Window | null = null;
  for (const [index, dead] of ranges.entries())
    for (let offset = dead.firstOffset; offset <= dead.lastOffset; offset++) {
      if (window === null || offset < window.from || offset >= window.end) {
        const read = await readWindow(replicas, key, offset);
        if (typeof read === "string") return read;
        window = read;
      }
      const source = window.at(offset);
      if (source !== null && !batch.add(offset, dead, source)) return { index, offset };
    }
  return { index: ranges.length, offset: 0 };
}

async function readWindow(replicas: SourceReplicas, key: SharePartitionKey, from: number): Promise<Window | string> {
  const { topicId, partition } = key;
  const start = replicas.replica(topicId, partition)?.log.start ?? 0;
  if (from < start) return { from, end: start, at: (): Source => "deleted" };
  const item = {
    ref: { topicId, partition },
    fetchOffset: BigInt(from),
    currentEpoch: -1,
    lastFetchedEpoch: -1,
    logStart: -1n,
    maxBytes: READ_BYTES,
    knownHighWatermark: null,
  };
  const outcome = await replicas.fetch([item], AT_ONCE);
  const [found] = outcome.partitions;
  const bytes = Buffer.concat(found?.records?.parts ?? []);
  outcome.release();
  const batches = splitBatches(bytes).spans.map(({ position, bytes: size }) =>
    bytes.subarray(position, position + size),
  );
  const last = batches.at(-1);
  if (last === undefined) return `offset ${from} of the source cannot be read: ${found?.error ?? "no result"}`;
  return { from, end: readBatchHeader(last).lastOffset + 1, at: lookUpIn(batches) };
}

/** Only batches with a dead record are decompressed, and one is kept at a time. */
function lookUpIn(batches: readonly Uint8Array[]): Window["at"] {
  const headed = batches.map((bytes) => ({ bytes, header: readBatchHeader(bytes) }));
  let open: { readonly first: number; readonly last: number; readonly records: Records } | null = null;
  return (offset) => {
    if (open === null || offset < open.first || offset > open.last) {
      const found = headed.find(({ header }) => header.baseOffset <= offset && offset <= header.lastOffset);
      if (found === undefined || found.header.control) return null;
      open = { first: found.header.baseOffset, last: found.header.lastOffset, records: recordsOf(found.bytes) };
    }
    return open.records === "unreadable" ? open.records : (open.records.get(offset) ?? null);
  };
}

type Records = ReadonlyMap<number, RecordView> | "unreadable";

function recordsOf(batch: Uint8Array): Records {
  try {
    return new Map(readRecords(batch).map((record) => [record.offset, record]));
  } catch (error) {
    if (error instanceof RecordFault || error instanceof CodecError) return "unreadable";
    throw error;
  }
}
