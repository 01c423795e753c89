/** `kontiki brokers balance`: evens out racks, disk usage and leader traffic online, copying as little as it can. */
import { reassignCurrent, type ReassignOptions, skippedText, toMove } from "./reassign.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { type ClusterState, clusterState } from "./cluster-state.js";
import { counted } from "../../platform/base/plurals.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { clearThrottles } from "./throttle.js";
import { named, someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { MAX_DISK_USAGE, type Move, type PlacedPartition, planBalanceStages } from "./placement.js";
import { ELECT_LEADERS, leaderSkew, leaderSkewNote } from "../cluster/leader-skew.js";
import { brokerConfigs } from "../cluster/fetch-broker-configs.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { CommandResult } from "../common/command-result.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { RackSpread } from "../../platform/base/rack-spread.js";
import { sharedRacksText } from "../cluster/rack-spread.js";
import { awaitDiskSpace, GROWTH } from "./disk-space-check.js";
import { electLeaders } from "./elect-leaders.js";
import { sumOf } from "./even-out.js";
import { withTraffic } from "./partition-traffic.js";
import { movesTable, usageReport, usageSince } from "./usage-report.js";

const AUTO_REBALANCE = "auto.leader.rebalance.enable";

export interface BalanceOptions extends Omit<ReassignOptions, "wait" | "maxDiskUsage"> {
  /** Shows what would move, and moves nothing. */
  readonly dryRun?: boolean;
}

export async function balanceBrokers(client: KafkaClient, options: BalanceOptions = {}): Promise<CommandResult> {
  return withClusterClient(client, async (cluster) => {
    const seen = await withTraffic(cluster, await clusterState(cluster));
    const candidates = seen.brokers.filter(({ isDegraded, isCordoned }) => !isDegraded && !isCordoned);
    const moving = new Set(seen.partitions.filter(({ adding, removing }) => adding.length + removing.length > 0));
    // Ongoing moves count as complete, and their partitions stay in place like those without a leader.
    const held = seen.partitions.map((one) => (moving.has(one) ? { ...one, leader: -1 } : one));
    const stages = [...planBalanceStages(held, candidates, seen.brokers)];
    const planned = stages.flat();
    const moves = options.dryRun ? planned : await execute(cluster, stages, options);
    const made = new Set(moves);
    const skipped = planned.filter((move) => !made.has(move));
    const elections = electionsOf(seen, moves, await isLeadershipAutomatic(cluster, candidates));
    const expected = usageReport(seen, [...moves, ...elections]);
    const {
      usage,
      text: usageTable,
      isElected,
    } = options.dryRun
      ? { ...expected, isElected: true }
      : await finish(cluster, seen, elections, expected.usage, options);
    const unrepaired = stillSharing(seen, moves);
    const [replicas, bytes] = [sumOf(moves, newReplicas), sumOf(moves, toMove)];
    const data = {
      replicas,
      bytes,
      moves: moves.map(({ topic, partition, before, replicas: after }) => ({ topic, partition, before, after })),
      unrepaired,
      usage,
      reassigning: moving.size,
      skipped: skipped.length,
    };
    const notes = `${unrepairedNote(unrepaired)}${excludedNotes(cluster, seen)}${movingNote(cluster, [...moving])}`;
    const [what, verb] = [amountText(moves), isLeadersOnly(moves) ? "change" : "move"];
    const balanced = "balanced, as far as racks, partition sizes and disk space allow";
    const unfinished =
      moving.size === 0
        ? null
        : `the balance is incomplete, because it left out ${counted(moving.size, "moving partition")}`;
    const unelected = isElected ? "" : `\nnote: some leaders were not elected: run "${cluster.aim(ELECT_LEADERS)}"`;
    const leaderNote = async () => unelected || (moving.size > 0 ? "" : await skewNote(cluster));
    if (planned.length === 0) {
      if (!options.dryRun) await clearThrottles(cluster);
      const outcome =
        unrepaired.length === 0
          ? `nothing to move: ${unfinished ?? `the replicas are ${balanced}`}`
          : "no replica can be moved";
      const leaders =
        elections.length === 0 || !isElected
          ? ""
          : `\nleadership of ${counted(elections.length, "partition")} ${options.dryRun ? "would move" : "moved"} to the preferred replicas`;
      return { text: `${usageTable}\n${outcome}${leaders}${notes}${await leaderNote()}`, data };
    }
    if (options.dryRun) {
      const reordered = moves.filter((one) => newReplicas(one) === 0).length;
      const leaders =
        reordered === 0 || isLeadersOnly(moves)
          ? ""
          : `, and ${counted(reordered, "partition")} would only get another preferred leader`;
      return { text: `${movesTable(moves)}\n\n${usageTable}\n${what} would ${verb}${leaders}${notes}`, data };
    }
    const outcome =
      skipped.length > 0
        ? skippedText(skipped)
        : (unfinished ?? `brokers ${candidates.map(({ id }) => id).join(", ")} are ${balanced}`);
    return {
      text: `${usageTable}\n${what} ${verb}d: ${outcome}${notes}${await leaderNote()}`,
      data,
    };
  });
}

/** False if an operator has decided to elect the preferred leaders manually, or if no broker shows the setting. */
async function isLeadershipAutomatic(cluster: ClusterClient, brokers: ClusterState["brokers"]): Promise<boolean> {
  const found = await concurrentFlatMap(brokers, ({ id }) => brokerConfigs(cluster, id, [AUTO_REBALANCE]));
  return found.length > 0 && found.every(({ value }) => value === "true");
}

/**
 * The partitions that need an election, each with its new leader.
 * @param isAutomatic whether to include partitions that an interrupted run may have moved, which are recognizable only
 *   by not having their preferred leader
 */
function electionsOf(
  { brokers, partitions }: ClusterState,
  moves: readonly Move[],
  isAutomatic: boolean,
): readonly PlacedPartition[] {
  const moved = new Map(moves.map((move) => [partitionKey(move), move.replicas]));
  const open = new Set(brokers.filter(({ isDegraded, isCordoned }) => !isDegraded && !isCordoned).map(({ id }) => id));
  return partitions.flatMap((one) => {
    const replicas = moved.get(partitionKey(one)) ?? one.replicas;
    const [leader = -1] = replicas;
    const isSettled = one.traffic !== null && one.adding.length + one.removing.length === 0 && open.has(leader);
    return leader !== one.replicas[0] || (isAutomatic && leader !== one.leader && isSettled)
      ? { ...one, replicas, leader }
      : [];
  });
}

/** Elects the leaders, and reads the resulting usage back. */
async function finish(
  cluster: ClusterClient,
  seen: ClusterState,
  elections: readonly PlacedPartition[],
  expected: ReturnType<typeof usageReport>["usage"],
  options: BalanceOptions,
) {
  const leaders = new Map(elections.map((one) => [partitionKey(one), one.leader]));
  const election = leaders.size === 0 ? null : await cluster.anyBroker((broker) => electLeaders(broker, { leaders }));
  const now = await awaitDeletions(cluster, expected, options);
  return { ...usageSince(seen, now), isElected: (election?.exitCode ?? 0) === 0 };
}

const newReplicas = ({ before, replicas }: Move) => replicas.filter((id) => !before.includes(id)).length;
const isLeadersOnly = (moves: readonly Move[]) => moves.length > 0 && sumOf(moves, newReplicas) === 0;
const amountText = (moves: readonly Move[]) =>
  isLeadersOnly(moves)
    ? counted(moves.length, "preferred leader")
    : `${counted(sumOf(moves, newReplicas), "replica")} (${sizeText(sumOf(moves, toMove))})`;

/** @returns the moves that were made */
async function execute(cluster: ClusterClient, stages: readonly (readonly Move[])[], options: BalanceOptions) {
  const all = stages.flat();
  if (isLeadersOnly(all)) options.note?.(`changing ${amountText(all)}, which copies no data`);
  else if (all.length > 0) {
    options.warn?.(`after Ctrl-C, started moves continue. ${resumeHint(cluster)}`);
    options.note?.(`moving ${amountText(all)}`);
  }
  const made: (readonly Move[])[] = [];
  for (const stage of stages) {
    const started = await reassignCurrent(cluster, stage, options);
    made.push(started);
    if (started.length < stage.length) break; // later stages need the space that the skipped moves would have freed
  }
  return made.flat();
}

/** Unlike a drain, a balance cannot tell its own moves from those of others, so it does not take them over. */
const resumeHint = (cluster: ClusterClient) =>
  `When the moves end, run the command again to finish and remove its throttle. For another --throttle, first cancel them with "${cluster.aim("kontiki topics move TOPIC --cancel")}"`;

function movingNote(cluster: ClusterClient, moving: readonly TopicPartition[]): string {
  if (moving.length === 0) return "";
  return `\nnote: a reassignment of ${someNames(moving.map(partitionKey), 3)} is still in progress, and counts as complete here. ${resumeHint(cluster)}`;
}

/** Until a full disk has deleted its moved replicas, another run would count them as other files and move more. */
function awaitDeletions(
  cluster: ClusterClient,
  usage: ReturnType<typeof usageReport>["usage"],
  options: BalanceOptions,
): Promise<ClusterState> {
  const isFreed = ({ brokers }: ClusterState) =>
    usage.every(({ broker, before, after }) => {
      const disk = brokers.find(({ id }) => id === broker)?.disk;
      if (!disk || after.bytes >= before.bytes) return true;
      return (
        disk.usedBytes <= Math.max(disk.totalBytes * MAX_DISK_USAGE, (after.usedBytes ?? 0) + disk.totalBytes * GROWTH)
      );
    });
  return awaitDiskSpace(cluster, isFreed, options);
}

function excludedNotes(cluster: ClusterClient, { brokers, partitions }: ClusterState): string {
  const out = brokers.filter(({ isCordoned }) => isCordoned).map(({ id }) => id);
  const degraded = brokers.filter(({ isDegraded }) => isDegraded).map(({ id }) => id);
  const state = `${named("broker", out)} ${out.length === 1 ? "is cordoned and gets" : "are cordoned and get"} no replicas`;
  const uncordon = `\nnote: ${state}: to uncordon, run "${cluster.aim(`kontiki brokers drain ${out.join(",")} --cancel`)}"`;
  const skipped = `\nnote: skipped ${named("broker", degraded)} (down, or a log directory is offline): see "${cluster.aim("kontiki status")}"`;
  const isLagging = partitions.some(({ traffic }) => traffic === null);
  const leaders = isLagging ? "\nnote: leaders are balanced only while all replicas are online and in sync" : "";
  return `${out.length === 0 ? "" : uncordon}${degraded.length === 0 ? "" : skipped}${leaders}`;
}

/** The partitions that `kontiki status` will still report after these moves. */
function stillSharing({ brokers, partitions }: ClusterState, moves: readonly Move[]): readonly TopicPartition[] {
  const racks = new RackSpread(brokers);
  const up = brokers.filter(({ isUp }) => isUp);
  const moved = new Map(moves.map((move) => [partitionKey(move), move.replicas]));
  return partitions
    .filter((one) => racks.repairs(moved.get(partitionKey(one)) ?? one.replicas, up).length > 0)
    .map(({ topic, partition }) => ({ topic, partition }));
}

function unrepairedNote(partitions: readonly TopicPartition[]): string {
  if (partitions.length === 0) return "";
  const which = `${sharedRacksText(partitions.length)} and cannot move now: ${someNames(partitions.map(partitionKey), 3)}`;
  const target = `a broker in another rack that is not cordoned and whose disk stays within ${MAX_DISK_USAGE * 100} %`;
  return `\nnote: ${which}. Moving a partition requires a leader, no reassignment in progress, and ${target}`;
}

/** Balanced replicas do not imply balanced leadership. */
async function skewNote(cluster: ClusterClient): Promise<string> {
  const { topics, brokers } = await cluster.anyBroker((client) => client.metadata(null));
  const skew = leaderSkew(topics, new Set(brokers.map(({ nodeId }) => nodeId)));
  return skew === null ? "" : `\nnote: ${leaderSkewNote(skew, { offer: (command) => `"${cluster.aim(command)}"` })}`;
}
