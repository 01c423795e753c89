/**
 * INVENTED comparison results, generated from a seed and shaped like real results, for tests and for previewing the
 * page. No figure here was measured.
 */
import {
  ARMS,
  type Arm,
  type FaultOutcome,
  type Measurement,
  type MetricId,
  type Phase,
  PHASES,
  type Results,
  type Timeline,
} from "../../../src/testing/lab/compare/benchmark-result-types.js";
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";

export interface SampleOptions {
  readonly rounds?: number;
  readonly arms?: readonly Arm[];
}

export function sampleResults(seed: number, { rounds = 6, arms = ARMS }: SampleOptions = {}): Results {
  const random = SeededRandom.from(seed);
  const measurements = PLANS.flatMap((plan) =>
    arms.flatMap((arm) =>
      Array.from({ length: rounds }, (_, i) => {
        const draws = random.fork(`${plan.metric} ${plan.case} ${plan.partitions} ${plan.without} ${arm} ${i}`);
        return measurement(plan, arm, i + 1, draws);
      }).flat(),
    ),
  );
  return {
    version: 1,
    conditions: {
      startedAt: "2026-12-21T14:30:00Z",
      profile: "equal",
      electionMs: 4_000,
      rounds,
      machine: { cores: 2, memoryMb: 24_576, system: "INVENTED, for tests" },
      disk: { p50Ms: 0.21, p99Ms: 1.9 },
      othersCores: 0.1,
      versions: { kontiki: "0.0.0", node: "v20.20.2", zookeeper: "3.8.0", java: "17.0.15" },
      leases: arms.map((arm) => ({ arm, askedMs: 2_000, negotiatedMs: 2_000 })),
      notes: ["All figures are invented."],
    },
    measurements,
    faults: FAULTS.flatMap((fault) => arms.map((arm) => ({ ...fault(arm), arm }))),
    timelines: arms.map(timeline),
  };
}

type PhaseTimes = { readonly [phase in Phase]?: number };

/** A typical value, or phases that sum up to it; null where an arm has no such measurement. */
interface Plan {
  readonly metric: MetricId;
  readonly case: string;
  readonly partitions: number | null;
  readonly without: string | null;
  readonly typical: (arm: Arm) => number | PhaseTimes | null;
  /** The variation between rounds, as a fraction of the value. */
  readonly scatter: number;
}

function measurement(plan: Plan, arm: Arm, round: number, random: SeededRandom): readonly Measurement[] {
  const typical = plan.typical(arm);
  if (typical === null) return [];
  const { metric, without, partitions } = plan;
  const common = { metric, arm, without, case: plan.case, partitions, round };
  const scattered = (value: number) => value * Math.exp(plan.scatter * bell(random));
  if (typeof typical === "number") return [{ ...common, value: scattered(typical) }];
  const phases = Object.fromEntries(PHASES.map((phase) => [phase, scattered(typical[phase] ?? 0)]));
  const value = Object.values(phases).reduce((sum, ms) => sum + ms, 0);
  return [{ ...common, value, phases }];
}

/** Approximately normally distributed, with a standard deviation of 1. */
function bell(random: SeededRandom): number {
  return Array.from({ length: 12 }, () => random.fraction()).reduce((sum, one) => sum + one, -6);
}

const isRaft = (arm: Arm) => arm === "raft";

function failover(partitions: number, { cold = false, batched = true } = {}) {
  return (arm: Arm): PhaseTimes => ({
    detect: isRaft(arm) ? 380 : 2_050,
    elect: isRaft(arm) ? 60 : 12,
    load: isRaft(arm) && !cold ? 0 : 20 + partitions * (arm === "zookeeper" ? 0.07 : 0.06),
    decide: isRaft(arm) ? 4 : 6 + partitions * (batched ? 0.01 : 0.08),
    apply: isRaft(arm) ? 6 : 9 + partitions * 0.004,
  });
}

function plan(metric: MetricId, name: string, typical: Plan["typical"], scatter = 0.08): Plan {
  return { metric, case: name, partitions: null, without: null, typical, scatter };
}

function byArm(raft: number, zookeeper: number, design: number): Plan["typical"] {
  return (arm) => ({ raft, zookeeper, "zookeeper-design": design })[arm];
}

const PLANS: readonly Plan[] = [
  ...[100, 1_000, 5_000, 20_000, 50_000].flatMap((partitions) => [
    { ...plan("controller-failover", "killed", failover(partitions)), partitions },
    {
      ...plan("controller-failover", "killed", (arm) =>
        isRaft(arm) ? failover(partitions, { cold: true })(arm) : null,
      ),
      partitions,
      without: "a standby that holds the image",
    },
    {
      ...plan("controller-failover", "killed", (arm) =>
        isRaft(arm) ? null : failover(partitions, { batched: false })(arm),
      ),
      partitions,
      without: "batched transactions",
    },
  ]),
  ...["killed", "frozen", "stopped cleanly"].map((name) =>
    plan("leader-failover", name, () =>
      name === "stopped cleanly"
        ? { decide: 12, apply: 20, acknowledge: 30 }
        : { detect: 2_100, decide: 15, apply: 20, acknowledge: 90 },
    ),
  ),
  plan("propagation", "", byArm(6, 11, 10), 0.2),
  plan("create-topics", "1 in flight", byArm(9_000, 21_000, 18_000)),
  plan("create-topics", "8 in flight", byArm(2_100, 7_400, 6_900)),
  plan("create-topics", "64 in flight", byArm(1_200, 5_200, 5_100)),
  plan("isr-changes", "", byArm(5_200, 900, 1_100)),
  plan("fsyncs", "", byArm(0.12, 3, 2.9), 0.02),
  plan("messages", "", byArm(3, 9, 9), 0),
  plan("memory", "idle", byArm(310, 920, 560), 0.03),
  plan("memory", "50,000 partitions", byArm(520, 1_400, 900), 0.03),
  plan("idle-cpu", "", byArm(1.1, 2.9, 2.2), 0.15),
  plan("processes", "", byArm(3, 6, 6), 0),
  plan("cold-start", "", byArm(1_900, 4_700, 2_800)),
  plan("split-brain", "cut off", byArm(0, 310, 300)),
  plan("stale-commands", "", byArm(0, 0, 0)),
  plan("power-loss", "", byArm(2_600, 6_100, 3_400)),
  plan("rolling-restart", "", byArm(140, 150, 145), 0.2),
  plan("effort", "", byArm(14, 31, 27), 0),
];

const GOOD: Omit<FaultOutcome, "arm" | "fault"> = {
  believers: 1,
  administration: "goes on",
  produce: "comes back",
  gapMs: 2_200,
  healsByItself: true,
  lostAcknowledged: 0,
  lostAcknowledgedByLeader: 0,
};

const FAULTS: readonly ((arm: Arm) => Omit<FaultOutcome, "arm">)[] = [
  () => ({ ...GOOD, fault: "controller killed", produce: "goes on", gapMs: 40, administration: "comes back" }),
  (arm) => ({
    ...GOOD,
    fault: "broker cut off from the controller, both ways",
    produce: isRaft(arm) ? "comes back" : "stops",
    gapMs: isRaft(arm) ? 2_300 : 30_000,
    healsByItself: isRaft(arm),
  }),
  (arm) => ({
    ...GOOD,
    fault: "controller cut off from the coordination service, one way",
    believers: isRaft(arm) ? 1 : 2,
    administration: "comes back",
    lostAcknowledgedByLeader: isRaft(arm) ? 0 : 12,
  }),
  () => ({ ...GOOD, fault: "all power lost", gapMs: 6_000, administration: "comes back" }),
];

function timeline(arm: Arm): Timeline {
  const detected = isRaft(arm) ? 380 : 2_050;
  const loaded = detected + (isRaft(arm) ? 60 : 3_500);
  return {
    arm,
    title: "controller killed, 50000 partitions",
    events: [
      { atMs: 0, node: "node 1", event: "killed" },
      { atMs: detected, node: "node 2", event: "no leader" },
      { atMs: detected + 8, node: "node 3", event: "no leader" },
      { atMs: detected + 40, node: "node 2", event: "leads" },
      { atMs: loaded, node: "node 2", event: "controller elected" },
      ...Array.from({ length: 20 }, (_, i) => ({ atMs: loaded + i, node: "node 3", event: "leader changed" })),
      { atMs: loaded + 30, node: "node 2", event: "first change decided" },
      { atMs: loaded + 45, node: "node 3", event: "applied everywhere" },
    ],
  };
}
