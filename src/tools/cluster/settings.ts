/** Settings of topics and brokers, as a broker describes them. */
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../../protocol/wire/messages/32-describe-configs.js";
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

/** A broker's own, with their sources; none if it does not answer. */
export async function brokerConfigs(cluster: ClusterClient, id: number, names: readonly string[]) {
  return (await cluster.tryBroker(id, (broker) => describeConfigs(broker, BROKER, String(id), names))) ?? [];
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

/** A broker's own settings; none where the user has no right to see them, or the broker does not answer. */
export async function brokerSettings(client: KafkaClient, id: number, names: readonly string[]): Promise<Settings> {
  const read = async () =>
    (await client.may("describe-configs")) ? describeSettings(client, BROKER, [String(id)], names) : null;
  return (await answered(read()))?.get(String(id)) ?? new Map();
}
