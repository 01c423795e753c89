/** `kontiki backup` and `kontiki restore`. */
import { type Part, PARTS } from "../backup/parts.js";
import type * as Run from "../backup/run.js";
import { addStoreOptions } from "../backup/store/options.js";
import { type Command, count, offering, Option, parsed, repeatable, replicaCount } from "../command-line.js";
import { UsageError } from "../errors.js";
import { byteCount, longDuration, moment, oneOf } from "../options.js";

const implementation = () => import("../backup/run.js");
type Given<Name extends keyof typeof Run> = Omit<Parameters<(typeof Run)[Name]>[0], "topics"> & {
  readonly topic?: readonly string[];
};

const PLACE = "A folder, or s3://bucket/prefix";
const listed = (text: string) => text.split(",").map((one) => one.trim());

/** May be repeated, or a list with commas. */
export const partsOf = (parts: readonly Part[]) =>
  offering(parts, ((text: string, before: readonly Part[] = []) => [
    ...before,
    ...listed(text).map((one) => parsed(oneOf(...parts))(one)),
  ]) as (text: string) => readonly Part[]);

/** Null: all. An empty name, as from a variable that is not set, must not mean that. */
export function topicsOf({ topic }: { readonly topic?: readonly string[] }): readonly string[] | null {
  const names = topic?.flatMap(listed).filter(Boolean) ?? null;
  if (names?.length === 0) throw new UsageError("--topic is empty; leave it out for all topics");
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
    .option("--backup <id>", "The backup to verify (default: the newest)")
    .addOption(new Option("--all", "Verify all backups; a file that they share is read once").conflicts("backup"));
  addStoreOptions(verify)
    .examples("kontiki backup verify --from /backups/kontiki")
    .json()
    .action(async (given: Given<"runVerify">) => (await implementation()).runVerify(given));

  const prune = fromStore(backup.command("prune"))
    .summary("Remove old backups")
    .description("Remove old backups, and the files that no other needs. The newest always stays.");
  addStoreOptions(keepOptions(prune).option("--dry-run", "Only say what would be removed"))
    .examples("kontiki backup prune --from /backups/kontiki --keep 7 --keep-within 30d")
    .json()
    .action(async (given: Given<"runPrune">) => {
      if ((given.keep ?? given.keepWithin) === undefined) throw new UsageError("missing --keep or --keep-within");
      await (await implementation()).runPrune(given);
    });

  if (!program.commands.some((one) => one.name() === "restore")) restoreCommand(program);
}

function restoreCommand(program: Command): void {
  const restore = fromStore(program.command("restore"))
    .summary("Restore a backup, with the same offsets")
    .description(
      "Restore topics with the same offsets, and the offsets of their groups. An empty cluster also gets users, ACLs, quotas and settings. Run it again to continue.",
    )
    .option("--backup <id>", "The backup to use (default: the newest with these topics, or the first after --until)")
    .option("--topic <name>", "Only this topic; may be repeated, or a list with commas", repeatable)
    .option("--as <name>", "Restore the one topic under this name, without its groups")
    .option(
      "--until <time>",
      "The state at that time: 2026-12-22T10:00 (this machine's zone), 2026-12-22T09:00Z, -2h",
      parsed(moment),
    )
    .option(
      "--with <parts>",
      "Also groups, users, acls, quotas or settings, where they would be left out",
      partsOf(PARTS.slice(1)),
    )
    .option("--without <parts>", "Leave out topics, groups, users, acls, quotas or settings", partsOf(PARTS))
    .option("--replace", "Delete topics of the same name that have other records")
    .option("--replicas <count>", "Replicas of the topics that are created (default: as in the backup)", replicaCount)
    .option("--same-retention", "Do not raise a retention that would delete restored records")
    .option("--throttle <size>", "Bytes per second, such as 50MiB (default: no limit)", parsed(byteCount))
    .option("--dry-run", "Only say what would be restored");
  addStoreOptions(restore)
    .examples(
      "kontiki restore --from /backups/kontiki",
      "kontiki restore --from /backups/kontiki --topic orders --until 2026-12-22T10:00 --as orders-yesterday",
    )
    .clusterOptions()
    .action(async (given: Given<"runRestore">) => {
      const topics = topicsOf(given);
      if (given.as !== undefined && topics?.length !== 1) throw new UsageError("--as needs exactly one --topic");
      const both = given.with?.find((part) => given.without?.includes(part));
      if (both !== undefined) throw new UsageError(`--with and --without both name ${both}`);
      await (await implementation()).runRestore({ ...given, topics });
    });
}
