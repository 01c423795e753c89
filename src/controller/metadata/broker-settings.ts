/** All broker settings: Apache Kafka's, the ZooKeeper settings of older Kafka versions, and Kontiki's own. */
import { KAFKA_SETTINGS, type KafkaRow } from "./kafka-broker-setting-definitions.js";
import { KONTIKI_SETTINGS, type OwnRow } from "./kontiki-settings.js";
import { ZOOKEEPER_SETTINGS, type ZooKeeperRow } from "./zookeeper-settings.js";
import type { Coordinator, BrokerSetting, Synonym } from "./setting-layers.js";
import type { FlagName, ListName, NumberName } from "./setting-types.js";

type BrokerRow = KafkaRow | OwnRow | ZooKeeperRow;
export type BrokerSettingName = BrokerRow["name"];
export type BrokerNumberName = NumberName<BrokerRow>;
export type BrokerFlagName = FlagName<BrokerRow>;
/** Kafka declares the last two as strings, but a node splits them at commas. */
export type BrokerListName = ListName<BrokerRow> | "listener.security.protocol.map" | "metadata.log.dir";
/** Any setting can be read as text, and so can a listener's override. */
export type BrokerTextName =
  | BrokerSettingName
  | `listener.name.${string}.${"max.connections" | "max.connection.creation.rate" | "ssl.client.auth"}`;

/**
 * The getters that a component needs. Use this instead of declaring `number(name: string)`: TypeScript compares method
 * parameters bivariantly, so such a declaration would silently accept any name.
 */
export type SettingsReader<Getter extends keyof Getters> = Pick<Getters, Getter>;

interface Getters {
  text(name: BrokerTextName): string | null;
  number(name: BrokerNumberName): number;
  flag(name: BrokerFlagName): boolean;
}

/**
 * Whether the value requests a protection that this build does not implement, so that the node must not start. The
 * default value is always accepted.
 */
export function isUnsupportedGuard(setting: BrokerSetting, value: string): boolean {
  return setting.use === "guard" && value.trim() !== (setting.default ?? "");
}

/** Whether the setting applies in the given coordination mode. */
export function isFor(setting: BrokerSetting, coordinator: Coordinator): boolean {
  return (setting.coordinator ?? coordinator) === coordinator;
}

/** Sorted by name. */
export const BROKER_SETTINGS: readonly BrokerSetting[] = [
  ...KAFKA_SETTINGS,
  ...KONTIKI_SETTINGS,
  ...ZOOKEEPER_SETTINGS,
].sort((a, b) => (a.name < b.name ? -1 : 1));

const BY_NAME: ReadonlyMap<string, BrokerSetting> = new Map(BROKER_SETTINGS.map((setting) => [setting.name, setting]));
/** Matches the dynamic settings that can be overridden per listener. */
const OF_LISTENER =
  /^listener\.name\.[a-z0-9_-]+\.(max\.connections|max\.connection\.creation\.rate|num\.network\.threads|sasl\.(?:kerberos|login\.refresh)\..+)$/;

/**
 * Looks up a setting. A per-listener name such as `listener.name.internal.max.connections` has no default, because the
 * broker-wide value applies.
 */
export function brokerSetting(name: string): BrokerSetting | null {
  const ofAll = BY_NAME.get(OF_LISTENER.exec(name)?.[1] ?? name);
  if (ofAll === undefined) return null;
  return ofAll.name === name ? ofAll : { ...ofAll, name, default: null };
}

/** The default of a topic or group setting: that of its first broker synonym that has one. */
export function inheritedDefault(synonyms: readonly Synonym[]): string | null {
  for (const { name, unitMs } of synonyms) {
    const value = brokerSetting(name)?.default ?? null;
    if (value !== null) return unitMs === undefined ? value : String(Number(value) * unitMs);
  }
  return null;
}
