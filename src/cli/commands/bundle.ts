/** `kontiki bundle`. */
import type { BundleOptions } from "../command-runners/support-bundle.js";
import { type Command, integerBetween, timeOption } from "../command.js";
import { positiveDuration } from "../option-value-parsers.js";

export function bundleCommand(program: Command): void {
  program
    .command("bundle")
    .summary("Write a support bundle, without secrets, to one file")
    .description(
      "Collect diagnostics for this cluster in one text file: status, explanations, versions, quorum, disks, topics, groups, events, settings and the metrics of every node.\n\nThe bundle contains names and addresses, but no records, passwords, keys or tokens. Nothing is uploaded. If a node is unreachable or a permission is missing, the bundle notes the gap and includes everything else.",
    )
    .option("-o, --out <file>", "Output file; - is standard output (default: kontiki-bundle-TIME.txt)")
    .option("--force", "Replace the file if it exists")
    .option(
      "--limit <count>",
      "Maximum number of topics, groups and unhealthy partitions to list",
      integerBetween(1, 10_000),
      200,
    )
    .addOption(timeOption("--timeout <time>", "Maximum time to wait for unresponsive nodes", "20s", positiveDuration))
    .option("--json", "Write the bundle as JSON, and print the result as JSON")
    .examples(
      "kontiki bundle",
      "kontiki bundle --bootstrap kafka-1:9092 --out incident.txt",
      "kontiki bundle --out - | less",
    )
    .clusterOptions()
    .action(async (options: BundleOptions) =>
      (await import("../command-runners/support-bundle.js")).runBundle(options),
    );
}
