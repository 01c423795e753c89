/** One Fetch request to a leader, and the records in its response. */
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { errorOf, permissionFor } from "../../client/cluster/error-responses.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { groupBy } from "../../platform/base/group-by.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { AbortedRecords } from "../../protocol/records/aborted-records.js";
import { isIntact, readBatchHeader, splitBatches } from "../../protocol/records/batch.js";
import { eachRecord, type RecordView } from "../../protocol/records/record-reader.js";
import { errorName } from "../../protocol/wire/errors.js";
import { FetchRequest, FetchResponse } from "../../protocol/wire/messages/01-fetch.js";

const WAIT_MS = 500;
const RESPONSE_MAX_BYTES = 4 << 20;
const PARTITION_MAX_BYTES = 1 << 20;

export interface Consumed extends RecordView, TopicPartition {
  /** Set if read_committed would hide the record. A pending record is at or beyond the last stable offset. */
  readonly transaction?: "aborted" | "pending";
  /** Set if the broker assigned the timestamp. */
  readonly isLogAppendTime?: true;
}

/** Chooses the records to print. */
export type Select = (records: readonly Consumed[]) => Promise<readonly Consumed[]>;

export interface FetchRange extends TopicPartition {
  readonly topicId: Uuid;
  readonly from: number;
  readonly end: number;
  /** The last stable offset of the previous response, which saves a request. */
  readonly stable?: number;
}

export interface Fetched {
  readonly range: FetchRange;
  /** Why the partition could not be read. */
  readonly error: UserError | "out-of-range" | null;
  /** The last stable offset with read_committed, or else the high watermark. */
  readonly logEnd: number;
  readonly stable: number;
  /** The batches are decoded lazily during iteration. */
  readonly batches: Iterable<FetchedBatch>;
}

export interface FetchedBatch {
  /** The records within the range. Empty for a marker, and for an aborted batch with read_committed. */
  readonly records: readonly Consumed[];
  /** The next offset to read, at most the end of the range. */
  readonly next: number;
}

type Response = FetchResponse["responses"][number]["partitions"][number];

/** @param committed whether to use read_committed @throws UserError or Retriable for a top-level error */
export async function fetchRecords(
  leader: KafkaClient,
  ranges: readonly FetchRange[],
  committed: boolean,
): Promise<readonly Fetched[]> {
  // Only a read_committed response lists the aborted transactions. It contains their records too, so it serves both
  // isolation levels below the last stable offset.
  const isStable = committed || ranges.some(({ from, stable = -1 }) => from < stable);
  let responses = await request(leader, ranges, isStable);
  if (!isStable && responses.some(([, one]) => hasEndedTransaction(one)))
    responses = await request(leader, ranges, true);
  return responses.map(([range, one]) => {
    const [error, stable] = [errorIn(leader, range, one), Number(one.lastStableOffset)];
    const logEnd = committed ? stable : Number(one.highWatermark);
    return { range, error, logEnd, stable, batches: error === null ? batchesIn(range, one, committed) : [] };
  });
}

function hasEndedTransaction({ records, lastStableOffset }: Response): boolean {
  if (records === null) return false;
  return splitBatches(records).spans.some(({ position }) => {
    const { transactional, control, baseOffset } = readBatchHeader(records.subarray(position));
    return transactional && !control && baseOffset < lastStableOffset;
  });
}

async function request(
  leader: KafkaClient,
  ranges: readonly FetchRange[],
  committed: boolean,
): Promise<readonly (readonly [FetchRange, Response])[]> {
  const byTopic = groupBy(ranges, ({ topic }) => topic);
  const topics = Array.from(byTopic, ([topic, ofTopic]) => ({
    topic,
    topicId: (ofTopic[0] as FetchRange).topicId, // `groupBy` returns no empty lists
    partitions: ofTopic.map(({ partition, from }) => ({
      partition,
      fetchOffset: BigInt(from),
      partitionMaxBytes: PARTITION_MAX_BYTES,
    })),
  }));
  const response = await leader.ask(FetchRequest, FetchResponse, {
    maxWaitMs: WAIT_MS,
    minBytes: 1,
    maxBytes: RESPONSE_MAX_BYTES,
    isolationLevel: committed ? 1 : 0,
    sessionEpoch: -1,
    topics,
    rackId: "",
  });
  if (response.errorCode !== 0) throw errorOf([...byTopic.keys()].join(", "), response);
  return response.responses.flatMap(({ topic: name, topicId, partitions }) => {
    // A response has either the topic name or the id, depending on its version.
    const topic = name || (topics.find((asked) => asked.topicId === topicId)?.topic ?? "");
    const asked = new Map(byTopic.get(topic)?.map((range) => [range.partition, range]));
    return partitions.flatMap((one) => {
      const range = asked.get(one.partitionIndex);
      return range === undefined ? [] : [[range, one] as const];
    });
  });
}

function errorIn(leader: KafkaClient, { topic, partition }: TopicPartition, response: Response): Fetched["error"] {
  if (response.errorCode === 0) return null;
  if (errorName(response.errorCode) === "OFFSET_OUT_OF_RANGE") return "out-of-range";
  return errorOf(`partition ${partition} of ${topic}`, response, permissionFor(leader, "Fetch", topic));
}

/** The first batch may begin before the range, and the last may be truncated. */
function* batchesIn(
  { topic, partition, from, end }: FetchRange,
  response: Response,
  committed: boolean,
): Generator<FetchedBatch> {
  const bytes = response.records ?? new Uint8Array(0);
  const { spans, end: last } = splitBatches(bytes);
  const stable = Number(response.lastStableOffset);
  const aborted = new AbortedRecords(response.abortedTransactions ?? []);
  if (last.reason === "bad-magic" || last.reason === "bad-length")
    throw new UserError(`partition ${partition} of ${topic} has a batch of an unknown format after offset ${from}`);
  for (const span of spans) {
    const batch = bytes.subarray(span.position, span.position + span.bytes);
    const header = readBatchHeader(batch);
    if (!isIntact(batch, 0, span.bytes))
      throw new UserError(`${topic}, partition ${partition}: the batch at offset ${header.baseOffset} is corrupt`);
    const records: Consumed[] = [];
    if (header.control) for (const marker of eachRecord(batch)) aborted.onMarker(header, marker);
    else {
      const isPending = header.transactional && stable >= 0 && header.baseOffset >= stable;
      const transaction = aborted.hides(header) ? "aborted" : isPending && !committed ? "pending" : null;
      const marks: Partial<Consumed> = {
        ...(transaction && { transaction }),
        ...(header.logAppendTime && { isLogAppendTime: true }),
      };
      for (const record of committed && transaction !== null ? [] : eachRecord(batch))
        if (record.offset >= from && record.offset < end) records.push({ topic, partition, ...record, ...marks });
    }
    yield { records, next: Math.min(Math.max(header.lastOffset + 1, from), end) };
    if (header.lastOffset + 1 >= end) return;
  }
}

export const bytesOf = ({ key, value, headers }: RecordView): number =>
  headers.reduce(
    (sum, one) => sum + one.key.length + (one.value?.length ?? 0),
    (key?.length ?? 0) + (value?.length ?? 0),
  );
