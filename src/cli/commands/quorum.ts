/** `kontiki quorum`. */
import { type Command, repeatable } from "../command-line.js";

const WHEN = `
This is the last resort, for when most voters have lost their disks for good.
"kontiki voters" shows which voters are missing. If one of them can be started
again, start it instead.

Run this command on the disk of a remaining voter, with its node stopped. If
several voters remain, compare their disks with --dry-run, and use the one with
the newest log. The command shows what may be lost, and asks before it changes
anything.`;

interface Given {
  readonly config?: readonly string[];
  readonly data?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
}

export function quorumCommands(program: Command): void {
  const quorum = program
    .command("quorum")
    .summary("Recover a metadata quorum that lost its majority")
    .description(
      'Recover a metadata quorum that has lost most of its voters for good. For everything else see "kontiki voters".',
    );
  quorum
    .command("recover")
    .summary("Continue with a single remaining voter")
    .description("Continue with a single remaining voter, from the metadata on its disk.")
    .option("--config <file>", "Settings of the stopped node, as for kontiki node; repeatable", repeatable)
    .option("--data <folder>", "The log.dirs of the stopped node, instead of --config")
    .option("--dry-run", "Show what the disk holds, and change nothing")
    .option("--yes", "Do not ask for confirmation")
    .json()
    .addHelpText("after", WHEN)
    .examples(
      "kontiki quorum recover --config server.properties --dry-run",
      "kontiki quorum recover --data /var/lib/kontiki",
    )
    .action(async (given: Given) => {
      const { config = null, data = null, dryRun = false, yes = false, json = false } = given;
      const { recover } = await import("../../tools/voters/recover-quorum.js");
      const { typedYes } = await import("../output/confirm.js");
      const { inWorld, show } = await import("../run-command.js");
      const disk = { root: "/", syncClass: "raft" } as const;
      await show({ json }, await inWorld((world) => recover(world, { config, data, dryRun, yes }, typedYes), disk));
    });
}
