/** `kontiki dead-letters`. */
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import { type Command, integerBetween, repeatable } from "../command.js";
import type { ListOptions } from "../../tools/dead-letters/list.js";
import { type RegistryOptions, registryOptions } from "./schema-registry-options.js";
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
const FROM = "Dead-letter topic (default: the group's errors.deadletterqueue.topic.name)";

export function deadLettersCommands(program: Command): void {
  const letters = program
    .command("dead-letters")
    .summary("List and redrive a share group's dead letters")
    .description("List and redrive the records that a share group rejected or that reached the delivery limit");

  const list = letters
    .command("list <group>")
    .description("List a share group's dead letters that have not been redriven, oldest first")
    .option("--all", "Include dead letters that were already redriven")
    .option("--max <count>", "Maximum number of dead letters to show", count, 100)
    .option("--from <topic>", FROM)
    .option("--no-decode", "Do not decode records with the schema registry")
    .takesOne("--from")
    .examples("kontiki dead-letters list mailers", "kontiki dead-letters list mailers --all --json");
  registryOptions(list).onCluster(
    "read",
    async (client, group: string, options: ListOptions & RegistryOptions & { readonly decode: boolean }) => {
      const { listLetters } = await import("../../tools/dead-letters/list.js");
      const { withRegistryIfAny } = await import("../connect/open-schema-registry.js");
      const run = (registry: RegistryClient | null) =>
        withProgress((line) => listLetters(client, group, options, line, registry));
      return options.decode ? withRegistryIfAny(client, options, run) : run(null);
    },
  );

  letters
    .command("redrive <group>")
    .summary("Republish dead letters to their source topics")
    .description(
      "Append a share group's dead-lettered records to their source partitions, so that they are delivered to the group again. If other groups consume these topics, they also receive the records, and the command asks for confirmation. Run the command again to resume after an interruption.",
    )
    .option(
      "--to <topic>",
      "Append the records to this topic instead, such as a retry topic that only this group consumes",
    )
    .option("--max <count>", "Stop after this many records, including lost ones", count)
    .option("--from <topic>", FROM)
    .option(
      "--topic <name>",
      "Redrive only dead letters from this source topic, and permanently skip the others; repeatable (default: the group's topics)",
      repeatable,
    )
    .option("--dry-run", "Only show which records would be redriven")
    .option("--yes", "Do not ask for confirmation")
    .takesOne("--from")
    .examples("kontiki dead-letters redrive mailers --dry-run", "kontiki dead-letters redrive mailers --to mails-retry")
    .onCluster(
      "read",
      async (client, group: string, { topic: topics = [], dryRun = false, yes, ...given }: RedriveGiven) => {
        const { redrive } = await import("../../tools/dead-letters/redrive.js");
        return withProgress((line) =>
          redrive(client, group, { ...given, topics, dryRun, ask: confirmation(yes) }, line),
        );
      },
    );

  letters
    .command("dismiss <group>")
    .summary("Clear a share group's count of discarded records")
    .description(
      "Clear the count of records that a share group has discarded or dead-lettered, so that the group is reported as healthy again. Its consumers can keep running. Nothing is deleted: dead letters can still be listed and redriven.",
    )
    .examples("kontiki dead-letters dismiss mailers")
    .onCluster("read", async (client, group: string) =>
      (await import("../../tools/dead-letters/dismiss.js")).dismissGivenUp(client, group),
    );
}
