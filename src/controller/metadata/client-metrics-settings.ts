/** The settings of a client metrics subscription (KIP-714). A subscription exists while any of them is set. */
import type { MetadataImage } from "./image-interfaces.js";
import type { LayeredSetting, SettingValue } from "./setting-layers.js";
import { normalised } from "./parse-setting-value.js";

export const DEFAULT_PUSH_INTERVAL_MS = 300_000;

export const CLIENT_METRICS_SETTINGS: readonly LayeredSetting[] = [
  { name: "interval.ms", type: "int", default: String(DEFAULT_PUSH_INTERVAL_MS), min: 100, max: 3_600_000 },
  { name: "match", type: "list", default: "" }, // the broker that receives a change validates the patterns
  { name: "metrics", type: "list", default: "" },
];

export function clientMetricsSetting(name: string): LayeredSetting | null {
  return CLIENT_METRICS_SETTINGS.find((setting) => setting.name === name) ?? null;
}

/** Returns the setting's values from all sources, with the effective value first. */
export function clientMetricsValues(
  image: Pick<MetadataImage, "config">,
  subscription: string,
  setting: LayeredSetting,
): readonly SettingValue[] {
  const { name } = setting;
  const own = image.config("client-metrics", subscription).get(name);
  const standard: SettingValue = { name, value: setting.default ?? "", source: "default" };
  return own === undefined
    ? [standard]
    : [{ name, value: normalised(setting, own), source: "client-metrics" }, standard];
}
