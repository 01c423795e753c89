/** `kontiki groups delete`: deletes groups without members, and their committed offsets. */
import { counted } from "../../platform/base/counted.js";
import { table } from "../../platform/base/table.js";
import { errorName } from "../../protocol/wire/errors.js";
import { DeleteGroupsRequest, DeleteGroupsResponse } from "../../protocol/wire/messages/42-delete-groups.js";
import { errorOf, missingRight } from "../../client/cluster/missing-right.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { UserError } from "../../client/cluster/errors.js";
import type { CommandResult } from "../common/result.js";
import { lookUpGroup } from "./coordinator.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { isAbsent } from "./members.js";
import { refuseMembers } from "./reset.js";
import { unknownGroup } from "./show.js";

/** Checks all groups before the first is deleted, so that a wrong name deletes nothing. */
export async function deleteGroups(
  client: KafkaClient,
  names: readonly string[],
  { dryRun }: { readonly dryRun: boolean },
): Promise<CommandResult> {
  const groups: { readonly group: string; readonly partitions: number }[] = [];
  for (const group of new Set(names)) {
    const { membership, committed } = await lookUpGroup(client, group);
    if (isAbsent(membership) && committed.size === 0) throw await unknownGroup(client, group);
    refuseMembers(group, membership, dryRun ? "" : "; nothing was deleted");
    groups.push({ group, partitions: committed.size });
  }
  const rows = groups.map((one) => [one.group, one.partitions]);
  const shown = table(["GROUP", "PARTITIONS WITH OFFSETS"], rows);
  const many = counted(groups.length, "group");
  if (dryRun)
    return { text: `${shown}\n${many} would be deleted; nothing was deleted`, data: { groups, deleted: false } };
  for (const [i, { group }] of groups.entries()) {
    const done = groups.slice(0, i).map((one) => one.group);
    await deleteOne(client, group, i === 0 ? "" : `; ${done.join(", ")} ${i === 1 ? "is" : "are"} deleted`);
  }
  return { text: `${shown}\ndeleted ${many}`, data: { groups, deleted: true } };
}

async function deleteOne(client: KafkaClient, group: string, done: string): Promise<void> {
  await withCoordinator(client, group, async (coordinator) => {
    const { results } = await coordinator.ask(DeleteGroupsRequest, DeleteGroupsResponse, { groupsNames: [group] });
    const [result = { errorCode: 0 }] = results;
    const error = errorName(result.errorCode);
    if (error === "NONE" || error === "GROUP_ID_NOT_FOUND") return; // deleted by an earlier attempt, or by another client
    if (error === "NON_EMPTY_GROUP")
      throw new UserError(`group ${group} is not deleted, since a member has joined: stop its consumers first${done}`);
    const right = missingRight("DeleteGroups", result.errorCode, group);
    throw errorOf(`cannot delete group ${group}`, result, `${right}${done}`);
  });
}
