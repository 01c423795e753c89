/**
 * Generates a plan's disk space and log directory faults. They use a separate random generator, so they do not affect
 * the plans of seeds without them.
 */
import { UNDER_PRESSURE } from "../../../controller/metadata/setting-layers.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { DATA } from "../cluster/node.js";
import { logUniform } from "../faults/fault-context.js";
import { LOG_DIR_KINDS, DISK_SPACE_KINDS } from "../faults/injector-registry.js";
import type { ClientPlan, Plan, TopicPlan } from "./plan-schema.js";

export interface DrawnDisks {
  /** The kinds of faults. */
  readonly kinds: readonly string[];
  /** Whether the plan has no other faults, so that the time until writes resume can be checked. */
  readonly isAlone: boolean;
  readonly settings: Plan["settings"];
  readonly topics: readonly TopicPlan[];
  readonly ballastBytes: number;
  /** @param topics all topics of the plan */
  clients(topics: readonly TopicPlan[]): readonly ClientPlan[];
}

/** The fraction of seeds that get each feature. */
const FILLED = 0.1;
const SEVERAL_LOG_DIRS = 0.15;
const ALONE = 0.3;
const BALLAST_BYTES = 32 * 1024;
const LAYOUTS: readonly string[] = [`${DATA},/disk2`, "/disk1,/disk2", `${DATA},/disk2,/disk3`];

/** @param wanted explicitly requested kinds of faults, or "swarm" for a random selection */
export function drawDisks(
  seeded: SeededRandom,
  plan: { readonly nodes: number; readonly hasQuorum: boolean; readonly topics: readonly TopicPlan[] },
  wanted: readonly string[] | "swarm",
): DrawnDisks {
  const some = (kinds: readonly string[], probability: number) => {
    if (wanted !== "swarm") return kinds.filter((kind) => wanted.includes(kind));
    const draws = seeded.fork(kinds.join());
    return draws.chance(probability) ? draws.shuffled(kinds).slice(draws.below(kinds.length)) : [];
  };
  const diskSpaceKinds = some(DISK_SPACE_KINDS, FILLED);
  const logDirKinds = some(LOG_DIR_KINDS, plan.nodes >= 3 ? SEVERAL_LOG_DIRS : 0);
  const kinds = [...diskSpaceKinds, ...logDirKinds];
  const pressure = diskSpaceKinds.length > 0 ? drawPressure(seeded.fork("pressure"), plan.topics) : plan.topics;
  const logDirs = {
    "log.dirs": seeded.fork("layout").pick(LAYOUTS),
    ...(plan.hasQuorum && { "metadata.log.dir": DATA }),
  };
  return {
    kinds: wanted === "swarm" ? kinds : [],
    isAlone: kinds.length > 0 && seeded.fork("alone").chance(ALONE),
    settings: logDirKinds.length > 0 ? logDirs : {},
    topics: logDirKinds.includes("folder-lost") ? pressure.map(durable) : pressure,
    ballastBytes: diskSpaceKinds.length > 0 && seeded.fork("ballast").chance(0.6) ? BALLAST_BYTES : 0,
    clients: (topics) =>
      logDirKinds.includes("kill-while-moving") || (logDirKinds.length > 0 && seeded.fork("moves").chance(0.4))
        ? [drawMover(seeded.fork("mover"), topics, logDirs["log.dirs"].split(","))]
        : [],
  };
}

function drawMover(seeded: SeededRandom, topics: readonly TopicPlan[], logDirs: readonly string[]): ClientPlan {
  const names = [...topics.map(({ name }) => name), "__consumer_offsets"];
  return { kind: "disk-mover", name: "d1", everyMs: logUniform(seeded, 300, 4_000), topics: names, folders: logDirs };
}

/**
 * Makes a topic wait for fsync. Otherwise, a power loss on the other replicas could leave the last complete copy on the
 * lost disk. The broker then correctly rejects the disk replacement until someone runs `kontiki topics give-up`, which
 * the simulated operator does not do while the replica is eligible. test/testing/simulator/kept-plans.slow.test.ts
 * covers both cases.
 */
function durable(topic: TopicPlan): TopicPlan {
  return { ...topic, configs: { ...topic.configs, "kontiki.acks.durable": "true" } };
}

/**
 * Enables early deletion under disk pressure for most topics. The first topic and some others keep the default, which
 * must retain all records.
 */
function drawPressure(seeded: SeededRandom, topics: readonly TopicPlan[]): readonly TopicPlan[] {
  return topics.map((topic, i) =>
    i === 0 || seeded.chance(0.25)
      ? topic
      : { ...topic, configs: { "internal.segment.bytes": "16384", ...topic.configs, [UNDER_PRESSURE]: "delete" } },
  );
}
