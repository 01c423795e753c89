/** Adds tiered storage to a plan: records leave the local disks within seconds, and consumers keep replaying them. */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import { logUniform } from "../faults/fault-context.js";
import { BUCKET_KINDS } from "../faults/injector-registry.js";
import type { ClientPlan, FaultPlan, Plan, TopicPlan } from "./plan-schema.js";
import { DEAD_LETTERS } from "./random-share-groups.js";

/** The fraction of random Raft plans that are tiered. */
export const WITH_TIERING = 1 / 3;
const ENABLED = { "remote.storage.enable": "true" };

/** @param drawFaults schedules faults of the given kinds */
export function withTiering(
  seeded: SeededRandom,
  plan: Plan,
  drawFaults: (kinds: readonly string[]) => readonly FaultPlan[],
): Plan {
  const pick = (...values: readonly number[]) => String(seeded.pick(values));
  const tiered = plan.topics.filter(
    ({ configs }, i) => !("cleanup.policy" in configs) && (i === 0 || seeded.chance(0.8)),
  );
  const faults = drawFaults(seeded.shuffled(BUCKET_KINDS).slice(seeded.below(BUCKET_KINDS.length + 1)));
  const { shares, sliceSteps } = plan.memory ?? { shares: {}, sliceSteps: 100 };
  const adminConfigs = { ...drawConfigs(seeded, plan), ...ENABLED, "remote.log.delete.on.disable": "true" };
  // Without a cache or read-ahead, each of hundreds of segments costs the final read three round trips.
  const hasTinyMemory = seeded.chance(0.3);
  return {
    ...plan,
    bucket: { latencyMs: logUniform(seeded, 2, hasTinyMemory ? 5 : 40), pageSize: seeded.pick([3, 20, 1_000]) },
    settings: {
      ...plan.settings,
      "remote.log.storage.url": "s3://simulated",
      "remote.log.manager.task.interval.ms": pick(200, 500, 2_000),
      "kontiki.remote.log.delete.delay.ms": pick(900, 1_500, 3_000),
      "log.retention.check.interval.ms": pick(500, 2_000),
    },
    ...(hasTinyMemory && {
      memory: { sliceSteps, shares: { ...shares, "tiered-storage": logUniform(seeded, 1, 262_144) } },
    }),
    topics: plan.topics.map((topic) => (tiered.includes(topic) ? tier(seeded.fork(topic.name), topic, plan) : topic)),
    clients: [
      ...plan.clients.map((client) => (client.kind === "admin" ? { ...client, configs: adminConfigs } : client)),
      // The oracle does not expect a reader to see dead letters, which are copies of other records.
      ...tiered
        .filter(({ name }) => name !== DEAD_LETTERS)
        .map((topic) => drawReplayer(seeded.fork(`replay ${topic.name}`), topic, plan)),
    ],
    faults: [...plan.faults, ...faults].sort((a, b) => a.atMs - b.atMs),
  };
}

function tier(seeded: SeededRandom, topic: TopicPlan, plan: Plan): TopicPlan {
  const configs = { ...topic.configs, ...drawConfigs(seeded, plan) };
  return seeded.chance(0.25)
    ? { ...topic, configs, altered: { atMs: seeded.below(Math.ceil(plan.phases.faultsMs / 2) + 1), configs: ENABLED } }
    : { ...topic, configs: { ...configs, ...ENABLED } };
}

/** Local retention is below every total retention of random-settings.ts. */
function drawConfigs(seeded: SeededRandom, { hardware = [], faults }: Plan): TopicPlan["configs"] {
  // Rolling a segment takes several fsyncs, for which the time limits of plans with slow disks do not allow.
  const isSlow = hardware.some((one) => "syncDelayMs" in one) || faults.some(({ kind }) => kind === "disk-degraded");
  return {
    "segment.ms": String(isSlow ? 20_000 : seeded.pick([300, 1_000, 2_000, 4_000])),
    ...(seeded.chance(0.6)
      ? { "local.retention.ms": String(seeded.pick([1, 1_000, 4_000])) }
      : { "local.retention.bytes": String(seeded.pick([1, 5_000])) }),
  };
}

function drawReplayer(seeded: SeededRandom, { name: topic, configs }: TopicPlan, { racks }: Plan): ClientPlan {
  // As in Kafka, an unclean election can lose a marker. The transaction then blocks read_committed consumers.
  const mayHang = "unclean.leader.election.enable" in configs;
  return {
    kind: "reader",
    name: `replay-${topic}`,
    topic,
    maxWaitMs: seeded.pick([100, 500]),
    isolation: seeded.chance(0.75) && !mayHang ? "read-committed" : "read-uncommitted",
    replayEveryMs: seeded.pick([4_000, 12_000]),
    ...(racks !== undefined && { rack: seeded.pick(racks) }),
  };
}
