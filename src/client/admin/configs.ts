/** The settings of topics, brokers and groups. The broker named "" stands for the defaults of all brokers. */
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../../protocol/wire/messages/32-describe-configs.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../protocol/wire/messages/44-incremental-alter-configs.js";
import {
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from "../../protocol/wire/messages/74-list-config-resources.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { type ChangeOptions, indexBy, type PerItem, perItem, type Result, resultOf } from "./results.js";

const RESOURCE_CODES = { topic: 2, broker: 4, group: 32 } as const;
const SOURCES = { 1: "topic", 2: "broker", 3: "cluster", 4: "file", 5: "default", 8: "group" } as const;
/** The config types, indexed by their protocol code. */
const TYPES = ["unknown", "boolean", "string", "int", "short", "long", "double", "list", "class", "password"] as const;
const [SET, DELETE] = [0, 1] as const;
/** Limits the response size when all settings of each resource are requested. */
const RESOURCES_PER_REQUEST = 500;
const LISTS_ALL_TYPES_SINCE = 1;

export type ResourceType = keyof typeof RESOURCE_CODES;
/**
 * `broker` and `cluster` are dynamic per-broker and cluster-wide settings. `file` is the broker's static configuration.
 */
export type ConfigSource = (typeof SOURCES)[keyof typeof SOURCES] | "other";
export type ConfigValues = ReadonlyMap<string, string | null>;

export interface Config {
  readonly name: string;
  /** Null if the setting is sensitive or unset. */
  readonly value: string | null;
  readonly source: ConfigSource;
  readonly type: (typeof TYPES)[number];
  readonly isSensitive: boolean;
  readonly isReadOnly: boolean;
  /** With `withSynonyms`: every value that applies, in order of precedence. */
  readonly synonyms: readonly Pick<Config, "name" | "value" | "source">[];
}

export interface ResourceConfigs extends Result {
  readonly name: string;
  /** Empty on error. */
  readonly configs: readonly Config[];
}

export const canDescribeConfigs = (client: KafkaClient): boolean => client.speaks(DescribeConfigsRequest);

/** A broker cannot describe other brokers. @param options omit `keys` to request all settings */
export async function describeConfigs<const Names extends readonly string[]>(
  client: KafkaClient,
  type: ResourceType,
  names: Names,
  { keys, withSynonyms = false }: { readonly keys?: readonly string[]; readonly withSynonyms?: boolean } = {},
): Promise<PerItem<Names, ResourceConfigs>> {
  const byName = new Map<string, DescribeConfigsResponse["results"][number]>();
  const step = keys === undefined ? RESOURCES_PER_REQUEST : names.length;
  for (let i = 0; i < names.length; i += step) {
    const { results } = await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
      resources: names
        .slice(i, i + step)
        .map((resourceName) => ({ resourceType: RESOURCE_CODES[type], resourceName, configurationKeys: keys ?? null })),
      includeSynonyms: withSynonyms,
    });
    for (const result of results) byName.set(result.resourceName, result);
  }
  return perItem(names, (name) => {
    const result = byName.get(name);
    return { ...resultOf(result), name, configs: result?.configs.map(configOf) ?? [] };
  });
}

function configOf(config: DescribeConfigsResponse["results"][number]["configs"][number]): Config {
  return {
    name: config.name,
    value: config.value,
    source: sourceOf(config.configSource),
    type: TYPES[config.configType] ?? "unknown",
    isSensitive: config.isSensitive,
    isReadOnly: config.readOnly,
    synonyms: config.synonyms.map(({ name, value, source }) => ({ name, value, source: sourceOf(source) })),
  };
}

function sourceOf(code: number): ConfigSource {
  const sources: { readonly [code: number]: ConfigSource } = SOURCES;
  return sources[code] ?? "other";
}

export const valuesOf = (configs: readonly Config[]): ConfigValues =>
  new Map(configs.map(({ name, value }) => [name, value]));

/** Returns the effective values of some settings, by resource. A resource that cannot be described has no values. */
export async function configValues(
  client: KafkaClient,
  type: ResourceType,
  names: readonly string[],
  keys: readonly string[],
): Promise<ReadonlyMap<string, ConfigValues>> {
  const resources = await describeConfigs(client, type, names, { keys });
  return new Map(resources.map(({ name, configs }) => [name, valuesOf(configs)]));
}

export interface ConfigChange {
  readonly type: ResourceType;
  readonly name: string;
  /** A null value resets the setting to its default. Unlisted settings are unchanged. */
  readonly configs: readonly (readonly [name: string, value: string | null])[];
}

export async function incrementalAlterConfigs<const Changes extends readonly ConfigChange[]>(
  client: KafkaClient,
  changes: Changes,
  { validateOnly = false }: ChangeOptions = {},
): Promise<PerItem<Changes, Result>> {
  const { responses } = await client.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
    resources: changes.map(({ type, name, configs }) => ({
      resourceType: RESOURCE_CODES[type],
      resourceName: name,
      configs: configs.map(([name, value]) => ({ name, configOperation: value === null ? DELETE : SET, value })),
    })),
    validateOnly,
  });
  const byResource = indexBy(responses, ({ resourceType, resourceName }) => `${resourceType} ${resourceName}`);
  return perItem(changes, ({ type, name }) => resultOf(byResource.get(`${RESOURCE_CODES[type]} ${name}`)));
}

/** Lists the resources that may have settings. Returns null if the API is unsupported or the user is not authorized. */
export async function listConfigResources(client: KafkaClient, type: ResourceType): Promise<readonly string[] | null> {
  if ((client.broker.versions.newest(ListConfigResourcesRequest) ?? 0) < LISTS_ALL_TYPES_SINCE) return null;
  if (!(await client.may("describe-configs"))) return null;
  const { errorCode, configResources } = await client.ask(ListConfigResourcesRequest, ListConfigResourcesResponse, {
    resourceTypes: [RESOURCE_CODES[type]],
  });
  return errorCode === 0 ? configResources.map(({ resourceName }) => resourceName) : null;
}
