/** Throughput, propagation and cost of metadata changes. */
import { machineMs } from "../../../../platform/host/cross-process-monotonic-clock.js";
import { socketTraffic } from "../../../../platform/host/network/process-tcp-stats.js";
import { PROBE } from "../../nodes/apply-times.js";
import { inTurn, measured, type Experiment, type Trial } from "../experiment-context.js";
import type { MetadataCluster } from "../metadata-cluster.js";
import { median } from "../summary/statistics.js";
import { applied, createTopics, fill, TIMEOUT_MS, probeName, withMetadataCluster } from "./metadata-helpers.js";

const WARM_PARTITIONS = 1_000;
const PROBES = 50;
const ISR_PROBES = 20;
/** The number of members in the Raft quorum or ZooKeeper ensemble. */
const VOTERS = 3;
const BURST = { prefix: "burst-", count: 500, partitions: 10, together: 50, inFlight: 8 };
const CREATED = { count: 1_000, partitions: 3, together: 1 };
const ISR = { forMs: 2_000, together: 50, inFlight: 2 };
const COSTED = 200;

/** @param inFlight the numbers of concurrent topic creation requests to test */
export function metadataLoad(inFlight: readonly number[]): Experiment {
  return {
    title: "metadata changes",
    metrics: [
      "propagation",
      "create-topics",
      "isr-changes",
      "isr-change",
      "fsyncs",
      "log-entries",
      "messages",
      "bytes",
    ],
    seconds: 15 + 8 * inFlight.length,
    run: (trial) =>
      withMetadataCluster(trial, async (cluster) => {
        await fill(cluster, WARM_PARTITIONS);
        const steps = [
          isrChanges,
          oneIsrChange,
          oneChange,
          costOfDecisions,
          burstOfChanges,
          ...inFlight.map((concurrency) => () => manyTopics(trial, cluster, concurrency)),
          besideSlow,
        ];
        return inTurn(steps, async (step) => ({ measurements: [await step(trial, cluster)].flat() }));
      }),
  };
}

async function isrChanges(trial: Trial, cluster: MetadataCluster) {
  const done = await Promise.all(cluster.running.map((id) => cluster.node(id)("changeIsrs", ISR)));
  const perSecond = done.map(({ taken, beganMs, endedMs }) => (taken * 1000) / (endedMs - beganMs));
  return measured(trial, "isr-changes", sum(perSecond));
}

/** Times an ISR change from the leader's request. Lag detection is excluded, as it depends only on a common setting. */
async function oneIsrChange(trial: Trial, cluster: MetadataCluster) {
  const prefix = `${PROBE}isr-`;
  const name = `${prefix}000000`;
  await createTopics(cluster, { prefix, count: 1, partitions: 1, together: 1, inFlight: 1 });
  const spans: { readonly decide: number; readonly apply: number }[] = [];
  for (let i = 0; i < 2 * ISR_PROBES; i++) {
    const isWhole = i % 2 === 1;
    const results = await Promise.all(cluster.running.map((id) => cluster.node(id)("alterProbe", { name, isWhole })));
    const done = results.find((one) => one !== null);
    if (done === undefined) throw new Error("no leader could change its ISR");
    const { partitionEpoch } = done;
    const request = { name, partitionEpoch, withinMs: TIMEOUT_MS };
    const seen = await Promise.all(cluster.running.map((id) => cluster.node(id)("partitionSeen", request)));
    const appliedMs = Math.max(done.endedMs, ...seen.map((one) => one ?? Infinity));
    if (!isWhole) spans.push({ decide: done.endedMs - done.beganMs, apply: appliedMs - done.endedMs });
  }
  const phases = { decide: median(spans.map((one) => one.decide)), apply: median(spans.map((one) => one.apply)) };
  return measured(trial, "isr-change", phases.decide + phases.apply, { phases });
}

/**
 * Measures how far the last broker lags behind the commit of a change. A change counts as committed once its client or
 * the first broker learns of it, so latency that all brokers share is excluded.
 */
async function oneChange(trial: Trial, cluster: MetadataCluster) {
  const lags: number[] = [];
  for (let i = 0; i < PROBES; i++) lags.push(await lagOf(cluster, cluster.running, "change", i));
  return measured(trial, "propagation", median(lags), { case: "one change" });
}

/** Measures whether a broker that is frozen for less than its session timeout delays propagation to the others. */
async function besideSlow(trial: Trial, cluster: MetadataCluster) {
  const controller = await cluster.controller();
  const slow = cluster.running.find((id) => id !== controller) ?? 0;
  const others = cluster.running.filter((id) => id !== slow);
  const lags: number[] = [];
  const beganMs = cluster.process(slow).signal("SIGSTOP");
  const frozenMs = trial.lab.profile.leaseMs(trial.contender.arm) / 2;
  try {
    for (let i = 0; i < PROBES && machineMs() - beganMs < frozenMs; i++)
      lags.push(await lagOf(cluster, others, "beside-slow", i));
  } finally {
    cluster.process(slow).signal("SIGCONT");
  }
  return measured(trial, "propagation", median(lags), { case: "one change, another broker is frozen" });
}

async function lagOf(cluster: MetadataCluster, ids: readonly number[], of: string, number: number): Promise<number> {
  const name = probeName(of, number);
  const client = ids[number % ids.length] ?? 1;
  const decided = await cluster.node(client)("probe", { name, withinMs: 10_000 });
  const seen = await applied(cluster, ids, name);
  return Math.max(...seen) - Math.min(decided?.endedMs ?? Infinity, ...seen);
}

async function burstOfChanges(trial: Trial, cluster: MetadataCluster) {
  const { endedMs, seenMs } = await createTopics(cluster, BURST);
  const value = Math.max(...seenMs) - Math.min(endedMs, ...seenMs);
  return measured(trial, "propagation", value, { case: `burst of ${BURST.count * BURST.partitions} partitions` });
}

async function manyTopics(trial: Trial, cluster: MetadataCluster, inFlight: number) {
  const wanted = { ...CREATED, prefix: `created-${inFlight}-`, inFlight };
  const { beganMs, endedMs, seenMs } = await createTopics(cluster, wanted);
  const appliedMs = Math.max(endedMs, ...seenMs);
  return measured(trial, "create-topics", appliedMs - beganMs, {
    case: `${inFlight} in flight`,
    phases: { decide: endedMs - beganMs, apply: appliedMs - endedMs },
  });
}

/** Measures the cost per change. Changes are sequential, so that they share neither fsyncs nor messages. */
async function costOfDecisions(trial: Trial, cluster: MetadataCluster) {
  const before = await costs(trial, cluster);
  await createTopics(cluster, { prefix: "cost-", count: COSTED, partitions: 3, together: 1, inFlight: 1 });
  const after = await costs(trial, cluster);
  return COSTS.flatMap((metric) => {
    const [from, to] = [before[metric], after[metric]];
    if (from === null || to === null) return [];
    return [measured(trial, metric, (to - from) / COSTED, { case: "a topic created" })];
  });
}

const COSTS = ["fsyncs", "log-entries", "messages", "bytes"] as const;

/** Returns the cost counters, summed over the nodes and the ZooKeeper servers. */
async function costs(
  { service }: Trial,
  cluster: MetadataCluster,
): Promise<{ readonly [cost in (typeof COSTS)[number]]: number | null }> {
  const traffic = await socketTraffic(new Set([...cluster.pids, ...service.pids]));
  const all = await Promise.all([service.counters(), ...cluster.running.map((id) => cluster.node(id)("counters"))]);
  const total = (...names: readonly string[]) => sum(all.flatMap((one) => names.map((name) => one[name] ?? 0)));
  return {
    fsyncs: total("kontiki_disk_syncs_total", "zk_cnt_fsynctime"),
    "log-entries": total("kontiki_raft_last_index", "transactions") / VOTERS, // every voter counts the same entries
    messages: traffic?.messages ?? null,
    bytes: traffic === null ? null : traffic.bytes / 1_000,
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((all, one) => all + one, 0);
}
