/**
 * Resets a group's offsets. The plan stores the previewed offsets, because "latest" and "-1h" advance while the user
 * reads the preview.
 */
import { counted, thousands } from "../../../platform/base/plurals.js";
import type { Applied, Preview, ResetOffsets } from "../../../protocol/reports/console-change-forms.js";
import { UsageError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { partitionKey } from "../../../client/cluster/topic-partition.js";
import { startAt } from "../../common/parse-option-values.js";
import { lookUpGroup } from "../../groups/read-group-state.js";
import { resetGroup, type ResetOptions } from "../../groups/reset.js";
import { type Change, topicChoice, type Wanted } from "../../groups/reset-plan.js";
import { typed } from "../form-parsing-helpers.js";
import { checkPreviewed, commandText, digestOf, firstRows } from "./preview.js";

const UNDO_FILE = "reset.json";

export async function previewReset(client: KafkaClient, form: ResetOffsets): Promise<Preview> {
  const { group } = form;
  const [to, shift] = [typed("to", form.to, startAt), typed("shift by", form.shiftBy, shiftOf)];
  const topic = typed("topic", form.topic, topicChoice);
  const goal = to !== null && shift === null ? { to } : shift !== null && to === null ? { shift } : null;
  if (goal === null)
    throw new UsageError("specify where the group resumes: an offset, a time, or a number of records to shift by");
  const notes: string[] = [];
  const { partitions } = await reset(
    client,
    group,
    { goal, topics: topic === null ? [] : [topic], dryRun: true },
    notes,
  );
  const isShare = (await lookUpGroup(client, group)).membership.type === "share";
  if (isShare) notes.push("every record from the new offsets onward is delivered again, even if it was acknowledged");
  const moved = partitions.filter((one) => isShare || one.before !== one.after);
  const sum = (sign: 1 | -1) => moved.reduce((all, one) => all + Math.max(0, sign * distanceOf(one)), 0);
  const effects = [
    sum(-1) > 0 ? ` The group rewinds by ${counted(sum(-1), "offset")} and reads those records again.` : "",
    sum(1) > 0 ? ` The group skips ${counted(sum(1), "offset")} and never reads those records.` : "",
  ];
  const offsets = partitions.map((one) => `${partitionKey(one)}=${one.after ?? 0}`);
  return {
    summary:
      moved.length === 0
        ? `Group ${group} already has these offsets.`
        : `The offsets of group ${group} will change in ${counted(moved.length, "partition")}.${effects.join("")}`,
    columns: ["Topic", "Partition", "Before", "After", "Effect"],
    ...firstRows(
      moved.map((one) => [
        one.topic,
        one.partition,
        one.before ?? "none",
        one.after ?? "none",
        effectText(distanceOf(one)),
      ]),
    ),
    notes: notes.map((one) => `${one.charAt(0).toUpperCase()}${one.slice(1)}.`),
    command: commandText("groups reset", group, [
      ["--to", to === null ? null : form.to.trim()],
      ["--shift-by", shift],
      ["--topic", topic === null ? null : form.topic.trim()],
    ]),
    plan: moved.length === 0 ? null : [digestOf(planOf(group, partitions)), ...offsets].join(" "),
  };
}

export async function applyReset(client: KafkaClient, { group }: ResetOffsets, previewed: string): Promise<Applied> {
  const [digest = "", ...offsets] = previewed.split(" ");
  const options = { goal: { wanted: wantedOf(offsets) }, topics: [] };
  const { partitions } = await reset(client, group, { ...options, dryRun: true });
  checkPreviewed(planOf(group, partitions), digest, `the offsets of ${group} or of its topics have`);
  const done = await reset(client, group, { ...options, dryRun: false });
  const command = commandText("groups reset", group, [["--undo", UNDO_FILE]]);
  return {
    summary: `The offsets of group ${group} were reset.`,
    undo: { file: UNDO_FILE, content: `${JSON.stringify(done)}\n`, command },
  };
}

async function reset(
  client: KafkaClient,
  group: string,
  options: Pick<ResetOptions, "goal" | "topics" | "dryRun">,
  notes: string[] = [],
): Promise<{ readonly partitions: readonly Change[] }> {
  const all = { ...options, ask: () => Promise.resolve(true), note: (text: string) => void notes.push(text) };
  // The stable `--json` format.
  return (await resetGroup(client, group, all)).data as { readonly partitions: readonly Change[] };
}

/** Sorts the changes, so that the digest does not depend on the order of the partitions. */
function planOf(group: string, changes: readonly Change[]): unknown {
  return [group, changes.map((one) => `${partitionKey(one)} ${one.before} ${one.after}`).sort()];
}

function wantedOf(offsets: readonly string[]): Wanted {
  const entries = offsets.map((one): [string, number] => {
    const [, key, offset] = /^([\w.-]+-\d{1,9})=(\d{1,16})$/.exec(one) ?? [];
    if (key === undefined) throw new UsageError("plan: must be the value returned by the preview");
    return [key, Number(offset)];
  });
  return new Map(entries);
}

const distanceOf = ({ before, after }: Change): number => (before === null || after === null ? 0 : after - before);

function effectText(distance: number): string {
  if (distance === 0) return "";
  return distance > 0 ? `${thousands(distance)} ahead` : `${thousands(-distance)} back`;
}

function shiftOf(text: string): number {
  if (!/^[+-]?\d{1,15}$/.test(text)) throw new UsageError("must be a whole number, such as 100 or -100");
  return Number(text);
}
