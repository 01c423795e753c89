/**
 * Which value of a setting is in force. Layers lie over each other, the nearest first: the topic's or group's own value, the broker's dynamic one, the cluster-wide dynamic
 * one, what the node was started with (its environment over its file), the built-in default (KIP-226).
 */
import type { NodeId } from "../../platform/base/ids.js";
import type { MetadataImage } from "./image.js";
import { normalised, type ValueRule } from "./setting-value.js";

export type SettingSource = "topic" | "group" | "client-metrics" | "broker" | "cluster" | "static" | "default";

export interface SettingValue {
  /** Of the setting that gave it: a topic's own, or a broker's that stands for it. */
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

/** A name that a layer may use for the setting. `unitMs`: its value counts such units, the setting's own counts milliseconds. */
export interface Synonym {
  readonly name: string;
  readonly unitMs?: number;
}

/** What a node's own configuration adds. */
export interface BrokerDefaults {
  /** Whose dynamic settings count besides the cluster-wide ones; null: only those. */
  readonly brokerId: NodeId | null;
  /** The value that the node's file or environment gives; null where it gives none. */
  given(name: string): string | null;
}

export const UNDER_PRESSURE = "kontiki.retention.under.pressure";

/**
 * Where the builds ebd229b1 to bcfcd22 have stored `delete` as the default of the clusters that they created. Those keep it, since they may count on it to stay writable. New
 * clusters have no such entry. No build shows it or lets it be set, since it is not a setting: any value of the setting itself overrides it.
 */
export const UNDER_PRESSURE_DEFAULT = `${UNDER_PRESSURE}.default`;

export function brokerLayers(image: MetadataImage, defaults: BrokerDefaults): readonly Layer[] {
  const own = defaults.brokerId === null ? null : image.config("broker", String(defaults.brokerId));
  const cluster = image.config("broker", "");
  return [
    ...(own === null ? [] : [{ source: "broker", value: (name: string) => own.get(name) } as const]),
    { source: "cluster", value: (name) => cluster.get(name) },
    { source: "static", value: (name) => defaults.given(name) },
    { source: "default", value: (name) => (name === UNDER_PRESSURE ? cluster.get(UNDER_PRESSURE_DEFAULT) : null) },
  ];
}

/** Every value that is set for the setting, the one in force first; empty where not even a default exists. */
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
  if (setting.default !== null && values.at(-1)?.source !== "default")
    values.push({ name: synonyms[0]?.name ?? setting.name, value: setting.default, source: "default" });
  return values;
}

/** What coordinates the cluster: `kontiki.coordination`. */
export type Coordinator = "raft" | "zookeeper";

export interface BrokerSetting extends LayeredSetting {
  /** Where it can be changed while nodes run. Read-only also for some that Kafka changes then, and that are read here when a node starts. */
  readonly update: "read-only" | "per-broker" | "cluster-wide";
  /**
   * What it means here: applied; none (no meaning here: one line says so at the start); guard (its absence would weaken security, so a node that is given it does not start
   * until it is built).
   */
  readonly use: "applied" | "none" | "guard";
  /** Has an effect only with this coordinator. */
  readonly coordinator?: Coordinator;
  /** What a setting of ours does, for docs/reference/configuration.md. */
  readonly says?: string;
}
