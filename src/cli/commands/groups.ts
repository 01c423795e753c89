/** `kontiki groups`. */
import { forPeople } from "../../platform/host/output-injection-guard.js";
import { printBytes } from "../../platform/host/process/args-env-stdio.js";
import { type Command, offering, Option, parsed, repeatable, repeated } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";
import type { AlterGroupOptions } from "../../tools/groups/alter.js";
import { readPlan, type TopicChoice, topicChoice } from "../../tools/groups/reset-plan.js";
import { readFileOf } from "../../tools/common/input-file.js";
import { javaDuration, parseStart } from "../option-value-parsers.js";
import { startAt, type StartAt } from "../../tools/common/parse-option-values.js";
import { typedYes } from "../output/confirm.js";
import { note } from "../output/stderr-messages.js";
import { settings } from "./topics.js";

interface ResetGiven {
  readonly to?: StartAt;
  readonly shiftBy?: number;
  readonly fromFile?: string;
  readonly undo?: string;
  readonly toEarliest?: boolean;
  readonly toLatest?: boolean;
  readonly toOffset?: StartAt;
  readonly toDatetime?: StartAt;
  readonly byDuration?: StartAt;
  readonly topic?: readonly TopicChoice[];
  readonly share?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
}

/** Hidden options for compatibility with kafka-consumer-groups.sh. */
const namesInKafka = () =>
  [
    new Option("--to-earliest"),
    new Option("--to-latest"),
    new Option("--to-offset <offset>").argParser(parsed(startAt)),
    new Option("--to-datetime <time>").argParser(parsed(startAt)),
    new Option("--by-duration <duration>").argParser(parsed(javaDuration)),
    new Option("--all-topics").conflicts("topic"),
  ].map((option) => option.hideHelp());

export function groupsCommands(program: Command): void {
  const groups = program.command("groups").description("List, describe, alter, reset and delete groups");
  groups
    .command("list")
    .description("List consumer groups, share groups and streams groups")
    .examples("kontiki groups list")
    .onCluster("diagnose", async (client) =>
      (await import("../../tools/groups/list-and-describe.js")).listGroups(client, note),
    );
  groups
    .command("describe <group>")
    .summary("Show committed offsets, lag and members of a group")
    .description(
      "Show committed offsets, lag and members of a group. For a share group, also show the acquired records: which member holds them, for how long, and how many deliveries have failed.",
    )
    .option("--members", "List all members and their assignments instead of the partitions")
    .examples("kontiki groups describe billing", "kontiki groups describe billing --members")
    .onCluster("diagnose", async (client, group: string, options: { readonly members?: boolean }) =>
      (await import("../../tools/groups/list-and-describe.js")).describeGroup(client, group, options),
    );

  groups
    .command("alter <group>")
    .summary("Change the settings of a group")
    .description(
      "Change the settings of a group, and show the resulting settings. The group does not have to exist yet.",
    )
    .option("--config <name=value>", "Setting to change; repeatable", settings)
    .option("--remove-config <name>", "Setting to reset to its default; repeatable", repeatable)
    .examples("kontiki groups alter mailers --config share.auto.offset.reset=earliest")
    .onCluster("write", async (client, group: string, options: AlterGroupOptions) =>
      (await import("../../tools/groups/alter.js")).alterGroup(client, group, options),
    );

  const reset = groups
    .command("reset <group>")
    .summary("Change the committed offsets of a group")
    .description(
      "Reset the committed offsets of a group, or the start offsets of a share group, to an offset or a time, or undo an earlier reset. The group must have no members. All changes are shown before any is applied.",
    )
    .option(
      "--to <where>",
      "earliest, latest, an offset, or a time such as -1h, 14:05 or 2026-12-31T23:59:59Z",
      offering(["earliest", "latest"], parsed(parseStart)),
    )
    .option(
      "--shift-by <count>",
      "Shift offsets by this many records; a negative number such as -100 rewinds",
      parsed(shift),
    )
    .option(
      "--from-file <file>",
      "Reset to the offsets in this file: the output of a reset or dry run, or an export from kafka-consumer-groups.sh",
    )
    .option("--undo <file>", "Undo the reset whose output is saved in this file")
    .addOption(
      new Option(
        "--topic <name[:partitions]>",
        "Reset only this topic, or partitions such as orders:0,2-5; repeatable (default: all)",
      )
        .argParser(repeated(parsed(topicChoice)))
        .conflicts(["fromFile", "undo"]),
    )
    .option("--share", "If the group does not exist, create it as a share group")
    .option("--dry-run", "Show the changes without applying them")
    .addOption(new Option("--execute, --yes", "Do not ask for confirmation").conflicts("dryRun"))
    .takesOne("--from-file", "--undo")
    .examples(
      "kontiki groups reset billing --to earliest --dry-run",
      "kontiki groups reset billing --to -2h --topic orders --yes > reset.txt",
      "kontiki groups reset billing --undo reset.txt",
    )
    .preparedOnCluster("read", (group: string, options: ResetGiven) => {
      const goal = goalOf(group, options);
      const { topic: topics = [], share = false, dryRun = false, yes, json } = options;
      const show = async (text: string) => {
        if (json !== true) await printBytes(Buffer.from(`${forPeople(text)}\n`));
        return true;
      };
      return async (client) =>
        (await import("../../tools/groups/reset.js")).resetGroup(client, group, {
          ...{ goal, topics, share, dryRun, note },
          ask: yes === true ? show : typedYes,
        });
    });

  for (const option of namesInKafka()) reset.addOption(option);

  groups
    .command("delete <groups...>")
    .summary("Delete groups, or their offsets for a topic")
    .description(
      "Delete groups and all their committed offsets. The groups must have no members. With --topic, delete only one group's offsets for that topic; no member of the group may be subscribed to the topic.",
    )
    .option(
      "--topic <name[:partitions]>",
      "Delete only the offsets for this topic, or for partitions such as orders:0,2-5; repeatable",
      repeated(parsed(topicChoice)),
    )
    .option("--dry-run", "Only show what would be deleted")
    .examples(
      "kontiki groups delete billing-test billing-old --dry-run",
      "kontiki groups delete billing --topic refunds",
    )
    .preparedOnCluster("read", (names: readonly string[], given: Pick<ResetGiven, "topic" | "dryRun">) => {
      const { topic: topics, dryRun = false } = given;
      const [group = ""] = names;
      if (topics !== undefined && names.length > 1)
        throw new UsageError("--topic requires exactly one group; repeat --topic for several topics");
      return async (client) =>
        topics === undefined
          ? (await import("../../tools/groups/delete.js")).deleteGroups(client, names, { dryRun })
          : (await import("../../tools/groups/delete-offsets.js")).deleteGroupOffsets(client, group, topics, {
              dryRun,
            });
    });
}

/** @throws UsageError */
function shift(text: string): number {
  const count = /^[+-]?\d+$/.test(text.trim()) ? Number(text) : NaN;
  if (Number.isSafeInteger(count)) return count;
  throw new UsageError("must be a whole number, such as 100 or -100");
}

/** @throws UsageError unless exactly one of the options is given */
function goalOf(group: string, options: ResetGiven): import("../../tools/groups/reset.js").ResetOptions["goal"] {
  const { shiftBy, fromFile, undo } = options;
  const starts: readonly StartAt[] = [
    options.to,
    options.toEarliest === true ? ("beginning" as const) : undefined,
    options.toLatest === true ? ("latest" as const) : undefined,
    options.toOffset,
    options.toDatetime,
    options.byDuration,
  ].filter((one) => one !== undefined);
  const [to] = starts;
  const others = [shiftBy, fromFile, undo].filter((one) => one !== undefined);
  if (starts.length + others.length !== 1)
    throw new UsageError("missing the new offsets: specify one of --to, --shift-by, --from-file and --undo");
  if (to !== undefined) return { to };
  if (shiftBy !== undefined) return { shift: shiftBy };
  const [option, file, side] =
    undo === undefined ? (["--from-file", fromFile ?? "", "after"] as const) : (["--undo", undo, "before"] as const);
  return { wanted: readPlan(file, readFileOf(option, file), group, side) };
}
