/** Limits of a topic, from its settings: a record that the topic would refuse is reported before later ones are written. */
import { buildBatch, type NewRecord } from "../../protocol/records/builder.js";
import { canDescribeConfigs, configValues } from "../../client/admin/configs.js";
import type { TopicLeaders } from "../../client/cluster/topic-leaders.js";

/** The default limit of Kafka's clients, for users that may not read settings. */
const USUAL_BYTES = 1_000_000;
/** At most the header, lengths and flags of a batch with one record. */
const OVERHEAD_BYTES = 128;

export interface TopicLimits {
  readonly topic: string;
  /** Of a batch with several records. */
  readonly batchMaxBytes: number;
  /** Infinity where it is unknown. */
  readonly lineMaxBytes: number;
  readonly needsKeys: boolean;
}

/** @param leaders whose metadata was read */
export async function topicLimits(leaders: TopicLeaders): Promise<TopicLimits> {
  const { first: client, topic } = leaders;
  const isReadable = canDescribeConfigs(client) && leaders.may("describe-configs");
  const names = ["max.message.bytes", "segment.bytes", "cleanup.policy"];
  const values = (await configValues(client, "topic", isReadable ? [topic] : [], names)).get(topic);
  const least = Math.min(
    Number(values?.get("max.message.bytes") ?? Infinity),
    Number(values?.get("segment.bytes") ?? Infinity),
  );
  return {
    topic,
    batchMaxBytes: Math.min(least, USUAL_BYTES),
    lineMaxBytes: least,
    needsKeys: values?.get("cleanup.policy")?.includes("compact") === true,
  };
}

/** Why the topic would refuse a record, after "line 7 "; null: no reason is known before it is sent. */
export function violationOf(record: NewRecord, { topic, lineMaxBytes, needsKeys }: TopicLimits): string | null {
  if (needsKeys && record.key === null)
    return `has no key, but ${topic} is compacted and accepts only records with keys: give them with --key-separator or --key`;
  if (OVERHEAD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0) <= lineMaxBytes) return null;
  const bytes = buildBatch([record]).length;
  return bytes <= lineMaxBytes
    ? null
    : `is too large: its batch has ${bytes} bytes, and ${topic} accepts at most ${lineMaxBytes} (max.message.bytes, segment.bytes): "kontiki topics alter ${topic} --config max.message.bytes=${bytes}" raises the limit`;
}
