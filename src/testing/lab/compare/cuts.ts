/**
 * The links that a fault cuts: those of coordination, and those of records only where a whole machine is cut off. Nodes connect to each other's control ports and to the servers of the service. A direction between two
 * nodes has two kinds of connections: those that the first node has opened, and those that it has accepted.
 */
import type { Cut, Party } from "./relay.js";

export const SERVICE: Party = "coordination service";

export function nodeParty(id: number): Party {
  return `node ${id}`;
}

export function controlParty(id: number): Party {
  return `control port ${id}`;
}

/** Followers fetch from it. */
export function clientParty(id: number): Party {
  return `client port ${id}`;
}

export const WAYS = ["both ways", "outgoing", "incoming"] as const;
export type Way = (typeof WAYS)[number];

/** @param way from the view of `id` */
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

/** From all other nodes and from the service, both ways. @param ids of all nodes */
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
