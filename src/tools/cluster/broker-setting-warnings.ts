/** Checks broker settings for problems that `kontiki status` reports. */
import { counted } from "../../platform/base/plurals.js";
import { rackCount, type RackedBroker } from "../../platform/base/rack-spread.js";
import { aclExposure } from "../../protocol/security/unauthenticated-controller-check.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { sharedLines } from "./broker-reported-problems.js";
import { brokerSettings } from "./fetch-broker-configs.js";

/**
 * If this setting is positive, the replication factor is capped at the broker count. See
 * metadata/default-replication-factor.ts.
 */
const FITS = "kontiki.brokers.expected";

/**
 * The internal topics, which are created on first use. A cluster that lacks the API key `api` never needs the topic.
 */
export const INTERNAL = [
  {
    setting: "offsets.topic.replication.factor",
    minIsr: null,
    topic: "__consumer_offsets",
    api: 10,
    stopped: "consumer groups have no coordinator",
  },
  {
    setting: "transaction.state.log.replication.factor",
    minIsr: "transaction.state.log.min.isr",
    topic: "__transaction_state",
    api: 24,
    stopped: "transactions have no coordinator",
  },
  {
    setting: "share.coordinator.state.topic.replication.factor",
    minIsr: "share.coordinator.state.topic.min.isr",
    topic: "__share_group_state",
    api: 76,
    stopped: "share groups have no coordinator",
  },
] as const;

/**
 * Finds internal topics whose replication factor exceeds the broker count. Clients would wait for them indefinitely.
 *
 * @param brokers the number of registered brokers, including those that are down, which may rejoin
 * @returns for each topic, the feature that is unavailable and the fix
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

const MIN_RACKS = "kontiki.min.racks";

/** The controller enforces this setting, but only the brokers' values can be read. */
export async function tooFewRacks(clients: ReadonlyMap<number, KafkaClient>, brokers: readonly RackedBroker[]) {
  const settings = await Promise.all([...clients].map(([id, client]) => brokerSettings(client, id, [MIN_RACKS])));
  const [needed, racks] = [Math.max(0, ...settings.map((one) => Number(one.get(MIN_RACKS) ?? 0))), rackCount(brokers)];
  const maxReplicas = Math.max(1, racks);
  if (needed <= maxReplicas) return [];
  const stopped = `topics with more than ${counted(maxReplicas, "replica")} cannot be created, including internal ones`;
  const advice = `${MIN_RACKS} is ${needed} and the brokers are in ${counted(racks, "rack")}; correct broker.rack, add racks, or lower ${MIN_RACKS} and restart the nodes`;
  return [{ stopped, advice }];
}

export function brokersWithEmptyRack(clients: ReadonlyMap<number, KafkaClient>, brokers: readonly RackedBroker[]) {
  return concurrentFlatMap(brokers, async ({ id, rack }) => {
    const client = rack === null ? clients.get(id) : undefined;
    return client && (await brokerSettings(client, id, ["broker.rack"])).get("broker.rack") === "" ? [id] : [];
  });
}

const ABOUT_ACCESS: readonly string[] = [
  "authorizer.class.name",
  "super.users",
  "allow.everyone.if.no.acl.found",
  "controller.listener.names",
  "listeners",
  "listener.security.protocol.map",
  "kontiki.controller.accepts",
];

/** Lists brokers whose ACLs can be changed by any client that can reach the controllers. */
export async function exposureNotes(clients: ReadonlyMap<number, KafkaClient>): Promise<readonly string[]> {
  const found = await concurrentFlatMap(clients, async ([id, client]) => {
    const settings = await brokerSettings(client, id, ABOUT_ACCESS);
    if (!settings.has("kontiki.controller.accepts")) return []; // not Kontiki
    const text = aclExposure((name) => settings.get(name) ?? null)?.why;
    return text === undefined ? [] : [{ id, text }];
  });
  return sharedLines(found);
}
