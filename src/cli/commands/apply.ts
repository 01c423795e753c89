/** `kontiki apply` and `kontiki export`. */
import type { ApplyGiven } from "../command-runners/apply.js";
import { type Command, count, throttleOption, timeOption } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { type RegistryOptions, registryOptions } from "./schema-registry-options.js";
import { type StoredUsersOptions, storedUsersOf, storedUsersOptions } from "./kafka-metadata-users-options.js";
import { note } from "../output/stderr-messages.js";

export function applyCommands(program: Command): void {
  const apply = program
    .command("apply")
    .summary("Apply a declarative configuration to a cluster")
    .description(
      "Create and update the topics, groups, users, ACLs, quotas, schemas and settings declared in YAML or JSON files. Strimzi KafkaTopic and KafkaUser resources are also accepted. Undeclared users, ACLs and quotas are reported, and nothing is deleted without an option. All changes are validated before any is applied.",
    )
    .requiredOption("-f, --file <path...>", "Files or directories to apply; - is standard input")
    .option("-R, --recursive", "Read directories recursively")
    .option("--dry-run", "Show the changes without applying them")
    .option("--check", "Like --dry-run, but exit with 1 if the cluster differs from the files or has undeclared access")
    .option("--delete-topics", "After confirmation, delete undeclared topics, except topics whose names begin with _")
    .option(
      "--prune-access",
      "After confirmation, delete undeclared users, ACLs and quotas, if the files have that section",
    )
    .option("--reset-settings", "Remove undeclared settings from the declared topics and groups")
    .option("--yes", "Do not ask for confirmation")
    .option("--delete-records", "Allow a retention or cleanup policy change that immediately deletes records")
    .option("--delete-schemas", "Allow a setting that lets retention delete schemas from the _schemas topic")
    .option("--set-passwords", "Set all passwords without comparing them with the stored credentials")
    .addOption(throttleOption())
    .option("--no-wait", "Do not wait for new replicas to catch up")
    .option("--brokers <count>", "Wait until this many brokers are up before applying", count)
    .addOption(timeOption("--timeout <time>", "Maximum time to wait for --brokers", "5m"))
    .option(
      "--preflight",
      "Dry run before an upgrade, assuming the broker count in --brokers; if the cluster is unreachable, only validate the file",
    )
    .examples("kontiki apply -f cluster.yaml --dry-run", "kontiki apply -f cluster.yaml", "kontiki apply -f teams/");
  registryOptions(apply)
    .clusterOptions()
    .action(async (given: ApplyGiven) => {
      if (given.preflight === true && given.brokers === undefined)
        throw new UsageError("--preflight requires --brokers");
      await (await import("../command-runners/apply.js")).runApply(given);
    });

  storedUsersOptions(registryOptions(program.command("export")), "Include the users' password hashes")
    .summary("Export a cluster's configuration as a file")
    .description(
      "Print the topics, groups, users, ACLs, quotas, schemas and settings of a cluster, as a file for kontiki apply.",
    )
    .examples("kontiki export > cluster.yaml", "kontiki export --users-from /var/lib/kafka/data > cluster.yaml")
    .onCluster("read", async (client, given: RegistryOptions & StoredUsersOptions) => {
      const users = await storedUsersOf(given);
      const { exportCluster } = await import("../../tools/apply/export.js");
      const { withRegistryIfAny } = await import("../connect/open-schema-registry.js");
      return withRegistryIfAny(client, given, (registry) => exportCluster(client, note, registry, users));
    });
}
