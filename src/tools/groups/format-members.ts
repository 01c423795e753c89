/** Formats the members of a group of any type, including members without partitions. */
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { type GroupMember, releasedName } from "../../client/admin/groups.js";
import { byPartition } from "../../client/cluster/topic-partition.js";

export function membersTable(members: readonly GroupMember[]): string {
  if (members.length === 0) return "no members";
  const rows = members.map((member) => [member.name, member.id, member.partitions.length, assignmentText(member)]);
  return table(["MEMBER", "MEMBER ID", "PARTITIONS", "ASSIGNMENT"], rows);
}

function assignmentText({ partitions }: GroupMember): string {
  const topics = [...groupBy(partitions.toSorted(byPartition), ({ topic }) => topic)];
  return topics.map(([topic, own]) => `${topic}:${own.map(({ partition }) => partition).join(",")}`).join(" ") || "-";
}

/** Builds the `members` field of the `--json` output. */
export const membersData = (members: readonly GroupMember[]) =>
  members.map(({ id, name, partitions, tasks }) => ({ id, member: releasedName(name), ...tasks, partitions }));
