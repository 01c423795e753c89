/**
 * Checks records against a topic's settings, so that an invalid record is reported before later records are written.
 */
import { type CodecName, HEADER_BYTES } from "../../protocol/records/batch.js";
import { buildBatch, type NewRecord } from "../../protocol/records/build-batch.js";
import { canDescribeConfigs, configValues } from "../admin/configs.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import type { TopicLeaders } from "../cluster/topic-leaders.js";

/** The default batch limit of Kafka's clients, for users who may not read the topic's settings. */
export const USUAL_BATCH_BYTES = 1_000_000;
/** The maximum size of a record's lengths, deltas and attributes, excluding headers. */
const RECORD_OVERHEAD_BYTES = 36;
const HEADER_OVERHEAD_BYTES = 10;

export interface TopicLimits {
  readonly topic: string;
  /** The maximum size of a batch after compression, or Infinity if unknown. */
  readonly maxBytes: number;
  readonly needsKeys: boolean;
  /** Infinity if retention is unlimited or unknown. */
  readonly retentionMs: number;
  /** True: the broker's clock replaces the timestamps of records. */
  readonly isLogAppendTime: boolean;
  /** Set if the settings could not be read, so that the fields above restrict nothing. */
  readonly isUnknown?: true;
}

/** @param leaders must already have been refreshed */
export async function topicLimits(client: KafkaClient, leaders: TopicLeaders): Promise<TopicLimits> {
  const { topic } = leaders;
  const isReadable = canDescribeConfigs(client) && leaders.may("describe-configs");
  const names = ["max.message.bytes", "segment.bytes", "cleanup.policy", "retention.ms", "message.timestamp.type"];
  const values = (await configValues(client, "topic", isReadable ? [topic] : [], names)).get(topic);
  const limit = (name: string) => Number(values?.get(name) ?? Infinity);
  const policy = values?.get("cleanup.policy") ?? "";
  return {
    topic,
    maxBytes: Math.min(limit("max.message.bytes"), limit("segment.bytes")),
    needsKeys: policy.includes("compact"),
    retentionMs: policy.includes("delete") && limit("retention.ms") >= 0 ? limit("retention.ms") : Infinity,
    isLogAppendTime: values?.get("message.timestamp.type") === "LogAppendTime",
    ...(values?.has("cleanup.policy") !== true && { isUnknown: true }),
  };
}

/** Returns an upper bound for a record's size in an uncompressed batch. */
export function maxBytesOf({ key, value, headers }: NewRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers ?? [])
    bytes += HEADER_OVERHEAD_BYTES + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return bytes;
}

/**
 * Returns why the topic would reject a record, as text to follow "line 7 " or "the record ", or null if it seems valid.
 */
export function violationOf(
  record: NewRecord,
  { topic, maxBytes, needsKeys }: TopicLimits,
  codec: CodecName = "none",
): string | null {
  if (needsKeys && record.key === null)
    return `has no key, but ${topic} is compacted and accepts only records with keys`;
  if (codec === "none" && HEADER_BYTES + maxBytesOf(record) <= maxBytes) return null;
  // A codec makes a record at most a little larger, and never twice as large.
  if (2 * (HEADER_BYTES + maxBytesOf(record)) <= maxBytes) return null;
  const bytes = buildBatch([record], { codec }).length;
  return bytes <= maxBytes
    ? null
    : `is too large: its batch has ${bytes} bytes, and ${topic} accepts at most ${maxBytes} (max.message.bytes, segment.bytes): "kontiki topics alter ${topic} --config max.message.bytes=${bytes}" raises the limit`;
}

/** Returns an error message if the partition does not exist, otherwise null. */
export const missingPartition = (topic: string, partition: number, count: number): string | null =>
  Number.isInteger(partition) && partition >= 0 && partition < count
    ? null
    : `${topic} has no partition ${partition}: it has ${count}, numbered from 0`;
