/**
 * Manages reassignment throttles as kafka-reassign-partitions.sh does: rates on the brokers, and lists of throttled
 * replicas on each topic. A killed command leaves its throttle behind, so the next command removes it from partitions
 * that are no longer moving.
 */
import { type ConfigChange, configValues, incrementalAlterConfigs } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import type { KafkaClient } from "../../client/cluster/single-broker-client.js";
import { rejectionOf } from "../../client/cluster/error-responses.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { brokerConfigs } from "../cluster/fetch-broker-configs.js";
import { clusterState, untilDecided } from "./cluster-state.js";
import type { Move } from "./placement.js";

const RATES = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"] as const;
const [LED, FOLLOWED] = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"] as const;

/** @throws UserError if a change is rejected, unless its topic was deleted concurrently */
export async function alterSettings(cluster: ClusterClient, all: readonly ConfigChange[]): Promise<void> {
  const changes = all.filter(({ configs }) => configs.length > 0);
  if (changes.length === 0) return;
  const alter = (client: KafkaClient) => incrementalAlterConfigs(client, changes);
  for (const [i, result] of (await untilDecided(cluster, alter, (results) => results)).entries())
    if (hasFailed(result) && result.error !== "UNKNOWN_TOPIC_OR_PARTITION")
      throw rejectionOf(`cannot change the settings of ${changes[i]?.type} ${changes[i]?.name}`, result);
}

/** The throttled replicas of a topic: none, `*` for all, or a list. */
type Lists = Readonly<Record<typeof LED | typeof FOLLOWED, string>>;
const ALL = "*";
/**
 * A sentinel entry in every throttled-replica list that a Kontiki command writes. It distinguishes lists left by a
 * killed command from lists set by an administrator.
 */
const MARK = "2147483647:2147483647";

/** Returns each topic's throttled-replica lists, omitting topics that have none. */
async function listsOf(cluster: ClusterClient, topics: readonly string[]): Promise<ReadonlyMap<string, Lists>> {
  const found = await cluster.anyBroker((broker) => configValues(broker, "topic", topics, [LED, FOLLOWED]));
  const lists = [...found].map(([topic, own]): [string, Lists] => {
    return [topic, { [LED]: own.get(LED) ?? "", [FOLLOWED]: own.get(FOLLOWED) ?? "" }];
  });
  return new Map(lists.filter(([, one]) => one[LED] !== "" || one[FOLLOWED] !== ""));
}

/** Each broker's throttle rates before a move. Null if a rate was not set. */
export type EarlierRates = ReadonlyMap<number, readonly (readonly [name: string, value: string | null])[]>;

async function ratesOf(cluster: ClusterClient, ids: readonly number[]): Promise<EarlierRates> {
  const rates = new Map<number, readonly (readonly [string, string | null])[]>();
  for (const id of ids) {
    const own = (await brokerConfigs(cluster, id, RATES)).filter(({ source }) => source === "broker");
    const before = RATES.map((name) => [name, own.find((config) => config.name === name)?.value ?? null] as const);
    rates.set(id, before);
  }
  return rates;
}

/**
 * Throttles exactly these moves. The replica lists are set first, because a rate has no effect without them.
 * @returns the previous rates, for `endThrottle`
 */
export async function setThrottle(cluster: ClusterClient, moves: readonly Move[], rate: number): Promise<EarlierRates> {
  const wanted = new Map<string, Record<keyof Lists, string[]>>();
  for (const { topic, partition, before, replicas } of moves) {
    const list = wanted.get(topic) ?? { [LED]: [MARK], [FOLLOWED]: [MARK] };
    wanted.set(topic, list);
    list[LED].push(...before.map((id) => `${partition}:${id}`));
    list[FOLLOWED].push(...replicas.filter((id) => !before.includes(id)).map((id) => `${partition}:${id}`));
  }
  const own = await listsOf(cluster, [...wanted.keys()]);
  const changes = [...wanted].map(([name, lists]): ConfigChange => {
    return { type: "topic", name, configs: sidesOf(own.get(name)).map((side) => [side, lists[side].join(",")]) };
  });
  await alterSettings(cluster, changes);
  const ids = new Set(moves.flatMap(({ before, replicas }) => [...before, ...replicas]));
  const earlier = await ratesOf(
    cluster,
    [...ids].sort((a, b) => a - b),
  );
  await setRates(cluster, earlier.keys(), String(rate));
  return earlier;
}

/**
 * Returns the lists that a command may change. A list set to `*` by an administrator is kept, and already throttles the
 * move.
 */
const sidesOf = (own: Lists | undefined): readonly (keyof Lists)[] =>
  ([LED, FOLLOWED] as const).filter((side) => own?.[side] !== ALL);

/**
 * Restores the rates before removing the lists. If the command is killed in between, the next command still finds the
 * lists.
 */
export async function endThrottle(
  cluster: ClusterClient,
  moves: readonly Move[],
  earlier: EarlierRates,
): Promise<void> {
  const changes = [...earlier].map(([id, configs]): ConfigChange => ({ type: "broker", name: String(id), configs }));
  await alterSettings(cluster, changes);
  await dropLists(cluster, await listsOf(cluster, [...new Set(moves.map(({ topic }) => topic))]));
}

async function setRates(cluster: ClusterClient, ids: Iterable<number>, value: string | null): Promise<void> {
  const configs = RATES.map((name) => [name, value] as const);
  const changes = Array.from(ids, (id): ConfigChange => ({ type: "broker", name: String(id), configs }));
  await alterSettings(cluster, changes);
}

async function dropLists(cluster: ClusterClient, topics: Iterable<readonly [string, Lists]>): Promise<void> {
  const changes = Array.from(topics, ([name, own]): ConfigChange => {
    return { type: "topic", name, configs: sidesOf(own).map((side) => [side, null]) };
  });
  await alterSettings(cluster, changes);
}

/**
 * Removes throttles left by earlier Kontiki commands, and the throttled-replica lists of the topics in `over`. An
 * administrator's lists on other topics and `*` lists are kept, and while any remain, so are the rates.
 */
export async function clearThrottles(
  cluster: ClusterClient,
  over: readonly Pick<Move, "topic" | "partition">[] = [],
): Promise<void> {
  const { brokers, partitions } = await clusterState(cluster);
  const lists = await listsOf(cluster, [...new Set(partitions.map(({ topic }) => topic))]);
  const [ours, moved] = [new Set(over.map(partitionKey)), new Set(over.map(({ topic }) => topic))];
  const busy = new Set(
    partitions.filter((one) => one.adding.length > 0 && !ours.has(partitionKey(one))).map(({ topic }) => topic),
  );
  const isOver = ([topic, own]: readonly [string, Lists]) =>
    !busy.has(topic) &&
    sidesOf(own).some((side) => own[side] !== "" && (moved.has(topic) || own[side].startsWith(MARK)));
  const idle = [...lists].filter(isOver);
  if (idle.length === 0) return;
  const ids = brokers.map(({ id }) => id);
  if (idle.length === lists.size && idle.every(([, own]) => sidesOf(own).length === 2))
    await setRates(cluster, ids, null);
  await dropLists(cluster, idle);
}

/** Whether the topic's configs throttle all its replicas with `*`. */
export async function isThrottledByRule(cluster: ClusterClient, topic: string): Promise<boolean> {
  const own = (await listsOf(cluster, [topic])).get(topic);
  return own !== undefined && sidesOf(own).length < 2;
}
