/** `kontiki dead-letters`. */
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { type Command, integerBetween, repeatable } from "../command-line.js";
import type { ListOptions } from "../../tools/dead-letters/list.js";
import { type RegistryOptions, registryOptions } from "./registry-options.js";
import { confirmation } from "../output/confirm.js";
import { withProgress } from "../output/live-line.js";

interface RedriveGiven {
  readonly from?: string;
  readonly to?: string;
  readonly topic?: readonly string[];
  readonly max?: number;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const count = integerBetween(1, Number.MAX_SAFE_INTEGER);
const FROM = "The topic of dead letters (default: the group's errors.deadletterqueue.topic.name)";

export function deadLettersCommands(program: Command): void {
  const letters = program
    .command("dead-letters")
    .summary("List and put back what a share group has given up on")
    .description("List the records that a share group has rejected or failed on too often, and put them back");

  const list = letters
    .command("list <group>")
    .description("List the dead letters of a share group that are not put back yet, oldest first")
    .option("--all", "Also those that were put back")
    .option("--max <count>", "Show at most this many", count, 100)
    .option("--from <topic>", FROM)
    .option("--no-decode", "Do not read records through their schemas")
    .examples("kontiki dead-letters list mailers", "kontiki dead-letters list mailers --all --json");
  registryOptions(list).onCluster(
    "read",
    async (client, group: string, options: ListOptions & RegistryOptions & { readonly decode: boolean }) => {
      const { listLetters } = await import("../../tools/dead-letters/list.js");
      const { withRegistryIfAny } = await import("../connect/registry.js");
      const run = (registry: RegistryClient | null) =>
        withProgress((line) => listLetters(client, group, options, line, registry));
      return options.decode ? withRegistryIfAny(client, options, run) : run(null);
    },
  );

  letters
    .command("redrive <group>")
    .summary("Put the records of dead letters back")
    .description(
      "Append the records of a share group's dead letters to their partitions again, so that the group gets them once more. Other groups that read these topics get them too; it asks first if there are any. After an interruption, run it again: it continues where it has stopped.",
    )
    .option("--to <topic>", "Append them to this topic instead, one that only this group reads")
    .option("--max <count>", "Stop after this many records", count)
    .option("--from <topic>", FROM)
    .option(
      "--topic <name>",
      "Trust only letters of this source topic, and pass over the others for good; repeatable (default: the group's topics)",
      repeatable,
    )
    .option("--dry-run", "Show what would be put back, and change nothing")
    .option("--yes", "Do not ask for confirmation")
    .examples("kontiki dead-letters redrive mailers --dry-run", "kontiki dead-letters redrive mailers --to mails-retry")
    .onCluster(
      "leaders",
      async (client, group: string, { topic: topics = [], dryRun = false, yes, ...given }: RedriveGiven) => {
        const { redrive } = await import("../../tools/dead-letters/redrive.js");
        return withProgress((line) =>
          redrive(client, group, { ...given, topics, dryRun, ask: confirmation(yes) }, line),
        );
      },
    );

  letters
    .command("dismiss <group>")
    .summary("Accept that a share group has given up on records")
    .description(
      "Stop counting the records that a share group has given up on so far, with or without dead letters, so that it is healthy again. Its members may go on. Nothing is deleted: letters can still be listed and put back.",
    )
    .examples("kontiki dead-letters dismiss mailers")
    .onCluster("leaders", async (client, group: string) =>
      (await import("../../tools/dead-letters/dismiss.js")).dismissGivenUp(client, group),
    );
}
