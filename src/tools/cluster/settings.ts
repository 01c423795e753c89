/** Settings of topics and brokers, as a broker describes them. */
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../../protocol/wire/messages/32-describe-configs.js";
import { describeConfigs as describeAll, valuesOf } from "../../client/admin/configs.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { answered } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";

/** Types of resources, as the protocol numbers them. */
export const [TOPIC, BROKER, GROUP] = [2, 4, 32] as const;

export const UNDER_PRESSURE = "kontiki.retention.under.pressure";

export type Settings = ReadonlyMap<string, string | null>;

const [SET, DELETE] = [0, 1] as const;

/** As IncrementalAlterConfigs has them. @param settings null: back to the default */
export function configChanges(settings: readonly (readonly [name: string, value: string | null])[]) {
  return settings.map(([name, value]) => ({ name, configOperation: value === null ? DELETE : SET, value }));
}

/** Of one topic or broker, with their sources. @param configurationKeys null: all */
export async function describeConfigs(
  client: KafkaClient,
  resourceType: typeof TOPIC | typeof BROKER,
  resourceName: string,
  configurationKeys: readonly string[] | null,
): Promise<DescribeConfigsResponse["results"][number]["configs"]> {
  const { results } = await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
    resources: [{ resourceType, resourceName, configurationKeys }],
    includeSynonyms: true,
  });
  return results[0]?.configs ?? [];
}

/** Of each topic or broker, by its name or id. */
export async function describeSettings(
  client: Pick<KafkaClient, "ask">,
  resourceType: typeof TOPIC | typeof BROKER,
  names: readonly string[],
  configurationKeys: readonly string[],
): Promise<ReadonlyMap<string, Settings>> {
  if (names.length === 0) return new Map();
  const { results } = await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
    resources: names.map((resourceName) => ({ resourceType, resourceName, configurationKeys })),
  });
  return new Map(
    results.map((one) => [one.resourceName, new Map(one.configs.map(({ name, value }) => [name, value]))]),
  );
}

/** Some of a broker's own settings, with their sources; none if it does not answer. */
export async function brokerConfigs(cluster: ClusterClient, id: number, keys: readonly string[]) {
  const describe = (broker: KafkaClient) => describeAll(broker, "broker", [String(id)], { keys, withSynonyms: true });
  return (await cluster.tryBroker(id, describe))?.[0].configs ?? [];
}

/** The same on a connection, and none where the user has no right to see them. */
export async function visibleConfigs(broker: KafkaClient, id: number, keys: readonly string[]) {
  const describe = async () =>
    (await broker.may("describe-configs")) ? describeAll(broker, "broker", [String(id)], { keys }) : null;
  return (await answered(describe()))?.[0].configs ?? [];
}

export async function brokerSettings(broker: KafkaClient, id: number, keys: readonly string[]): Promise<Settings> {
  return valuesOf(await visibleConfigs(broker, id, keys));
}
