/** All topic settings (Apache Kafka 4.4 and Kontiki's own), with their broker synonyms. */
import { hasReducedMinIsr, MIN_ISR } from "./default-min-isr.js";
import type { MetadataImage } from "./image-interfaces.js";
import {
  brokerLayers,
  layeredValues,
  type BrokerDefaults,
  type LayeredSetting,
  type SettingValue,
  type Synonym,
} from "./setting-layers.js";
import { listOf, normalised } from "./parse-setting-value.js";
import {
  FIRST_NEW_OFFSET_MAX,
  FIRST_PRODUCED_OFFSET,
} from "../../protocol/wire/internal/force-partition-recovery-api.js";
import { internalTopicSettings } from "./topic-name.js";
import type { FlagName, ListName, NumberName } from "./setting-types.js";
import { inheritedDefault, type BrokerSettingName } from "./broker-settings.js";

export interface TopicSetting extends LayeredSetting {
  readonly type: "int" | "long" | "double" | "boolean" | "string" | "list";
  /** The broker settings that provide the default. The first one that is set applies. */
  readonly synonyms: readonly (Synonym & { readonly name: BrokerSettingName })[];
  /** The setting is stored and reported, but has no effect. */
  readonly use?: "none";
  /** Hidden from DescribeConfigs. */
  readonly internal?: boolean;
}

/** A setting with synonyms has their default, so only one without any declares its own. */
type Declaration = Omit<TopicSetting, "default"> &
  ({ readonly synonyms: readonly []; readonly default: string | null } | { readonly default?: never });

/** The only supported subject name strategy: a topic's subjects are TOPIC-key and TOPIC-value. */
const TOPIC_NAME_STRATEGY = "io.confluent.kafka.serializers.subject.TopicNameStrategy";

// prettier-ignore
const TABLE = [
  { name: "cleanup.policy", type: "list", oneOf: ["compact", "delete"], synonyms: [{ name: "log.cleanup.policy" }] },
  { name: "compression.gzip.level", type: "int", use: "none", min: 1, max: 9, orIn: [-1], synonyms: [{ name: "compression.gzip.level" }] },
  { name: "compression.lz4.level", type: "int", use: "none", min: 1, max: 17, synonyms: [{ name: "compression.lz4.level" }] },
  { name: "compression.type", type: "string", oneOf: ["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"], synonyms: [{ name: "compression.type" }] },
  { name: "compression.zstd.level", type: "int", use: "none", min: -131072, max: 22, synonyms: [{ name: "compression.zstd.level" }] },
  { name: "confluent.key.schema.validation", type: "boolean", default: "false", synonyms: [] },
  { name: "confluent.key.subject.name.strategy", type: "string", default: TOPIC_NAME_STRATEGY, oneOf: [TOPIC_NAME_STRATEGY], synonyms: [] },
  { name: "confluent.value.schema.validation", type: "boolean", default: "false", synonyms: [] },
  { name: "confluent.value.subject.name.strategy", type: "string", default: TOPIC_NAME_STRATEGY, oneOf: [TOPIC_NAME_STRATEGY], synonyms: [] },
  { name: "delete.retention.ms", type: "long", min: 0, synonyms: [{ name: "log.cleaner.delete.retention.ms" }] },
  { name: "errors.deadletterqueue.group.enable", type: "boolean", default: "false", synonyms: [] },
  { name: "file.delete.delay.ms", type: "long", min: 0, synonyms: [{ name: "log.segment.delete.delay.ms" }] },
  { name: "flush.messages", type: "long", min: 1, synonyms: [{ name: "log.flush.interval.messages" }] },
  { name: "flush.ms", type: "long", min: 0, synonyms: [{ name: "log.flush.interval.ms" }, { name: "log.flush.scheduler.interval.ms" }] },
  { name: "follower.replication.throttled.replicas", type: "list", default: "", pattern: /^(\*|\d+:\d+)$/, synonyms: [] },
  { name: "index.interval.bytes", type: "int", min: 0, synonyms: [{ name: "log.index.interval.bytes" }] },
  { name: "internal.segment.bytes", type: "int", default: null, synonyms: [], internal: true },
  // If true, a record is acknowledged once every in-sync replica has flushed it. If false, acknowledgements do not wait
  // for a flush, as in Kafka. See docs/concepts/guarantees.md.
  { name: "kontiki.acks.durable", type: "boolean", synonyms: [{ name: "kontiki.acks.durable" }] },
  { name: FIRST_PRODUCED_OFFSET, type: "long", default: "0", min: 0, max: FIRST_NEW_OFFSET_MAX, synonyms: [], internal: true },
  { name: "kontiki.retention.under.pressure", type: "string", oneOf: ["delete", "keep"], synonyms: [{ name: "kontiki.retention.under.pressure" }] },
  { name: "leader.replication.throttled.replicas", type: "list", default: "", pattern: /^(\*|\d+:\d+)$/, synonyms: [] },
  { name: "local.retention.bytes", type: "long", min: -2, synonyms: [{ name: "log.local.retention.bytes" }] },
  { name: "local.retention.ms", type: "long", min: -2, synonyms: [{ name: "log.local.retention.ms" }] },
  { name: "max.compaction.lag.ms", type: "long", min: 1, synonyms: [{ name: "log.cleaner.max.compaction.lag.ms" }] },
  { name: "max.decompressed.message.bytes", type: "int", min: 1, max: 2147483639, synonyms: [{ name: "max.decompressed.message.bytes" }] },
  { name: "max.message.bytes", type: "int", min: 0, synonyms: [{ name: "message.max.bytes" }] },
  { name: "message.timestamp.after.max.ms", type: "long", min: 0, synonyms: [{ name: "log.message.timestamp.after.max.ms" }] },
  { name: "message.timestamp.before.max.ms", type: "long", min: 0, synonyms: [{ name: "log.message.timestamp.before.max.ms" }] },
  { name: "message.timestamp.type", type: "string", oneOf: ["CreateTime", "LogAppendTime"], synonyms: [{ name: "log.message.timestamp.type" }] },
  { name: "min.cleanable.dirty.ratio", type: "double", min: 0, max: 1, synonyms: [{ name: "log.cleaner.min.cleanable.ratio" }] },
  { name: "min.compaction.lag.ms", type: "long", min: 0, synonyms: [{ name: "log.cleaner.min.compaction.lag.ms" }] },
  { name: "min.insync.replicas", type: "int", min: 1, synonyms: [{ name: "min.insync.replicas" }] },
  { name: "preallocate", type: "boolean", use: "none", synonyms: [{ name: "log.preallocate" }] },
  { name: "remote.copy.lag.bytes", type: "long", min: -1, synonyms: [{ name: "log.remote.copy.lag.bytes" }] },
  { name: "remote.copy.lag.ms", type: "long", min: -1, synonyms: [{ name: "log.remote.copy.lag.ms" }] },
  { name: "remote.log.copy.disable", type: "boolean", default: "false", synonyms: [] },
  { name: "remote.log.delete.on.disable", type: "boolean", default: "false", synonyms: [] },
  { name: "remote.storage.enable", type: "boolean", default: "false", synonyms: [] },
  { name: "retention.bytes", type: "long", synonyms: [{ name: "log.retention.bytes" }] },
  { name: "retention.ms", type: "long", min: -1, synonyms: [{ name: "log.retention.ms" }, { name: "log.retention.minutes", unitMs: 60000 }, { name: "log.retention.hours", unitMs: 3600000 }] },
  { name: "segment.bytes", type: "int", min: 1048576, synonyms: [{ name: "log.segment.bytes" }] },
  { name: "segment.index.bytes", type: "int", min: 4, synonyms: [{ name: "log.index.size.max.bytes" }] },
  { name: "segment.jitter.ms", type: "long", use: "none", min: 0, synonyms: [{ name: "log.roll.jitter.ms" }, { name: "log.roll.jitter.hours", unitMs: 3600000 }] },
  { name: "segment.ms", type: "long", min: 1, synonyms: [{ name: "log.roll.ms" }, { name: "log.roll.hours", unitMs: 3600000 }] },
  { name: "unclean.leader.election.enable", type: "boolean", synonyms: [{ name: "unclean.leader.election.enable" }] },
] as const satisfies readonly Declaration[];

export const TOPIC_SETTINGS: readonly TopicSetting[] = TABLE.map((row: Declaration) => ({
  ...row,
  default: row.default ?? inheritedDefault(row.synonyms),
}));
type TopicRow = (typeof TABLE)[number];
export type TopicSettingName = TopicRow["name"];
export type TopicNumberName = NumberName<TopicRow>;

const BY_NAME: ReadonlyMap<string, TopicSetting> = new Map(TOPIC_SETTINGS.map((setting) => [setting.name, setting]));

export function isTopicSettingName(name: string): name is TopicSettingName {
  return BY_NAME.has(name);
}

export function topicSetting(name: string): TopicSetting | null {
  return BY_NAME.get(name) ?? null;
}

/** Returns the setting's values from all sources, with the effective value first. Empty if there is no value at all. */
export function topicSettingValues(
  image: MetadataImage,
  topic: string,
  setting: TopicSetting,
  defaults: BrokerDefaults,
): readonly SettingValue[] {
  if (setting.name === MIN_ISR && hasReducedMinIsr(image, topic))
    return [{ name: MIN_ISR, value: "1", source: "default" }];
  const own = image.config("topic", topic).get(setting.name);
  // Some builds auto-created internal topics without their settings, so retention would delete committed offsets.
  const needed = internalTopicSettings(topic).get(setting.name);
  if (own === undefined && needed !== undefined) return [{ name: setting.name, value: needed, source: "default" }];
  const inherited = layeredValues(setting, setting.synonyms, brokerLayers(image, defaults));
  return own === undefined
    ? inherited
    : [{ name: setting.name, value: normalised(setting, own), source: "topic" }, ...inherited];
}

/** Returns the setting's effective value, or null if it has none. */
export function topicSettingText(
  image: MetadataImage,
  topic: string,
  name: TopicSettingName,
  defaults: BrokerDefaults,
): string | null {
  const setting = topicSetting(name);
  return setting === null ? null : (topicSettingValues(image, topic, setting, defaults)[0]?.value ?? null);
}

/** A snapshot of all effective settings of a topic. */
export class EffectiveTopicSettings {
  constructor(readonly values: ReadonlyMap<string, string>) {}

  /** Returns null if the setting is unset and has no default. */
  text(name: TopicSettingName): string | null {
    return this.values.get(name) ?? null;
  }

  /** Returns NaN if there is no value. Values above 2^53 lose precision, but they mean "no limit" anyway. */
  number(name: TopicNumberName): number {
    return Number(this.text(name) ?? "NaN");
  }

  flag(name: FlagName<TopicRow>): boolean {
    return this.text(name) === "true";
  }

  list(name: ListName<TopicRow>): readonly string[] {
    return listOf(this.text(name) ?? "");
  }
}

/**
 * Whether schema validation applies. It is skipped for an unsupported subject name strategy, which can only come from
 * ZooKeeper metadata written by another broker implementation.
 */
export function demandsSchema(settings: EffectiveTopicSettings, part: "key" | "value"): boolean {
  return (
    settings.flag(`confluent.${part}.schema.validation`) &&
    settings.text(`confluent.${part}.subject.name.strategy`) === TOPIC_NAME_STRATEGY
  );
}

export function effectiveTopicSettings(
  image: MetadataImage,
  topic: string,
  defaults: BrokerDefaults,
): EffectiveTopicSettings {
  const layers = brokerLayers(image, defaults); // computed once, since this may run for thousands of topics
  const own = image.config("topic", topic);
  const needed = internalTopicSettings(topic);
  const values = new Map<string, string>();
  for (const setting of TOPIC_SETTINGS) {
    const value =
      own.has(setting.name) || needed.has(setting.name)
        ? topicSettingValues(image, topic, setting, defaults)[0]?.value
        : layeredValues(setting, setting.synonyms, layers)[0]?.value;
    if (value !== undefined) values.set(setting.name, value);
  }
  if (values.get("remote.storage.enable") === "true") {
    // The controller rejects compaction of a tiered topic, but cannot see the default in a broker's configuration file.
    const policies = listOf(values.get("cleanup.policy") ?? "");
    values.set("cleanup.policy", policies.filter((policy) => policy !== "compact").join(","));
  }
  return new EffectiveTopicSettings(values);
}

/**
 * The effective min.insync.replicas, capped at the replication factor as in Kafka. It depends only on the stored
 * settings, so that all nodes and versions agree on it (default-min-isr.ts).
 */
export function effectiveMinIsr(
  image: MetadataImage,
  topic: string,
  replicationFactor: number,
  defaults: BrokerDefaults,
): number {
  const inherited = () =>
    brokerLayers(image, defaults)
      .map((layer) => layer.value(MIN_ISR))
      .find((value) => value != null);
  const text = image.config("topic", topic).get(MIN_ISR) ?? inherited();
  return Math.min(Number(text ?? "1"), replicationFactor);
}
