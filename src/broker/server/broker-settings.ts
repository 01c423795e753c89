/**
 * A broker's effective settings (setting-layers.ts). They are read from the newest image, so that a change takes effect
 * immediately.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import {
  BROKER_SETTINGS,
  brokerSetting,
  isFor,
  type BrokerFlagName,
  type BrokerNumberName,
  type BrokerSettingName,
  type BrokerTextName,
} from "../../controller/metadata/broker-settings.js";
import {
  type BrokerDefaults,
  brokerLayers,
  type BrokerSetting,
  layeredValues,
  type SettingValue,
} from "../../controller/metadata/setting-layers.js";
import { DEFAULT_MIN_ISR } from "../../controller/metadata/default-min-isr.js";
import { builtInFactor, FACTOR_SETTINGS, FULL_FACTOR } from "../../controller/metadata/default-replication-factor.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";

/** Read-only, but described, so that tools can tell whether an SSL listener authenticates its clients. */
const LISTENER_CLIENT_AUTH = /^listener\.name\..+\.ssl\.client\.auth$/;

const FACTOR_OF_MIN_ISR: ReadonlyMap<string, BrokerNumberName> = new Map([
  ["share.coordinator.state.topic.min.isr", "share.coordinator.state.topic.replication.factor"],
  ["transaction.state.log.min.isr", "transaction.state.log.replication.factor"],
]);

/** The static settings, from the node's file and environment. */
export interface StaticSettings {
  has(name: BrokerSettingName): boolean;
  explicit(name: string): string | null;
  text(name: BrokerSettingName): string | null;
  given(): readonly (readonly [string, string])[];
}

export class BrokerSettings {
  #cachedImage: MetadataImage | null = null;
  readonly #texts = new Map<string, string | null>();
  readonly #numbers = new Map<string, number>();

  constructor(
    readonly nodeId: NodeId,
    readonly fixed: StaticSettings,
    readonly image: () => MetadataImage,
  ) {}

  /** Some settings are read on every fetch, so values are cached until the image changes. */
  text(name: BrokerTextName): string | null {
    this.#refresh();
    let found = this.#texts.get(name);
    if (found === undefined) this.#texts.set(name, (found = this.layers(name)[0]?.value ?? null));
    return found;
  }

  number(name: BrokerNumberName): number {
    this.#refresh();
    let found = this.#numbers.get(name);
    if (found === undefined) this.#numbers.set(name, (found = Number(this.text(name))));
    return found;
  }

  flag(name: BrokerFlagName): boolean {
    return this.text(name) === "true";
  }

  /** Every layer that has a value, the effective one first. */
  layers(name: string): readonly SettingValue[] {
    const setting = this.definition(name);
    if (setting === null) return [];
    const layers = brokerLayers(this.image(), this.defaults);
    // The metadata may have a value from an earlier build.
    const effective = setting.update === "read-only" ? layers.filter(({ source }) => source === "static") : layers;
    return layeredValues({ ...setting, default: this.#sizedDefault(name) ?? setting.default }, [setting], effective);
  }

  /** The default of a setting that depends on the number of brokers, or null for any other setting. */
  #sizedDefault(name: string): string | null {
    if (FACTOR_SETTINGS.some((one) => one === name))
      return String(builtInFactor(this.image().brokers(), this.defaults));
    const factor = FACTOR_OF_MIN_ISR.get(name);
    return factor === undefined ? null : String(this.number(factor) < FULL_FACTOR ? 1 : DEFAULT_MIN_ISR);
  }

  definition(name: string): BrokerSetting | null {
    const clientAuth = LISTENER_CLIENT_AUTH.test(name) ? brokerSetting("ssl.client.auth") : null;
    return clientAuth === null ? brokerSetting(name) : { ...clientAuth, name, default: null };
  }

  /** The sorted names of all settings that apply in this node's coordination mode. */
  names(): readonly string[] {
    const coordinator = this.fixed.text("kontiki.coordination") === "zookeeper" ? "zookeeper" : "raft";
    const ofAll = BROKER_SETTINGS.filter((setting) => isFor(setting, coordinator)).map((setting) => setting.name);
    const image = this.image();
    const given = [
      ...image.config("broker", String(this.nodeId)).keys(),
      ...image.config("broker", "").keys(),
      ...this.fixed.given().map(([name]) => name),
    ];
    const ofListeners = given.filter((name) => name.startsWith("listener.name.") && this.definition(name) !== null);
    return [...ofAll, ...new Set(ofListeners)].sort();
  }

  /** The topic defaults in this node's configuration file. */
  get defaults(): BrokerDefaults {
    return { brokerId: this.nodeId, given: (name) => this.fixed.explicit(name) };
  }

  #refresh(): void {
    const image = this.image();
    if (image === this.#cachedImage) return;
    this.#texts.clear();
    this.#numbers.clear();
    this.#cachedImage = image;
  }
}
