/** `kontiki brokers balance`: rebalances replicas across racks and brokers online, moving as few as possible. */
import { reassign, type ReassignOptions } from "./reassign.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { type ClusterState, clusterState, possibleMoves } from "./cluster-state.js";
import { counted } from "../../platform/base/plurals.js";
import type { KafkaClient } from "../../client/cluster/single-broker-client.js";
import { clearThrottles } from "./throttle.js";
import { named, someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { MAX_DISK_USAGE, type Move, planBalance } from "./placement.js";
import { table } from "../../platform/base/terminal-table.js";
import { leaderSkew, leaderSkewNote } from "../cluster/leader-skew.js";
import type { CommandResult } from "../common/command-result.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { rackCount, Racks } from "../../platform/base/rack-spread.js";
import { sharedRacksText } from "../cluster/rack-spread.js";

export interface BalanceOptions extends Omit<ReassignOptions, "wait"> {
  /** Shows what would move, and moves nothing. */
  readonly dryRun?: boolean;
}

export async function balanceBrokers(client: KafkaClient, options: BalanceOptions = {}): Promise<CommandResult> {
  return withClusterClient(client, async (cluster) => {
    const seen = await clusterState(cluster);
    const candidates = seen.brokers.filter(({ isUp, isCordoned }) => isUp && !isCordoned);
    const moves = possibleMoves(planBalance(seen.partitions, candidates, seen.brokers), seen);
    const unrepaired = stillSharing(seen, moves);
    const coming = moves.map(({ before, replicas }) => replicas.filter((id) => !before.includes(id)).length);
    const replicas = coming.reduce((sum, count) => sum + count, 0);
    const bytes = moves.reduce((sum, one, i) => sum + one.bytes * (coming[i] ?? 0), 0);
    const data = {
      replicas,
      bytes,
      moves: moves.map(({ topic, partition, before, replicas: after }) => ({ topic, partition, before, after })),
      unrepaired,
    };
    const out = seen.brokers.filter(({ isCordoned }) => isCordoned).map(({ id }) => id);
    const state = `${named("broker", out)} ${out.length === 1 ? "is cordoned and gets" : "are cordoned and get"} no replicas`;
    const cordoned =
      out.length === 0
        ? ""
        : `\nnote: ${state}: to uncordon, run "${cluster.aim(`kontiki brokers drain ${out.join(",")} --cancel`)}"`;
    const kept = `${unrepairedNote(unrepaired)}${cordoned}`;
    const what = `${counted(replicas, "replica")} (${sizeText(bytes)})`;
    if (moves.length === 0) {
      if (!options.dryRun) await clearThrottles(cluster);
      const outcome =
        unrepaired.length === 0 ? "nothing to move: the replicas are balanced" : "no replica can be moved";
      return { text: `${outcome}${kept}${await skewNote(cluster)}`, data };
    }
    if (options.dryRun) {
      const rows = moves.map((one) => [one.topic, one.partition, one.before.join(","), one.replicas.join(",")]);
      const reordered = coming.filter((count) => count === 0).length;
      const leaders =
        reordered === 0 ? "" : `, and ${counted(reordered, "partition")} would only get another preferred leader`;
      return {
        text: `${table(["TOPIC", "PARTITION", "NOW", "THEN"], rows)}\n${what} would move${leaders}${kept}`,
        data,
      };
    }
    options.note?.(`moving ${what}`);
    await reassign(cluster, moves, options);
    const ids = candidates.map(({ id }) => id).join(", ");
    const limit = rackCount(seen.brokers) > 1 ? ", as far as their racks allow" : "";
    return {
      text: `${what} moved: brokers ${ids} are balanced${limit}${kept}${await skewNote(cluster)}`,
      data,
    };
  });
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
