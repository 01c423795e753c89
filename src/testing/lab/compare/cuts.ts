/**
 * The links that a fault cuts: those of coordination, not those of records. Nodes connect to each other's control ports and to the servers of the service. A direction between two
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

function oneWay(from: number, to: number): readonly Cut[] {
  return [
    { from: nodeParty(from), to: controlParty(to) }, // opened by `from`
    { from: controlParty(from), to: nodeParty(to) }, // accepted by `from`
  ];
}
