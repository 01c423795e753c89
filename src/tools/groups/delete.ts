/** `kontiki groups delete`: deletes groups without members, and their committed offsets. */
import { counted } from "../../platform/base/plurals.js";
import { table } from "../../platform/base/terminal-table.js";
import { deleteGroup, isAbsent } from "../../client/admin/groups.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { rejectionIn, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { CommandResult } from "../common/command-result.js";
import { lookUpGroup } from "./read-group-state.js";
import { protectRedriveProgress } from "./redrive-progress-group.js";
import { requireEmptyGroup } from "./reset.js";
import { unknownGroup } from "./list-and-describe.js";

/** Validates all groups first, so that nothing is deleted if a name is wrong. */
export async function deleteGroups(
  client: KafkaClient,
  names: readonly string[],
  { dryRun }: { readonly dryRun: boolean },
): Promise<CommandResult> {
  const groups: { readonly group: string; readonly partitions: number }[] = [];
  for (const group of new Set(names)) {
    const { membership, committed } = await lookUpGroup(client, group);
    if (isAbsent(membership) && committed.size === 0) throw await unknownGroup(client, group);
    requireEmptyGroup(group, membership, dryRun ? "" : "; nothing was deleted");
    if (committed.size > 0) await protectRedriveProgress(client, group, names);
    groups.push({ group, partitions: committed.size });
  }
  const rows = groups.map((one) => [one.group, one.partitions]);
  const shown = table(["GROUP", "PARTITIONS WITH OFFSETS"], rows);
  const many = counted(groups.length, "group");
  if (dryRun)
    return { text: `${shown}\n${many} would be deleted; nothing was deleted`, data: { groups, deleted: false } };
  for (const [i, { group }] of groups.entries()) {
    const done = groups.slice(0, i).map((one) => one.group);
    await deleteOne(client, group, i === 0 ? "" : `; ${done.join(", ")} ${i === 1 ? "was" : "were"} deleted`);
  }
  return { text: `${shown}\ndeleted ${many}`, data: { groups, deleted: true } };
}

/** @param done text to append to an error message */
async function deleteOne(client: KafkaClient, group: string, done: string): Promise<void> {
  try {
    await withCoordinator(client, group, (coordinator) => deleteGroup(coordinator, group));
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    const joined = `group ${group} was not deleted, because a member has joined: stop its consumers first`;
    throw (rejectionIn(error)?.error === "NON_EMPTY_GROUP" ? new UserError(joined, error.fault) : error).append(done);
  }
}
