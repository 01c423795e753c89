/** What the registry needs of its topic, which is an ordinary one: clients may have created it, and may change it. */
import type { InternalTopic } from "../shards/internal-topic.js";
import { SCHEMAS_TOPIC } from "./registry.js";

/** JSON takes up to six bytes for one of a schema's text. `copy` and `restore` refuse a batch above this setting. */
const MESSAGE_MAX_BYTES = 32 * 1024 * 1024;
const SEGMENT_BYTES = 100 * 1024 * 1024;

export function schemasTopic(settings: { number(name: string): number }): InternalTopic {
  return {
    name: SCHEMAS_TOPIC,
    contents: "schemas",
    consequence: "schemas cannot be registered",
    partitions: 1,
    replicationFactor: settings.number("offsets.topic.replication.factor"),
    factorSetting: "offsets.topic.replication.factor",
    brokersExpected: settings.number("kontiki.brokers.expected"),
    segmentBytes: SEGMENT_BYTES,
    settings: new Map([
      ["cleanup.policy", "compact"],
      ["max.message.bytes", String(MESSAGE_MAX_BYTES)],
      // The cluster's defaults may allow the loss of records. Here that would give an id twice.
      ["kontiki.acks.durable", "true"],
      ["unclean.leader.election.enable", "false"],
    ]),
  };
}

/** Why the topic cannot be read; null if it can. */
export function partitionsFault(count: number): string | null {
  if (count === 1) return null;
  return (
    `The topic ${SCHEMAS_TOPIC} has ${count} partitions, but the schema registry requires exactly one. ` +
    `If you do not need its contents, delete it with "kontiki topics delete ${SCHEMAS_TOPIC} --delete-schemas": the next registration recreates it.`
  );
}

export interface TopicRules {
  readonly cleanupCompact: boolean;
  readonly cleanupDelete: boolean;
  readonly maxMessageBytes: number;
}

/** Why a batch of that size is not written, with Confluent's code; null if it is. */
export function writeFault(
  rules: TopicRules,
  bytes: number,
): { readonly code: number; readonly message: string } | null {
  const alter = (setting: string) => `Run "kontiki topics alter ${SCHEMAS_TOPIC} --config ${setting}".`;
  if (rules.cleanupDelete || !rules.cleanupCompact) {
    const message = `The topic ${SCHEMAS_TOPIC} must have cleanup.policy=compact, because retention would delete schemas.`;
    return { code: 50001, message: `${message} ${alter("cleanup.policy=compact")}` };
  }
  if (bytes <= rules.maxMessageBytes) return null;
  const message = `The schema requires a batch of ${bytes} bytes, but the topic ${SCHEMAS_TOPIC} allows at most ${rules.maxMessageBytes}.`;
  return { code: 42209, message: `${message} ${alter(`max.message.bytes=${Math.max(bytes, MESSAGE_MAX_BYTES)}`)}` };
}
