/** `kontiki bundle`. */
import type { BundleOptions } from "../runs/bundle.js";
import { type Command, integerBetween, timeOption } from "../command-line.js";
import { positiveDuration } from "../options.js";

export function bundleCommand(program: Command): void {
  program
    .command("bundle")
    .summary("Write a support bundle, without secrets, to one file")
    .description(
      `Write what somebody needs to help with this cluster to one text file: status, explanations, versions, quorum, disks, topics, groups, events, settings and the metrics of every node.

It has names and addresses, but no records, passwords, keys or tokens. Nothing is sent anywhere. Where a node or a right is missing, the bundle says so and has the rest.`,
    )
    .option("-o, --out <file>", "Where to write it; - prints it (default: kontiki-bundle-TIME.txt)")
    .option("--force", "Replace the file if it exists")
    .option("--limit <count>", "Topics, groups and unhealthy partitions to list", integerBetween(1, 10_000), 200)
    .addOption(timeOption("--timeout <time>", "Longest wait for nodes that do not answer", "20s", positiveDuration))
    .option("--json", "Write the bundle as JSON, and print the result as JSON")
    .examples(
      "kontiki bundle",
      "kontiki bundle --bootstrap kafka-1:9092 --out incident.txt",
      "kontiki bundle --out - | less",
    )
    .clusterOptions()
    .action(async (options: BundleOptions) => (await import("../runs/bundle.js")).runBundle(options));
}
