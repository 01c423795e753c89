/** The effect of each fault: on controllers, on clients, whether the cluster recovers by itself, and whether an acknowledged record was lost. */
import { machineMs } from "../../../../platform/host/machine-clock.js";
import { reasonOf, rounded, together, type Experiment, type Found, type Trial } from "../lab.js";
import { courseOf, longestGapMs } from "../probe/audit.js";
import type { Lost } from "../probe/writers.js";
import type { FaultOutcome } from "../results.js";
import { worstCourse } from "../summary/worst-outcome.js";
import type { Fault } from "./fault-list.js";
import { awaitInSync, withWriters, type Written } from "./nodes.js";

const OPTIONS = { partitions: 3, everyMs: 20 };
const LOOK_MS = 100;
/** Duration of a fault, in leases: long enough for any node to be replaced. */
const LEASES = 2.5;
/** Between attempts to create a topic, which show whether administration works. */
const ADMIN_MS = 200;

type LostName = "lostAcknowledged" | "lostAcknowledgedByLeader";

/** @param chosen in this order */
export function faults(leaseMs: number, chosen: readonly Fault[]): Experiment {
  return {
    title: "faults",
    metrics: [],
    rounds: 1,
    seconds: 10 + (chosen.length * (LEASES * leaseMs + 3_500)) / 1000,
    run: async (trial) => {
      const left = chosen.filter((one) => one.isOfService !== true || trial.service.servers.length > 0);
      const found: Found[] = [];
      while (left.length > 0) {
        const name = `${trial.name}-${left.length}`;
        try {
          found.push(
            await withWriters({ ...trial, name }, { ...OPTIONS, isRelayed: left[0]?.isCut === true }, (written) =>
              runFaults(trial, written, left),
            ),
          );
        } catch (error) {
          const names = left.map((one) => one.name).join("; ");
          found.push({ measurements: [], notes: [`${reasonOf(error)}. Not tried: ${names}`] });
          break; // earlier results are kept
        }
      }
      return together(found);
    },
  };
}

/** Runs faults until one leaves damage behind, or the next one needs a cluster with or without relays: then a new cluster is started. @param left gets shorter with each */
async function runFaults(trial: Trial, written: Written, left: Fault[]): Promise<Found> {
  const faults: FaultOutcome[] = [];
  let before: Lost = { byAll: 0, byLeader: 0 };
  const isRelayed = left[0]?.isCut;
  while (left.length > 0 && left[0]?.isCut === isRelayed) {
    const fault = left.shift();
    if (fault === undefined) break;
    try {
      const { outcome, lost } = await runFault(trial, written, fault);
      faults.push({
        ...outcome,
        lostAcknowledged: Math.max(0, lost.byAll - before.byAll),
        lostAcknowledgedByLeader: Math.max(0, lost.byLeader - before.byLeader),
      });
      before = lost;
      if (!outcome.healsByItself) break;
      await written.cluster.electPreferred();
    } catch (error) {
      return { measurements: [], faults, notes: [`${fault.name}: ${reasonOf(error)}`] };
    }
  }
  return { measurements: [], faults };
}

async function runFault(
  trial: Trial,
  written: Written,
  fault: Fault,
): Promise<{ readonly outcome: Omit<FaultOutcome, LostName>; readonly lost: Lost }> {
  const { cluster, writers } = written;
  const { clock } = trial.lab.world;
  const administration = administer(trial, written);
  try {
    const fromMs = machineMs();
    const heal = await fault.start(trial, written);
    const healMs = machineMs() + LEASES * trial.lab.profile.leaseMs(trial.contender.arm);
    let believers = 0;
    while (machineMs() < healMs) {
      believers = Math.max(believers, cluster.activeControllers(machineMs()).length);
      await clock.sleep(LOOK_MS);
    }
    const span = { fromMs, untilMs: machineMs() };
    await heal();
    const healsByItself = await awaitInSync(written).then(
      () => true,
      () => false,
    );
    const healedMs = machineMs();
    const administered = await administration.stop();
    const lost = await writers.audit();
    const streams = writers.all.map((one) => one.acknowledged);
    const outcome = {
      fault: fault.name,
      arm: trial.contender.arm,
      believers,
      administration: courseOf(administered, span),
      produce: worstCourse(streams.map((one) => courseOf(one, span))),
      gapMs: rounded(Math.max(...streams.map((one) => longestGapMs(one, { fromMs, untilMs: healedMs })))),
      healsByItself,
    };
    return { outcome, lost };
  } finally {
    await administration.stop();
  }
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
