/** The message for a topic that brokers create by themselves, and that default settings ask more replicas for than there are brokers: it would be refused for ever. */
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
  return `${setting} is ${factor}, and ${are} alive: set it to ${most} on every node and restart them, or start more brokers`;
}
