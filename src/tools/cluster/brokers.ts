/** `kontiki brokers list|unregister`: lists brokers with their replica counts, and removes brokers. */
import { counted } from "../../platform/base/plurals.js";
import { isSamePath } from "../../platform/base/same-path.js";
import { table } from "../../platform/base/terminal-table.js";
import { someNames } from "../../platform/format/lists.js";
import { addressText } from "../../platform/world/host-port-format.js";
import {
  canUnregisterBrokers,
  unregisterBroker as unregister,
} from "../../client/admin/broker-diagnostics-and-unregister.js";
import { describeElections, type Elections } from "../../client/admin/elections.js";
import { hasFailed } from "../../client/admin/results.js";
import { type ClusterConnections, withConnections } from "../../client/cluster/cluster-client.js";
import { UserError } from "../../client/cluster/errors.js";
import { silenceText } from "../../client/cluster/connection-error-messages.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf } from "../../client/cluster/error-responses.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { CommandResult } from "../common/command-result.js";
import { askQuorum } from "../voters/await-quorum-leader.js";
import type { Placement } from "./partition-layout.js";
import { brokerSettings } from "./fetch-broker-configs.js";

export interface BrokerInfo {
  readonly id: number;
  /** Null for a broker that is unregistered, but still has replicas. */
  readonly address: string | null;
  readonly rack: string | null;
  readonly state: "up" | "down" | "not answering" | "unregistered";
  readonly replicas: number;
}

/** An entry in the output of `kontiki brokers list --json`. */
export interface ListedBroker extends BrokerInfo {
  readonly cordoned: boolean;
}

/** Topics from a Metadata response or from a `Layout`. In a `Layout`, the array index is the partition number. */
export type Topics = readonly {
  readonly name: string | null;
  readonly partitions: readonly (Omit<Placement, "adding"> & { readonly partitionIndex?: number })[];
}[];

const CORDONED = "cordoned.log.dirs";

/** Whether any of the broker's log directories is cordoned. */
export function hasCordon(settings: ReadonlyMap<string, string | null>): boolean {
  const listed = (name: string) => (settings.get(name) ?? "").split(",").flatMap((one) => one.trim() || []);
  const paths = listed(settings.get("log.dirs") ? "log.dirs" : "log.dir");
  return listed(CORDONED).some(
    (one) => one === "*" || paths.length === 0 || paths.some((path) => isSamePath(one, path)),
  );
}

export const stateText = ({ state, cordoned, replicas }: ListedBroker): string =>
  cordoned ? `${state}, ${replicas === 0 ? "drained" : "cordoned"}` : state;

export function brokerInfos(
  { cluster, clients, listsAll }: ClusterConnections,
  { topics, brokers }: { readonly topics: Topics; readonly brokers: readonly { readonly nodeId: number }[] },
): readonly BrokerInfo[] {
  const alive = new Set(brokers.map((broker) => broker.nodeId));
  const replicas = new Map<number, number>();
  for (const { partitions } of topics)
    for (const { replicaNodes } of partitions)
      for (const id of replicaNodes) replicas.set(id, (replicas.get(id) ?? 0) + 1);
  const listed = cluster.brokers.map(({ brokerId: id, host, port, rack, isFenced }): BrokerInfo => {
    const state = isFenced || !alive.has(id) ? "down" : clients.has(id) ? "up" : "not answering";
    return { id, address: addressText({ host, port }), rack, state, replicas: replicas.get(id) ?? 0 };
  });
  const known = new Set(listed.map((one) => one.id));
  const state = listsAll ? "unregistered" : "down";
  const others = [...replicas].filter(([id]) => !known.has(id));
  const unlisted = others.map(([id, count]): BrokerInfo => ({ id, address: null, rack: null, state, replicas: count }));
  return [...listed, ...unlisted].sort((a, b) => a.id - b.id);
}

export async function listBrokers(
  client: KafkaClient,
  note: (text: string) => void = () => undefined,
): Promise<CommandResult> {
  return withConnections(client, async (reached) => {
    const silence = silenceText(reached);
    if (silence !== null) note(silence);
    const cordoned = await concurrentFlatMap(reached.clients, async ([id, one]) =>
      hasCordon(await brokerSettings(one, id, [CORDONED, "log.dirs", "log.dir"])) ? [id] : [],
    );
    const infos = brokerInfos(reached, await client.metadata(null));
    const brokers = infos.map((one): ListedBroker => ({ ...one, cordoned: cordoned.includes(one.id) }));
    const rows = brokers.map((one) => [one.id, one.address ?? "-", one.rack ?? "-", stateText(one), one.replicas]);
    return { text: table(["BROKER", "ADDRESS", "RACK", "STATE", "REPLICAS"], rows), data: brokers };
  });
}

export async function unregisterBroker(client: KafkaClient, id: number): Promise<CommandResult> {
  if (!canUnregisterBrokers(client))
    throw new UserError(
      `cannot unregister broker ${id}: the version that ${addressText(client.address)} runs does not support it; upgrade first`,
    );
  const reached = await withConnections(client, (connections) => Promise.resolve(connections));
  const { topics, brokers } = await client.metadata(null);
  const states = brokerInfos(reached, { topics, brokers });
  const state = states.find((one) => one.id === id)?.state;
  if (state === undefined)
    throw new UserError(`broker ${id} does not exist; the brokers are ${states.map((one) => one.id).join(", ")}`);
  if (state === "up" || state === "not answering")
    throw new UserError(
      `broker ${id} is running or has only just stopped: stop it first, because a running broker registers again`,
    );
  const leaderless = topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ leaderId, replicaNodes }) => leaderId < 0 && replicaNodes.includes(id))
      .map(({ partitionIndex: partition }) => ({ topic: name ?? "", partition })),
  );
  // Read first, because unregistering ends the elections that wait to compare logs with this broker.
  const left = remainingReplicas(topics, id, await describeElections(client, leaderless));
  if (state === "down") {
    const result = await unregister(client, id);
    if (hasFailed(result)) throw rejectionOf(`cannot unregister broker ${id}`, result);
  }
  const others = brokers.map((one) => one.nodeId).filter((one) => one !== id);
  const quorum = await askQuorum(client);
  const votes = quorum.kind === "led" && quorum.quorum.voters.some((voter) => voter.id === id);
  const count = left.reduce((sum, one) => sum + one.partitions, 0);
  const still =
    count === 0
      ? ": it has no replicas"
      : `. ${counted(count, "partition")} still ${count === 1 ? "has" : "have"} a replica on it:`;
  const rows = left.map((one) => [one.topic, one.partitions, moveCommand(one, others)]);
  const text = [
    `broker ${id} ${state === "down" ? "is unregistered" : "was already unregistered"}${still}`,
    ...(left.length === 0 ? [] : [table(["TOPIC", "PARTITIONS", "TO DO"], rows)]),
    ...aloneNotes(left, id),
    ...(votes
      ? [`note: node ${id} is still a voter of the metadata quorum: "kontiki voters remove ${id}" removes it`]
      : []),
  ];
  return { text: text.join("\n"), data: { broker: id, unregistered: true, votes, left } };
}

interface RemainingReplicas {
  readonly topic: string;
  readonly partitions: number;
  /** The highest replication factor among these partitions. */
  readonly replicas: number;
  /** Partitions whose newest records are on this broker only. */
  readonly alone: readonly number[];
}

/** Partitions that still have a replica on the broker, by topic. */
export function remainingReplicas(topics: Topics, id: number, elections?: Elections): readonly RemainingReplicas[] {
  return topics.flatMap((topic) => {
    const held = topic.partitions.filter((one) => one.replicaNodes.includes(id));
    if (held.length === 0) return [];
    const alone = topic.partitions.flatMap(({ leaderId, replicaNodes, isrNodes, partitionIndex }, i) => {
      if (leaderId >= 0 || !replicaNodes.includes(id)) return [];
      const partition = partitionIndex ?? i;
      const { wait = null, eligible = isrNodes } =
        elections?.get(partitionKey({ topic: topic.name ?? "", partition })) ?? {};
      const holders = wait === null ? eligible : [...wait.awaited, ...wait.unchecked];
      return holders.includes(id) && (holders.length === 1 || wait?.why === "lost") ? [partition] : [];
    });
    const replicas = Math.max(...held.map((one) => one.replicaNodes.length));
    return [{ topic: topic.name ?? "", partitions: held.length, replicas, alone }];
  });
}

/** @param others brokers that are up */
export function moveCommand({ topic, replicas }: RemainingReplicas, others: readonly number[]): string {
  const to = [...others].sort((a, b) => a - b);
  return `kontiki topics move ${topic} --to ${to.join(",")}${to.length < replicas ? ` --replicas ${to.length}` : ""}`;
}

function aloneNotes(left: readonly RemainingReplicas[], id: number): readonly string[] {
  const alone = left.flatMap(({ topic, alone }) => alone.map((partition) => partitionKey({ topic, partition })));
  if (alone.length === 0) return [];
  return [
    `note: only broker ${id} has all records of ${someNames(alone)}: restart it with its disk and reassign these partitions first. If the disk is lost, see "kontiki topics give-up --help"`,
  ];
}
