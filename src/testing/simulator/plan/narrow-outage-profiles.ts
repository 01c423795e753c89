/**
 * Narrow plans in which all replicas go down together, and one of them returns with less than it had, or not at all.
 * The controllers go down with them, or one on a machine without replicas survives.
 */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { logUniform } from "../faults/fault-context.js";
import { fault, IDS, load, type Profile, READY_MS, TOPIC } from "./narrow-plan-parts.js";
import type { FaultPlan } from "./plan-schema.js";

/** The time for the clean shutdowns of three nodes, of which the last has no quorum. */
const STOPS_MS = 12_000;
/** Long enough to reveal a needless wait, and to outlast any timeout of a few seconds. */
const AWAY_MS = 15_000;

export const lostMachine: Profile = (seeded) =>
  outage(seeded, ["1", "2"], (nodes, { downMs, apartMs }) =>
    fault("machine-lost", struckMs(seeded), downMs + apartMs + AWAY_MS, nodes, { downMs, apartMs }),
  );

export const oldCopy: Profile = (seeded) =>
  outage(seeded, ["1", "2", "2"], (nodes, { downMs, apartMs }) => {
    const afterMs = logUniform(seeded, 2_000, 6_000);
    const how = { taken: seeded.pick(["running", "stopped"]), restart: seeded.pick(["stop", "stop", "power", "kill"]) };
    const forMs = afterMs + STOPS_MS + downMs + 2 * apartMs;
    return fault("old-copy", READY_MS, forMs, nodes, { ...how, afterMs, downMs, apartMs });
  });

/** The intact replicas return long after the one with a damaged tail. */
export const lateReplicas: Profile = (seeded) =>
  outage(seeded, ["2"], (nodes, { downMs }) => {
    const lateMs = AWAY_MS + seeded.below(AWAY_MS);
    const damage = { file: seeded.pick(["newest", "journal"]), damage: seeded.pick(["flipped", "shortened"]) };
    const how = seeded.pick(["power", "kill"]);
    return fault("outage-with-damage", struckMs(seeded), downMs + lateMs, nodes, { ...damage, how, downMs, lateMs });
  });

/** A replica forgets its log start offset, while a client deletes records. */
export const lostLogStart: Profile = (seeded) => {
  const plan = outage(seeded, ["1", "2", "2"], (nodes, { downMs, apartMs }) => {
    const parameters = { restart: seeded.pick(["stop", "stop", "power", "kill"]), downMs, apartMs };
    return fault("log-starts-damaged", struckMs(seeded), STOPS_MS + downMs + 2 * apartMs, nodes, parameters);
  });
  return { ...plan, clients: [...plan.clients, { kind: "admin", name: "a1", everyMs: 1_000, trims: [TOPIC] }] };
};

function struckMs(seeded: SeededRandom): number {
  return READY_MS + 1_000 + seeded.below(3_000);
}

function outage(
  seeded: SeededRandom,
  minIsrs: readonly string[],
  drawFault: (nodes: readonly number[], times: { readonly downMs: number; readonly apartMs: number }) => FaultPlan,
): ReturnType<Profile> {
  const hasOwnController = seeded.chance(0.5);
  const brokers = hasOwnController ? IDS.map((id) => id + 1) : IDS;
  const { topics, clients } = load(3, { everyMs: 300, recordsPerBatch: seeded.pick([1, 10]) });
  const configs = { "min.insync.replicas": seeded.pick(minIsrs) };
  const times = { downMs: logUniform(seeded, 200, 6_000), apartMs: logUniform(seeded, 20, 6_000) };
  return {
    ...(hasOwnController && { nodes: 4, voters: 1 }),
    topics: topics.map((topic) => ({ ...topic, configs, ...(hasOwnController && { brokers }) })),
    clients,
    faults: [drawFault(seeded.shuffled(brokers), times)],
    phases: { healedMs: 30_000 },
  };
}
