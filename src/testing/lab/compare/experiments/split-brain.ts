/**
 * Freezes the active controller for longer than its session timeout, and resumes it. Measures how long two controllers
 * are active, and whether the stale controller still accepts commands.
 */
import { measured, until, type Experiment, type Trial } from "../experiment-context.js";
import type { MetadataCluster } from "../metadata-cluster.js";
import { failController, fill, probeName, TIMEOUT_MS, withMetadataCluster } from "./metadata-helpers.js";

const PARTITIONS = 1_000;
const COMMANDS = 8;
/** The time allowed for a command that the old controller accepted to reach the other nodes. */
const SPREAD_MS = 2_000;

export function splitBrain(leaseMs: number): Experiment {
  return {
    title: "frozen controller",
    metrics: ["split-brain", "stale-commands"],
    seconds: 8 + (2 * leaseMs) / 1000,
    run: (trial) => withMetadataCluster(trial, (cluster) => freeze(trial, cluster)),
  };
}

async function freeze(trial: Trial, cluster: MetadataCluster) {
  await fill(cluster, PARTITIONS);
  const frozen = await cluster.controller();
  const names = Array.from({ length: COMMANDS }, (_, i) => probeName("stale", i));
  await cluster.node(frozen)("commandWhenWoken", { names });
  const { client, faultMs } = await failController(cluster, "SIGSTOP", probeName("frozen", 0));

  const wokenMs = cluster.process(frozen).signal("SIGCONT");
  const resigned = await until(trial.lab.world, { withinMs: TIMEOUT_MS }, "the old controller resigns", () =>
    cluster.events.find((one) => one.node === frozen && one.name === "controller-resigned" && one.atMs >= faultMs),
  );
  const accepted = await until(trial.lab.world, { withinMs: TIMEOUT_MS }, "its commands got responses", () =>
    cluster.node(frozen)("acceptedWhenWoken"),
  );
  const seen = await Promise.all(
    accepted.map((topic) => cluster.node(client)("topicSeen", { name: topic, withinMs: SPREAD_MS })),
  );
  return {
    measurements: [
      measured(trial, "split-brain", Math.max(0, resigned.atMs - wokenMs), {
        case: "frozen past its lease, then woken",
      }),
      measured(trial, "stale-commands", seen.filter((one) => one === null).length),
    ],
  };
}
