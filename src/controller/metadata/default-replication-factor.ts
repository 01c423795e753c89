/**
 * The replication factor of a topic that specifies none: three, or the number of brokers if the cluster has fewer. A
 * cluster that has grown thus stops creating unreplicated topics, and one that has shrunk can still create topics.
 * Brokers that are down count, because they are expected to return.
 */
import type { BrokerImage, ConfiguredDefaults } from "./image-interfaces.js";
import { listOf } from "./parse-setting-value.js";
import type { BrokerDefaults } from "./setting-layers.js";

export const FACTOR_SETTINGS = [
  "default.replication.factor",
  "offsets.topic.replication.factor",
  "share.coordinator.state.topic.replication.factor",
  "transaction.state.log.replication.factor",
] as const;

/** The replication factor that survives one failure and still has two replicas in sync. */
export const FULL_FACTOR = 3;

export function configuredDefaults({ given }: Pick<BrokerDefaults, "given">): ConfiguredDefaults {
  const names: Readonly<Record<keyof ConfiguredDefaults, string>> = {
    minIsr: "min.insync.replicas",
    replicationFactor: "default.replication.factor",
    offsetsFactor: "offsets.topic.replication.factor",
    brokersExpected: "kontiki.brokers.expected",
  };
  const values = Object.entries(names).map(([key, name]) => [key, Number(given(name))] as const);
  return Object.fromEntries(values.filter(([, value]) => value > 0));
}

type Broker = Pick<BrokerImage, "id" | "unregistered" | "features">;

/** The highest value that a registered broker has configured, or null if none has. */
export function highestConfigured(brokers: readonly Broker[], key: keyof ConfiguredDefaults): number | null {
  const values = brokers.flatMap((one) => (one.unregistered === true ? [] : (one.features?.configured?.[key] ?? [])));
  return values.length === 0 ? null : Math.max(...values);
}

/** The number of brokers that a new cluster will have, as far as its configuration shows. */
export function expectedBrokers(brokers: readonly Broker[], defaults: Pick<BrokerDefaults, "given">): number {
  const own = configuredDefaults(defaults);
  const configured = (key: keyof ConfiguredDefaults) => own[key] ?? highestConfigured(brokers, key);
  const stated = configured("brokersExpected");
  if (stated !== null) return stated;
  // A broker on 0.6.0 does not report its file, and belongs to a cluster that is not new.
  if (brokers.some((one) => one.unregistered !== true && one.features?.configured === undefined)) return brokers.length;
  // A Kafka cluster with fewer than three brokers must set this, or it has no consumer groups.
  const offsetsFactor = configured("offsetsFactor");
  const implied = Math.max(offsetsFactor ?? 1, configured("replicationFactor") ?? 1);
  const voters = initialVoters(defaults);
  const isSeparate = voters.length > 0 && !brokers.some(({ id }) => voters.includes(id));
  if (isSeparate || defaults.given("kontiki.coordination") === "zookeeper")
    return offsetsFactor === null ? FULL_FACTOR : implied;
  return offsetsFactor === 2 ? implied : Math.max(implied, voters.length); // two brokers may have a third voter
}

/** Empty if `controller.quorum.bootstrap.servers` names only this node. */
function initialVoters({ given }: Pick<BrokerDefaults, "given">): readonly number[] {
  const listed = listOf(given("controller.quorum.voters") ?? "").map((voter) => Number.parseInt(voter));
  return listed.length > 0 ? listed : Array.from({ length: Number(given("kontiki.quorum.size")) }, (_, id) => id);
}

/**
 * Caps `factor` at the size of the cluster.
 * @param expected the initial number of brokers. Topic creation waits for them to register, or else the first broker
 *   would get all replicas. With 0, only `factor` applies, as in Kafka.
 */
export function defaultReplicationFactor(
  brokers: readonly Pick<BrokerImage, "unregistered">[],
  { factor, expected }: { readonly factor: number; readonly expected: number },
): number {
  if (expected <= 0) return factor;
  const isComplete = brokers.length >= expected; // unregistered brokers count, since they did register once
  return Math.min(
    factor,
    isComplete ? Math.max(1, brokers.filter((broker) => broker.unregistered !== true).length) : expected,
  );
}

/** The value of a replication factor setting that is not configured. */
export function builtInFactor(brokers: readonly Broker[], defaults: Pick<BrokerDefaults, "given">): number {
  return defaultReplicationFactor(brokers, { factor: FULL_FACTOR, expected: expectedBrokers(brokers, defaults) });
}

/**
 * The parameters of the error message for a default replication factor that exceeds the number of brokers, which would
 * make automatic topic creation fail forever.
 */
export interface DefaultFactor {
  readonly setting: (typeof FACTOR_SETTINGS)[number];
  readonly factor: number;
  /** The number of live brokers. */
  readonly live: number;
}

export function tooFewBrokers({ setting, factor, live }: DefaultFactor): string {
  const [are, max] = live === 1 ? ["1 broker is", "1"] : [`${live} brokers are`, `${live} or less`];
  return `${setting} is ${factor}, but only ${are} alive: set it to ${max} on every node and restart the nodes, or start more brokers`;
}

export function brokersNotRegistered(factor: number, registered: number): string {
  return `a new topic gets ${factor} replicas, but only ${registered} ${registered === 1 ? "broker has" : "brokers have"} registered: start the other brokers and retry. If there are no others, set kontiki.brokers.expected=${registered} on every node and restart the nodes`;
}
