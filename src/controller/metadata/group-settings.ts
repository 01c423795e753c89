/**
 * All group settings (Apache Kafka 4.3: KIP-848, KIP-932, KIP-1071; 4.4: KIP-1191), with the broker settings that
 * provide their defaults and bounds.
 */
import type { MetadataImage } from "./image-interfaces.js";
import {
  brokerLayers,
  layeredValues,
  type BrokerDefaults,
  type LayeredSetting,
  type SettingValue,
} from "./setting-layers.js";
import { normalised, readValue } from "./parse-setting-value.js";
import { topicNameFault } from "./topic-name.js";
import type { NumberName } from "./setting-types.js";
import { inheritedDefault, type BrokerNumberName } from "./broker-settings.js";

export interface GroupSetting extends LayeredSetting {
  readonly type: "int" | "boolean" | "string";
  /** The name of the broker setting that provides the default. */
  readonly broker?: BrokerNumberName;
  /** The names of the broker settings that bound the group's value. */
  readonly minSetting?: BrokerNumberName;
  readonly maxSetting?: BrokerNumberName;
}

type Kind = "consumer" | "share" | "streams";

function ofBroker<K extends Kind, Name extends string>(kind: K, name: Name) {
  return { name: `${kind}.${name}`, broker: `group.${kind}.${name}` } as const;
}

function bounded<K extends Kind, Name extends string>(kind: K, name: Name) {
  return {
    ...ofBroker(kind, name),
    minSetting: `group.${kind}.min.${name}`,
    maxSetting: `group.${kind}.max.${name}`,
  } as const;
}

/** `earliest`, `latest`, or `by_duration:` with an ISO 8601 duration. */
const OFFSET_RESET = /^(earliest|latest|by_duration:\+?P(?=.)(\d+D)?(T(?=.)(\d+H)?(\d+M)?(\d+(\.\d{1,9})?S)?)?)$/i;

const DEAD_LETTER_TOPIC = "errors.deadletterqueue.topic.name";

// prettier-ignore
const TABLE = [
  { ...bounded("consumer", "assignment.interval.ms"), type: "int", min: 0 },
  { ...bounded("consumer", "heartbeat.interval.ms"), type: "int", min: 1 },
  { ...bounded("consumer", "session.timeout.ms"), type: "int", min: 1 },
  { name: "errors.deadletterqueue.copy.record.enable", type: "boolean", default: "false" },
  { name: DEAD_LETTER_TOPIC, type: "string", default: "" },
  { ...bounded("share", "assignment.interval.ms"), type: "int", min: 0 },
  { name: "share.auto.offset.reset", type: "string", default: "latest", pattern: OFFSET_RESET },
  { ...bounded("share", "delivery.count.limit"), type: "int", min: 2 },
  { ...bounded("share", "heartbeat.interval.ms"), type: "int", min: 1 },
  { name: "share.isolation.level", type: "string", default: "read_uncommitted", oneOf: ["read_committed", "read_uncommitted"] },
  { ...bounded("share", "partition.max.record.locks"), type: "int", min: 100 },
  { ...bounded("share", "record.lock.duration.ms"), type: "int", min: 1000 },
  { name: "share.renew.acknowledge.enable", type: "boolean", default: "true" },
  { ...bounded("share", "session.timeout.ms"), type: "int", min: 1 },
  { ...bounded("streams", "assignment.interval.ms"), type: "int", min: 0 },
  { ...bounded("streams", "heartbeat.interval.ms"), type: "int", min: 1 },
  { ...ofBroker("streams", "initial.rebalance.delay.ms"), type: "int", min: 0 },
  { ...ofBroker("streams", "num.standby.replicas"), maxSetting: "group.streams.max.standby.replicas", type: "int", min: 0 },
  { ...bounded("streams", "session.timeout.ms"), type: "int", min: 1 },
] as const satisfies readonly Declaration[];

/** A setting that names a broker setting has its default. */
type Declaration = Omit<GroupSetting, "default"> &
  ({ readonly broker?: never; readonly default: string } | { readonly default?: never });

export const GROUP_SETTINGS: readonly GroupSetting[] = TABLE.map((row: Declaration) => ({
  ...row,
  default: row.default ?? inheritedDefault(row.broker === undefined ? [] : [{ name: row.broker }]),
}));
type GroupRow = (typeof TABLE)[number];
export type GroupSettingName = GroupRow["name"];
export type GroupNumberName = NumberName<GroupRow>;

const BY_NAME: ReadonlyMap<string, GroupSetting> = new Map(GROUP_SETTINGS.map((setting) => [setting.name, setting]));

export function groupSetting(name: string): GroupSetting | null {
  return BY_NAME.get(name) ?? null;
}

/** Returns the setting's values from all sources, with the effective value first. */
export function groupSettingValues(
  image: MetadataImage,
  group: string,
  setting: GroupSetting,
  defaults: BrokerDefaults,
): readonly SettingValue[] {
  const own = image.config("group", group).get(setting.name);
  const synonyms = setting.broker === undefined ? [] : [{ name: setting.broker }];
  const inherited = layeredValues(setting, synonyms, brokerLayers(image, defaults));
  return own === undefined
    ? inherited
    : [{ name: setting.name, value: normalised(setting, own), source: "group" }, ...inherited];
}

/** @param broker returns the effective value of a broker setting */
export function wrongGroupSetting(
  name: string,
  value: string,
  broker: (name: BrokerNumberName) => string | null,
): string | null {
  const setting = groupSetting(name);
  if (setting === null) return "no such group setting";
  const reading = readValue(setting, value);
  if (!reading.ok) return reading.wrong;
  if (name === DEAD_LETTER_TOPIC) return wrongDeadLetterTopic(reading.text);
  const number = Number(reading.text);
  const bound = (limit: BrokerNumberName | undefined) => (limit === undefined ? null : broker(limit));
  const [min, max] = [bound(setting.minSetting), bound(setting.maxSetting)];
  if (min !== null && number < Number(min)) return `must be at least ${min}, the broker's ${setting.minSetting}`;
  if (max !== null && number > Number(max)) return `must be at most ${max}, the broker's ${setting.maxSetting}`;
  return null;
}

function wrongDeadLetterTopic(name: string): string | null {
  if (name.startsWith("__")) return 'must not start with "__", which is reserved for internal topics';
  return name === "" ? null : topicNameFault(name);
}

/** With a heartbeat interval above its session timeout, a member would lose its session between two heartbeats. */
export function groupSettingsConflict(value: (setting: GroupSetting) => string | null): string | null {
  for (const kind of ["consumer", "share", "streams"]) {
    const [interval, timeout] = [`${kind}.heartbeat.interval.ms`, `${kind}.session.timeout.ms`].map(groupSetting);
    if (interval == null || timeout == null) continue;
    if (Number(value(interval)) >= Number(value(timeout))) return `${interval.name} must be below ${timeout.name}`;
  }
  return null;
}

/**
 * Returns a group's override of a numeric setting, or null if it has none. The value is clamped to the broker's bounds,
 * which may have changed since it was set.
 */
export function groupNumber(
  own: ReadonlyMap<string, string>,
  name: GroupNumberName,
  broker: (name: BrokerNumberName) => number,
): number | null {
  const [setting, text] = [groupSetting(name), own.get(name)];
  if (setting === null || text === undefined) return null;
  const { minSetting, maxSetting } = setting;
  const raised = minSetting === undefined ? Number(text) : Math.max(Number(text), broker(minSetting));
  return maxSetting === undefined ? raised : Math.min(raised, broker(maxSetting));
}
