/** `kontiki compare`. */
import { type Command, Option, parsed } from "../command.js";
import type { Outputs } from "../command-runners/benchmark-comparison.js";
import type { CompareGiven } from "../command-runners/benchmark-comparison-options.js";
import { UsageError } from "../../client/cluster/errors.js";

const WITH_WATCH: readonly string[] = ["watch", "report"];

export function compareCommand(program: Command): void {
  program
    .command("compare")
    .summary("Benchmark Raft against ZooKeeper")
    .description(
      "Run the same brokers alternately with a Raft quorum and with ZooKeeper, and compare failover time, metadata change latency and resource use. The default run takes about ten minutes and does not require Java, because it uses Kontiki's own ZooKeeper-compatible server.",
    )
    .addOption(
      new Option("--quick", "Measure only controller failover, shutdown and restart, in under a minute").conflicts(
        "full",
      ),
    )
    .option("--watch", "Instead of measuring, open a page that plays simulated failovers of both modes side by side")
    .option("--zookeeper <which>", "auto also benchmarks the installed Apache ZooKeeper; none skips it", "none")
    .option(
      "--full",
      "Measure all cluster sizes, up to 50,000 partitions, and analyze the causes of differences; takes two hours or more",
    )
    .option(
      "--rounds <count>",
      "Number of measurement rounds, or a range such as 5-12 to stop once the medians are stable (default: 2, with --full 5-12)",
    )
    .addOption(
      new Option(
        "--profile <name>",
        "equal: every configuration detects a frozen node after 2 s; shipped: each uses its default timeouts",
      )
        .choices(["equal", "shipped"])
        .default("equal"),
    )
    .option(
      "--arms <names>",
      "Configurations to compare: raft, zookeeper-design, zookeeper, and with --faults raft-separate (dedicated controllers); list a configuration twice to measure noise",
      list,
    )
    .option("--metrics <names>", "Run only the benchmarks for these metrics, such as controller-failover,memory", list)
    .option(
      "--faults <names>",
      "Measure only these faults in every round, such as controller-frozen,controller-machine-cut; or all",
      list,
    )
    .option(
      "--kills <count>",
      "Measure only controller failover with 100 partitions, on this many new clusters per round",
    )
    .option("--partitions <counts>", "Partition counts for failover, shutdown and restart, such as 100,50000", list)
    .option("--report <file>", "Write an HTML report; with --watch, save the page to this file instead of opening it")
    .option("--out <file>", "Save the results to a file for --replay")
    .option("--replay <file>", "Show saved results instead of measuring")
    .json()
    .examples(
      "kontiki compare --quick",
      "kontiki compare --watch",
      "kontiki compare --zookeeper auto --full --report compare.html --out results.json",
      "kontiki compare --arms raft,raft --metrics controller-failover",
      "kontiki compare --faults controller-frozen,controller-machine-cut --rounds 5",
      "kontiki compare --replay results.json --report compare.html",
    )
    .action(async (given: CompareGiven & Outputs & { replay?: string; watch?: boolean }, command: Command) => {
      if (given.watch === true) {
        const other = command.options.find(
          (one) => !WITH_WATCH.includes(one.name()) && command.getOptionValueSource(one.attributeName()) === "cli",
        );
        if (other !== undefined) throw new UsageError(`--watch measures nothing, so it does not accept ${other.long}`);
        return (await import("../command-runners/open-failover-page.js")).openFailoverPage(given.report);
      }
      const { replay, runCompare } = await import("../command-runners/benchmark-comparison.js");
      if (given.replay !== undefined) return replay(given.replay, given);
      const { compareOptions } = await import("../command-runners/benchmark-comparison-options.js");
      await runCompare(compareOptions(given), given);
    });
}

const list = parsed((text) => {
  const names = text.split(",").map((one) => one.trim());
  if (names.includes("")) throw new UsageError("must be names, separated by commas");
  return names;
});
