/** Deletes a group, or its offsets of one topic, as `kontiki groups delete` does. */
import { counted } from "../../../platform/base/plurals.js";
import type { Applied, DeleteGroup, DeleteOffsets, Preview } from "../../../protocol/reports/console-change-forms.js";
import { describeGroupRights } from "../../../client/admin/groups.js";
import { isAuthorized } from "../../../client/cluster/authorized-operations.js";
import { withCoordinator } from "../../../client/cluster/cluster-client.js";
import { UsageError } from "../../../client/cluster/errors.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { permissionOn } from "../../../client/cluster/error-responses.js";
import { byPartition, partitionOf } from "../../../client/cluster/topic-partition.js";
import { lookUpGroup } from "../../groups/read-group-state.js";
import { deleteGroups } from "../../groups/delete.js";
import { applyOffsetDeletion, planOffsetDeletion } from "../../groups/delete-offsets.js";
import { topicChoice } from "../../groups/reset-plan.js";
import { denial, typed } from "../form-parsing-helpers.js";
import { checkPreviewed, commandText, digestOf, firstRows } from "./preview.js";
import { permittedTopic } from "./check-topic-permissions.js";

const COLUMNS: readonly string[] = ["Topic", "Partition", "Offset"];
const UNDO_FILE = "offsets.json";

const restartNote = (isShare: boolean): string =>
  `Consumers that rejoin start according to ${isShare ? "the group's share." : "their "}auto.offset.reset: they may skip records, or read them again.`;

export async function previewDeleteGroup(client: KafkaClient, { group }: DeleteGroup): Promise<Preview> {
  const plan = await groupPlan(client, group);
  const { offsets, isShare } = plan;
  return {
    summary: `Group ${group} will be deleted, with its offsets in ${counted(offsets.length, "partition")}.`,
    columns: COLUMNS,
    ...firstRows(offsets.map(({ topic, partition, offset }) => [topic, partition, offset])),
    notes: offsets.length === 0 ? [] : [restartNote(isShare)],
    command: commandText("groups delete", group, []),
    plan: digestOf(plan),
    confirm: /^[ -~]+$/.test(group) ? group : "delete", // a group name may contain untypable characters
  };
}

export async function applyDeleteGroup(
  client: KafkaClient,
  { group }: DeleteGroup,
  previewed: string,
): Promise<Applied> {
  checkPreviewed(await groupPlan(client, group), previewed, `the offsets of ${group} have`);
  await deleteGroups(client, [group], { dryRun: false });
  return { summary: `Group ${group} was deleted.` };
}

async function groupPlan(client: KafkaClient, group: string) {
  await deleteGroups(client, [group], { dryRun: true });
  await requireDeletePermission(client, group, `delete group ${group}`);
  const { membership, committed } = await lookUpGroup(client, group);
  const offsets = [...committed].map(([key, offset]) => ({ ...partitionOf(key), offset })).sort(byPartition);
  return { group, isShare: membership.type === "share", offsets };
}

export async function previewDeleteOffsets(client: KafkaClient, form: DeleteOffsets): Promise<Preview> {
  const plan = await offsetsPlan(client, form);
  const { group, partitions, isShare } = plan;
  return {
    summary: `The offsets of group ${group} will be deleted in ${counted(partitions.length, "partition")}.`,
    columns: COLUMNS,
    ...firstRows(partitions.map(({ topic, partition, before }) => [topic, partition, before ?? "none"])),
    notes: [restartNote(isShare)],
    command: commandText("groups delete", group, [["--topic", form.topic.trim()]]),
    plan: digestOf(plan),
  };
}

export async function applyDeleteOffsets(
  client: KafkaClient,
  form: DeleteOffsets,
  previewed: string,
): Promise<Applied> {
  const plan = await offsetsPlan(client, form);
  const { group, partitions, isShare } = plan;
  checkPreviewed(plan, previewed, `the offsets of ${group} have`);
  await applyOffsetDeletion(client, plan);
  const command = commandText("groups reset", group, [
    ["--undo", UNDO_FILE],
    ["--share", isShare || null],
  ]);
  return {
    summary: `The offsets of group ${group} in ${form.topic.trim()} were deleted.`,
    undo: { file: UNDO_FILE, content: `${JSON.stringify({ group, partitions })}\n`, command },
  };
}

async function offsetsPlan(client: KafkaClient, { group, topic }: DeleteOffsets) {
  const choice = typed("topic", topic, topicChoice);
  if (choice === null) throw new UsageError("topic is missing");
  const plan = await planOffsetDeletion(client, group, [choice]);
  await requireDeletePermission(client, group, `delete offsets of group ${group}`);
  await permittedTopic(client, choice.topic, "read", "delete offsets in");
  return plan;
}

async function requireDeletePermission(client: KafkaClient, group: string, action: string): Promise<void> {
  const rights = await withCoordinator(client, group, (coordinator) => describeGroupRights(coordinator, group));
  if (!isAuthorized(rights, "delete"))
    throw denial(`you are not authorized to ${action}`, permissionOn(client, { group }, "delete"));
}
