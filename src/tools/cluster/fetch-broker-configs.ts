/** Reads a broker's configs with DescribeConfigs. */
import { describeConfigs, valuesOf } from "../../client/admin/configs.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";

export const UNDER_PRESSURE = "kontiki.retention.under.pressure";

export type Settings = ReadonlyMap<string, string | null>;

/** Returns the given configs of a broker with their sources. Empty if the broker does not respond. */
export async function brokerConfigs(cluster: ClusterClient, id: number, keys: readonly string[]) {
  const describe = (broker: KafkaClient) =>
    describeConfigs(broker, "broker", [String(id)], { keys, withSynonyms: true });
  return (await cluster.tryBroker(id, describe))?.[0].configs ?? [];
}

/**
 * Returns a broker's configs, or an empty list without permission. If `keys` is omitted, returns all configs with their
 * synonyms.
 */
export async function visibleConfigs(broker: KafkaClient, id: number, keys?: readonly string[]) {
  const options = keys === undefined ? { withSynonyms: true } : { keys };
  const describe = async () =>
    (await broker.may("describe-configs")) ? describeConfigs(broker, "broker", [String(id)], options) : null;
  return (await nullOnError(describe()))?.[0].configs ?? [];
}

export async function brokerSettings(broker: KafkaClient, id: number, keys: readonly string[]): Promise<Settings> {
  return valuesOf(await visibleConfigs(broker, id, keys));
}
