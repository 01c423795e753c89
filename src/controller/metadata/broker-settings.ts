/** All broker settings: Apache Kafka's, the ZooKeeper settings of older Kafka versions, and Kontiki's own. */
import { KAFKA_SETTINGS } from "./kafka-settings.js";
import { OWN_SETTINGS } from "./own-settings.js";
import { ZOOKEEPER_SETTINGS } from "./zookeeper-settings.js";
import type { Coordinator, BrokerSetting } from "./setting-layers.js";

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
  ...OWN_SETTINGS,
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
