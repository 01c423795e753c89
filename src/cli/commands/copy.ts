/** `kontiki copy`. */
import { type Command, Option, parsed, repeatable, replicaCount } from "../command.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { UsageError, UserError } from "../../client/cluster/errors.js";
import { addresses, byteCount } from "../../tools/common/parse-option-values.js";
import { type StoredUsersOptions, storedUsersOf, storedUsersOptions } from "./kafka-metadata-users-options.js";

interface Given extends ClusterOptions, StoredUsersOptions {
  readonly from?: string;
  readonly fromConfig?: string;
  readonly topic?: readonly string[];
  readonly exclude?: readonly string[];
  readonly allTopics?: boolean;
  readonly group?: readonly string[];
  readonly groups: boolean;
  readonly replicas?: number;
  readonly follow?: boolean;
  readonly final?: boolean;
  readonly skipMissing?: boolean;
  readonly acceptUnservedSchemas?: boolean;
  readonly rewind?: boolean;
  readonly dryRun?: boolean;
  readonly sizeCheck: boolean;
  readonly throttle?: number;
}

export function copyCommand(program: Command): void {
  const command = program
    .command("copy")
    .summary("Copy topics from another cluster, with their offsets")
    .description(
      "Copy topics from Apache Kafka or Kontiki into this cluster, preserving offsets, keys, headers and timestamps, and then copy their consumer group offsets. The source cluster is never modified. Run the command again to resume.",
    )
    .option(
      "--from <host:port,...>",
      "Bootstrap brokers of the source cluster (default: those in --from-config)",
      parsed((text) => addresses(text) && text),
    )
    .option(
      "--from-config <file>",
      "Brokers, authentication and TLS settings for the source cluster, in the format of --command-config",
    )
    .option(
      "--topic <name>",
      "A topic to copy, or a regular expression such as 'orders.*'; repeatable or comma-separated",
      repeatable,
    )
    .addOption(new Option("--all-topics", "Copy all non-internal topics").conflicts("topic"))
    .option(
      "--exclude <topic>",
      "Exclude topics by name or regular expression; repeatable or comma-separated",
      repeatable,
    )
    .option("--group <name>", "Copy only this group's offsets; repeatable (default: all groups)", repeatable)
    .addOption(new Option("--no-groups", "Do not copy group offsets").conflicts("group"))
    .option(
      "--replicas <count>",
      "Replication factor of created topics (default: the source's, at least the target's default)",
      replicaCount,
    )
    .option("--follow", "Keep copying new records, partitions and matching topics until Ctrl-C")
    .option("--final", "Exit with 1 unless the target has all records, and no transaction or group is active")
    .option("--skip-missing", "Continue even if source records were deleted before they were copied")
    .option(
      "--accept-unserved-schemas",
      "Copy _schemas even if it uses contexts, encryption or settings that Kontiki's registry does not support",
    )
    .option("--rewind", "With --group: rewind the group's offsets in the target if they are ahead of the source")
    .addOption(
      new Option("--dry-run", "Only validate the topics and check that the target has enough disk space").conflicts([
        "follow",
        "final",
      ]),
    )
    .option("--no-size-check", "Start even if the source's logs exceed the target's free disk space")
    .option(
      "--throttle <size>",
      "Rate limit in bytes per second, such as 50MiB (default: no limit)",
      parsed(byteCount),
    );
  storedUsersOptions(command, "Also copy SCRAM users and their credentials")
    .examples(
      "kontiki copy --from old:9092 --topic orders",
      "kontiki copy --from old:9092 --topic 'shop.*' --exclude '.*-test'",
      "kontiki copy --from old:9093 --from-config old.properties --all-topics --follow",
      "kontiki copy --from old:9092 --all-topics --final",
      "kontiki copy --from old:9092 --users-from /var/lib/kafka/data",
    )
    .clusterOptions()
    .action(async (given: Given) => {
      const from = await sourceOf(given);
      const { topicWords } = await import("../../tools/copy/topic-selection.js");
      const named = (given.topic ?? []).flatMap(topicWords);
      const exclude = (given.exclude ?? []).flatMap(topicWords);
      const needsTopics = [given.follow, given.final, given.group, given.exclude].some((value) => value !== undefined);
      if (named.length === 0 && given.allTopics !== true && (given.usersFrom === undefined || needsTopics))
        throw new UsageError("missing --topic or --all-topics");
      if (given.rewind === true && given.group === undefined) throw new UsageError("--rewind requires --group");
      const topics = given.allTopics === true ? null : named;
      const groups = given.groups ? (given.group ?? null) : [];
      const users = await storedUsersOf(given);
      const { runCopy } = await import("../command-runners/copy-between-clusters.js");
      command.aimSuggestionsAt(null); // only errors identify which cluster a suggested command should target
      await runCopy(from, given, { ...given, topics, exclude, groups, users }).catch((error: unknown) => {
        if (error instanceof UserError && error.cluster !== null)
          command.aimSuggestionsAt(error.cluster === "source" ? from.bootstrap : given.bootstrap);
        throw error;
      });
    });
}

/**
 * Returns the connection options of the source cluster, which has no default address.
 * @throws UsageError, SettingsError
 */
async function sourceOf({ from, fromConfig }: Given): Promise<ClusterOptions> {
  const { openClientFile } = await import("../connect/apply-client-config-file.js");
  const clientFile = fromConfig === undefined ? undefined : openClientFile(fromConfig);
  const bootstrap = from ?? clientFile?.bootstrap("");
  if (bootstrap) return { bootstrap, ...(clientFile && { clientFile }) };
  clientFile?.security([]); // throws if the file is unreadable
  throw new UsageError("missing --from, or a --from-config file with bootstrap.servers");
}
