/** Kills the active controller, and measures the time until its successor's first change is applied by all brokers. */
import { inTurn, measured, rounded, type Experiment, type Found, type Trial } from "../experiment-context.js";
import type { MetadataCluster } from "../metadata-only-cluster.js";
import type { Timeline } from "../benchmark-result-types.js";
import { fill, nextController, probeName, restore, withMetadataCluster } from "./metadata-helpers.js";
import { look, recordedFailover } from "./capture-failover-snapshots.js";

/** Partitions created in a second, roughly. */
const CREATED_PER_SECOND = 1_000;
const SMALL_PARTITIONS = 100;
const KILLS: readonly string[] = ["killed", "killed after a failover"];

/** @param sizes the partition counts to test, ascending. A repeated count is measured again. */
export function controllerFailover(sizes: readonly number[]): Experiment {
  return {
    title: "controller failover",
    metrics: ["controller-failover"],
    seconds: 3 + 6 * sizes.length + (sizes.at(-1) ?? 0) / CREATED_PER_SECOND,
    run: (trial) =>
      withMetadataCluster(trial, async (cluster) => {
        const found = await inTurn([...sizes.entries()], async ([i, partitions]) => {
          await restore(cluster);
          await fill(cluster, partitions);
          return failOver(trial, cluster, partitions, probeName("failover", i));
        });
        return { ...found, timelines: (found.timelines ?? []).slice(-1) };
      }),
  };
}

/**
 * Measures `count` failovers, each in a new cluster. As soon as the killed node has rejoined, the new controller is
 * killed too, which is reported as a separate case.
 */
export function controllerKills(count: number): Experiment {
  const killTwice = async (trial: Trial, cluster: MetadataCluster): Promise<Found> => {
    await fill(cluster, SMALL_PARTITIONS);
    const { measurements, notes = [] } = await inTurn([...KILLS.entries()], async ([i, name]) => {
      await restore(cluster);
      const found = await failOver(trial, cluster, SMALL_PARTITIONS, probeName("failover", i));
      return { measurements: found.measurements.map((one) => ({ ...one, case: name })) };
    });
    return { measurements, notes };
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

/** The killed node is not restarted. */
async function failOver(trial: Trial, cluster: MetadataCluster, partitions: number, name: string): Promise<Found> {
  const victim = await cluster.controller();
  const killed = cluster.process(victim);
  const before = trial.round === 1 && trial.contender.without === null ? await look(cluster) : null;
  const wallMs = trial.lab.world.clock.wallMs();
  const faultMs = killed.signal("SIGKILL");
  const next = await nextController(cluster, { failed: victim, faultMs, name });
  const { client: node, value, phases } = next;
  await killed.kill();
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
    ...(before === null ? {} : { recorded: recordedFailover(before, await look(cluster), victim, wallMs) }),
  };
  return {
    measurements: [measured(trial, "controller-failover", value, { case: "killed", partitions, phases })],
    timelines: before === null ? [] : [timeline],
  };
}
