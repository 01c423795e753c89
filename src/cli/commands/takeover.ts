/** `kontiki takeover`. */
import { commaList } from "../../platform/format/lists.js";
import { nodeIds } from "../../tools/common/parse-option-values.js";
import { type Command, parsed, repeatable, union } from "../command.js";
import type { DirectoryOptions, TakeoverFlags } from "../takeover/flags.js";

const HOW = `
Stop Kafka on every node. If Kafka uses ZooKeeper, leave ZooKeeper running.
Then run the takeover on all nodes at the same time, each with that node's
Kafka configuration and environment variables. Kafka's files are not modified.
Rerun to resume an interrupted takeover.`;

const ACCEPT_LOSS = "Accept a data loss that a previous error reported, such as retention:orders; repeatable";

const withConfig = (command: Command) =>
  command.option(
    "--config <file>",
    "Kafka's configuration file on this node, as for kontiki node; repeatable",
    repeatable,
  );

export function takeoverCommands(program: Command): void {
  const takeover = program
    .command("takeover")
    .summary("Migrate a stopped Apache Kafka cluster in place")
    .description(
      "Take over the log directories of a stopped Apache Kafka cluster, with its records, groups, users and ACLs.",
    )
    .addHelpText("after", `${HOW}\n"kontiki takeover run --help" lists the options.`);
  withConfig(takeover.command("run", { isDefault: true }))
    .summary("Take over this node's log directories")
    .description(
      "Take over this node's log directories, so that kontiki node can start on them with Kafka's configuration.",
    )
    .option("--dry-run", "Only report this node's data and any problems that would block the takeover")
    .option(
      "--voters <id@host:port,...>",
      "For a multi-broker cluster on ZooKeeper: the brokers that also become controllers",
    )
    .option("--without <ids>", "Dead nodes that the takeover should not wait for; repeatable", union(parsed(nodeIds)))
    .option("--accept-loss <kind:topic,...>", ACCEPT_LOSS, repeatable)
    .option(
      "--zookeeper-data <dir,...>",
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
    .action(async (given: TakeoverFlags) => (await import("../takeover/run-takeover-command.js")).runTakeover(given));
  withConfig(takeover.command("undo"))
    .summary("Roll back to Kafka")
    .description(
      "Roll this node's log directories back to Kafka. Stop all nodes first, and run the command on every node. Data written since the takeover is lost: the command shows the loss and asks for confirmation.",
    )
    .option("--dry-run", "Only show what would be lost")
    .option(
      "--accept-loss <name>",
      "If the configuration is invalid, pass unverified:cluster to confirm that all nodes are stopped; repeatable",
      repeatable,
    )
    .option("--yes", "Do not ask for confirmation")
    .json()
    .examples("kontiki takeover undo --config server.properties")
    .action(async (given: DirectoryOptions) =>
      (await import("../takeover/undo-finish.js")).runUndoOrFinish("undo", given),
    );
  withConfig(takeover.command("finish"))
    .summary("Remove Kafka's files, making rollback impossible")
    .description(
      "Remove Kafka's files from this node's log directories; the node can keep running. The command first verifies that removing the files loses no records. Until the files are removed, retention and compaction cannot free the disk space used by Kafka's records. Run the command on every node.",
    )
    .option("--dry-run", "Only show what would be removed")
    .option("--accept-loss <kind:topic,...>", ACCEPT_LOSS, repeatable)
    .option("--yes", "Do not ask for confirmation")
    .json()
    .examples("kontiki takeover finish --config server.properties")
    .action(async (given: DirectoryOptions) =>
      (await import("../takeover/undo-finish.js")).runUndoOrFinish("finish", given),
    );
}
