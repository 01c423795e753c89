/** Optional features that are added to the plans of some seeds. They do not affect the plans of other seeds. */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { Plan, ClientPlan, FaultPlan } from "./plan-schema.js";
import { withShareGroups } from "./random-share-groups.js";

/** The optional features in the order in which they are added, each with the fraction of seeds that get it. */
const EXTRAS = [
  { name: "racks", share: 0.2, add: withRacks },
  { name: "share-groups", share: 0.12, add: withShareGroups },
  { name: "skewed-clocks", share: 0.25, add: withSkewedClocks },
] as const;

export type Extra = (typeof EXTRAS)[number]["name"];

/** @param wanted the features to add, or "swarm" for a random subset */
export function withExtras(seeded: SeededRandom, plan: Plan, wanted: readonly Extra[] | "swarm"): Plan {
  return EXTRAS.filter(({ name, share }) =>
    wanted === "swarm" ? seeded.fork(`has ${name}`).chance(share) : wanted.includes(name),
  ).reduce((before, { name, add }) => add(seeded.fork(name), before), plan);
}

const ZONES: readonly string[] = ["a", "b", "c"];
/** The fraction of consumers that have a rack. The rack may contain no broker. */
const CONSUMERS_WITH_RACK = 0.85;

/** Puts the brokers and consumers of a plan into racks, so that consumers read from followers (KIP-392). */
function withRacks(seeded: SeededRandom, plan: Plan): Plan {
  const zones = ZONES.slice(0, seeded.pick([2, 3, 3]));
  const withRack = (client: ClientPlan): ClientPlan => {
    const { kind } = client;
    if (kind !== "reader" && kind !== "group" && kind !== "consumers" && kind !== "copy") return client;
    const draws = seeded.fork(client.name);
    return draws.chance(CONSUMERS_WITH_RACK) ? { ...client, rack: draws.pick(ZONES) } : client;
  };
  return {
    ...plan,
    racks: Array.from({ length: plan.nodes }, (_, i) => zones[i % zones.length] ?? ""),
    clients: plan.clients.map(withRack),
  };
}

/**
 * These clock rates differ by almost 15 %, the maximum that leases tolerate
 * (src/controller/raft/core/broker-lease-window.ts).
 */
const RATES = { slow: 0.95, fast: 1.09 };

/**
 * Makes some nodes' clocks slow and all others fast for the whole fault phase. Other drift faults are removed, because
 * they would reset the rates.
 */
function withSkewedClocks(seeded: SeededRandom, plan: Plan): Plan {
  const ids = seeded.shuffled(Array.from({ length: plan.nodes }, (_, i) => i + 1));
  const slowCount = 1 + seeded.below(Math.max(1, plan.nodes - 1));
  const skews = ids.map((id, i): FaultPlan => {
    const rate = i < slowCount ? RATES.slow : RATES.fast;
    return { kind: "clock-drift", atMs: 0, forMs: plan.phases.faultsMs, nodes: [id], with: { rate } };
  });
  return { ...plan, faults: [...skews, ...plan.faults.filter(({ kind }) => kind !== "clock-drift")] };
}
