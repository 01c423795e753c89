/** The requirements on the `_schemas` topic. It is an ordinary topic, which clients may create and reconfigure. */
import type { InternalTopic } from "../shards/internal-topic-creation.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import { SCHEMAS_TOPIC } from "./registry-interfaces.js";

/** JSON escaping can expand a schema sixfold. `copy` and `restore` reject batches above this limit. */
const MESSAGE_MAX_BYTES = 32 * 1024 * 1024;
const SEGMENT_BYTES = 100 * 1024 * 1024;

export function schemasTopic(settings: SettingsReader<"number">): InternalTopic {
  return {
    name: SCHEMAS_TOPIC,
    contents: "schemas",
    consequence: "schemas cannot be registered",
    partitions: 1,
    factorSetting: "offsets.topic.replication.factor",
    brokerSettings: settings,
    segmentBytes: SEGMENT_BYTES,
    settings: new Map([
      ["cleanup.policy", "compact"],
      ["max.message.bytes", String(MESSAGE_MAX_BYTES)],
      // The cluster's defaults may allow record loss, which could cause a schema id to be assigned twice.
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

/** Returns the error, with Confluent's code, if the topic's settings forbid writing the batch. Otherwise null. */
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
