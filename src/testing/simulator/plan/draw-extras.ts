/** What only some seeds of a swarm get on top of their plan. A seed that gets none of it keeps its plan. */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { Plan, ClientPlan, FaultPlan } from "./plan.js";
import { withShareGroups } from "./draw-shares.js";

/** The extras in the order in which they are added, each with its share of the seeds. */
const EXTRAS = [
  { name: "racks", share: 0.2, add: withRacks },
  { name: "share-groups", share: 0.12, add: withShareGroups },
  { name: "skewed-clocks", share: 0.25, add: withSkewedClocks },
] as const;

export type Extra = (typeof EXTRAS)[number]["name"];

/** @param wanted "swarm": a random subset */
export function withExtras(seeded: SeededRandom, plan: Plan, wanted: readonly Extra[] | "swarm"): Plan {
  return EXTRAS.filter(({ name, share }) =>
    wanted === "swarm" ? seeded.fork(`has ${name}`).chance(share) : wanted.includes(name),
  ).reduce((before, { name, add }) => add(seeded.fork(name), before), plan);
}

const ZONES: readonly string[] = ["a", "b", "c"];
/** Share of the consumers that have a rack; it may be one without a broker. */
const PLACED = 0.85;

/** Puts the brokers and consumers of a plan into racks, so that consumers read from followers (KIP-392). */
function withRacks(seeded: SeededRandom, plan: Plan): Plan {
  const zones = ZONES.slice(0, seeded.pick([2, 3, 3]));
  const placed = (client: ClientPlan): ClientPlan => {
    const { kind } = client;
    if (kind !== "reader" && kind !== "group" && kind !== "consumers" && kind !== "copy") return client;
    const draws = seeded.fork(client.name);
    return draws.chance(PLACED) ? { ...client, rack: draws.pick(ZONES) } : client;
  };
  return {
    ...plan,
    racks: Array.from({ length: plan.nodes }, (_, i) => zones[i % zones.length] ?? ""),
    clients: plan.clients.map(placed),
  };
}

/** Almost 15 % apart, which is the most that leases allow (src/controller/raft/core/renewal.ts). */
const RATES = { slow: 0.95, fast: 1.09 };

/** For as long as there are faults, some nodes' clocks are slow and all the others' fast. Shorter drifts would end that. */
function withSkewedClocks(seeded: SeededRandom, plan: Plan): Plan {
  const ids = seeded.shuffled(Array.from({ length: plan.nodes }, (_, i) => i + 1));
  const slowCount = 1 + seeded.below(Math.max(1, plan.nodes - 1));
  const skews = ids.map((id, i): FaultPlan => {
    const rate = i < slowCount ? RATES.slow : RATES.fast;
    return { kind: "clock-drift", atMs: 0, forMs: plan.phases.faultsMs, nodes: [id], with: { rate } };
  });
  return { ...plan, faults: [...skews, ...plan.faults.filter(({ kind }) => kind !== "clock-drift")] };
}
