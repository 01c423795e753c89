/** `kontiki profile`. */
import type { CommandResult } from "../../tools/common/command-result.js";
import { addresses } from "../../tools/common/parse-option-values.js";
import type * as Runner from "../command-runners/profile.js";
import { type Command, parsed } from "../command.js";

interface Given extends Runner.AddOptions {
  readonly json?: boolean;
}

async function run(given: Given, action: (runner: typeof Runner) => CommandResult): Promise<void> {
  const { show } = await import("../run-cluster-command.js");
  await show(given, action(await import("../command-runners/profile.js")));
}

export function profileCommands(program: Command): void {
  const profile = program.command("profile").description("Save and select named clusters");

  profile
    .command("add <name>")
    .description("Save the connection settings of a cluster")
    .option(
      "--bootstrap-server, --bootstrap <host:port,...>",
      "Brokers (default: those in --command-config)",
      parsed((text) => addresses(text) && text),
    )
    .option("--command-config <file>", "A Kafka client's or kcat's properties file to copy into the profile")
    .option("--registry <url>", "Schema registry URL (default: the cluster's registry)")
    .option("--registry-ca <file>", "PEM file with CA certificates to trust for --registry")
    .option("--force", "Replace an existing profile")
    .json()
    .examples("kontiki profile add prod --bootstrap kafka-1:9094 --command-config admin.properties")
    .action((name: string, given: Given) => run(given, ({ add }) => add(name, given)));

  profile
    .command("use <profile>")
    .description('Select the current profile, or "none"')
    .json()
    .examples("kontiki profile use prod", "kontiki profile use none")
    .action((name: string, given: Given) => run(given, ({ use }) => use(name)));

  profile
    .command("list")
    .description("List profiles, without their credentials")
    .json()
    .examples("kontiki profile list")
    .action((given: Given) => run(given, ({ list }) => list()));

  profile
    .command("show [profile]")
    .description("Show a profile without its secrets (default: the current one)")
    .json()
    .examples("kontiki profile show prod")
    .action((name: string | undefined, given: Given) => run(given, ({ show }) => show(name)));

  profile
    .command("remove <profile>")
    .description("Remove a profile from this machine")
    .json()
    .examples("kontiki profile remove staging")
    .action((name: string, given: Given) => run(given, ({ remove }) => remove(name)));
}
