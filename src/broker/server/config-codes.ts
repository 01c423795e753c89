/** Kafka's wire codes for resource types and config sources in the config APIs. */
import type { ConfigType } from "../../controller/metadata/image-interfaces.js";
import type { SettingSource } from "../../controller/metadata/setting-layers.js";

export const RESOURCE_TYPE = { topic: 2, broker: 4, "client-metrics": 16, group: 32 } as const satisfies {
  readonly [type in ConfigType]: number;
};

export function configTypeOf(code: number): ConfigType | null {
  // The cast is safe, because every key is a `ConfigType`.
  return (Object.keys(RESOURCE_TYPE) as ConfigType[]).find((type) => RESOURCE_TYPE[type] === code) ?? null;
}

/** ConfigSource as DescribeConfigs and CreateTopics carry it. */
export const CONFIG_SOURCE: { readonly [source in SettingSource]: number } = {
  topic: 1,
  broker: 2,
  cluster: 3,
  static: 4,
  default: 5,
  "client-metrics": 7,
  group: 8,
};

/** ConfigType as DescribeConfigs v3 carries it. */
export const CONFIG_TYPE = {
  boolean: 1,
  string: 2,
  int: 3,
  short: 4,
  long: 5,
  double: 6,
  list: 7,
  class: 8,
  password: 9,
} as const;
