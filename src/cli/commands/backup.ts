/** `kontiki backup`. */
import { commaList } from "../../platform/format/lists.js";
import { type Part, PARTS } from "../../tools/backup/include-exclude-options.js";
import type * as Run from "../command-runners/backup.js";
import { addStoreOptions } from "./backup-store-options.js";
import { type Command, count, offering, Option, parsed, repeatable } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { longDuration } from "../option-value-parsers.js";
import { byteCount, oneOf } from "../../tools/common/parse-option-values.js";

const implementation = () => import("../command-runners/backup.js");
type Given<Name extends keyof typeof Run> = Omit<Parameters<(typeof Run)[Name]>[0], "topics"> & {
  readonly topic?: readonly string[];
};

const LOCATION_HELP = "Backup location: a directory or s3://bucket/prefix";

/** Parses an option that can be repeated or given as a comma-separated list. */
export const partsOf = (parts: readonly Part[]) =>
  offering(parts, ((text: string, before: readonly Part[] = []) => [
    ...before,
    ...text.split(",").map(parsed(oneOf(...parts))),
  ]) as (text: string) => readonly Part[]);

/** Returns the --topic names, or null for all topics. An empty value, as from an unset shell variable, is an error. */
export function topicsOf({ topic }: { readonly topic?: readonly string[] }): readonly string[] | null {
  const names = topic?.flatMap(commaList) ?? null;
  if (names?.length === 0) throw new UsageError("--topic is empty; omit the option to select all topics");
  const pattern = names?.find((name) => /[^\w.-]/.test(name));
  if (pattern !== undefined)
    throw new UsageError(`--topic ${pattern}: must be a name; only "kontiki copy" accepts patterns`);
  return names;
}

export const fromStore = (command: Command) => command.requiredOption("--from <dir>", LOCATION_HELP);

const keepOptions = (command: Command) =>
  command
    .option("--keep <count>", "Keep this many of the newest backups, and remove the rest", count)
    .option(
      "--keep-within <time>",
      "Remove backups older than this, such as 30d; with --keep, a backup is kept if either option keeps it",
      parsed(longDuration),
    );

export function backupCommands(program: Command): void {
  const backup = program
    .command("backup")
    .summary("Back up a running cluster; list, verify and prune backups")
    .description(
      `Back up a running cluster to a directory or to S3. "kontiki backup --to …" is short for "kontiki backup create --to …".`,
    );

  const create = backup
    .command("create", { isDefault: true })
    .summary("Create an incremental backup")
    .description(
      "Create a point-in-time backup of topics and their settings, group offsets, users, ACLs, quotas and cluster settings. Records that are already backed up are not read again.",
    )
    .requiredOption("--to <dir>", LOCATION_HELP)
    .option("--topic <name>", "Back up only this topic and its groups; repeatable or comma-separated", repeatable)
    .option("--without <parts>", "Exclude groups, users, acls, quotas or settings; repeatable", partsOf(PARTS.slice(1)))
    .addOption(
      new Option(
        "--if-allowed <parts>",
        "Skip these parts of the backup, with a notice, if the cluster denies access to them; repeatable",
      )
        .env("KONTIKI_IF_ALLOWED")
        .argParser(partsOf(PARTS.slice(1))),
    )
    .addOption(
      new Option(
        "--allow-other-clusters [true|false]",
        "Allow a location that holds backups of other clusters, for example after a restore; those backups are not modified",
      )
        .env("KONTIKI_ALLOW_OTHER_CLUSTERS")
        .argParser(parsed((text) => oneOf("true", "false")(text) === "true")),
    )
    .option("--full", "Create a full backup instead of an incremental backup")
    .option("--verify", "Read the backup back, and verify its checksums")
    .option(
      "--throttle <size>",
      "Rate limit in bytes per second, such as 50MiB (default: no limit)",
      parsed(byteCount),
    );
  addStoreOptions(keepOptions(create))
    .examples(
      "kontiki backup --to /backups/kontiki",
      "kontiki backup --to s3://backups/kontiki --s3-endpoint https://s3.example.com --verify --keep 14",
    )
    .clusterOptions()
    .action(async (given: Given<"runBackup">) =>
      (await implementation()).runBackup({ ...given, topics: topicsOf(given) }),
    );

  addStoreOptions(fromStore(backup.command("list").description("List backups, oldest first")))
    .examples("kontiki backup list --from /backups/kontiki")
    .json()
    .action(async (given: Given<"runList">) => (await implementation()).runList(given));

  const verify = fromStore(backup.command("verify"))
    .summary("Read a backup, and verify all its checksums")
    .description(
      "Read all the data that a restore would read, and verify the checksum of every file and batch. No running cluster is required.",
    )
    .option("--backup <id>", "The backup to verify (default: the newest of each cluster)")
    .addOption(new Option("--all", "Verify all backups; shared files are read only once").conflicts("backup"));
  addStoreOptions(verify)
    .takesOne("--backup")
    .examples("kontiki backup verify --from /backups/kontiki")
    .json()
    .action(async (given: Given<"runVerify">) => (await implementation()).runVerify(given));

  const prune = fromStore(backup.command("prune"))
    .summary("Remove old backups")
    .description(
      "Remove old backups and the files that no remaining backup references. The limits apply to each cluster separately, and the newest backup of each cluster is always kept.",
    );
  keepOptions(prune)
    .addOption(
      new Option("--remove-cluster <id>", "Remove all backups of this cluster, and no others").conflicts([
        "keep",
        "keepWithin",
      ]),
    )
    .option(
      "--yes",
      "With --remove-cluster: skip confirmation, even if that cluster's backups contain the newest records",
    )
    .option("--dry-run", "Only show what would be removed");
  addStoreOptions(prune)
    .takesOne("--remove-cluster")
    .examples("kontiki backup prune --from /backups/kontiki --keep 7 --keep-within 30d")
    .json()
    .action(async (given: Given<"runPrune">) => {
      if ((given.keep ?? given.keepWithin ?? given.removeCluster) === undefined)
        throw new UsageError("missing --keep or --keep-within");
      await (await implementation()).runPrune(given);
    });
}
