/** `kontiki compare`. */
import { type Command, Option, parsed } from "../command-line.js";
import type { Outputs } from "../runs/compare.js";
import type { CompareGiven } from "../runs/compare-options.js";
import { UsageError } from "../../client/cluster/errors.js";

export function compareCommand(program: Command): void {
  program
    .command("compare")
    .summary("Measure Raft against ZooKeeper")
    .description(
      "Run the same brokers under our Raft quorum and under ZooKeeper, in turn, and show how long failovers and changes take and what each costs. Without options it takes about five minutes, and needs no Java: ZooKeeper's design then runs on a server of ours.",
    )
    .option("--zookeeper <which>", "Apache ZooKeeper too: auto starts the one that is installed; or none", "none")
    .option("--full", "Take all sizes, up to 50,000 partitions, and look for causes: two hours or more")
    .option(
      "--rounds <count>",
      "How often to measure: a number, or a range such as 5-12 to stop once the medians are steady (default: 2, with --full 5-12)",
    )
    .addOption(
      new Option("--profile <name>", "equal: one lease of 2 s for all; shipped: each with the timeouts of its defaults")
        .choices(["equal", "shipped"])
        .default("equal"),
    )
    .option(
      "--arms <names>",
      "What to compare: raft, zookeeper-design, zookeeper, and for faults raft-separate, with controllers apart from the brokers; one named twice shows the noise",
      list,
    )
    .option("--metrics <names>", "Only what these need, such as controller-failover,memory", list)
    .option(
      "--faults <names>",
      "Only these faults, in every round, such as controller-frozen,controller-machine-cut; or all",
      list,
    )
    .option("--kills <count>", "Only controller failovers with 100 partitions: so many new clusters in every round")
    .option("--report <file>", "Write a page for a browser")
    .option("--out <file>", "Write the results, for --replay")
    .option("--replay <file>", "Measure nothing, and show these results")
    .json()
    .examples(
      "kontiki compare",
      "kontiki compare --zookeeper auto --full --report compare.html --out results.json",
      "kontiki compare --arms raft,raft --metrics controller-failover",
      "kontiki compare --faults controller-frozen,controller-machine-cut --rounds 5",
      "kontiki compare --replay results.json --report compare.html",
    )
    .action(async (given: CompareGiven & Outputs & { replay?: string }) => {
      const { replay, runCompare } = await import("../runs/compare.js");
      if (given.replay !== undefined) return replay(given.replay, given);
      const { compareOptions } = await import("../runs/compare-options.js");
      await runCompare(compareOptions(given), given);
    });
}

const list = parsed((text) => {
  const names = text.split(",").map((one) => one.trim());
  if (names.includes("")) throw new UsageError("must be names, separated by commas");
  return names;
});
