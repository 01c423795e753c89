/** `kontiki restore`. */
import { PARTS } from "../../tools/backup/include-exclude-options.js";
import type { runRestore } from "../command-runners/restore.js";
import { addStoreOptions } from "./backup-store-options.js";
import { type Command, parsed, repeatable, replicaCount } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { moment } from "../option-value-parsers.js";
import { byteCount } from "../../tools/common/parse-option-values.js";
import { fromStore, partsOf, topicsOf } from "./backup.js";

type Given = Omit<Parameters<typeof runRestore>[0], "topics"> & { readonly topic?: readonly string[] };

export function restoreCommand(program: Command): void {
  const restore = fromStore(program.command("restore"))
    .summary("Restore a backup, preserving offsets")
    .description(
      "Restore topics with their original offsets, and their consumer group offsets. If the cluster is empty, users, ACLs, quotas and settings are also restored. Run the command again to resume, or to restore a newer backup incrementally.",
    )
    .option("--backup <id>", "The backup to use (default: the newest with these topics, or the first after --until)")
    .option("--cluster <id>", "Use only this cluster's backups, if the location holds backups of several clusters")
    .option("--topic <name>", "Restore only this topic; repeatable or comma-separated", repeatable)
    .option("--as <name>", "Restore a single topic under this name, without its group offsets")
    .option(
      "--until <time>",
      "Restore to this point in time: 2026-12-22T10:00 (local time), 2026-12-22T09:00Z, -2h",
      parsed(moment),
    )
    .option(
      "--with <parts>",
      "Restore groups, users, acls, quotas or settings even if they would be skipped by default; repeatable",
      partsOf(PARTS.slice(1)),
    )
    .option("--without <parts>", "Exclude topics, groups, users, acls, quotas or settings; repeatable", partsOf(PARTS))
    .option(
      "--standby",
      "Update a cold standby cluster: stop before open transactions, and delete the records, users and ACLs that were deleted in the source",
    )
    .option("--replace", "Delete existing topics whose records differ from the backup; requires confirmation or --yes")
    .option(
      "--delete-schemas",
      "Allow --replace to delete schemas from the _schemas topic that the backup may not contain",
    )
    .option(
      "--accept-schema-conflicts",
      "Restore records even if their schema ids refer to different schemas in this cluster",
    )
    .option("--yes", "Do not ask for confirmation before --replace deletes topics")
    .option("--replicas <count>", "Replication factor of created topics (default: same as the backup)", replicaCount)
    .option("--same-retention", "Keep the original retention, even if it deletes restored records")
    .option("--no-size-check", "Start even if the backup appears to exceed the free disk space")
    .option("--throttle <size>", "Rate limit in bytes per second, such as 50MiB (default: no limit)", parsed(byteCount))
    .option("--dry-run", "Only validate, and show what would be read, restored and deleted");
  addStoreOptions(restore)
    .takesOne("--backup", "--cluster")
    .examples(
      "kontiki restore --from /backups/kontiki",
      "kontiki restore --from /backups/kontiki --standby",
      "kontiki restore --from /backups/kontiki --topic orders --until 2026-12-22T10:00 --as orders-yesterday",
    )
    .clusterOptions()
    .action(async (given: Given) => {
      const topics = topicsOf(given);
      if (given.as !== undefined && topics?.length !== 1) throw new UsageError("--as requires exactly one --topic");
      if (given.standby === true && given.until !== undefined)
        throw new UsageError("--standby and --until cannot be combined: choose an earlier backup with --backup");
      if (given.deleteSchemas === true && given.replace !== true)
        throw new UsageError("--delete-schemas requires --replace");
      const both = given.with?.find((part) => given.without?.includes(part));
      if (both !== undefined) throw new UsageError(`--with and --without both list ${both}`);
      await (await import("../command-runners/restore.js")).runRestore({ ...given, topics });
    });
}
