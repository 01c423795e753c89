/** `kontiki brokers balance`: gives new brokers their share of the replicas, while clients write and read them. As few as possible move. */
import { reassign, type ReassignOptions } from "./reassign.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { clusterState, possibleMoves } from "./cluster-state.js";
import { counted } from "../../platform/base/counted.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { clearThrottles } from "./throttle.js";
import { named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { planBalance } from "./placement.js";
import { table } from "../../platform/base/table.js";
import { leaderSkew, leaderSkewNote } from "../cluster/leader-skew.js";
import type { CommandResult } from "../common/result.js";
export interface BalanceOptions extends Omit<ReassignOptions, "wait"> {
  /** Shows what would move, and moves nothing. */
  readonly dryRun?: boolean;
}

export async function balanceBrokers(client: KafkaClient, options: BalanceOptions = {}): Promise<CommandResult> {
  return withClusterClient(client, async (cluster) => {
    const seen = await clusterState(cluster);
    const candidates = seen.brokers.filter(({ isUp, isCordoned }) => isUp && !isCordoned);
    const moves = possibleMoves(planBalance(seen.partitions, candidates), seen);
    const coming = moves.map(({ before, replicas }) => replicas.filter((id) => !before.includes(id)).length);
    const replicas = coming.reduce((sum, count) => sum + count, 0);
    const bytes = moves.reduce((sum, one, i) => sum + one.bytes * (coming[i] ?? 0), 0);
    const data = {
      replicas,
      bytes,
      moves: moves.map(({ topic, partition, before, replicas: after }) => ({ topic, partition, before, after })),
    };
    const out = seen.brokers.filter(({ isCordoned }) => isCordoned).map(({ id }) => id);
    const state = `${named("broker", out)} ${out.length === 1 ? "is cordoned and gets" : "are cordoned and get"} no replicas`;
    const kept =
      out.length === 0 ? "" : `\nnote: ${state}: "kontiki brokers drain ${out.join(",")} --cancel" ends that`;
    const what = `${counted(replicas, "replica")} (${sizeText(bytes)})`;
    if (moves.length === 0) {
      if (!options.dryRun) await clearThrottles(cluster);
      return { text: `nothing to move: the replicas are balanced${kept}${await skewNote(cluster)}`, data };
    }
    if (options.dryRun) {
      const rows = moves.map((one) => [one.topic, one.partition, one.before.join(","), one.replicas.join(",")]);
      return { text: `${table(["TOPIC", "PARTITION", "NOW", "THEN"], rows)}\n${what} would move${kept}`, data };
    }
    options.note?.(`moving ${what}`);
    await reassign(cluster, moves, options);
    const ids = candidates.map(({ id }) => id).join(", ");
    return { text: `${what} moved: brokers ${ids} hold about as much each${kept}${await skewNote(cluster)}`, data };
  });
}

/** Balanced replicas do not imply balanced leadership. */
async function skewNote(cluster: ClusterClient): Promise<string> {
  const { topics, brokers } = await cluster.anyBroker((client) => client.metadata(null));
  const skew = leaderSkew(topics, new Set(brokers.map(({ nodeId }) => nodeId)));
  return skew === null ? "" : `\nnote: ${leaderSkewNote(skew, { offer: (command) => `"${cluster.aim(command)}"` })}`;
}
