/** `kontiki apply` and `kontiki export`. */
import type { ApplyGiven } from "../runs/apply.js";
import { type Command, count, throttleOption, timeOption } from "../command-line.js";
import { UsageError } from "../../client/cluster/errors.js";
import { type RegistryOptions, registryOptions } from "./registry-options.js";
import { type StoredUsersOptions, storedUsersOf, storedUsersOptions } from "./stored-users-options.js";
import { note } from "../output/note.js";

export function applyCommands(program: Command): void {
  const apply = program
    .command("apply")
    .summary("Make a cluster match a file")
    .description(
      "Create and change the topics, groups, users, ACLs, quotas, schemas and settings that YAML or JSON files describe, also as Strimzi's KafkaTopic and KafkaUser. What they do not name is left alone. All changes are checked before the first is made.",
    )
    .requiredOption("-f, --file <path...>", "Files, or folders of them; - is standard input")
    .option("-R, --recursive", "Also read the folders inside a folder")
    .option("--dry-run", "Show the changes, and make none")
    .option("--check", "As --dry-run, with exit code 1 if anything differs")
    .option("--delete-topics", "Delete topics that the file does not name, except those that begin with _; asks first")
    .option("--reset-settings", "Remove the settings that the files leave out, of the topics and groups that they name")
    .option("--yes", "Do not ask for confirmation")
    .option("--delete-records", "Allow a retention or a cleanup policy that deletes records at once")
    .option("--delete-schemas", "Allow a setting by which retention can delete the schemas in the topic _schemas")
    .option("--set-passwords", "Set all passwords, without comparing them")
    .addOption(throttleOption())
    .option("--no-wait", "Do not wait until new replicas are copied")
    .option("--brokers <count>", "First wait until so many brokers are up", count)
    .addOption(timeOption("--timeout <time>", "Longest time to wait for --brokers", "5m"))
    .option(
      "--preflight",
      "As --dry-run, before an upgrade to --brokers brokers; if the cluster does not answer, only the file is checked",
    )
    .examples("kontiki apply -f cluster.yaml --dry-run", "kontiki apply -f cluster.yaml", "kontiki apply -f teams/");
  registryOptions(apply)
    .clusterOptions()
    .action(async (given: ApplyGiven) => {
      if (given.preflight === true && given.brokers === undefined) throw new UsageError("--preflight needs --brokers");
      await (await import("../runs/apply.js")).runApply(given);
    });

  storedUsersOptions(registryOptions(program.command("export")), "Print the users with the hashes of their passwords")
    .summary("Print the file that describes a cluster")
    .description(
      "Print the topics, groups, users, ACLs, quotas, schemas and settings of a cluster, as a file for kontiki apply.",
    )
    .examples("kontiki export > cluster.yaml", "kontiki export --users-from /var/lib/kafka/data > cluster.yaml")
    .onCluster("read", async (client, given: RegistryOptions & StoredUsersOptions) => {
      const users = await storedUsersOf(given);
      const { exportCluster } = await import("../../tools/apply/export.js");
      const { withRegistryIfAny } = await import("../connect/registry.js");
      return withRegistryIfAny(client, given, (registry) => exportCluster(client, note, registry, users));
    });
}
