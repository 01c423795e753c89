/** The moves that give topics more replicas. */
import type { Change } from "../cluster-file/plan.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { clusterState, possibleMoves } from "../reassign/cluster-state.js";
import { Retriable } from "../../client/cluster/errors.js";
import { MAX_DISK_USAGE, planMoreReplicas } from "../reassign/placement.js";

const METADATA_MS = 10_000;

/** New partitions begin with as many replicas as the others have, so they move too. A broker shows them a moment after the controller has made them. */
export async function waitForPartitions(cluster: ClusterClient, changes: readonly Change[]): Promise<void> {
  const counts = new Map(
    changes.flatMap((one) => (one.kind === "add-partitions" ? [[one.name, one.to] as const] : [])),
  );
  if (counts.size === 0) return;
  await cluster.anyBroker(async (client) => {
    for (const { name, partitions } of (await client.metadata([...counts.keys()])).topics)
      if (partitions.length < (counts.get(name ?? "") ?? 0))
        throw new Retriable(`the new partitions of ${name} are not shown yet`);
  }, METADATA_MS);
}

/** `stuck`: changes that cannot be made in full, and why. */
export async function movesFor(cluster: ClusterClient, changes: readonly Change[]) {
  const wanted = changes.filter((one) => one.kind === "add-replicas");
  const stuck = new Map<Change, string>();
  if (wanted.length === 0) return { moves: [], stuck };
  const seen = await clusterState(cluster);
  const factors = new Map(wanted.map(({ name, to }) => [name, to]));
  const candidates = seen.brokers.filter(({ isUp, isCordoned }) => isUp && !isCordoned);
  const planned = planMoreReplicas(seen.partitions, candidates, ({ topic }) => factors.get(topic) ?? 0);
  const moves = possibleMoves(planned, seen);
  for (const change of wanted) {
    const short = seen.partitions.filter((one) => one.topic === change.name && one.replicas.length < change.to).length;
    const isComplete = (some: typeof moves) =>
      some.filter((one) => one.topic === change.name && one.replicas.length === change.to).length === short;
    if (!isComplete(planned))
      stuck.set(
        change,
        `too few brokers can take a replica: they are cordoned, or more than ${MAX_DISK_USAGE * 100} % full`,
      );
    else if (!isComplete(moves)) stuck.set(change, "a partition has no leader, or is being moved: try again later");
  }
  return { moves, stuck };
}
