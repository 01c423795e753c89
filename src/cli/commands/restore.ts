/** `kontiki restore`. */
import { PARTS } from "../../tools/backup/parts.js";
import type { runRestore } from "../runs/restore.js";
import { addStoreOptions } from "./store-options.js";
import { type Command, parsed, repeatable, replicaCount } from "../command-line.js";
import { UsageError } from "../../client/cluster/errors.js";
import { moment } from "../options.js";
import { byteCount } from "../../tools/common/input-values.js";
import { fromStore, partsOf, topicsOf } from "./backup.js";

type Given = Omit<Parameters<typeof runRestore>[0], "topics"> & { readonly topic?: readonly string[] };

export function restoreCommand(program: Command): void {
  const restore = fromStore(program.command("restore"))
    .summary("Restore a backup, with the same offsets")
    .description(
      "Restore topics with the same offsets, and the offsets of their groups. An empty cluster also gets users, ACLs, quotas and settings. Run it again to continue, also with a newer backup: it reads only what is new.",
    )
    .option("--backup <id>", "The backup to use (default: the newest with these topics, or the first after --until)")
    .option("--cluster <id>", "Choose only among the backups of this cluster, where there are those of several")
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
    .option(
      "--standby",
      "For a cluster that only follows the backups: stop before open transactions, and delete the records, users and ACLs that the source has deleted",
    )
    .option("--replace", "Delete topics of the same name that have other records; asks first on a terminal")
    .option("--delete-schemas", "Allow --replace to delete schemas in the topic _schemas that the backup may not have")
    .option("--accept-schema-conflicts", "Restore records even if their schema ids mean other schemas in this cluster")
    .option("--yes", "Do not ask before --replace deletes")
    .option("--replicas <count>", "Replicas of the topics that are created (default: as in the backup)", replicaCount)
    .option("--same-retention", "Do not raise a retention that would delete restored records")
    .option("--no-size-check", "Begin although the backup seems larger than the free disk space")
    .option("--throttle <size>", "Bytes per second, such as 50MiB (default: no limit)", parsed(byteCount))
    .option("--dry-run", "Only check, and say what would be read, restored and deleted");
  addStoreOptions(restore)
    .examples(
      "kontiki restore --from /backups/kontiki",
      "kontiki restore --from /backups/kontiki --standby",
      "kontiki restore --from /backups/kontiki --topic orders --until 2026-12-22T10:00 --as orders-yesterday",
    )
    .clusterOptions()
    .action(async (given: Given) => {
      const topics = topicsOf(given);
      if (given.as !== undefined && topics?.length !== 1) throw new UsageError("--as needs exactly one --topic");
      if (given.standby === true && given.until !== undefined)
        throw new UsageError("--standby and --until do not go together: choose an earlier backup with --backup");
      if (given.deleteSchemas === true && given.replace !== true)
        throw new UsageError("--delete-schemas needs --replace");
      const both = given.with?.find((part) => given.without?.includes(part));
      if (both !== undefined) throw new UsageError(`--with and --without both name ${both}`);
      await (await import("../runs/restore.js")).runRestore({ ...given, topics });
    });
}
