/**
 * Kills, freezes or shuts down a partition leader, and measures the time until another broker acknowledges a record.
 */
import { machineMs } from "../../../../platform/host/cross-process-monotonic-clock.js";
import { inTurn, measured, together, until, type Experiment, type Trial } from "../experiment-context.js";
import { firstByAnother, longestGapMs } from "../probe/outages-and-loss.js";
import { leaderPhases } from "../failover-phases.js";
import { audited, awaitInSync, withWriters, type Written } from "./producer-workload.js";

const KINDS = ["killed", "frozen", "stopped"] as const;
type Kind = (typeof KINDS)[number];
const EVERY_MS = 10;
/**
 * Ensures that some partition's leader does not host the active controller, to avoid a simultaneous controller
 * failover.
 */
const PARTITIONS = 3;
const TIMEOUT = { withinMs: 60_000, pollMs: 5 };
const STEADY_RECORDS = 20;
const STOP_MS = 30_000;

export function leaderFailover(leaseMs: number): Experiment {
  return {
    title: "leader failover",
    metrics: ["leader-failover"],
    seconds: 25 + (3 * leaseMs) / 1000,
    run: (trial) =>
      withWriters(trial, { partitions: PARTITIONS, everyMs: EVERY_MS }, async (written) => {
        const found = await inTurn(KINDS, async (kind) => ({ measurements: [await failOver(trial, written, kind)] }));
        return together([found, await audited(written)]);
      }),
  };
}

async function failOver(trial: Trial, written: Written, kind: Kind) {
  const { cluster, writers } = written;
  const led = await Promise.all(
    writers.all.map(async (one) => {
      const { topic, partition } = one.stream;
      return { writer: one, leader: (await cluster.brokers.leader(topic, partition))?.id ?? null };
    }),
  );
  const found = led.find((one) => one.leader !== null && one.leader !== cluster.controller);
  if (found === undefined || found.leader === null)
    throw new Error("only the active controller's broker leads partitions");
  const { writer, leader } = found;
  // The preceding election of preferred leaders also interrupts the writer, and must not count toward this failover.
  await until(trial.lab.world, TIMEOUT, "the leader acknowledges steadily", () =>
    writer.acknowledged.slice(-STEADY_RECORDS).every(({ by }) => by === leader),
  );
  const victim = cluster.process(leader);
  const faultMs = machineMs();
  const stopped = kind === "stopped" ? victim.stop(STOP_MS) : victim.signal(kind === "killed" ? "SIGKILL" : "SIGSTOP");
  const { atMs } = await until(trial.lab.world, TIMEOUT, "another leader acknowledges", () =>
    firstByAnother(writer.acknowledged, leader, faultMs),
  );
  // During a clean shutdown, the leader keeps serving until another broker takes over. The result is therefore the
  // longest gap between acknowledgements, not the shutdown time.
  const events = cluster.events.filter((one) => one.node !== leader);
  const result =
    kind === "stopped"
      ? { value: longestGapMs(writer.acknowledged, { fromMs: faultMs, untilMs: atMs }) }
      : leaderPhases({ faultMs, events, acknowledgedMs: atMs });
  await stopped;
  if (kind === "frozen") victim.signal("SIGCONT");
  else {
    if (victim.isRunning) await victim.kill();
    cluster.launch(leader);
    await cluster.ready();
  }
  await awaitInSync(written);
  await cluster.electPreferred();
  const { value, ...more } = result;
  return measured(trial, "leader-failover", value, { case: kind, ...more });
}
