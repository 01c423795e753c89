/**
 * Manages reassignment throttles as kafka-reassign-partitions.sh does: rates on the brokers, and lists of throttled
 * replicas on each topic. A killed command leaves its throttle behind, so the next command removes it from partitions
 * that are no longer moving. The throttles of administrators and of other commands' ongoing moves are kept.
 * A broker has one rate for all moves, so the lower of two commands' rates applies, which exceeds neither limit.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { type ConfigChange, configValues, incrementalAlterConfigs } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";
import { describeTopics } from "../../client/admin/topics.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf } from "../../client/cluster/error-responses.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { brokerConfigs } from "../cluster/fetch-broker-configs.js";
import { PROPAGATION, readBack } from "../common/read-back.js";
import { movingPartitions, untilDecided } from "./cluster-state.js";
import type { Move } from "./placement.js";
import { decodeRates, encodeRates } from "./saved-rates.js";
import {
  brokerOfEntry,
  formatList,
  parseList,
  partitionOfEntry,
  THROTTLED_REPLICAS,
  type ThrottledReplicaList,
} from "./throttled-replica-list.js";

const RATES = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"] as const;
const [LED] = THROTTLED_REPLICAS;

/** @throws UserError if a change is rejected, unless its topic was deleted concurrently */
export async function alterSettings(cluster: ClusterClient, all: readonly ConfigChange[]): Promise<void> {
  const changes = all.filter(({ configs }) => configs.length > 0);
  if (changes.length === 0) return;
  const alter = (client: KafkaClient) => incrementalAlterConfigs(client, changes);
  const results = await untilDecided(cluster, "cannot change settings", alter, (response) => response);
  for (const [i, result] of results.entries())
    if (hasFailed(result) && result.error !== "UNKNOWN_TOPIC_OR_PARTITION")
      throw rejectionOf(`cannot change the settings of ${changes[i]?.type} ${changes[i]?.name}`, result);
}

interface TopicList extends ThrottledReplicaList {
  readonly topic: string;
  readonly setting: (typeof THROTTLED_REPLICAS)[number];
  /** The value in the cluster. */
  readonly stored: string | null;
}

/** Returns both lists of each topic. @param topics null for all topics */
async function readLists(cluster: ClusterClient, topics: readonly string[] | null = null): Promise<TopicList[]> {
  const found = await cluster.anyBroker(async (broker) => {
    const names = topics ?? (await describeTopics(broker, null)).map(({ name }) => name);
    return configValues(broker, "topic", names, THROTTLED_REPLICAS);
  });
  return [...found].flatMap(([topic, values]) =>
    THROTTLED_REPLICAS.map((setting) => {
      const list = parseList(values.get(setting));
      return { topic, setting, stored: formatList(list), ...list };
    }),
  );
}

async function writeLists(cluster: ClusterClient, lists: readonly TopicList[]): Promise<void> {
  const changed = groupBy(lists.filter(isChanged), ({ topic }) => topic);
  const changes = Array.from(changed, ([name, some]): ConfigChange => {
    return { type: "topic", name, configs: some.map((list) => [list.setting, formatList(list)]) };
  });
  await alterSettings(cluster, changes);
}

const isChanged = (list: TopicList) => formatList(list) !== list.stored;
const isManual = ({ manual }: TopicList) => manual.length > 0;
const keyOf = ({ topic }: TopicList, entry: string) => partitionKey({ topic, partition: partitionOfEntry(entry) });
/** The brokers whose rates were set by a command. */
const markedBrokers = (lists: readonly TopicList[]) =>
  new Set(lists.flatMap(({ marked }) => marked.map(brokerOfEntry)));

/** Removes the commands' entries for the partitions whose keys `isOver` selects. */
const without = (lists: readonly TopicList[], isOver: (key: string) => boolean): readonly TopicList[] =>
  lists.map((list) => ({ ...list, marked: list.marked.filter((entry) => !isOver(keyOf(list, entry))) }));

const movingKeys = async (cluster: ClusterClient) =>
  new Set((await movingPartitions(cluster)).filter(({ adding }) => adding.length > 0).map(partitionKey));

type Rates = readonly (readonly [name: string, value: string | null])[];

/** The rates that are set on this broker itself. Null if a rate is not set, or the broker does not respond. */
async function ratesOf(cluster: ClusterClient, id: number): Promise<Rates> {
  const own = (await brokerConfigs(cluster, id, RATES)).filter(({ source }) => source === "broker");
  return RATES.map((name) => [name, own.find((config) => config.name === name)?.value ?? null]);
}

const ratesAt = (value: string | null): Rates => RATES.map((name) => [name, value]);

/** These rates, with each command's rate exchanged for what it has replaced. Null if no command has saved a rate. */
function restoredRates(lists: readonly TopicList[], id: number, rates: Rates): Rates | null {
  const saved = lists.map((list) => decodeRates(id, list.saved)).filter((one) => one !== null);
  if (saved.length === 0) return null;
  return rates.map(([name, value], i) => {
    const match = value === null ? saved[0] : saved.find(([, , ...ofCommands]) => ofCommands.includes(value));
    return [name, match === undefined ? value : (match[i] ?? null)];
  });
}

/** Waits for the brokers, because the next batch or command would take a stale rate for an administrator's. */
async function writeRates(cluster: ClusterClient, rates: ReadonlyMap<number, Rates>): Promise<void> {
  await alterSettings(
    cluster,
    Array.from(rates, ([id, configs]) => ({ type: "broker", name: String(id), configs })),
  );
  const readStale = () =>
    concurrentFlatMap([...rates], async ([id, wanted]) => {
      const now = new Map(await ratesOf(cluster, id));
      return wanted.filter(([name, value]) => ![value, null].includes(now.get(name) ?? null));
    });
  await readBack(cluster.clock, PROPAGATION, readStale, (stale) => stale.length === 0);
}

/** What a command's rate has replaced on each broker. */
export interface EarlierRates {
  readonly replacedBy: string;
  readonly brokers: ReadonlyMap<number, Rates>;
  /** The brokers whose earlier rates belong to another command's moves. */
  readonly shared: ReadonlySet<number>;
  /** The rates that those commands have replaced, if they have saved any. */
  readonly originals?: ReadonlyMap<number, Rates | null>;
  /** The rates of other commands' moves that differ from this command's. */
  readonly running?: ReadonlyMap<number, number>;
}

/**
 * Throttles these moves. The replica lists are set first, because a rate has no effect without them.
 * @returns the previous rates, for `endThrottle`
 */
export async function setThrottle(cluster: ClusterClient, moves: readonly Move[], rate: number): Promise<EarlierRates> {
  const [byTopic, ours] = [groupBy(moves, ({ topic }) => topic), new Set(moves.map(partitionKey))];
  const others = without(await readLists(cluster), (key) => ours.has(key));
  const ids = [...new Set(moves.flatMap(({ before, replicas }) => [...before, ...replicas]))].sort((a, b) => a - b);
  const brokers = new Map<number, Rates>();
  for (const id of ids) brokers.set(id, await ratesOf(cluster, id));
  const shared = markedBrokers(others);
  const originals = new Map(
    Array.from(brokers, ([id, rates]) => [id, restoredRates(others, id, rates) ?? (shared.has(id) ? null : rates)]),
  );
  const running = new Map(
    [...brokers].flatMap(([id, rates]) => {
      const lowest = Math.min(...rates.map(([, value]) => Number(value ?? Infinity)));
      return shared.has(id) && Number.isSafeInteger(lowest) && lowest !== rate ? [[id, lowest] as const] : [];
    }),
  );
  const saved = [...originals].flatMap(([id, rates]) => {
    const [leader = null, follower = null] = rates?.map(([, value]) => value) ?? [];
    const isNeeded = others.some(isManual) ? rates !== null : (leader ?? follower) !== null || running.has(id);
    return isNeeded ? encodeRates(id, [leader, follower, String(rate), running.get(id)?.toString() ?? null]) : [];
  });
  const lists = others.map((list) => {
    const added = (byTopic.get(list.topic) ?? []).flatMap(({ partition, before, replicas }) => {
      const ids = list.setting === LED ? before : replicas.filter((id) => !before.includes(id));
      return ids.map((id) => `${partition}:${id}`);
    });
    if (added.length === 0) return list;
    const kept = list.saved.filter((entry) => !brokers.has(brokerOfEntry(entry)));
    return { ...list, marked: [...list.marked, ...added], saved: [...kept, ...saved] };
  });
  await writeLists(cluster, lists);
  const limited = (id: number, rates: Rates): Rates =>
    rates.map(([name, value]) => [name, running.has(id) && Number(value ?? rate) < rate ? value : String(rate)]);
  await writeRates(cluster, new Map(Array.from(brokers, ([id, rates]) => [id, limited(id, rates)])));
  return { replacedBy: String(rate), brokers, shared, originals, running };
}

/** Says which rate applies on the brokers that also throttle another command's moves. */
export function sharedRateWarnings({ replacedBy, running }: EarlierRates, wait: boolean): readonly string[] {
  const own = `${sizeText(Number(replacedBy))}/s`;
  return Array.from(
    groupBy([...(running ?? [])], ([, rate]) => rate),
    ([rate, some]) => {
      const where = named(
        "broker",
        some.map(([id]) => id),
      );
      const raised = wait ? `${own} applies when they end` : `for ${own}, run the command again when they end`;
      const outcome =
        rate < Number(replacedBy) ? `these moves share that rate, and ${raised}` : `they now share ${own}`;
      return `other moves are throttled to ${sizeText(rate)}/s on ${where}, and a broker has only one rate: ${outcome}`;
    },
  );
}

/** Applies a command's own rate on the brokers where the slower moves of other commands have ended. */
export async function raiseThrottle(cluster: ClusterClient, moves: readonly Move[], earlier: EarlierRates) {
  const slower = [...(earlier.running ?? [])].filter(([, rate]) => rate < Number(earlier.replacedBy));
  if (slower.length === 0) return earlier;
  const [ours, moving] = [new Set(moves.map(partitionKey)), await movingKeys(cluster)];
  const inUse = markedBrokers(without(await readLists(cluster), (key) => ours.has(key) || !moving.has(key)));
  const changes = new Map<number, Rates>();
  for (const [id, rate] of slower.filter(([id]) => !inUse.has(id))) {
    const unchanged = (await ratesOf(cluster, id)).filter(([, value]) => value === String(rate));
    changes.set(
      id,
      unchanged.map(([name]) => [name, earlier.replacedBy]),
    );
  }
  await writeRates(cluster, changes);
  return { ...earlier, running: new Map(slower.filter(([id]) => inUse.has(id))) };
}

/**
 * Restores the rates before removing the lists. If the command is killed in between, the next command still finds the
 * lists.
 */
export async function endThrottle(
  cluster: ClusterClient,
  moves: readonly Move[],
  { replacedBy, brokers, shared, originals }: EarlierRates,
): Promise<void> {
  const [ours, moving] = [new Set(moves.map(partitionKey)), await movingKeys(cluster)];
  // A partition that is still moving belongs to the command that has replaced its move.
  const lists = without(await readLists(cluster), (key) => ours.has(key) && !moving.has(key));
  const [inUse, hasManual] = [markedBrokers(lists), lists.some(isManual)];
  const changes = new Map<number, Rates>();
  for (const [id, earlier] of brokers) {
    if (inUse.has(id) && !shared.has(id)) continue; // a later command needs a rate, and will restore ours
    const isOwnerGone = shared.has(id) && !inUse.has(id);
    const goal = isOwnerGone ? (originals?.get(id) ?? (hasManual ? earlier : ratesAt(null))) : earlier;
    const now = new Map(await ratesOf(cluster, id));
    // Any other value was set by someone else. A broker that lags still shows the earlier one.
    const isOurs = (name: string, i: number) => [replacedBy, earlier[i]?.[1], null].includes(now.get(name) ?? null);
    changes.set(
      id,
      goal.filter(([name], i) => isOurs(name, i)),
    );
  }
  await writeRates(cluster, changes);
  await writeLists(cluster, lists);
}

/**
 * Removes the throttles that commands have set on partitions that are not moving, or are in `over`, and restores the
 * saved rates. Without any, the rates stay while an administrator's list remains.
 *
 * @param isCancelled whether the moves in `over` were cancelled, which also ends a throttle set by Kafka's tools
 * @returns the topics whose lists have changed
 */
export async function clearThrottles(
  cluster: ClusterClient,
  over: readonly TopicPartition[] = [],
  isCancelled = false,
): Promise<readonly string[]> {
  const found = await readLists(cluster);
  const [ended, moving] = [new Set(over.map(partitionKey)), await movingKeys(cluster)];
  const foreign = found.map((list) => {
    if (!isCancelled || list.marked.length > 0) return list;
    const isEnded = (entry: string) => ended.has(keyOf(list, entry));
    return { ...list, manual: list.manual.filter((entry) => !isEnded(entry)), marked: list.manual.filter(isEnded) };
  });
  const lists = without(foreign, (key) => ended.has(key) || !moving.has(key));
  const changed = [...new Set(lists.filter(isChanged).map(({ topic }) => topic))];
  if (changed.length === 0) return changed;
  const [wasUsed, inUse] = [markedBrokers(foreign), markedBrokers(lists)];
  const ids = (await cluster.describe()).cluster.brokers.map(({ brokerId }) => brokerId);
  const changes = new Map<number, Rates>();
  for (const id of ids.filter((one) => wasUsed.has(one) && !inUse.has(one))) {
    const restored = restoredRates(found, id, await ratesOf(cluster, id));
    changes.set(id, restored ?? (lists.some(isManual) ? [] : ratesAt(null)));
  }
  // The remaining moves get back the rate that an ended one has lowered.
  const saved = found.filter((_, i) => lists[i]?.marked.length === 0).map((list) => list.saved);
  for (const id of ids.filter((one) => inUse.has(one))) {
    const [, , own, running] = saved.map((one) => decodeRates(id, one)).find((one) => one?.[3]) ?? [];
    if (!running || Number(running) < Number(own)) continue;
    const lowered = (await ratesOf(cluster, id)).filter(([, value]) => value === own);
    changes.set(
      id,
      lowered.map(([name]) => [name, running]),
    );
  }
  await writeRates(cluster, changes);
  await writeLists(cluster, lists);
  return changed;
}

/** The topics of these on which an administrator has throttled replicas. */
export async function manuallyThrottled(cluster: ClusterClient, topics: readonly string[]): Promise<readonly string[]> {
  return [...new Set((await readLists(cluster, topics)).filter(isManual).map(({ topic }) => topic))];
}

/** Whether the topic's configs throttle all its replicas with `*`. */
export async function isThrottledByRule(cluster: ClusterClient, topic: string): Promise<boolean> {
  return (await readLists(cluster, [topic])).some(({ stored }) => stored === "*");
}
