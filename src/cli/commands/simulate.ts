/** `kontiki simulate`. */
import { type Command, count, integerBetween, Option } from "../command-line.js";
import type { SimulateOptions } from "../simulate/simulate.js";

const CHOOSE_A_RUN: readonly string[] = ["seed", "faults", "minutes", "plan"];

export function simulateCommand(program: Command): void {
  program
    .command("simulate")
    .summary("Test a simulated cluster under faults")
    .description(
      "Run a whole cluster and its clients in virtual time, inject faults, and check that every guarantee holds. The seed decides everything, so that a failed run can be repeated.",
    )
    .option("--seed <seed>", "Seed, a number or a word", "1")
    .option("--seeds <count>", "Number of seeds to run, from --seed on, with one process per core", count, 1)
    .option("--nodes <count>", "Number of nodes, from 1 to 9 (default: drawn from the seed)", integerBetween(1, 9))
    .addOption(
      new Option(
        "--coordination <kind>",
        "What coordinates the brokers: a Raft quorum of the nodes, or three ZooKeeper servers, which get faults too",
      )
        .choices(["raft", "zookeeper"])
        .default("raft"),
    )
    .option(
      "--faults <kinds>",
      "Kinds of faults, separated by commas; none; or swarm, where each seed draws its own",
      "swarm",
    )
    .option("--minutes <count>", "Minutes of virtual time under faults (default: about 1, drawn from the seed)", Number)
    .option("--plan <file>", "Replay the plan in this file instead of drawing one")
    .option("--keep <folder>", "Save the plan of each failed run in this directory")
    .option("--shrink", "With --keep: reduce each plan to what makes it fail")
    .option("--history <file>", "Write what the clients did and saw to this file, one JSON object per line")
    .option(
      "--watch",
      "Record the run and play it in a browser: terms, votes and logs, step by step (by default a short run with two failovers)",
    )
    .option(
      "--port <port>",
      "With --watch: the page's port on 127.0.0.1 (default: any free one)",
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
