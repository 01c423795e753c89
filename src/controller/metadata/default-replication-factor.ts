/**
 * The default replication factor in a cluster of varying size (`kontiki.brokers.expected`) is the configured factor,
 * capped at the number of brokers. A cluster that has grown thus stops creating unreplicated topics, and a cluster that
 * has shrunk can still create topics.
 */
import type { BrokerImage } from "./image-interfaces.js";

/**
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

/**
 * The parameters of the error message for a default replication factor that exceeds the number of brokers, which would
 * make automatic topic creation fail forever.
 */
export interface DefaultFactor {
  readonly setting:
    | "default.replication.factor"
    | "offsets.topic.replication.factor"
    | "share.coordinator.state.topic.replication.factor"
    | "transaction.state.log.replication.factor";
  readonly factor: number;
  /** The number of live brokers. */
  readonly live: number;
}

export function tooFewBrokers({ setting, factor, live }: DefaultFactor): string {
  const [are, max] = live === 1 ? ["1 broker is", "1"] : [`${live} brokers are`, `${live} or less`];
  return `${setting} is ${factor}, but only ${are} alive: set it to ${max} on every node and restart the nodes, or start more brokers`;
}
