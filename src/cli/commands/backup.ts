/** `kontiki backup`. */
import { commaList } from "../../platform/format/lists.js";
import { type Part, PARTS } from "../../tools/backup/parts.js";
import type * as Run from "../runs/backup.js";
import { addStoreOptions } from "./store-options.js";
import { type Command, count, offering, Option, parsed, repeatable } from "../command-line.js";
import { UsageError } from "../../client/cluster/errors.js";
import { longDuration } from "../options.js";
import { byteCount, oneOf } from "../../tools/common/input-values.js";

const implementation = () => import("../runs/backup.js");
type Given<Name extends keyof typeof Run> = Omit<Parameters<(typeof Run)[Name]>[0], "topics"> & {
  readonly topic?: readonly string[];
};

const PLACE = "A folder, or s3://bucket/prefix";

/** May be repeated, or a list with commas. */
export const partsOf = (parts: readonly Part[]) =>
  offering(parts, ((text: string, before: readonly Part[] = []) => [
    ...before,
    ...text.split(",").map(parsed(oneOf(...parts))),
  ]) as (text: string) => readonly Part[]);

/** Null: all. An empty name, as from a variable that is not set, must not mean that. */
export function topicsOf({ topic }: { readonly topic?: readonly string[] }): readonly string[] | null {
  const names = topic?.flatMap(commaList) ?? null;
  if (names?.length === 0) throw new UsageError("--topic is empty; leave it out for all topics");
  const pattern = names?.find((name) => /[^\w.-]/.test(name));
  if (pattern !== undefined)
    throw new UsageError(`--topic ${pattern}: must be a name; only "kontiki copy" takes patterns`);
  return names;
}

export const fromStore = (command: Command) => command.requiredOption("--from <folder>", `${PLACE}, with backups`);

const keepOptions = (command: Command) =>
  command
    .option("--keep <count>", "Remove all backups but so many of the newest", count)
    .option(
      "--keep-within <time>",
      "Remove backups older than this, such as 30d; with --keep, either keeps one",
      parsed(longDuration),
    );

export function backupCommands(program: Command): void {
  const backup = program
    .command("backup")
    .summary("Back up a running cluster; list, verify and prune backups")
    .description(
      `Back up a running cluster to a folder or to S3. "kontiki backup --to …" is short for "kontiki backup create --to …".`,
    );

  const create = backup
    .command("create", { isDefault: true })
    .summary("Make a backup, which sends only what is new")
    .description(
      "Back up topics with their settings, the offsets of groups, users, ACLs, quotas and settings, as they are at one point in time. Records that are stored already are not read again.",
    )
    .requiredOption("--to <folder>", PLACE)
    .option("--topic <name>", "Only this topic and its groups; may be repeated, or a list with commas", repeatable)
    .option("--without <parts>", "Leave out groups, users, acls, quotas or settings", partsOf(PARTS.slice(1)))
    .addOption(
      new Option("--if-allowed <parts>", "Leave out these parts, and say so, if the cluster refuses to give them")
        .env("KONTIKI_IF_ALLOWED")
        .argParser(partsOf(PARTS.slice(1))),
    )
    .addOption(
      new Option(
        "--allow-other-clusters [true|false]",
        "Accept a place with backups of other clusters, as after a restore; they stay as they are",
      )
        .env("KONTIKI_ALLOW_OTHER_CLUSTERS")
        .argParser(parsed((text) => oneOf("true", "false")(text) === "true")),
    )
    .option("--full", "Read and send everything again")
    .option("--verify", "Read the backup back, and verify its checksums")
    .option("--throttle <size>", "Bytes per second, such as 50MiB (default: no limit)", parsed(byteCount));
  addStoreOptions(keepOptions(create))
    .examples(
      "kontiki backup --to /backups/kontiki",
      "kontiki backup --to s3://backups/kontiki --s3-endpoint https://s3.example.com --verify --keep 14",
    )
    .clusterOptions()
    .action(async (given: Given<"runBackup">) =>
      (await implementation()).runBackup({ ...given, topics: topicsOf(given) }),
    );

  addStoreOptions(fromStore(backup.command("list").description("List the backups, the oldest first")))
    .examples("kontiki backup list --from /backups/kontiki")
    .json()
    .action(async (given: Given<"runList">) => (await implementation()).runList(given));

  const verify = fromStore(backup.command("verify"))
    .summary("Read a backup, and verify all its checksums")
    .description("Read all that a restore would, and verify the checksum of every file and batch. It needs no cluster.")
    .option("--backup <id>", "The backup to verify (default: the newest of each cluster)")
    .addOption(new Option("--all", "Verify all backups; a file that they share is read once").conflicts("backup"));
  addStoreOptions(verify)
    .examples("kontiki backup verify --from /backups/kontiki")
    .json()
    .action(async (given: Given<"runVerify">) => (await implementation()).runVerify(given));

  const prune = fromStore(backup.command("prune"))
    .summary("Remove old backups")
    .description(
      "Remove old backups, and the files that no other needs. Clusters are counted apart, and the newest backup of each stays.",
    );
  keepOptions(prune)
    .addOption(
      new Option("--remove-cluster <id>", "Remove all backups of this cluster, and no others").conflicts([
        "keep",
        "keepWithin",
      ]),
    )
    .option("--yes", "With --remove-cluster: do not ask, and accept the cluster with the newest records")
    .option("--dry-run", "Only say what would be removed");
  addStoreOptions(prune)
    .examples("kontiki backup prune --from /backups/kontiki --keep 7 --keep-within 30d")
    .json()
    .action(async (given: Given<"runPrune">) => {
      if ((given.keep ?? given.keepWithin ?? given.removeCluster) === undefined)
        throw new UsageError("missing --keep or --keep-within");
      await (await implementation()).runPrune(given);
    });
}
