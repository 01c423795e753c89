/** Puts the brokers and consumers of a plan into racks, so that consumers read from followers (KIP-392). */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { ClientPlan, Plan } from "./plan.js";

const ZONES: readonly string[] = ["a", "b", "c"];
/** Share of the consumers that have a rack; it may be one without a broker. */
const PLACED = 0.85;

export function withRacks(seeded: SeededRandom, plan: Plan): Plan {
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
