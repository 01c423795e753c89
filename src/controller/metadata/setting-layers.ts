/**
 * Resolves a setting's effective value (KIP-226). In order of precedence: the topic or group override, the dynamic
 * per-broker value, the dynamic cluster-wide value, the node's environment, its file, and the built-in default.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { MetadataImage } from "./image-interfaces.js";
import { normalised, type ValueRule } from "./parse-setting-value.js";

export type SettingSource = "topic" | "group" | "client-metrics" | "broker" | "cluster" | "static" | "default";

export interface SettingValue {
  /** The name of the setting that supplied the value: the topic setting, or a broker-level synonym. */
  readonly name: string;
  readonly value: string;
  readonly source: SettingSource;
}

export interface Layer {
  readonly source: SettingSource;
  value(name: string): string | null | undefined;
}

export interface LayeredSetting extends ValueRule {
  readonly name: string;
  readonly default: string | null;
}

/** An alternative name for a setting. `unitMs` is the factor that converts its value to milliseconds. */
export interface Synonym {
  readonly name: string;
  readonly unitMs?: number;
}

/** The node-specific sources of setting values. */
export interface BrokerDefaults {
  /** The broker whose dynamic settings apply, or null to use only the cluster-wide ones. */
  readonly brokerId: NodeId | null;
  /** Returns the value from the node's file or environment, or null if it is not set there. */
  given(name: string): string | null;
}

export const UNDER_PRESSURE = "kontiki.retention.under.pressure";

export function brokerLayers(image: MetadataImage, defaults: BrokerDefaults): readonly Layer[] {
  const own = defaults.brokerId === null ? null : image.config("broker", String(defaults.brokerId));
  const cluster = image.config("broker", "");
  return [
    ...(own === null ? [] : [{ source: "broker", value: (name: string) => own.get(name) } as const]),
    { source: "cluster", value: (name) => cluster.get(name) },
    { source: "static", value: (name) => defaults.given(name) },
  ];
}

/** Returns the setting's values from all layers, with the effective value first. Empty if there is no value at all. */
export function layeredValues(
  setting: LayeredSetting,
  synonyms: readonly Synonym[],
  layers: readonly Layer[],
): readonly SettingValue[] {
  const values: SettingValue[] = [];
  for (const layer of layers) {
    for (const { name, unitMs } of synonyms) {
      const found = layer.value(name);
      if (found === null || found === undefined) continue;
      const value = normalised(setting, found);
      values.push({
        name,
        value: unitMs === undefined || Number(value) < 0 ? value : String(Number(value) * unitMs),
        source: layer.source,
      });
    }
  }
  if (setting.default !== null)
    values.push({ name: synonyms[0]?.name ?? setting.name, value: setting.default, source: "default" });
  return values;
}

/** The coordination mode, from `kontiki.coordination`. */
export type Coordinator = "raft" | "zookeeper";

export interface BrokerSetting extends LayeredSetting {
  /** The dynamic update mode. Some settings that are dynamic in Kafka are read only at startup in Kontiki. */
  readonly update: "read-only" | "per-broker" | "cluster-wide";
  /**
   * How Kontiki treats the setting:
   * - applied: the setting takes effect.
   * - none: the setting is ignored, which is logged at startup.
   * - guard: the setting is not implemented and ignoring it would weaken security, so setting it prevents startup.
   */
  readonly use: "applied" | "none" | "guard";
  /** The only coordination mode in which the setting has an effect. */
  readonly coordinator?: Coordinator;
  /** The description of a Kontiki-specific setting, for docs/reference/configuration.md. */
  readonly says?: string;
}
