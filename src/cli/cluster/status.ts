/** `kontiki status`: brokers, the quorum, and everything that is not healthy, with the reason. */
import { counted } from "../../base/counted.js";
import { table } from "../../base/table.js";
import type { MetadataResponse } from "../../protocol/messages/03-metadata.js";
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from "../../protocol/messages/46-list-partition-reassignments.js";
import { connectAll, type KafkaClient, type ReportedState } from "../client/kafka-client.js";
import { askQuorum, waitForElection } from "../client/quorum.js";
import { isAuthorized } from "../client/authorized-operations.js";
import { type CommandResult, UNHEALTHY } from "../output/result.js";
import { describeMembers, laggingVoters, learnerNotes } from "../voters/members.js";
import { brokerProblems, brokerStates, damagedReplicas, refusedBrokers, replicaKey } from "./broker-states.js";
import { type BrokerInfo, brokerInfos } from "./brokers.js";
import { diskNotes, disksOf } from "./disk-notes.js";
import { diskAdvice, diskProblems, diskStatuses, disksText, replicaTroubles } from "./disk-status.js";
import { exposureNotes } from "./exposure-notes.js";
import {
  clientImpact,
  damageReason,
  giveUpNotes,
  isPassing,
  NO_ROOM,
  partitionsTable,
  reasonsTable,
  type UnhealthyPartition,
  whyUnhealthy,
} from "./health.js";
import { uncreatableTopics } from "./internal-topics.js";
import { describeSettings, type Settings, TOPIC } from "./settings.js";
import { controllerText, missingBrokerNotes, quorumText } from "./status-text.js";

/** How long problems that pass by themselves, as after a start, are looked at again before they are reported. */
const SETTLE_MS = 1_500;
const RETRY_MS = 100;

interface StatusOptions {
  /** A line for each unhealthy partition, rather than one for each reason. */
  readonly all: boolean;
  /** Shown while the command waits. */
  readonly note?: (text: string) => void;
  /** The command that brings back a broker, where `kontiki dev` runs the cluster. */
  readonly revive?: string | null;
}

export async function status(client: KafkaClient, options: StatusOptions = { all: false }): Promise<CommandResult> {
  const { clock } = client.reach;
  for (const untilMs = clock.nowMs() + SETTLE_MS; ; await clock.sleep(RETRY_MS)) {
    const state = await client.reportedState();
    const isOutside = state?.isServing === false;
    const { result, mayPass } = isOutside ? await outsideCluster(client, state) : await look(client, options);
    if (!mayPass || clock.nowMs() >= untilMs) return result;
  }
}

interface Look {
  readonly result: CommandResult;
  readonly mayPass: boolean;
}

/** A broker that is not admitted to its cluster knows nothing else about it. */
async function outsideCluster(client: KafkaClient, { nodeId, troubles }: ReportedState): Promise<Look> {
  const quorum = await askQuorum(client);
  const why = quorum.kind === "leaderless" ? quorum.why : troubles.join("; ");
  const problem = `broker ${nodeId} does not serve clients yet${why === "" ? "" : `: ${why}`}`;
  const data = {
    clusterId: "",
    healthy: false,
    problems: [problem],
    brokers: [],
    quorum: null,
    partitions: 0,
    unhealthy: [],
    disks: [],
    notes: [],
  };
  return { result: { text: `not healthy: ${problem}`, data, exitCode: UNHEALTHY }, mayPass: true };
}

async function look(client: KafkaClient, { all, note = () => undefined, revive = null }: StatusOptions): Promise<Look> {
  let isConnected = false;
  const [connections, answer] = await Promise.all([
    connectAll(client).finally(() => (isConnected = true)),
    waitForElection(client, note).then((answer) => {
      if (answer.kind === "leaderless" && !isConnected) note(answer.why); // nodes that are frozen delay the rest by seconds
      return answer;
    }),
  ]);
  const { clients, cluster } = connections;
  try {
    const metadata = await client.metadata(null, "with-rights");
    const quorum = answer.kind === "led" ? describeMembers(answer.quorum) : null;
    const infos = brokerInfos(connections, metadata);
    const brokers = infos.filter((one) => one.state !== "unregistered");
    const isDown = (id: number) => brokers.some((one) => one.id === id && one.state === "down");
    const down = cluster.brokers.filter(({ brokerId }) => isDown(brokerId));
    const [states, directories, refused, moving] = await Promise.all([
      brokerStates(clients),
      disksOf(clients),
      refusedBrokers(client, down),
      movesInProgress(client),
    ]);
    const disks = diskStatuses(directories);
    const unhealthy = unhealthyPartitions(metadata, {
      brokers,
      hasQuorum: answer.kind !== "leaderless",
      settings: await topicSettings(client, metadata),
      damaged: damagedReplicas(directories),
      troubleOf: replicaTroubles(directories),
      moving,
    });
    const partitions = metadata.topics.reduce((sum, topic) => sum + topic.partitions.length, 0);
    const reasons = unhealthy.map((one) => one.reason);
    const problems = [
      ...brokerStateProblems(brokers, refused),
      ...(answer.kind === "leaderless" ? [answer.why] : brokerProblems(states)), // without a leader, brokers report only that
      ...(quorum === null ? [] : laggingVoters(quorum)),
      ...diskProblems(disks),
      ...(reasons.length === 0 ? [] : [clientImpact(reasons, partitions)]),
    ];
    const topics = new Set(metadata.topics.map((topic) => topic.name ?? ""));
    const missing = await uncreatableTopics(clients, topics, brokers.length);
    const notes = [
      ...missingBrokerNotes(infos, metadata.topics, quorum, revive),
      ...missing.map(({ stopped, advice }) => `${stopped}: ${advice}`),
      ...moving.map(
        ({ name, partitions: some }) =>
          `${counted(some.length, "partition")} of ${name} ${some.length === 1 ? "is" : "are"} moving to other brokers`,
      ),
      ...learnerNotes(quorum?.members ?? []),
      ...diskAdvice(disks),
      ...giveUpNotes(unhealthy),
      ...diskNotes(directories),
      ...(await exposureNotes(clients)),
    ];
    const rows = brokers.map((one) => [one.id, one.address ?? "-", one.rack ?? "-", one.state]);
    const text = [
      `cluster ${cluster.clusterId}`,
      "",
      table(["BROKER", "ADDRESS", "RACK", "STATE"], rows),
      "",
      ...(answer.kind === "undescribed" ? controllerText(metadata, states) : quorumText(quorum)),
      ...disksText(disks),
      problems.length === 0
        ? `${counted(partitions, "partition")} of ${counted(topics.size, "topic")}, all healthy${missing.length === 0 ? "" : `, but ${missing.map((one) => one.stopped).join(" and ")}`}`
        : `not healthy: ${problems.join("; ")}`,
      ...(unhealthy.length === 0
        ? []
        : all
          ? ["", partitionsTable(unhealthy)]
          : ["", reasonsTable(unhealthy), "use --all to list each partition"]),
      ...notes.map((note) => `note: ${note}`),
    ].join("\n");
    const healthy = problems.length === 0;
    const data = {
      clusterId: cluster.clusterId,
      healthy,
      problems,
      brokers,
      quorum,
      partitions,
      unhealthy,
      disks,
      notes,
    };
    const mayPass =
      !healthy &&
      answer.kind !== "leaderless" &&
      brokers.every((one) => one.state === "up" || refused.has(one.id)) &&
      reasons.every(isPassing);
    return { result: { text, data, exitCode: healthy ? 0 : UNHEALTHY }, mayPass };
  } finally {
    for (const one of clients.values()) one.close();
  }
}

/** @param refused why brokers that run were not admitted */
function brokerStateProblems(brokers: readonly BrokerInfo[], refused: ReadonlyMap<number, string>): readonly string[] {
  return brokers
    .filter((one) => one.state !== "up")
    .map(({ id, state }) => {
      const why = refused.get(id);
      return `broker ${id} is ${state}${why === undefined ? "" : `, though it runs${why === "" ? "" : `: ${why}`}`}`;
    });
}

type Moving = ListPartitionReassignmentsResponse["topics"];

async function movesInProgress(client: KafkaClient): Promise<Moving> {
  if (!client.speaks(ListPartitionReassignmentsRequest) || !(await client.may("describe"))) return [];
  return (await client.ask(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, { topics: null }))
    .topics;
}

interface Seen {
  readonly brokers: readonly BrokerInfo[];
  readonly hasQuorum: boolean;
  readonly settings: ReadonlyMap<string, Settings>;
  readonly damaged: ReadonlyMap<string, number>;
  readonly troubleOf: ReturnType<typeof replicaTroubles>;
  readonly moving: Moving;
}

function unhealthyPartitions(
  { topics, brokers: alive }: MetadataResponse,
  { brokers, hasQuorum, settings, damaged, troubleOf, moving }: Seen,
): readonly UnhealthyPartition[] {
  const states = {
    alive: new Set(alive.map((broker) => broker.nodeId)),
    silent: new Set(brokers.filter((one) => one.state === "not answering").map((one) => one.id)),
    registered: new Set(brokers.map((one) => one.id)),
    hasQuorum,
  };
  return topics.flatMap(({ name, isInternal, partitions }) => {
    const topic = name ?? "";
    const minIsr = Number(settings.get(topic)?.get("min.insync.replicas") ?? 1);
    const moves = moving.find((one) => one.name === name)?.partitions ?? [];
    return partitions.flatMap((one): readonly UnhealthyPartition[] => {
      const adding = moves.find(({ partitionIndex }) => partitionIndex === one.partitionIndex)?.addingReplicas ?? [];
      const replicas = one.replicaNodes.filter((id) => !adding.includes(id)); // a replica that is still being copied is not missed
      const damagedFrom = damaged.get(replicaKey(one.leaderId, name, one.partitionIndex));
      const troubleOn = (broker: number) => troubleOf(broker, { name: topic, isInternal }, one.partitionIndex);
      const reasons = [
        damagedFrom === undefined ? null : damageReason(damagedFrom, one),
        whyUnhealthy({ ...one, replicaNodes: replicas }, { ...states, troubleOn }, minIsr),
        one.isrNodes.some((id) => troubleOn(id) === "no-room") ? NO_ROOM : null,
      ].filter((reason) => reason !== null);
      if (reasons.length === 0) return [];
      const { partitionIndex: partition, leaderId: leader, isrNodes: isr } = one;
      return [{ topic, partition, leader, isr, replicas, reason: reasons.join("; ") }];
    });
  });
}

/** By topic, where this user may see them. */
async function topicSettings(client: KafkaClient, metadata: MetadataResponse): Promise<ReadonlyMap<string, Settings>> {
  const names = metadata.topics
    .filter((topic) => isAuthorized(topic.topicAuthorizedOperations, "describe-configs"))
    .map((topic) => topic.name ?? "")
    .filter((name) => name !== "");
  return describeSettings(client, TOPIC, names, ["min.insync.replicas"]);
}
