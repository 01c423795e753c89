/** Chooses the authoritative copy among the nodes' differing copies of Kafka's metadata. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { named } from "../../../platform/format/lists.js";
import type { KafkaCluster, NodeInventory } from "../types.js";
import { type FindingsBuilder, RUN_KAFKA_AGAIN } from "./findings-builder.js";

type Holder = NodeInventory & { readonly cluster: KafkaCluster };

/**
 * A KRaft log's committed offset is not stored. Among a majority of voters, the most up-to-date copy has all committed
 * records, and Kafka's next leader would commit the rest of it. Until a voter has reported, any node's copy is used.
 */
export function authoritativeMetadata(inventories: readonly NodeInventory[]): KafkaCluster | null {
  const holders = inventories.filter(hasCopy);
  const voters = holders.filter(({ wasVoter, cluster }) => wasVoter && cluster.origin === "kraft");
  const [best] = (voters.length > 0 ? voters : holders).sort((a, b) => compareRanks(b.cluster, a.cluster));
  return best?.cluster ?? null;
}

/** A dynamic quorum's voters come from the log, and a static quorum's from the settings. Empty with ZooKeeper. */
export function kafkaVoters(cluster: KafkaCluster, inventories: readonly NodeInventory[]): readonly NodeId[] {
  if (cluster.origin !== "kraft") return [];
  const ids =
    cluster.voters.length > 0 ? cluster.voters.map(({ id }) => id) : inventories.flatMap(({ voters }) => voters);
  return ascending(ids);
}

/** Rejects the takeover unless the chosen copy is known to contain all committed metadata. */
export function checkCopy(
  cluster: KafkaCluster,
  inventories: readonly NodeInventory[],
  findings: FindingsBuilder,
): void {
  if (cluster.origin !== "kraft" || inventories.some((inventory) => inventory.cluster !== null && !hasCopy(inventory)))
    return;
  const voters = kafkaVoters(cluster, inventories);
  const holders = inventories.filter(hasCopy);
  const lacking = voters.filter((id) => !holders.some(({ nodeId, wasVoter }) => nodeId === id && wasVoter));
  if (lacking.length * 2 >= voters.length)
    return findings.reject(
      "no-majority",
      `the takeover requires the metadata of a majority of Kafka's ${named("voter", voters)}, but the metadata of ${named("node", lacking)} is missing: the other voters may lack topics or replica changes. Run the takeover on the missing voters too, with Kafka's directories`,
    );
  const ahead = holders.filter((holder) => compareRanks(holder.cluster, cluster) > 0).map(({ nodeId }) => nodeId);
  if (ahead.length > 0)
    findings.reject(
      "metadata-behind",
      `the metadata on ${named("broker", ahead)} is newer than on every controller, so the controllers' directories may be out of date: use the controllers' latest directories, or ${RUN_KAFKA_AGAIN}`,
    );
}

export function brokersWithReplicas(cluster: KafkaCluster): readonly NodeId[] {
  return ascending(cluster.topics.flatMap(({ partitions }) => partitions.flatMap(({ replicas }) => replicas)));
}

/** Sorts and deduplicates the ids. */
export function ascending(ids: readonly NodeId[]): readonly NodeId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}

/** An unreadable copy has a negative rank, and is reported with its own error. */
export function hasCopy(inventory: NodeInventory): inventory is Holder {
  return inventory.cluster !== null && inventory.cluster.rank[0] >= 0;
}

function compareRanks({ rank: a }: KafkaCluster, { rank: b }: KafkaCluster): number {
  return a[0] - b[0] || Number(a[1] - b[1]);
}
