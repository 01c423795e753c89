/** Decides which nodes the coordinator waits for, and adds checks beyond those of `decidePlan`. */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { brokersWithReplicas, authoritativeMetadata } from "../plan/choose-metadata.js";
import { missingNodes } from "../plan/missing-nodes.js";
import type { NodeInventory, Rejection, Voter } from "../types.js";
import type { Agreement } from "./agreed-plan.js";

export interface Expected {
  readonly voters: readonly Voter[];
  readonly without: readonly NodeId[];
  /** The stored plan's nodes are awaited too, so that a restart does not produce a different plan. */
  readonly agreement: Agreement | null;
}

export function awaitedNodes(
  inventories: readonly NodeInventory[],
  { voters, without, agreement }: Expected,
): NodeId[] {
  const known = [...voters, ...(agreement?.nodes ?? [])].map(({ id }) => id);
  const all = new Set([...known, ...(inventories.length === 0 ? [] : missingNodes(inventories, { without }))]);
  const hasCome = (id: NodeId) => inventories.some(({ nodeId }) => nodeId === id);
  return [...all].filter((id) => !without.includes(id) && !hasCome(id)).sort((a, b) => a - b);
}

/** New controllers for a ZooKeeper-mode cluster cannot know its brokers until the first broker has connected. */
export function awaitsFirstBroker(inventories: readonly NodeInventory[]): boolean {
  return inventories.every(({ cluster }) => cluster === null) && !inventories.some(isBrokerAndVoter);
}

function isBrokerAndVoter({ roles }: NodeInventory): boolean {
  return roles.broker && roles.controller;
}

/** A volume that is not mounted looks like a lost one, and only the operator can tell them apart. */
export function emptyBrokers(inventories: readonly NodeInventory[]): readonly Rejection[] {
  const cluster = authoritativeMetadata(inventories);
  const brokers = cluster === null ? [] : brokersWithReplicas(cluster);
  return inventories
    .filter(
      ({ nodeId, roles, folders: directories }) => roles.broker && directories.length === 0 && brokers.includes(nodeId),
    )
    .map(({ nodeId }) => ({
      code: "empty-broker",
      message: `broker ${nodeId} has assigned replicas, but none of Kafka's files: mount its volume. If the volume is lost, exclude the broker with --without ${nodeId} (in a container: KONTIKI_TAKEOVER_WITHOUT) on every node; it then joins as an empty broker`,
    }));
}
