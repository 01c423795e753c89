/** Whole-cluster experiments: idle footprint, cold start, recovery from power loss, and rolling restart. */
import { machineMs } from "../../../../platform/host/cross-process-monotonic-clock.js";
import { usageOf } from "../../../../platform/host/process/cpu-memory-usage.js";
import { socketTraffic } from "../../../../platform/host/network/process-tcp-stats.js";
import { measured, together, until, type Experiment, type Found, type Trial } from "../experiment-context.js";
import { NodeCluster } from "../node-cluster.js";
import type { LabProcess } from "../child-process-tracker.js";
import { longestGapMs, type Acknowledged } from "../probe/outages-and-loss.js";
import { audited, awaitInSync, withWriters, type Written } from "./producer-workload.js";

const SETTLE_MS = 3_000;
const TIMEOUT = { withinMs: 60_000, pollMs: 5 };
const STOP_MS = 30_000;

/** Measures the resource use of a cluster without clients. */
export function footprint(idleMs: number): Experiment {
  return {
    title: "an idle cluster",
    metrics: ["memory", "idle-cpu", "idle-messages", "processes", "threads", "sockets", "effort"],
    seconds: 8 + idleMs / 1000,
    run: (trial) => idle(trial, idleMs),
  };
}

async function idle(trial: Trial, idleMs: number): Promise<Found> {
  const cluster = await NodeCluster.start(trial);
  try {
    const { clock } = trial.lab.world;
    const pids = [...cluster.pids, ...trial.service.pids];
    await clock.sleep(SETTLE_MS);
    const sentBefore = await socketTraffic(new Set(pids));
    const before = usageOf(pids);
    const beganMs = machineMs();
    await clock.sleep(idleMs);
    const after = usageOf(pids);
    const seconds = (machineMs() - beganMs) / 1000;
    const sent = await socketTraffic(new Set(pids));
    return {
      measurements: [
        measured(trial, "memory", after.memoryBytes / 2 ** 20),
        measured(trial, "idle-cpu", ((after.cpuSeconds - before.cpuSeconds) / seconds) * 100),
        ...(sent === null || sentBefore === null
          ? []
          : [
              measured(trial, "idle-messages", (sent.messages - sentBefore.messages) / seconds),
              measured(trial, "sockets", sent.sockets),
            ]),
        measured(trial, "processes", after.processes),
        measured(trial, "threads", after.threads),
        measured(trial, "effort", cluster.settingLines + trial.service.settingLines, {
          case: "lines of settings in all files",
        }),
      ],
    };
  } finally {
    await cluster.close();
  }
}

const OPTIONS = { partitions: 3, everyMs: 20 };

export const powerLoss: Experiment = {
  title: "power loss",
  metrics: ["power-loss"],
  seconds: 15,
  run: (trial) =>
    withWriters(trial, OPTIONS, async (written) => {
      const lost = measured(trial, "power-loss", await startAgain(trial, written, (one) => one.kill()));
      await awaitInSync(written);
      return together([{ measurements: [lost] }, await audited(written)]);
    }),
};

export const restarts: Experiment = {
  title: "restarts",
  metrics: ["cold-start", "rolling-restart"],
  seconds: 35,
  run: (trial) =>
    withWriters(trial, OPTIONS, async (written) => {
      const rolling = await restartInTurn(trial, written);
      const coldStart = measured(trial, "cold-start", await startAgain(trial, written, (one) => one.stop(STOP_MS)));
      return together([{ measurements: [...rolling, coldStart] }, await audited(written)]);
    }),
};

/**
 * Stops all nodes and then ZooKeeper, and restarts everything concurrently.
 * @returns the time from the restart until every partition has acknowledged a record
 */
async function startAgain(
  trial: Trial,
  { cluster, writers }: Written,
  end: (node: LabProcess) => Promise<unknown>,
): Promise<number> {
  await Promise.all(cluster.ids.map((id) => end(cluster.process(id))));
  await trial.service.kill();
  const startedMs = machineMs();
  const service = trial.service.restart();
  for (const id of cluster.ids) cluster.launch(id);
  await service;
  const first = await until(trial.lab.world, TIMEOUT, "records are acknowledged again", () =>
    firstOfAll(
      writers.all.map((one) => one.acknowledged),
      startedMs,
    ),
  );
  await cluster.ready();
  return first - startedMs;
}

/** Returns the time by which every partition had acknowledged a record after `afterMs`, or null if one has not yet. */
function firstOfAll(streams: readonly (readonly Acknowledged[])[], afterMs: number): number | null {
  const firstAcksMs = streams.map((one) => one.find(({ atMs }) => atMs > afterMs)?.atMs ?? Infinity);
  const last = Math.max(...firstAcksMs);
  return last === Infinity ? null : last;
}

async function restartInTurn(trial: Trial, written: Written) {
  const { cluster, writers } = written;
  const fromMs = machineMs();
  for (const id of cluster.ids) {
    await cluster.process(id).stop(STOP_MS);
    cluster.launch(id);
    await cluster.ready();
    await awaitInSync(written);
  }
  const untilMs = machineMs();
  const gaps = writers.all.map(({ acknowledged }) => longestGapMs(acknowledged, { fromMs, untilMs }));
  return [
    measured(trial, "rolling-restart", Math.max(...gaps), { case: "longest gap a client felt" }),
    measured(trial, "rolling-restart", untilMs - fromMs, { case: "until all are back" }),
  ];
}
