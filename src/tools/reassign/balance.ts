/** `kontiki brokers balance`: evens out racks, disk usage and leader traffic online, copying as little as it can. */
import { reassign, type ReassignOptions, toMove } from "./reassign.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { type ClusterState, clusterState } from "./cluster-state.js";
import { counted } from "../../platform/base/plurals.js";
import type { KafkaClient } from "../../client/cluster/single-broker-client.js";
import { clearThrottles } from "./throttle.js";
import { named, someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { MAX_DISK_USAGE, type Move, planBalanceStages } from "./placement.js";
import { table } from "../../platform/base/terminal-table.js";
import { ELECT_LEADERS, leaderSkew, leaderSkewNote } from "../cluster/leader-skew.js";
import type { CommandResult } from "../common/command-result.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { Racks } from "../../platform/base/rack-spread.js";
import { sharedRacksText } from "../cluster/rack-spread.js";
import { awaitDiskSpace, GROWTH } from "./disk-space-check.js";
import { electLeaders } from "./elect-leaders.js";
import { sumOf } from "./even-out.js";
import { withTraffic } from "./partition-traffic.js";
import { usageReport } from "./usage-report.js";

export interface BalanceOptions extends Omit<ReassignOptions, "wait"> {
  /** Shows what would move, and moves nothing. */
  readonly dryRun?: boolean;
}

export async function balanceBrokers(client: KafkaClient, options: BalanceOptions = {}): Promise<CommandResult> {
  return withClusterClient(client, async (cluster) => {
    const seen = await withTraffic(cluster, await clusterState(cluster));
    const candidates = seen.brokers.filter(({ isDegraded, isCordoned }) => !isDegraded && !isCordoned);
    // The command that started these may have planned further moves, which need the same disk space.
    const moving = seen.partitions.filter(({ adding, removing }) => adding.length + removing.length > 0);
    const stages = moving.length > 0 ? [] : [...planBalanceStages(seen.partitions, candidates, seen.brokers)];
    const moves = stages.flat();
    const { usage, text: usageTable } = usageReport(seen, moves);
    const unrepaired = stillSharing(seen, moves);
    const coming = moves.map(({ before, replicas }) => replicas.filter((id) => !before.includes(id)).length);
    const replicas = coming.reduce((sum, count) => sum + count, 0);
    const bytes = sumOf(moves, toMove);
    const data = {
      replicas,
      bytes,
      moves: moves.map(({ topic, partition, before, replicas: after }) => ({ topic, partition, before, after })),
      unrepaired,
      usage,
      reassigning: moving.length,
    };
    if (moving.length > 0) {
      const which = someNames(moving.map(partitionKey), 3);
      const text = `nothing moved, because a reassignment of ${which} is in progress: run this again when it has ended`;
      return { text, data, exitCode: 1 };
    }
    const notes = `${unrepairedNote(unrepaired)}${excludedNotes(cluster, seen)}`;
    const what = `${counted(replicas, "replica")} (${sizeText(bytes)})`;
    const balanced = "balanced, as far as racks, partition sizes and disk space allow";
    if (moves.length === 0) {
      if (!options.dryRun) await clearThrottles(cluster);
      const outcome =
        unrepaired.length === 0 ? `nothing to move: the replicas are ${balanced}` : "no replica can be moved";
      return { text: `${usageTable}\n${outcome}${notes}${await skewNote(cluster)}`, data };
    }
    if (options.dryRun) {
      const rows = moves.map((one) => [
        one.topic,
        one.partition,
        one.before.join(","),
        one.replicas.join(","),
        sizeText(toMove(one)),
      ]);
      const reordered = coming.filter((count) => count === 0).length;
      const leaders =
        reordered === 0 ? "" : `, and ${counted(reordered, "partition")} would only get another preferred leader`;
      const list = table(["TOPIC", "PARTITION", "NOW", "THEN", "TO COPY"], rows);
      return { text: `${list}\n\n${usageTable}\n${what} would move${leaders}${notes}`, data };
    }
    options.note?.(`moving ${what}`);
    for (const stage of stages) await reassign(cluster, stage, options);
    const changed = moves.filter((one) => one.replicas[0] !== one.before[0]);
    const leaders = new Map(changed.map((one) => [partitionKey(one), one.replicas[0]]));
    const election = await cluster.anyBroker((broker) => electLeaders(broker, { leaders }));
    await awaitDeletions(cluster, usage, options);
    const outcome =
      election.exitCode === 0
        ? `brokers ${candidates.map(({ id }) => id).join(", ")} are ${balanced}`
        : `some leaders were not elected; run "${cluster.aim(ELECT_LEADERS)}"`;
    const text = `${usageTable}\n${what} moved: ${outcome}${notes}${await skewNote(cluster)}`;
    return { ...election, text, data };
  });
}

/** Until a full disk has deleted its moved replicas, another run would count them as other files and move more. */
async function awaitDeletions(
  cluster: ClusterClient,
  usage: ReturnType<typeof usageReport>["usage"],
  { note }: BalanceOptions,
): Promise<void> {
  for (const { broker, totalBytes, after } of usage) {
    if (totalBytes === null) continue;
    const most = Math.max(totalBytes * MAX_DISK_USAGE, (after.usedBytes ?? 0) + totalBytes * GROWTH);
    await awaitDiskSpace(cluster, [broker], (disks) => sumOf(disks, (one) => one.usedBytes) <= most, note);
  }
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
  const racks = new Racks(brokers);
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
