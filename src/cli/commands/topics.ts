/** `kontiki topics`. */
import type { AlterOptions } from "../../tools/cluster/topics.js";
import { type Command, count, parsed, repeatable, repeated, replicaCount, throttleOption, union } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import { numberRanges } from "../../platform/format/lists.js";
import { type Moment, withDay } from "../../platform/format/times.js";
import { wallMs } from "../../platform/host/disk/read-user-file.js";
import { offsetOrTime as readOffsetOrTime } from "../../tools/cluster/empty-topic-plan.js";
import { withBootstrapAdvice } from "../../tools/common/suggested-commands.js";
import { forEachTopic } from "../../tools/common/for-each-topic.js";
import { nodeIds } from "../../tools/common/parse-option-values.js";
import { confirmation, confirmationOnTerminal, optionalConfirmation } from "../output/confirm.js";
import { withProgress } from "../output/live-line.js";
import { note } from "../output/stderr-messages.js";
import type { ClusterOptions } from "../run-cluster-command.js";
import { giveUpCommand } from "./give-up.js";

const DELAYED_DELETION =
  "disk space is freed after file.delete.delay.ms (default: 60 s), or sooner if the disk is nearly full";

type Setting = readonly [name: string, value: string];

export const settings = repeated(
  parsed((text): Setting => {
    const cut = text.indexOf("=");
    if (cut < 1) throw new UsageError("must be name=value");
    return [text.slice(0, cut), text.slice(cut + 1)];
  }),
);

const partitionList = parsed((text) => {
  const numbers = numberRanges(text);
  if (numbers === null) throw new UsageError("must be partition numbers, such as 0 or 0,3-5");
  return numbers;
});

const offsetOrTime = parsed((text) => readOffsetOrTime(withDay(text, wallMs())));

/** A mistyped option must not be taken for another topic, while the command runs without that option. */
function rejectStrayWords(names: readonly string[]): void {
  const stray = names.length > 1 ? names.find((name) => /^-|^\d+$|[^\w.-]/.test(name)) : undefined;
  if (stray !== undefined)
    throw new UsageError(
      `"${stray}" does not look like a topic name, so nothing was changed: see --help for the options, or run the command for that topic alone`,
    );
}

export function topicsCommands(program: Command): void {
  const topics = program
    .command("topics")
    .summary("Create, list, change, move and delete topics")
    .description("Create, list, describe, alter, empty, move and delete topics");

  topics
    .command("list")
    .description("List topics")
    .argument("[pattern]", "A name with * for any text, or a regular expression for the whole name")
    .option("--internal", "Include internal topics")
    .option("--size", "Show disk usage, largest topic first")
    .examples("kontiki topics list", "kontiki topics list 'orders*' --size", "kontiki topics list --internal --json")
    .onCluster("read", async (client, pattern: string | undefined, given: { internal?: boolean; size?: boolean }) => {
      const { internal = false, size = false } = given;
      const { topicMatcher } = await import("../../tools/copy/topic-selection.js");
      const matches = pattern === undefined ? undefined : topicMatcher(pattern);
      return (await import("../../tools/cluster/topics.js")).listTopics(client, { internal, size, matches });
    });

  topics
    .command("create <name...>")
    .description("Create topics")
    .option("--partitions <count>", "Number of partitions (default: num.partitions of the cluster)", count)
    .option(
      "--replicas <count>",
      "Replication factor (default: default.replication.factor of the cluster)",
      replicaCount,
    )
    .option("--config <name=value>", "Topic setting; repeatable", settings)
    .option("--if-not-exists", "Succeed without changes if the topic already exists")
    .examples("kontiki topics create orders --partitions 6 --config retention.ms=7d")
    .onCluster("write", async (client, names: readonly string[], options: CreateGiven) => {
      rejectStrayWords(names);
      const { partitions = -1, replicas = -1, config: configs = [] } = options;
      const { createTopic, createUnlessExists } = await import("../../tools/cluster/topics.js");
      const create = options.ifNotExists ? createUnlessExists : createTopic;
      return forEachTopic(names, (name) => create(client, name, { partitions, replicas, configs }));
    });

  topics
    .command("describe <name...>")
    .description("Show the settings, retention, replicas, offsets and size of topics")
    .examples("kontiki topics describe orders")
    .onCluster("diagnose", async (client, names: readonly string[]) => {
      const { describeTopic } = await import("../../tools/cluster/topics.js");
      return forEachTopic(names, (name) => describeTopic(client, name));
    });

  topics
    .command("delete <name...>")
    .summary("Delete topics and all their records")
    .description(
      "Delete topics and all their records. On a terminal, the command shows the record count and asks for confirmation.",
    )
    .option("--dry-run", "Only show how many records would be deleted")
    .option("--yes", "Do not ask for confirmation")
    .option("--delete-schemas", "For the _schemas topic: accept the loss of the registry's schemas")
    .option("--if-exists", "Do not fail if the topic does not exist")
    .examples("kontiki topics delete orders --dry-run", "kontiki topics delete orders")
    .onCluster("write", async (client, names: readonly [string, ...string[]], given: DeleteGiven) => {
      rejectStrayWords(names);
      const { deleteAfterAsking, deleteIfExists, deleteSeveral } =
        await import("../../tools/apply/confirm-topic-change.js");
      const { ifExists = false } = given;
      const caution = { ...cautionOf(given), ask: confirmationOnTerminal(given.yes) };
      const result = await (names.length > 1
        ? deleteSeveral(client, names, { ...caution, ifExists })
        : (ifExists ? deleteIfExists : deleteAfterAsking)(client, names[0], caution));
      const outcomes = [result.data].flat() as readonly { readonly deleted?: boolean }[];
      if (!given.json && outcomes.some(({ deleted }) => deleted)) note(DELAYED_DELETION);
      return result;
    });

  topics
    .command("empty <name>")
    .summary("Delete the records of a topic, and keep the topic")
    .description(
      "Delete all records of a topic, or the records before an offset or a time. The topic keeps its settings, and offsets are not reset. The command shows the record count and asks for confirmation, and requires --yes without a terminal.",
    )
    .option(
      "--partition <numbers>",
      "Only these partitions, such as 0,3-5; repeatable (default: all)",
      union(partitionList),
    )
    .option(
      "--before <offset|time>",
      "Delete only records before this offset, or before a time such as 2026-12-31T23:59 or -7d (default: delete all)",
      offsetOrTime,
    )
    .option("--dry-run", "Only show what would be deleted")
    .option("--yes", "Do not ask for confirmation")
    .option("--delete-schemas", "For the _schemas topic: accept the loss of the registry's schemas")
    .examples(
      "kontiki topics empty orders",
      "kontiki topics empty orders --before -7d --dry-run",
      "kontiki topics empty orders --partition 2 --before 1500 --yes",
    )
    .onCluster("leaders", async (client, name: string, given: EmptyGiven) => {
      const { partition: partitions = null, before = null, dryRun = false, yes, deleteSchemas } = given;
      const { emptyAfterAsking } = await import("../../tools/cluster/empty-topic.js");
      return emptyAfterAsking(client, name, { partitions, before }, { dryRun, deleteSchemas, ask: confirmation(yes) });
    });

  topics
    .command("alter <name>")
    .description("Change the settings of a topic, or add partitions")
    .option("--partitions <count>", "New total number of partitions; can only be increased", count)
    .option("--config <name=value>", "Setting to change; repeatable", settings)
    .option("--remove-config <name>", "Setting to reset to its default; repeatable", repeatable)
    .option("--dry-run", "Only show the changes and the records that they would delete")
    .option("--yes", "Confirm a change that deletes records; required without a terminal")
    .option("--delete-schemas", "Allow a setting that lets retention delete schemas from the _schemas topic")
    .examples(
      "kontiki topics alter orders --partitions 12",
      "kontiki topics alter prices --config cleanup.policy=compact",
    )
    .onCluster("write", async (client, name: string, given: AlterOptions & CautionGiven) =>
      (await import("../../tools/apply/confirm-topic-change.js")).alterAfterAsking(
        client,
        name,
        given,
        cautionOf(given),
      ),
    );

  topics
    .command("move <name>")
    .summary("Move a topic to other brokers or disks")
    .description(
      "Reassign the replicas of a topic to other brokers, or to another disk on the same brokers. Clients can keep producing and consuming.",
    )
    .option("--to <ids>", "Brokers that will hold the topic, such as 1,2,3 or 1-3", parsed(nodeIds))
    .option("--replicas <count>", "Replication factor (default: unchanged)", replicaCount)
    .option("--disk <dir>", "Move the replicas to this log directory on their current brokers")
    .option("--broker <ids>", "With --disk: only on these brokers; repeatable (default: all)", union(parsed(nodeIds)))
    .option(
      "--partition <numbers>",
      "Only these partitions, such as 0,3-5; repeatable (default: all)",
      union(partitionList),
    )
    .addOption(throttleOption())
    .option("--cancel", "Cancel ongoing reassignments")
    .option("--no-wait", "Do not wait until the move is complete")
    .overrides("--cancel", "--replicas", "--throttle")
    .examples(
      "kontiki topics move orders --to 4-6 --throttle 50MiB",
      "kontiki topics move orders --partition 3 --to 1,2,4",
      "kontiki topics move orders --disk /mnt/disk-b --broker 2",
    )
    .preparedOnCluster("write", (name: string, options: ClusterOptions & MoveGiven) => {
      const { to = null, replicas = null, throttle = null, cancel = false, wait } = options;
      const { disk: directory = null, broker: brokers = null, partition: partitions = null } = options;
      if (directory === null && brokers !== null) throw new UsageError("--broker requires --disk");
      if (cancel && partitions !== null) throw new UsageError("--partition cannot be used with --cancel");
      if (directory !== null && (to !== null || replicas !== null || cancel))
        throw new UsageError("--disk cannot be used with --to, --replicas or --cancel");
      if (directory !== null)
        return async (client) => {
          const { moveToDisk } = await import("../../tools/disks/move.js");
          return withProgress((line) =>
            moveToDisk(client, name, { ...line, directory, brokers, partitions, throttle, wait }),
          );
        };
      if ((to === null) !== cancel)
        throw new UsageError(
          "specify either the new brokers, as in --to 1,2,3, or --cancel; use --disk to move to another disk",
        );
      return async (client) => {
        const { moveTopic } = await import("../../tools/reassign/move-topic.js");
        return withProgress((line) =>
          moveTopic(withBootstrapAdvice(client, options.bootstrap), name, {
            ...line,
            to,
            replicas,
            partitions,
            throttle,
            wait,
          }),
        );
      };
    });

  giveUpCommand(topics);
}

export interface CautionGiven {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly deleteSchemas?: boolean;
}

const cautionOf = ({ dryRun = false, yes, deleteSchemas }: CautionGiven) => ({
  dryRun,
  deleteSchemas,
  ask: confirmation(yes),
  askToFree: optionalConfirmation(yes),
  warn: note,
});

interface DeleteGiven extends CautionGiven, ClusterOptions {
  readonly ifExists?: boolean;
}

interface EmptyGiven extends CautionGiven {
  readonly partition?: readonly number[];
  readonly before?: number | Moment;
}

interface CreateGiven {
  readonly ifNotExists?: boolean;
  readonly partitions?: number;
  readonly replicas?: number;
  readonly config?: readonly Setting[];
}

interface MoveGiven {
  readonly to?: readonly number[];
  readonly replicas?: number;
  readonly disk?: string;
  readonly broker?: readonly number[];
  readonly partition?: readonly number[];
  readonly throttle?: number;
  readonly cancel?: boolean;
  readonly wait: boolean;
}
