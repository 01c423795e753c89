/** The topics, clients and faults from which the profiles of narrow plans are built. */
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { ClientPlan, FaultPlan, Plan, TopicPlan } from "./plan-schema.js";
import { drawTimes } from "./random-plan.js";
import { drawSettings, drawTopicConfigs } from "./random-settings.js";
import { ACCOUNTS, drawPace } from "./random-transactions.js";

export const IDS: readonly number[] = [1, 2, 3];
export const TOPIC = "t1";
/** The cluster is bootstrapped and the clients are running by then. */
export const READY_MS = 5_000;

export type Profile = (
  seeded: SeededRandom,
) => Pick<Plan, "topics" | "clients" | "faults"> &
  Partial<Omit<Plan, "phases">> & { readonly phases?: Partial<Plan["phases"]> };

/** Random settings, and 20 s of overlapping faults. */
export function swarm(seeded: SeededRandom, kinds: readonly string[]): ReturnType<Profile> {
  const partitions = 1 + seeded.below(4);
  const faultsMs = 20_000;
  const { topics, clients } = load(partitions, {
    everyMs: 70 * partitions,
    steady: false,
    recordsPerBatch: seeded.pick([1, 3, 10]),
    recordBytes: seeded.pick([20, 100, 600]),
    requestTimeoutMs: seeded.pick([1_500, 5_000]),
  });
  return {
    topics: topics.map((topic) => ({ ...topic, configs: drawTopicConfigs(seeded.fork("topic"), 0) })),
    clients,
    settings: drawSettings(seeded.fork("settings")),
    faults: drawTimes(seeded.fork("faults"), seeded.shuffled(kinds), { ids: IDS, faultsMs, everyMs: 1_500 }),
    phases: { faultsMs, healedMs: 60_000 },
  };
}

export function withConfigs(plan: ReturnType<Profile>, configs: TopicPlan["configs"]): ReturnType<Profile> {
  return { ...plan, topics: plan.topics.map((topic) => ({ ...topic, configs: { ...topic.configs, ...configs } })) };
}

/** Records expire by age or size within seconds, and the limit may change during the run. */
export function withRetention(seeded: SeededRandom, plan: ReturnType<Profile>): ReturnType<Profile> {
  const draws = seeded.fork("retention");
  const limits = () => {
    const bySize = draws.chance(0.5);
    return {
      "retention.ms": String(bySize ? 600_000 : draws.pick([5_000, 10_000])),
      "retention.bytes": String(bySize ? draws.pick([6_000, 12_000]) : -1),
    };
  };
  const { topics } = withConfigs(plan, { "segment.ms": "1000", ...limits() });
  const altered = draws.chance(0.5) && { altered: { atMs: READY_MS + draws.below(10_000), configs: limits() } };
  return {
    ...plan,
    topics: topics.map((topic) => ({ ...topic, ...altered })),
    settings: { ...plan.settings, "log.retention.check.interval.ms": "500" },
  };
}

export function withBank(seeded: SeededRandom, plan: ReturnType<Profile>): ReturnType<Profile> {
  return {
    ...plan,
    settings: { ...plan.settings, "transaction.state.log.num.partitions": "1" },
    topics: [{ name: ACCOUNTS, partitions: 2, replicas: 3, configs: {} }, ...plan.topics],
    clients: [...plan.clients, { kind: "bank", name: "bank", topic: ACCOUNTS, members: 1, ...drawPace(seeded) }],
  };
}

/** A producer with acks=all that never pauses, and a consumer. */
export function load(
  partitions: number,
  producer: Partial<ClientPlan<"producer">> & { readonly everyMs: number },
): Pick<Plan, "topics" | "clients"> {
  return {
    topics: [{ name: TOPIC, partitions, replicas: 3, configs: {} }],
    clients: [
      {
        kind: "producer",
        name: "p1",
        topic: TOPIC,
        acks: -1,
        idempotent: true,
        codec: "none",
        recordsPerBatch: 1,
        recordBytes: 100,
        steady: true,
        inFlight: 5,
        requestTimeoutMs: Math.max(5_000, 5 * producer.everyMs),
        ...producer,
      },
      { kind: "reader", name: "r1", topic: TOPIC, maxWaitMs: 500, isolation: "read-uncommitted" },
    ],
  };
}

export function fault(
  kind: string,
  atMs: number,
  forMs: number,
  nodes: readonly number[],
  parameters: FaultPlan["with"] = {},
): FaultPlan {
  return { kind, atMs, forMs, nodes, with: parameters };
}
