/**
 * Computes the links that a network partition blocks. Coordination traffic goes to the nodes' control ports and to
 * ZooKeeper. Replication traffic is blocked only when a whole machine is isolated. Blocking one direction between two
 * nodes affects both the connections that the sender opened and those that it accepted.
 */
import type { Cut, Party } from "./tcp-relay.js";

export const SERVICE: Party = "coordination service";

export function nodeParty(id: number): Party {
  return `node ${id}`;
}

export function controlParty(id: number): Party {
  return `control port ${id}`;
}

/** A broker's client port, from which followers also fetch. */
export function clientParty(id: number): Party {
  return `client port ${id}`;
}

export const WAYS = ["both ways", "outgoing", "incoming"] as const;
export type Way = (typeof WAYS)[number];

/** @param way the blocked direction, as seen from node `id` */
export function betweenNodes(id: number, others: readonly number[], way: Way): readonly Cut[] {
  return others.flatMap((other) => [
    ...(way === "incoming" ? [] : oneWay(id, other)),
    ...(way === "outgoing" ? [] : oneWay(other, id)),
  ]);
}

export function fromService(id: number, way: Way): readonly Cut[] {
  return [
    ...(way === "incoming" ? [] : [{ from: nodeParty(id), to: SERVICE }]),
    ...(way === "outgoing" ? [] : [{ from: SERVICE, to: nodeParty(id) }]),
  ];
}

/** Isolates a node from all other nodes and from ZooKeeper, in both directions. @param ids all node ids */
export function wholeMachine(id: number, ids: readonly number[]): readonly Cut[] {
  const others = ids.filter((one) => one !== id);
  return [
    ...betweenNodes(id, others, "both ways"),
    ...others.flatMap((other) => [...oneWay(id, other, clientParty), ...oneWay(other, id, clientParty)]),
    ...fromService(id, "both ways"),
  ];
}

function oneWay(from: number, to: number, portOf = controlParty): readonly Cut[] {
  return [
    { from: nodeParty(from), to: portOf(to) }, // opened by `from`
    { from: portOf(from), to: nodeParty(to) }, // accepted by `from`
  ];
}
