/** Relations that have to hold between settings of a node, each of which is valid by itself. Kafka checks the same at the start. */

type Read = (name: string) => number;

interface Relation {
  /** The settings that are compared; those that were given are named in the refusal. */
  readonly of: readonly [string, string];
  readonly holds: (first: number, second: number) => boolean;
  readonly words: string;
  /** Earlier builds started like this, and so does this one, with a warning. */
  readonly isBorne?: boolean;
}

const atMost = (first: string, second: string): Relation => ({
  of: [first, second],
  holds: (a, b) => a <= b,
  words: "must be at most",
});
const below = (first: string, second: string): Relation => ({
  of: [first, second],
  holds: (a, b) => a < b,
  words: "must be below",
});

/** A value, and the least and most that groups may choose for themselves. */
const between = (prefix: string, name: string): readonly Relation[] => [
  atMost(`${prefix}.min.${name}`, `${prefix}.max.${name}`),
  atMost(`${prefix}.min.${name}`, `${prefix}.${name}`),
  atMost(`${prefix}.${name}`, `${prefix}.max.${name}`),
];

const GROUPS = ["group.consumer", "group.share", "group.streams"].flatMap((prefix) => [
  ...between(prefix, "heartbeat.interval.ms"),
  ...between(prefix, "session.timeout.ms"),
  ...between(prefix, "assignment.interval.ms"),
  below(`${prefix}.heartbeat.interval.ms`, `${prefix}.session.timeout.ms`),
]);

const RELATIONS: readonly Relation[] = [
  ...GROUPS,
  ...between("group.share", "record.lock.duration.ms"),
  ...between("group.share", "delivery.count.limit"),
  ...between("group.share", "partition.max.record.locks"),
  atMost("group.share.max.size", "group.share.max.share.sessions"),
  atMost("group.streams.num.standby.replicas", "group.streams.max.standby.replicas"),
  { ...atMost("log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"), isBorne: true },
  {
    of: ["max.connections.per.ip", "max.connections.per.ip.overrides"],
    holds: (connections, overrides) => connections > 0 || overrides !== 0, // no overrides: an empty text, which is 0
    words: "rejects every client that is not listed in",
  },
  atMost("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"), // or replicas at rest would leave the ISR
  atMost("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
  {
    of: ["connections.max.idle.ms", "connection.failed.authentication.delay.ms"],
    holds: (idle, delay) => idle < 0 || idle > delay,
    words: "must be above",
  },
  {
    of: ["queued.max.request.bytes", "socket.request.max.bytes"],
    holds: (queued, request) => queued <= 0 || queued >= request,
    words: "must be at least the maximum request size,",
  },
  {
    of: ["log.cleaner.dedupe.buffer.size", "log.cleaner.threads"],
    holds: (bytes, threads) => bytes / threads > 1024 * 1024,
    words: "must be above 1048576 times",
  },
];

/** @returns a line for each relation that does not hold; it names the setting to change */
export function brokenRelations(
  value: Read,
  isGiven: (name: string) => boolean,
): readonly { readonly name: string; readonly wrong: string; readonly isBorne: boolean }[] {
  return RELATIONS.filter(
    ({ of: [first, second], holds }) => (isGiven(first) || isGiven(second)) && !holds(value(first), value(second)),
  ).map(({ of: [first, second], words, isBorne = false }) => ({
    name: isGiven(first) ? first : second,
    wrong: `${first} (${value(first)}) ${words} ${second} (${value(second)})`,
    isBorne,
  }));
}

const KAFKA_FETCH_WAIT_MS = 500;

/**
 * Some defaults (kafka-settings.ts) give way to what a file written for Kafka says of their neighbours, so that it works here too.
 */
export function adjustedDefaults(
  value: Read,
  isGiven: (name: string) => boolean,
): readonly (readonly [string, number])[] {
  const found: (readonly [string, number])[] = [];
  const least = (name: string, limit: number) => {
    if (!isGiven(name) && value(name) > limit) found.push([name, Math.max(1, Math.floor(limit))]);
  };
  least("broker.heartbeat.interval.ms", value("broker.session.timeout.ms") / 4);
  least(
    "replica.fetch.wait.max.ms",
    Math.max(KAFKA_FETCH_WAIT_MS, Math.min(value("replica.lag.time.max.ms") / 2, value("replica.socket.timeout.ms"))),
  );
  // Many files are for fewer than three brokers and older than share groups, which would wait for their topic for ever.
  least("share.coordinator.state.topic.replication.factor", value("offsets.topic.replication.factor"));
  least("share.coordinator.state.topic.min.isr", value("transaction.state.log.min.isr"));
  return found;
}
