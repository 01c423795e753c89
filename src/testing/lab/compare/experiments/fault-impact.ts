/**
 * Measures each fault's effect on controllers and clients, whether the cluster recovers automatically, and whether
 * acknowledged records are lost.
 */
import { machineMs } from "../../../../platform/host/cross-process-monotonic-clock.js";
import { faultArmOf, type Profile } from "../benchmarked-configurations.js";
import { rounded, until, type Experiment, type Trial } from "../experiment-context.js";
import { courseOf, longestGapMs } from "../probe/outages-and-loss.js";
import type { Arm, FaultOutcome } from "../benchmark-result-types.js";
import { worstCourse } from "../summary/worst-fault-outcome.js";
import type { Fault } from "./fault-list.js";
import { awaitInSync, withWriters, type Written } from "./producer-workload.js";

const OPTIONS = { partitions: 3, everyMs: 20 };
const POLL_MS = 100;
/** The maximum random delay before a fault, so that its timing relative to heartbeats varies between rounds. */
const SPREAD_MS = 500;
const RECOVERY = { withinMs: 60_000 };
/** The interval between topic creation attempts, which test whether admin operations are available. */
const ADMIN_MS = 200;

/** Each fault uses a new cluster, because a cluster extends its timeouts for brokers that were unresponsive before. */
export function underFault(fault: Fault, profile: Profile): Experiment {
  return {
    title: fault.name,
    metrics: [],
    isFault: true,
    seconds: 5 + faultMs(profile, "zookeeper") / 1000,
    run: async (trial) => {
      if (fault.isOfService === true && trial.service.servers.length === 0) return { measurements: [] };
      return withWriters(trial, { ...OPTIONS, isRelayed: fault.isCut === true }, async (written) => {
        const { clock, random } = trial.lab.world;
        await clock.sleep(random.below(SPREAD_MS));
        return { measurements: [], faults: [await runFault(trial, written, fault)] };
      });
    },
  };
}

/**
 * A fault lasts longer than the slowest election plus a session timeout, so that its end does not shorten the outage.
 */
export function faultMs({ leaseMs, leaderMs, electionMs }: Profile, arm: Arm): number {
  return Math.max(2.5 * leaseMs(arm), 2 * Math.max(leaderMs(arm), electionMs) + leaseMs(arm) + 1_000);
}

async function runFault(trial: Trial, written: Written, fault: Fault): Promise<FaultOutcome> {
  const { cluster, writers } = written;
  const { clock } = trial.lab.world;
  const administration = administer(trial, written);
  try {
    const fromMs = machineMs();
    const heal = await fault.start(trial, written);
    const healMs = machineMs() + faultMs(trial.lab.profile, trial.contender.arm);
    let believers = 0;
    while (machineMs() < healMs) {
      believers = Math.max(believers, cluster.activeControllers(machineMs()).length);
      await clock.sleep(POLL_MS);
    }
    const span = { fromMs, untilMs: machineMs() };
    await heal();
    const healsByItself = await recovery(trial, written).then(
      () => true,
      () => false,
    );
    const healedMs = machineMs();
    const administered = await administration.stop();
    const lost = await writers.audit();
    const streams = writers.all.map((one) => one.acknowledged);
    return {
      fault: fault.name,
      arm: faultArmOf(trial.contender),
      round: trial.round,
      believers,
      administration: courseOf(administered, span),
      produce: worstCourse(streams.map((one) => courseOf(one, span))),
      gapMs: rounded(Math.max(...streams.map((one) => longestGapMs(one, { fromMs, untilMs: healedMs })))),
      healsByItself,
      lostAcknowledged: lost.byAll,
      lostAcknowledgedByLeader: lost.byLeader,
    };
  } finally {
    await administration.stop();
  }
}

/** Waits until every partition accepts writes. A full ISR is not enough, because it may never have shrunk. */
async function recovery({ lab }: Trial, written: Written): Promise<void> {
  const endedMs = machineMs();
  await awaitInSync(written);
  await until(lab.world, RECOVERY, "every partition accepts writes", () =>
    written.writers.all.every(({ acknowledged }) => (acknowledged.at(-1)?.atMs ?? 0) > endedMs),
  );
}

/** Creates topics at intervals, through any broker. */
function administer({ lab }: Trial, { cluster }: Written): { stop(): Promise<readonly { readonly atMs: number }[]> } {
  const done: { readonly atMs: number }[] = [];
  const prefix = `administered-${Math.round(machineMs())}`; // unique: an existing topic counts as created
  let isStopped = false;
  const run = async (): Promise<void> => {
    for (let i = 0; !isStopped; i++) {
      if (await cluster.tryTopic(`${prefix}-${i}`)) done.push({ atMs: machineMs() });
      await lab.world.clock.sleep(ADMIN_MS);
    }
  };
  const running = run();
  return {
    stop: async () => {
      isStopped = true;
      await running;
      return done;
    },
  };
}
