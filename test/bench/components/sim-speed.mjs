// How fast the simulator is, all invariants on: cluster-hours a core-minute, events, and who the processor works for.
// Usage, after `npm run build`: npm run bench -- sim-speed [--seeds 12] [--first 1] [--json]
// Each program is quick only once V8 has seen it for a while, so that the first runs of each kind are not counted.
import { createRequire } from "node:module";
import * as path from "node:path";
import { parseArgs } from "../arguments.mjs";
import { sharesOf } from "./sim-shares.mjs";

const { values: options } = parseArgs({
  options: {
    seeds: { type: "string", default: "12" },
    first: { type: "string", default: "1" },
    json: { type: "boolean", default: false },
  },
});
const require = createRequire(import.meta.url);
const dist = path.join(import.meta.dirname, "../../../dist");
const { runPlan } = require(`${dist}/testing/simulator/run-plan.js`);
const { drawPlan } = require(`${dist}/testing/simulator/plan/random-plan.js`);
const { PARTS } = require(`${dist}/testing/simulator/default-workload-and-invariants.js`);

const REST_MS = 7_200_000;
const WARM_REST_MS = 1_800_000;
const WARM_SEEDS = 10;

/** Production's intervals, nothing to do: 12 partitions of 3 replicas, and a group whose only member waits for records. */
const atRest = (nodes, faultsMs = REST_MS) => ({
  version: 1,
  seed: `at rest ${nodes}`,
  nodes,
  phases: { faultsMs, coreMs: 0, healedMs: 60_000 },
  core: Array.from({ length: nodes }, (_, i) => i + 1),
  settings: { "offsets.topic.num.partitions": "1" },
  topics: [{ name: "quiet", partitions: 11, replicas: 3, configs: {} }],
  clients: [
    {
      kind: "group",
      name: "idle",
      group: "idle",
      topics: ["quiet"],
      members: 1,
      static: false,
      sessionMs: 45_000,
      commitEveryMs: 5_000,
      churn: 0,
    },
  ],
  faults: [],
});

/** The same three nodes and twelve partitions under the swarm's faults, with production's intervals: a batch of each partition every 0.7 s, acknowledged by all, and a group that reads them. */
const underSwarm = (seed) => ({
  ...drawPlan(seed, { nodes: 3, plainSettings: true, faultsMs: 120_000 }),
  topics: [{ name: "busy", partitions: 12, replicas: 3, configs: {} }],
  clients: [
    ...[1, 2, 3].map((i) => ({
      kind: "producer",
      name: `p${i}`,
      topic: "busy",
      acks: -1,
      idempotent: true,
      codec: "none",
      recordsPerBatch: 10,
      recordBytes: 100,
      everyMs: 2_100,
      inFlight: 5,
      requestTimeoutMs: 5_000,
    })),
    {
      kind: "group",
      name: "reading",
      group: "reading",
      topics: ["busy"],
      members: 1,
      static: false,
      sessionMs: 10_000,
      commitEveryMs: 5_000,
      churn: 0,
    },
  ],
});

const cpuMs = () => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
};

async function measure(name, warm, plans) {
  for (const plan of warm) await runPlan(plan, PARTS);
  const seeds = [];
  let [events, virtualMs, acknowledged, violations] = [0, 0, 0, 0];
  const shares = await sharesOf(async () => {
    for (const plan of plans) {
      const beganMs = cpuMs();
      const result = await runPlan(plan, PARTS);
      seeds.push(cpuMs() - beganMs);
      events += result.events;
      virtualMs += result.virtualMs;
      acknowledged += result.requests.ok;
      violations += result.violations.length;
    }
  });
  const spentMs = seeds.reduce((sum, ms) => sum + ms, 0);
  seeds.sort((a, b) => a - b);
  const at = (share) => Number(((seeds[Math.ceil(seeds.length * share) - 1] ?? 0) / 1000).toFixed(2));
  const usPerEvent = (spentMs * 1000) / events;
  const row = {
    name,
    runs: plans.length,
    violations,
    clusterHoursPerCoreMinute: Number((virtualMs / 3_600_000 / (spentMs / 60_000)).toFixed(2)),
    cpuSecondsPerRun: {
      mean: Number((spentMs / 1000 / plans.length).toFixed(2)),
      median: at(0.5),
      p95: at(0.95),
      most: at(1),
    },
    eventsPerVirtualSecond: Math.round(events / (virtualMs / 1000)),
    acknowledgedPerVirtualSecond: Number((acknowledged / (virtualMs / 1000)).toFixed(1)),
    usPerEvent: Number(usPerEvent.toFixed(1)),
    usPerEventBy: Object.fromEntries(
      [...shares].map(([part, share]) => [part, Number((share * usPerEvent).toFixed(2))]),
    ),
  };
  console.log(options.json ? JSON.stringify(row) : describe(row));
}

function describe({
  name,
  runs,
  violations,
  clusterHoursPerCoreMinute,
  cpuSecondsPerRun: cpu,
  eventsPerVirtualSecond,
  acknowledgedPerVirtualSecond,
  usPerEvent,
  usPerEventBy,
}) {
  return [
    `${name}: ${clusterHoursPerCoreMinute} cluster-hours a core-minute${violations === 0 ? "" : `, ${violations} of ${runs} runs ended early by a violation`}`,
    `  a virtual second: ${eventsPerVirtualSecond} events, ${acknowledgedPerVirtualSecond} acknowledged requests`,
    `  a run: ${cpu.mean} s of CPU, median ${cpu.median}, 95 % below ${cpu.p95}, most ${cpu.most}`,
    `  an event: ${usPerEvent} µs: ${Object.entries(usPerEventBy)
      .map(([part, us]) => `${part} ${us}`)
      .join(", ")}`,
  ].join("\n");
}

const first = Number(options.first);
const many = (count, from, draw) => Array.from({ length: count }, (_, i) => draw(from + i));

await measure("3 nodes at rest", [atRest(3, WARM_REST_MS)], [atRest(3)]);
await measure("5 nodes at rest", [atRest(5, WARM_REST_MS)], [atRest(5)]);
await measure(
  "3 nodes under the swarm's faults",
  many(WARM_SEEDS, `warm ${first} `, underSwarm),
  many(Number(options.seeds), first, underSwarm),
);
await measure(
  "seeds as CI draws them",
  many(WARM_SEEDS, `warm ${first} `, drawPlan),
  many(Number(options.seeds), first, drawPlan),
);
