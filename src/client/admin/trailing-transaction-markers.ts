/** Detects partitions whose last offsets contain only transaction markers and aborted records, by fetching them. */
import { groupBy } from "../../platform/base/group-by.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { AbortedRecords, type AbortedTransaction } from "../../protocol/records/aborted-records.js";
import { isIntact, readBatchHeader, splitBatches } from "../../protocol/records/batch.js";
import { eachRecord } from "../../protocol/records/record-reader.js";
import { FetchRequest, FetchResponse } from "../../protocol/wire/messages/01-fetch.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import type { TopicPartition } from "../cluster/topic-partition.js";

/** A batch with one marker has 78 bytes. */
const MARKER_MAX_BYTES = 128;
/** Fetch limits per partition and per leader. A tail that exceeds them is assumed to contain consumable records. */
const TAIL_MAX_BYTES = 64 << 10;
const RESPONSE_MAX_BYTES = 4 << 20;
/** Timeout for a tail in tiered storage, after which it is assumed to contain consumable records. */
const DOWNLOAD_MS = 250;

/** The offsets of a partition from `from` up to its end. */
export interface Tail extends TopicPartition {
  readonly topicId: Uuid;
  readonly from: number;
  readonly end: number;
}

/**
 * Returns the tails that contain only transaction markers and aborted records. Such a tail ends with a marker, so its
 * last offset is read first, which is cheap if there are no transactions. Requires READ on the topics.
 */
export async function tailsWithoutRecords<T extends Tail>(
  leader: KafkaClient,
  tails: readonly T[],
): Promise<readonly T[]> {
  const marked = await withoutRecords(leader, tails, ({ end }) => end - 1, MARKER_MAX_BYTES);
  const longer = marked.filter(({ from, end }) => end - from > 1);
  const aborted = await withoutRecords(leader, longer, ({ from }) => from, TAIL_MAX_BYTES);
  return [...marked.filter(({ from, end }) => end - from === 1), ...aborted];
}

async function withoutRecords<T extends Tail>(
  leader: KafkaClient,
  tails: readonly T[],
  fromOf: (tail: T) => number,
  partitionMaxBytes: number,
): Promise<readonly T[]> {
  if (tails.length === 0) return [];
  const topics = [...groupBy(tails, ({ topic }) => topic).values()].flatMap((ofTopic) =>
    ofTopic.slice(0, 1).map(({ topic, topicId }) => ({ topic, topicId, ofTopic })),
  );
  const { responses } = await leader.ask(FetchRequest, FetchResponse, {
    ...{ maxWaitMs: DOWNLOAD_MS, minBytes: 0, maxBytes: RESPONSE_MAX_BYTES },
    ...{ isolationLevel: 1, sessionEpoch: -1, rackId: "" },
    topics: topics.map(({ topic, topicId, ofTopic }) => ({
      ...{ topic, topicId },
      partitions: ofTopic.map((tail) => {
        return { partition: tail.partition, fetchOffset: BigInt(fromOf(tail)), partitionMaxBytes };
      }),
    })),
  });
  // Newer versions name a topic by its id alone, and older ones by its name.
  const byTopic = groupBy(responses, ({ topic, topicId }) => topic || topicId);
  return topics.flatMap(({ topic, topicId, ofTopic }) => {
    const fetched = (byTopic.get(topic) ?? byTopic.get(topicId) ?? []).flatMap(({ partitions }) => partitions);
    const byPartition = new Map(fetched.map((one) => [one.partitionIndex, one]));
    return ofTopic.filter(({ partition, end }) => {
      const { errorCode, records, abortedTransactions } = byPartition.get(partition) ?? {};
      return errorCode === 0 && records != null && hiddenUpTo(records, abortedTransactions ?? []) >= end;
    });
  });
}

/**
 * Returns the offset after the leading batches that are invisible to read_committed consumers, or -1 if there are none.
 */
function hiddenUpTo(fetched: Uint8Array, aborted: readonly AbortedTransaction[]): number {
  const transactions = new AbortedRecords(aborted);
  let end = -1;
  for (const { position, bytes: size } of splitBatches(fetched).spans) {
    const bytes = fetched.subarray(position, position + size);
    if (!isIntact(bytes, 0, size)) break;
    const header = readBatchHeader(bytes);
    if (header.control)
      for (const marker of eachRecord(bytes, { maxBytes: size })) transactions.onMarker(header, marker);
    else if (!transactions.hides(header) && header.recordCount > 0) break;
    end = header.lastOffset + 1;
  }
  return end;
}
