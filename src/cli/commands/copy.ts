/** `kontiki copy`. */
import { type Command, Option, parsed, repeatable, replicaCount } from "../command-line.js";
import type { ClusterOptions } from "../run-command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { addresses, byteCount } from "../../tools/common/input-values.js";
import { type StoredUsersOptions, storedUsersOf, storedUsersOptions } from "./stored-users-options.js";

interface Given extends ClusterOptions, StoredUsersOptions {
  readonly from: string;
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
      "Copy topics from Apache Kafka or Kontiki into this cluster, with the same offsets, keys, headers and times, and then the offsets of their groups. The source is only read. Run it again to continue.",
    )
    .requiredOption(
      "--from <host:port,...>",
      "Brokers of the source",
      parsed((text) => addresses(text) && text),
    )
    .option("--from-config <file>", "Login and TLS for the source, as --command-config has them for the target")
    .option(
      "--topic <name>",
      "A topic to copy, or a regular expression such as 'orders.*'; may be repeated, or a list with commas",
      repeatable,
    )
    .addOption(new Option("--all-topics", "Copy all topics but the internal ones").conflicts("topic"))
    .option(
      "--exclude <topic>",
      "Leave out this topic, or those that match; may be repeated, or a list with commas",
      repeatable,
    )
    .option("--group <name>", "Copy only this group's offsets; may be repeated (default: all groups)", repeatable)
    .addOption(new Option("--no-groups", "Copy no offsets of groups").conflicts("group"))
    .option("--replicas <count>", "Replicas of the topics that are created (default: as in the source)", replicaCount)
    .option("--follow", "Go on with new records, partitions and matching topics until Ctrl-C")
    .option("--final", "Exit with 1 unless the target has all records, and no transaction or group is active")
    .option("--skip-missing", "Go on where records were deleted before they were copied")
    .option(
      "--accept-unserved-schemas",
      "Copy _schemas even if it has contexts, encryption or settings that the registry lacks",
    )
    .option("--rewind", "With --group: set its offsets back where they are further in the target")
    .addOption(
      new Option("--dry-run", "Only check the topics, and that the target has room").conflicts(["follow", "final"]),
    )
    .option("--no-size-check", "Begin although the source's logs are larger than the target's room")
    .option("--throttle <size>", "Bytes per second, such as 50MiB (default: no limit)", parsed(byteCount));
  storedUsersOptions(command, "Also add the SCRAM users with their passwords")
    .examples(
      "kontiki copy --from old:9092 --topic orders",
      "kontiki copy --from old:9092 --topic 'shop.*' --exclude '.*-test'",
      "kontiki copy --from old:9093 --from-config old.properties --all-topics --follow",
      "kontiki copy --from old:9092 --all-topics --final",
      "kontiki copy --from old:9092 --users-from /var/lib/kafka/data",
    )
    .clusterOptions()
    .action(async (given: Given) => {
      const { topicWords } = await import("../../tools/copy/selection.js");
      const named = (given.topic ?? []).flatMap(topicWords);
      const exclude = (given.exclude ?? []).flatMap(topicWords);
      const needsTopics = [given.follow, given.final, given.group, given.exclude].some((value) => value !== undefined);
      if (named.length === 0 && given.allTopics !== true && (given.usersFrom === undefined || needsTopics))
        throw new UsageError("missing --topic or --all-topics");
      if (given.rewind === true && given.group === undefined) throw new UsageError("--rewind needs --group");
      const topics = given.allTopics === true ? null : named;
      const groups = given.groups ? (given.group ?? null) : [];
      const from = {
        bootstrap: given.from,
        ...(given.fromConfig !== undefined && { commandConfig: given.fromConfig }),
      };
      const users = await storedUsersOf(given);
      const { runCopy } = await import("../runs/copy.js");
      await runCopy(from, given, { ...given, topics, exclude, groups, users });
    });
}
