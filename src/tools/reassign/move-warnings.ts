/** Warns of moves that weaken the rack spread, or that work against another operator's drain. */
import { counted } from "../../platform/base/plurals.js";
import { RackSpread } from "../../platform/base/rack-spread.js";
import { named, someNames } from "../../platform/format/lists.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import type { Move } from "./cluster-model.js";
import { type BrokerState, clusterState } from "./cluster-state.js";

/** For moves whose targets an operator has chosen. They are not rejected, because a cordon only restricts planning. */
export async function moveWarnings(cluster: ClusterClient, moves: readonly Move[]): Promise<readonly string[]> {
  const { brokers } = await clusterState(cluster);
  const added = new Set(moves.flatMap(({ before, replicas }) => replicas.filter((id) => !before.includes(id))));
  const ids = brokers.filter(({ id, isCordoned }) => isCordoned && added.has(id)).map(({ id }) => id);
  const drain = cluster.aim(`kontiki brokers drain ${ids.join(",")}`);
  const cordon = `this move puts replicas on cordoned ${named("broker", ids)}, which another operator may be about to stop: "${drain}" moves them off again`;
  const rack = rackWarning(brokers, moves, "choose");
  return [...(ids.length === 0 ? [] : [cordon]), ...(rack === null ? [] : [rack])];
}

/** Returns null unless the moves put some partition's replicas into fewer racks than their number allows. */
export function rackWarning(brokers: readonly BrokerState[], moves: readonly Move[], remedy: string): string | null {
  const racks = new RackSpread(brokers);
  const racksOf = (ids: readonly number[]) => new Set(ids.flatMap((id) => racks.of(id) ?? []));
  const narrowed = moves.filter(
    ({ before, replicas }) => racksOf(replicas).size < Math.min(racksOf(before).size, replicas.length),
  );
  if (narrowed.length === 0) return null;
  const lost = narrowed.flatMap(({ before, replicas }) =>
    [...racksOf(before)].filter((one) => !racksOf(replicas).has(one)),
  );
  const which = `${counted(narrowed.length, "partition")} will be in fewer racks, and can fail together: ${someNames(narrowed.map(partitionKey), 3)}`;
  return `replicas of ${which}. To keep the spread, ${remedy} a broker in rack ${[...new Set(lost)].sort().join(" and ")}`;
}
