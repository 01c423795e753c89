/** Every setting that a node knows: Apache Kafka's, those that older versions had for ZooKeeper, and our own. */
import { KAFKA_SETTINGS } from "./kafka-settings.js";
import { OWN_SETTINGS } from "./own-settings.js";
import { ZOOKEEPER_SETTINGS } from "./zookeeper-settings.js";
import type { Coordinator, BrokerSetting } from "./setting-layers.js";

/** The value asks for protection that this build does not have, so a node must not start with it. One that asks for no more than the default does not. */
export function isUnsupportedGuard(setting: BrokerSetting, value: string): boolean {
  return setting.use === "guard" && value.trim() !== (setting.default ?? "");
}

/** Does it have an effect with that coordinator? */
export function isFor(setting: BrokerSetting, coordinator: Coordinator): boolean {
  return (setting.coordinator ?? coordinator) === coordinator;
}

/** By name. */
export const BROKER_SETTINGS: readonly BrokerSetting[] = [
  ...KAFKA_SETTINGS,
  ...OWN_SETTINGS,
  ...ZOOKEEPER_SETTINGS,
].sort((a, b) => (a.name < b.name ? -1 : 1));

const BY_NAME: ReadonlyMap<string, BrokerSetting> = new Map(BROKER_SETTINGS.map((setting) => [setting.name, setting]));
/** Settings that each listener may have for itself, changed while nodes run. */
const OF_LISTENER =
  /^listener\.name\.[a-z0-9_-]+\.(max\.connections|max\.connection\.creation\.rate|num\.network\.threads|sasl\.(?:kerberos|login\.refresh)\..+)$/;

/** Also by a listener's own name for it, `listener.name.internal.max.connections`, which has no default: the node's counts. */
export function brokerSetting(name: string): BrokerSetting | null {
  const ofAll = BY_NAME.get(OF_LISTENER.exec(name)?.[1] ?? name);
  if (ofAll === undefined) return null;
  return ofAll.name === name ? ofAll : { ...ofAll, name, default: null };
}
