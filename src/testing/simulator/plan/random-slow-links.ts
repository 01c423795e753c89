/** Gives one node of a plan slow network links, whose bandwidth is scaled to the plan's load. */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { logUniform } from "../faults/fault-context.js";
import type { Plan } from "./plan-schema.js";

/** With these limits a follower copies about one batch per round trip, which is less than the producers write. */
const FETCH_LIMITS: readonly string[] = ["replica.fetch.max.bytes", "replica.fetch.response.max.bytes"];
/** Allowance for metadata, offset commits, transactions and the protocol itself. */
const OTHER_BYTES_PER_SECOND = 30_000;

/** Gives one node high-latency links, with a bandwidth of 4 to 20 times the clients' write rate. */
export function withDistantNode(seeded: SeededRandom, plan: Plan): Plan {
  const distant = {
    node: 1 + seeded.below(plan.nodes),
    fromMs: 0,
    roundTripMs: logUniform(seeded, 5, 100),
    bytesPerSecond: logUniform(seeded, 4, 20) * Math.ceil(producedBytesPerSecond(plan) + OTHER_BYTES_PER_SECOND),
  };
  const settings = Object.entries(plan.settings).filter(([name]) => !FETCH_LIMITS.includes(name));
  return { ...plan, hardware: [distant], settings: Object.fromEntries(settings) };
}

export function producedBytesPerSecond({ clients, topics }: Plan): number {
  return clients.reduce((sum, client) => {
    if (client.kind !== "producer") return sum;
    const partitions = topics.find(({ name }) => name === client.topic)?.partitions ?? 0;
    return sum + (partitions * client.recordsPerBatch * client.recordBytes * 1_000) / client.everyMs;
  }, 0);
}
