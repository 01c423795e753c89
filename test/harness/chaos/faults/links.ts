/**
 * Network faults that block packets in one or both directions, drop some packets, or reset connections. Depending on
 * the random draw, clients are either isolated too or can still reach stale leaders.
 */
import { sleep } from "../commands.js";
import { CLIENTS, type Cut, cut, narrow } from "../network.js";
import { type Fault, type FaultInjector, NoEffect, one, type Scene, two } from "./fault-injector.js";

type Plan = (fault: Fault, hosts: readonly string[]) => readonly Cut[];

function link(
  name: string,
  options: Pick<FaultInjector, "nodes" | "forMs"> & Partial<FaultInjector>,
  plan: Plan,
): FaultInjector {
  return {
    name,
    lane: "links",
    needs: ["nftables"],
    afterMs: 1_000,
    with: (draws) => ({ clients: draws.chance(0.4) }),
    ...options,
    async inject({ cluster }: Scene, fault) {
      const hosts = cluster.nodes.map(({ host }) => host);
      const heal = await cut(plan(fault, hosts));
      await sleep(fault.forMs);
      const held = await heal();
      if (held === 0) throw new NoEffect("no packet came to the cut");
      return `${held} packets ${name === "reset" ? "answered by a reset" : "held"}`;
    },
  };
}

/** The addresses of all other nodes, plus the clients' address if the fault isolates the nodes from clients too. */
function others({ nodes, with: { clients } }: Fault, hosts: readonly string[]): readonly string[] {
  return [...hosts.filter((_, i) => !nodes.includes(i + 1)), ...(clients === true ? [CLIENTS] : [])];
}

export const LINK_FAULTS: readonly FaultInjector[] = [
  link("isolate", { nodes: one, forMs: [1_000, 10_000] }, (fault, hosts) =>
    fault.nodes.map((node) => ({ node, from: others(fault, hosts), to: others(fault, hosts), how: "drop" })),
  ),
  link(
    "one-way",
    { nodes: one, forMs: [1_000, 10_000], with: (draws) => ({ clients: draws.chance(0.4), deaf: draws.chance(0.5) }) },
    (fault, hosts) =>
      fault.nodes.map((node) =>
        fault.with["deaf"] === true
          ? { node, from: others(fault, hosts), to: [], how: "drop" }
          : { node, from: [], to: others(fault, hosts), how: "drop" },
      ),
  ),
  link("halves", { nodes: two, forMs: [1_000, 8_000] }, (fault, hosts) =>
    fault.nodes.map((node) => ({ node, from: others(fault, hosts), to: others(fault, hosts), how: "drop" })),
  ),
  // The first two nodes and the last two cannot reach each other, but all of them can reach the middle node.
  link(
    "bridge",
    { nodes: (draws, ids) => draws.shuffled(ids).slice(0, 4), forMs: [1_000, 8_000], with: () => ({}) },
    ({ nodes }, hosts) => {
      const far = nodes.slice(2).map((id) => hosts[id - 1] ?? "");
      return nodes.slice(0, 2).map((node) => ({ node, from: far, to: far, how: "drop" }));
    },
  ),
  link(
    "packet-loss",
    { nodes: two, forMs: [2_000, 8_000], with: (draws) => ({ clients: true, percent: 5 + draws.below(40) }) },
    (fault, hosts) =>
      fault.nodes.map((node) => ({
        node,
        from: others(fault, hosts),
        to: [],
        how: "drop",
        percent: Number(fault.with["percent"]),
      })),
  ),
  // Simulates a path MTU black hole: small packets such as heartbeats pass, but records do not.
  link("long-packets-lost", { nodes: one, forMs: [2_000, 8_000] }, (fault, hosts) =>
    fault.nodes.map((node) => ({
      node,
      from: others(fault, hosts),
      to: others(fault, hosts),
      how: "drop",
      above: 600,
    })),
  ),
  link("reset", { nodes: one, forMs: [300, 1_500], with: () => ({ clients: true }) }, (fault, hosts) =>
    fault.nodes.map((node) => ({ node, from: others(fault, hosts), to: others(fault, hosts), how: "reset" })),
  ),
  {
    name: "narrow-link",
    lane: "links",
    needs: ["namespaces"],
    forMs: [3_000, 8_000],
    afterMs: 500,
    nodes: one,
    with: (draws) => ({ kilobits: 50 + draws.below(250) }),
    async inject(_, { nodes: [id = 0], forMs, with: { kilobits } }) {
      const widen = await narrow(id, Number(kilobits));
      await sleep(forMs);
      const late = await widen();
      if (late === 0) throw new NoEffect("nothing had to wait");
      return `packets waited ${late} times`;
    },
  },
];
