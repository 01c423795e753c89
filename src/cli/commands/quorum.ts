/** `kontiki quorum`. */
import { type Command, numberFromZero, repeatable } from "../command.js";

const WHEN = `
Use this command only as a last resort, when a majority of the voters have
permanently lost their disks. "kontiki voters" shows which voters are missing.
If a missing voter can be restarted, restart it instead.

Stop a surviving voter, and run this command on its disk. If several voters
survive, compare their disks with --dry-run, and use the voter with the newest
log. The command shows what may be lost, and asks for confirmation before it
changes anything.`;

interface Given {
  readonly config?: readonly string[];
  readonly data?: string;
  readonly nodeId?: number;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
}

export function quorumCommands(program: Command): void {
  const quorum = program
    .command("quorum")
    .summary("Recover a metadata quorum that lost its majority")
    .description(
      'Recover a metadata quorum that has permanently lost a majority of its voters. For other quorum operations, see "kontiki voters".',
    );
  quorum
    .command("recover")
    .summary("Rebuild the quorum from one surviving voter")
    .description("Rebuild the quorum with a single surviving voter, using the metadata on that voter's disk.")
    .option("--config <file>", "Configuration file of the stopped node, as for kontiki node; repeatable", repeatable)
    .option("--data <dir>", "The log.dirs of the stopped node, instead of --config")
    .option("--node-id <id>", "With --data: the node's id, if its meta.properties is lost", numberFromZero)
    .option("--dry-run", "Only show the quorum state stored on the disk")
    .option("--yes", "Do not ask for confirmation")
    .json()
    .addHelpText("after", WHEN)
    .examples(
      "kontiki quorum recover --config server.properties --dry-run",
      "kontiki quorum recover --data /var/lib/kontiki",
    )
    .action(async (given: Given) => {
      const { config = null, data = null, nodeId, dryRun = false, yes = false, json = false } = given;
      const { recover } = await import("../../tools/voters/recover-quorum.js");
      const { typedYes } = await import("../output/confirm.js");
      const { inWorld, show } = await import("../run-cluster-command.js");
      const disk = { root: "/", syncClass: "raft" } as const;
      await show(
        { json },
        await inWorld((world) => recover(world, { config, data, nodeId, dryRun, yes }, typedYes), disk),
      );
    });
}
