import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { NodeInventory } from "../types.js";
import { ascending, brokersWithReplicas, authoritativeMetadata, kafkaVoters } from "./choose-metadata.js";

/**
 * Returns the voters and brokers with replicas that have not sent their scan results and are not excluded, in ascending
 * order. Each result may contain newer metadata, so the list is recomputed after each.
 */
export function missingNodes(
  inventories: readonly NodeInventory[],
  { without }: { readonly without: readonly NodeId[] },
): NodeId[] {
  const cluster = authoritativeMetadata(inventories);
  const ofKafka = cluster === null ? [] : [...kafkaVoters(cluster, inventories), ...brokersWithReplicas(cluster)];
  return ascending([...inventories.flatMap(({ voters }) => voters), ...ofKafka]).filter(
    (id) => !without.includes(id) && !inventories.some(({ nodeId }) => nodeId === id),
  );
}
