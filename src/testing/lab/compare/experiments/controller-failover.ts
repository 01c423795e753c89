/**
 * Freezes and kills the active controller, and measures the time until all brokers have applied its successor's first
 * change and know the new leaders of its partitions. In between, it shuts down and restarts another broker.
 */
import { thousands } from "../../../../platform/base/plurals.js";
import { machineMs } from "../../../../platform/host/cross-process-monotonic-clock.js";
import { inTurn, measured, rounded, type Experiment, type Found, type Trial } from "../experiment-context.js";
import type { MetadataCluster } from "../metadata-cluster.js";
import type { Timeline } from "../benchmark-result-types.js";
import {
  failController,
  fill,
  probeName,
  restore,
  restoreLeaders,
  TIMEOUT_MS,
  watchLeaders,
  withMetadataCluster,
} from "./metadata-helpers.js";
import { captureQuorum, recordedFailover } from "./capture-failover-snapshots.js";

/** Partitions created in a second, roughly. */
const CREATED_PER_SECOND = 1_000;
const SMALL_PARTITIONS = 100;
const KILLS: readonly string[] = ["killed", "killed after a failover"];
const RESIGNED = "a healthy controller resigned, because ZooKeeper did not respond within its session timeout";

/**
 * Each size has a new cluster, which is frozen first, because Raft mode extends its timeouts after a failover.
 * @param sizes the partition counts to test, ascending
 */
export function controllerFailover(sizes: readonly number[]): Experiment {
  const atSize = async (trial: Trial, cluster: MetadataCluster, partitions: number): Promise<Found> => {
    await fill(cluster, partitions);
    const steps = [freeze, restartBroker, kill];
    const found = await inTurn(steps, async (step) => {
      await restore(cluster);
      return step(trial, cluster, partitions);
    });
    const notes = [...(found.notes ?? [])];
    if (trial.contender.arm !== "raft" && cluster.events.some(({ name }) => name === "controller-resigned"))
      notes.push(RESIGNED);
    return { ...found, notes: notes.map((note) => `${thousands(partitions)} partitions: ${note}`) };
  };
  return {
    title: "controller failover",
    metrics: ["controller-failover", "controlled-shutdown", "broker-restart"],
    seconds: sizes.reduce((sum, partitions) => sum + 12 + partitions / CREATED_PER_SECOND, 0),
    run: async (trial) => {
      const found = await inTurn([...sizes.entries()], ([i, partitions]) => {
        const one = { ...trial, name: `${trial.name}-${i}` };
        return withMetadataCluster(one, (cluster) => atSize(one, cluster, partitions));
      });
      return { ...found, timelines: (found.timelines ?? []).slice(-1) };
    },
  };
}

/**
 * Measures `count` failovers, each in a new cluster. As soon as the killed node has rejoined, the new controller is
 * killed too, which is reported as a separate case.
 */
export function controllerKills(count: number): Experiment {
  const killTwice = async (trial: Trial, cluster: MetadataCluster): Promise<Found> => {
    await fill(cluster, SMALL_PARTITIONS);
    return inTurn([...KILLS.entries()], async ([i, name]) => {
      await restore(cluster);
      const found = await kill(trial, cluster, SMALL_PARTITIONS, i);
      return { measurements: found.measurements.map((one) => ({ ...one, case: name })) };
    });
  };
  return {
    title: "controller kills",
    metrics: ["controller-failover"],
    seconds: 7 * count,
    run: (trial) =>
      inTurn(
        Array.from({ length: count }, (_, i) => ({ ...trial, name: `${trial.name}-${i}` })),
        (one) => withMetadataCluster(one, (cluster) => killTwice(one, cluster)),
      ),
  };
}

/** A frozen process keeps its ports open, so both modes must wait for their timeout. */
async function freeze(trial: Trial, cluster: MetadataCluster, partitions: number): Promise<Found> {
  const { victim, value, phases } = await failController(cluster, "SIGSTOP", probeName("frozen", 0));
  await cluster.process(victim).kill();
  const { arm } = trial.contender;
  const isExtended = arm === "raft" && (phases.detect ?? 0) > 1.25 * trial.lab.profile.electionMs;
  return {
    measurements: [measured(trial, "controller-failover", value, { case: "frozen", partitions, phases })],
    notes: isExtended ? ["Raft mode had extended its timeout, because this machine was overloaded"] : [],
  };
}

async function restartBroker(trial: Trial, cluster: MetadataCluster, partitions: number): Promise<Found> {
  const controller = await cluster.controller();
  const broker = cluster.ids.find((id) => id !== controller) ?? controller;
  const { moved } = await watchLeaders(cluster, broker);
  const stoppingMs = machineMs();
  const [movedMs] = await Promise.all([moved, cluster.node(broker)("shutDown", { withinMs: TIMEOUT_MS })]);
  await cluster.node(broker)("close");
  await cluster.process(broker).kill();
  await cluster.ready();
  const startedMs = machineMs();
  await cluster.restart(broker);
  const readyMs = machineMs();
  await restoreLeaders(cluster);
  return {
    measurements: [
      measured(trial, "controlled-shutdown", movedMs - stoppingMs, { partitions }),
      measured(trial, "broker-restart", readyMs - startedMs, { partitions }),
    ],
  };
}

/** The killed node is not restarted. */
async function kill(trial: Trial, cluster: MetadataCluster, partitions: number, number = 0): Promise<Found> {
  const before = trial.round === 1 && trial.contender.without === null ? await captureQuorum(cluster) : null;
  const next = await failController(cluster, "SIGKILL", probeName("failover", number));
  const { victim, faultMs, wallMs, client: node, value, phases } = next;
  await cluster.process(victim).kill();
  const steps = [
    { atMs: faultMs, node: victim, name: "killed" },
    ...next.events,
    { atMs: next.decidedMs, node, name: "first change decided" },
    { atMs: next.appliedMs, node, name: "applied everywhere" },
  ].sort((a, b) => a.atMs - b.atMs);
  const timeline: Timeline = {
    arm: trial.contender.arm,
    title: `controller killed, ${partitions} partitions`,
    events: steps.map(({ atMs, node: id, name: step }) => ({
      atMs: rounded(atMs - faultMs),
      node: `node ${id}`,
      event: step.replaceAll("-", " "),
    })),
    ...(before === null ? {} : { recorded: recordedFailover(before, await captureQuorum(cluster), victim, wallMs) }),
  };
  return {
    measurements: [measured(trial, "controller-failover", value, { case: "killed", partitions, phases })],
    timelines: before === null ? [] : [timeline],
  };
}
