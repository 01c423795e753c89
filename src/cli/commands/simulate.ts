/** `kontiki simulate`. */
import { type Command, count, integerBetween, Option } from "../command.js";
import type { SimulateOptions } from "../simulate/simulate.js";

const CHOOSE_A_RUN: readonly string[] = ["seed", "faults", "minutes", "plan"];

export function simulateCommand(program: Command): void {
  program
    .command("simulate")
    .summary("Test a simulated cluster under faults")
    .description(
      "Run a whole cluster and its clients in virtual time, inject faults, and check that every guarantee holds. Runs are deterministic, so the same seed reproduces a failure.",
    )
    .option("--seed <seed>", "Random seed: a number or a word", "1")
    .option("--seeds <count>", "Number of seeds to run, starting at --seed, with one process per core", count, 1)
    .option("--nodes <count>", "Number of nodes, from 1 to 9 (default: derived from the seed)", integerBetween(1, 9))
    .addOption(
      new Option(
        "--coordination <kind>",
        "Metadata store: a Raft quorum of the nodes, or three ZooKeeper servers, which are also subject to faults",
      )
        .choices(["raft", "zookeeper"])
        .default("raft"),
    )
    .option("--faults <kinds>", "Comma-separated fault types; none; or swarm for a random subset per seed", "swarm")
    .option(
      "--minutes <count>",
      "Minutes of virtual time with fault injection (default: about 1, derived from the seed)",
      Number,
    )
    .option("--plan <file>", "Replay the plan (workload and fault schedule) in this file instead of generating one")
    .option("--keep <dir>", "Save the plan of each failed run in this directory")
    .option("--shrink", "With --keep: minimize each plan while it still reproduces the failure")
    .option("--history <file>", "Write client operations and their results to this file, one JSON object per line")
    .option(
      "--watch",
      "Record the run and play it in a browser: terms, votes and logs, step by step (by default a short run with two failovers)",
    )
    .option(
      "--port <port>",
      "With --watch: port of the web page on 127.0.0.1 (default: any free port)",
      integerBetween(0, 65_535),
    )
    .option("--json", "Print the results as JSON")
    .addOption(new Option("--share <index/count>").hideHelp())
    .examples(
      "kontiki simulate --seed 42",
      "kontiki simulate --watch",
      "kontiki simulate --seeds 1000 --keep failed --shrink",
      "kontiki simulate --coordination zookeeper --faults kill,zookeeper-killed,cut-from-zookeeper",
    )
    .action(async (options: SimulateOptions, command: Command) => {
      const isChosen = CHOOSE_A_RUN.some((name) => command.getOptionValueSource(name) === "cli");
      const { simulate } = await import("../simulate/simulate.js");
      return simulate({ ...options, isLesson: options.watch === true && !isChosen });
    });
}
