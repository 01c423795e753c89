/** Internal topics, which a cluster creates on first use. With a replication factor above the number of brokers it never can, and clients wait for ever. */
import { counted } from "../../platform/base/counted.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { brokerSettings } from "./settings.js";

/** Where this is set, the replication factor is limited to the number of brokers: metadata/default-replication-factor.ts. */
const FITS = "kontiki.brokers.expected";

/** `api`: a cluster without this API never needs the topic. */
export const INTERNAL = [
  {
    setting: "offsets.topic.replication.factor",
    topic: "__consumer_offsets",
    api: 10,
    stopped: "consumer groups have no coordinator",
  },
  {
    setting: "transaction.state.log.replication.factor",
    topic: "__transaction_state",
    api: 24,
    stopped: "transactions have no coordinator",
  },
  {
    setting: "share.coordinator.state.topic.replication.factor",
    topic: "__share_group_state",
    api: 76,
    stopped: "share groups have no coordinator",
  },
] as const;

/**
 * @param brokers all that are registered, also those that are down: they may come back
 * @returns what does not work without the topic, and what to do
 */
export async function uncreatableTopics(
  clients: ReadonlyMap<number, KafkaClient>,
  topics: ReadonlySet<string>,
  brokers: number,
): Promise<readonly { readonly stopped: string; readonly advice: string }[]> {
  const [first] = clients.values();
  const missing = INTERNAL.filter((one) => !topics.has(one.topic) && first?.has(one.api) === true);
  if (missing.length === 0) return [];
  const settings = await Promise.all(
    [...clients].map(([id, client]) => brokerSettings(client, id, [FITS, ...missing.map((one) => one.setting)])),
  );
  if (settings.some((one) => Number(one.get(FITS) ?? 0) > 0)) return [];
  return missing.flatMap(({ setting, stopped }) => {
    const replicas = Math.max(...settings.map((one) => Number(one.get(setting) ?? 0)));
    const advice = `${setting} is ${replicas} and there ${brokers === 1 ? "is" : "are"} ${counted(brokers, "broker")}; set ${setting}=${brokers} in the settings of each node and restart it, or add brokers`;
    return replicas <= brokers ? [] : [{ stopped, advice }];
  });
}
