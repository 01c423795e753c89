/**
 * The replication factor of a topic that is created without one, in a cluster that grows and shrinks
 * (`kontiki.brokers.expected`): the setting's, or the number of brokers where that is less. So a cluster that has
 * grown does not go on with single copies, and one that has shrunk does not refuse its topics.
 */
import type { BrokerImage } from "./image.js";

/**
 * @param expected the number of brokers that the cluster starts with: until they have registered, a topic waits for
 * them, or the first broker would get all of it alone. 0: Kafka's
 *   rule, only the setting counts
 */
export function defaultReplicationFactor(
  brokers: readonly Pick<BrokerImage, "unregistered">[],
  { factor, expected }: { readonly factor: number; readonly expected: number },
): number {
  if (expected <= 0) return factor;
  const isComplete = brokers.length >= expected; // brokers that have gone for good count: they had come
  return Math.min(
    factor,
    isComplete ? Math.max(1, brokers.filter((broker) => broker.unregistered !== true).length) : expected,
  );
}

/**
 * The message for a topic that brokers create by themselves, and that default settings ask more replicas for than
 * there are brokers: it would be refused for ever.
 */
export interface DefaultFactor {
  readonly setting:
    | "default.replication.factor"
    | "offsets.topic.replication.factor"
    | "share.coordinator.state.topic.replication.factor"
    | "transaction.state.log.replication.factor";
  readonly factor: number;
  /** Brokers that are alive. */
  readonly live: number;
}

export function tooFewBrokers({ setting, factor, live }: DefaultFactor): string {
  const [are, most] = live === 1 ? ["1 broker is", "1"] : [`${live} brokers are`, `${live} or less`];
  return `${setting} is ${factor}, but only ${are} alive: set it to ${most} on every node and restart the nodes, or start more brokers`;
}
