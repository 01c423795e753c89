/** Resolves the effective value of a broker setting, in a given Kafka version or in Kontiki. */
import { brokerSetting, type BrokerSettingName } from "../../../controller/metadata/broker-settings.js";
import { normalised } from "../../../controller/metadata/parse-setting-value.js";
import { withoutUnit } from "../../../platform/format/setting-values-with-units.js";
import type { KafkaCluster, ConfigEntry, NodeInventory, Values } from "../types.js";
import type { TopicSettingName } from "../../../controller/metadata/topic-settings.js";

const NO_LIMIT = "9223372036854775807";
const TIMESTAMP_LIMIT = /^log\.message\.timestamp\.(after|before)\.max\.ms$/;
const RETENTION_UNITS = [
  ["log.retention.minutes", 60_000],
  ["log.retention.hours", 3_600_000],
] as const;

/** The dynamic settings in the metadata, by resource type and name. */
export class Stored {
  readonly #entries = new Map<string, ConfigEntry>();

  constructor(kept: readonly ConfigEntry[]) {
    for (const entry of kept) this.#entries.set(`${entry.type}/${entry.name}`, entry);
  }

  of(type: ConfigEntry["type"], name: string): Values {
    return this.#entries.get(`${type}/${name}`)?.values ?? {};
  }

  /** Null removes the setting. */
  set(type: ConfigEntry["type"], name: string, key: string, value: string | null): void {
    const { [key]: _, ...others } = this.of(type, name);
    this.#entries.set(`${type}/${name}`, { type, name, values: value === null ? others : { ...others, [key]: value } });
  }

  all(): readonly ConfigEntry[] {
    return [...this.#entries.values()].filter(({ values }) => Object.keys(values).length > 0);
  }
}

/** One broker's settings, by precedence: per-broker dynamic, cluster-wide dynamic, static, default (KIP-226). */
export class EffectiveSettings {
  readonly #layers: () => readonly Values[];

  /** @param isBefore whether the defaults are those of a Kafka before that version */
  private constructor(
    stored: Stored,
    id: number,
    file: Values,
    readonly isBefore: (major: number, minor: number) => boolean,
  ) {
    this.#layers = () => [stored.of("broker", String(id)), stored.of("broker", ""), file];
  }

  static ofNode(stored: Stored, { nodeId, settings }: NodeInventory): EffectiveSettings {
    return new EffectiveSettings(stored, nodeId, settings.node, () => false);
  }

  static ofKafka(
    stored: Stored,
    { nodeId, settings }: NodeInventory,
    { origin, version }: KafkaCluster,
  ): EffectiveSettings {
    // ZooKeeper does not record Kafka's version, but it is below 4.
    const known = /^(\d+)\.(\d+)/.exec(version ?? settings.kafka["inter.broker.protocol.version"] ?? "");
    const [major, minor] = known === null ? [3, 9] : [Number(known[1]), Number(known[2])];
    const isBefore = (a: number, b: number) => origin !== "kontiki-zookeeper" && (major - a || minor - b) < 0;
    return new EffectiveSettings(stored, nodeId, settings.kafka, isBefore);
  }

  /** Empty for a setting that has no value. */
  value(name: BrokerSettingName | TopicSettingName): string {
    return this.given(name) ?? this.#standard(name);
  }

  /** Returns the explicitly configured value, or null if only the default applies. */
  given(name: BrokerSettingName | TopicSettingName): string | null {
    const own = this.#find(name);
    if (name !== "log.retention.ms") return own;
    const inUnits = RETENTION_UNITS.map(([synonym, unitMs]) => Number(this.#find(synonym) ?? NaN) * unitMs);
    const ms = own ?? inUnits.find((value) => !Number.isNaN(value))?.toString() ?? null;
    return Number(ms) < 0 ? "-1" : ms;
  }

  #standard(name: string): string {
    if (name === "log.retention.ms") return String(Number(this.#standard("log.retention.hours")) * 3_600_000);
    // Kafka 4 rejects timestamps more than an hour ahead, and has dropped the combined limit for both directions.
    if (TIMESTAMP_LIMIT.test(name) && this.isBefore(4, 0))
      return this.#find("log.message.timestamp.difference.max.ms") ?? NO_LIMIT;
    // Until KIP-854, producers were remembered for as long as transactional ids.
    if (name === "producer.id.expiration.ms" && this.isBefore(3, 4))
      return this.value("transactional.id.expiration.ms");
    return brokerSetting(name)?.default ?? "";
  }

  #find(name: string): string | null {
    const setting = brokerSetting(name);
    const layers = this.#layers();
    // Both Kafka and Kontiki ignore a dynamic value for a read-only setting.
    const found = (setting?.update === "read-only" ? layers.slice(-1) : layers).find((layer) => name in layer)?.[name];
    if (found === undefined) return null;
    return setting === null ? found : normalised(setting, withoutUnit(name, found));
  }
}

/** One node's effective settings in Kafka and after the takeover. */
export interface Compared {
  readonly inventory: NodeInventory;
  readonly kafka: EffectiveSettings;
  readonly node: EffectiveSettings;
}
