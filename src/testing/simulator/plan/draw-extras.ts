/** What only some seeds of a swarm get on top of their plan. A seed that gets none of it keeps its plan. */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { Plan } from "./plan.js";
import { withRacks } from "./draw-racks.js";
import { withShareGroups } from "./draw-shares.js";

/** In the order in which they are added, each with its share of the seeds. */
const EXTRAS = [
  { name: "racks", share: 0.2, add: withRacks },
  { name: "share-groups", share: 0.12, add: withShareGroups },
] as const;

export type Extra = (typeof EXTRAS)[number]["name"];

/** @param wanted "swarm": a random subset */
export function withExtras(seeded: SeededRandom, plan: Plan, wanted: readonly Extra[] | "swarm"): Plan {
  return EXTRAS.filter(({ name, share }) =>
    wanted === "swarm" ? seeded.fork(`has ${name}`).chance(share) : wanted.includes(name),
  ).reduce((before, { name, add }) => add(seeded.fork(name), before), plan);
}
