/** `kontiki takeover`. */
import { commaList } from "../../platform/format/lists.js";
import { nodeIds } from "../../tools/common/input-values.js";
import { type Command, parsed, repeatable } from "../command-line.js";
import type { FolderOptions, TakeoverFlags } from "../takeover/flags.js";

const HOW = `
Stop Kafka on every node, and leave ZooKeeper running if it has one. Then run
the takeover on every node at the same time, with the settings and variables
that Kafka had there. Kafka's files are not changed. After an interruption the
same command continues.`;

const ACCEPT_LOSS = "Accept the losses that an error has named, such as retention:orders; repeatable";

const withConfig = (command: Command) =>
  command.option("--config <file>", "Kafka's settings on this node, as for kontiki node; repeatable", repeatable);

export function takeoverCommands(program: Command): void {
  const takeover = program
    .command("takeover")
    .summary("Start on the disks of a stopped Apache Kafka")
    .description("Take over the folders of a stopped Apache Kafka, with its records, groups, users and ACLs.")
    .addHelpText("after", `${HOW} "kontiki takeover run --help" lists the options.`);
  withConfig(takeover.command("run", { isDefault: true }))
    .summary("Take over this node's folders")
    .description("Take over this node's folders, so that kontiki node starts on them with the same settings.")
    .option("--dry-run", "Report what this node has and what is refused, and change nothing")
    .option("--voters <id@host:port,...>", "From ZooKeeper, with several brokers: those that become controllers too")
    .option("--without <ids>", "Nodes that are dead, and are not waited for", parsed(nodeIds))
    .option("--accept-loss <kind:topic,...>", ACCEPT_LOSS, repeatable)
    .option(
      "--zookeeper-data <folder,...>",
      "Read ZooKeeper's dataDir and dataLogDir instead of a running server",
      commaList,
    )
    .json()
    .addHelpText("after", HOW)
    .examples(
      "kontiki takeover --config server.properties --dry-run",
      "kontiki takeover --config server.properties",
      "kontiki takeover --config server.properties --voters 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093",
    )
    .action(async (given: TakeoverFlags) => (await import("../takeover/run.js")).runTakeover(given));
  withConfig(takeover.command("undo"))
    .summary("Give the folders back to Kafka")
    .description(
      "Give this node's folders back to Kafka, with all nodes stopped. What was written since the takeover is lost: the command shows it, and asks. Run it on every node.",
    )
    .option("--dry-run", "Only show what would be lost")
    .option(
      "--accept-loss <name>",
      "With invalid settings, unverified:cluster confirms that all nodes are stopped",
      repeatable,
    )
    .option("--yes", "Do not ask for confirmation")
    .json()
    .examples("kontiki takeover undo --config server.properties")
    .action(async (given: FolderOptions) => (await import("../takeover/ending.js")).runEnding("undo", given));
  withConfig(takeover.command("finish"))
    .summary("Remove Kafka's files, and with them the way back")
    .description(
      "Remove Kafka's files from this node's log directories, even while the node runs. It first verifies that no record is lost with them. Until then, retention and compaction free no disk space that Kafka's records take. Run it on every node.",
    )
    .option("--dry-run", "Only show what would be removed")
    .option("--accept-loss <kind:topic,...>", ACCEPT_LOSS, repeatable)
    .option("--yes", "Do not ask for confirmation")
    .json()
    .examples("kontiki takeover finish --config server.properties")
    .action(async (given: FolderOptions) => (await import("../takeover/ending.js")).runEnding("finish", given));
}
