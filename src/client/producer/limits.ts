/** Limits of a topic, from its settings: a record that the topic would refuse is reported before later ones are written. */
import { type CodecName, HEADER_BYTES } from "../../protocol/records/batch.js";
import { buildBatch, type NewRecord } from "../../protocol/records/builder.js";
import { canDescribeConfigs, configValues } from "../admin/configs.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import type { TopicLeaders } from "../cluster/topic-leaders.js";

/** The default limit of Kafka's clients, for users that may not read settings. */
export const USUAL_BATCH_BYTES = 1_000_000;
/** Lengths, deltas and flags of a record without headers, at most. */
const RECORD_OVERHEAD_BYTES = 36;
const HEADER_OVERHEAD_BYTES = 10;

export interface TopicLimits {
  readonly topic: string;
  /** Of any batch, compressed; Infinity where it is unknown. */
  readonly maxBytes: number;
  readonly needsKeys: boolean;
  /** Infinity where records stay for ever, or it is unknown. */
  readonly retentionMs: number;
  /** True: the broker's clock replaces the timestamps of records. */
  readonly isLogAppendTime: boolean;
  /** Set if the settings could not be read, so that the fields above restrict nothing. */
  readonly isUnknown?: true;
}

/** @param leaders whose metadata was read */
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

/** What a record adds to a batch without compression, at most. */
export function maxBytesOf({ key, value, headers }: NewRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers ?? [])
    bytes += HEADER_OVERHEAD_BYTES + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return bytes;
}

/** Why the topic would refuse a record, after "line 7 " or "the record "; null: no reason is known before it is sent. */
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

/** Why a record cannot go to this partition; null if it can. */
export const missingPartition = (topic: string, partition: number, count: number): string | null =>
  Number.isInteger(partition) && partition >= 0 && partition < count
    ? null
    : `${topic} has no partition ${partition}: it has ${count}, numbered from 0`;
