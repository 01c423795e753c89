/** Constraints between a node's individually valid settings. Kafka checks the same constraints at startup. */
import type { BrokerSettingName } from "./broker-settings.js";

type Read = (name: BrokerSettingName) => number;

interface Relation<Name = BrokerSettingName> {
  /** The two settings that are compared. The error is attributed to one that was set explicitly. */
  readonly of: readonly [Name, Name];
  readonly holds: (first: number, second: number) => boolean;
  readonly words: string;
  /** A violation only causes a warning, because earlier builds accepted it. */
  readonly isBorne?: boolean;
}

const atMost = <A extends string, B extends string>(first: A, second: B): Relation<A | B> => ({
  of: [first, second],
  holds: (a, b) => a <= b,
  words: "must be at most",
});
const below = (first: BrokerSettingName, second: BrokerSettingName): Relation => ({
  of: [first, second],
  holds: (a, b) => a < b,
  words: "must be below",
});

/** Requires a group setting's default to lie between its configured minimum and maximum. */
const between = <Prefix extends string, Name extends string>(prefix: Prefix, name: Name) => [
  atMost(`${prefix}.min.${name}`, `${prefix}.max.${name}`),
  atMost(`${prefix}.min.${name}`, `${prefix}.${name}`),
  atMost(`${prefix}.${name}`, `${prefix}.max.${name}`),
];

const GROUPS = (["group.consumer", "group.share", "group.streams"] as const).flatMap((prefix) => [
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
    holds: (connections, overrides) => connections > 0 || overrides !== 0, // empty overrides parse as 0
    words: "rejects every client that is not listed in",
  },
  atMost("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"), // otherwise idle replicas would leave the ISR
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

/** @returns a message for each violated constraint, with the name of the setting to change */
export function violatedConstraints(
  value: Read,
  isGiven: (name: BrokerSettingName) => boolean,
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
 * Lowers some defaults (kafka-broker-setting-definitions.ts) to fit related settings, so that a file written for Kafka
 * works unchanged.
 */
export function adjustedDefaults(
  value: Read,
  isGiven: (name: BrokerSettingName) => boolean,
): readonly (readonly [string, number])[] {
  const found: (readonly [string, number])[] = [];
  const capDefault = (name: BrokerSettingName, limit: number) => {
    if (!isGiven(name) && value(name) > limit) found.push([name, Math.max(1, Math.floor(limit))]);
  };
  capDefault("broker.heartbeat.interval.ms", value("broker.session.timeout.ms") / 4);
  capDefault(
    "replica.fetch.wait.max.ms",
    Math.max(KAFKA_FETCH_WAIT_MS, Math.min(value("replica.lag.time.max.ms") / 2, value("replica.socket.timeout.ms"))),
  );
  // Many configurations predate share groups and have fewer than three brokers, so the share state topic could
  // otherwise never be created.
  capDefault("share.coordinator.state.topic.replication.factor", value("offsets.topic.replication.factor"));
  capDefault("share.coordinator.state.topic.min.isr", value("transaction.state.log.min.isr"));
  return found;
}
