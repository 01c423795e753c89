/** `kontiki groups list|describe`: groups, their members and their lag. */
import { counted } from "../../platform/base/plurals.js";
import { didYouMean } from "../../platform/base/similar-names.js";
import { table } from "../../platform/base/terminal-table.js";
import {
  describeGroupRights,
  type GroupDescription,
  isAbsent,
  listGroups as listGroupsAt,
  ownersOf,
} from "../../client/admin/groups.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { withAllBrokers, withCoordinator } from "../../client/cluster/cluster-client.js";
import { GROUPS, listAtCoordinators } from "../../client/cluster/list-across-coordinators.js";
import { nullOnError, UserError } from "../../client/cluster/errors.js";
import { silenceText } from "../../client/cluster/connection-error-messages.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { visibleTopics } from "../../client/cluster/similar-names.js";
import { byPartition, partitionKey, partitionOf, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { commandOn } from "../common/suggested-commands.js";
import type { CommandResult } from "../common/command-result.js";
import { settingsResult } from "./alter.js";
import { type GroupState, lookUpGroup } from "./read-group-state.js";
import { assumptionNotes, knownBounds, type Progress, progress } from "./lag.js";
import { lagWithoutMarkers } from "./lag-without-transaction-markers.js";
import { membersData, membersTable } from "./format-members.js";
import { type GroupSettings, ownSettings } from "./settings.js";
import { describeShareGroup, withReleasedName } from "./describe-share-group.js";

/** @param note reports unresponsive brokers and offline coordinators */
export async function listGroups(
  client: KafkaClient,
  note: (text: string) => void = () => undefined,
): Promise<CommandResult> {
  const { groups, silence } = await allGroups(client);
  if (silence !== null) note(silence);
  const rows = groups.map((one) => [one.group, one.state, one.coordinator, one.type]);
  const text = groups.length === 0 ? "no groups" : table(["GROUP", "STATE", "COORDINATOR", "TYPE"], rows);
  return { text, data: groups };
}

export function allGroups(client: KafkaClient) {
  return withAllBrokers(client, async (connections) => {
    const { found, offline } = await listAtCoordinators(connections.clients, GROUPS, async (broker, coordinator) => {
      const listed = await listGroupsAt(broker, `groups of broker ${coordinator}`);
      return listed.map(({ group, state, type }) => ({ group, state, coordinator, type }));
    });
    const silence = silenceText(connections, "and may coordinate groups that are not listed") ?? offline;
    return { groups: [...found].sort((a, b) => (a.group < b.group ? -1 : 1)), silence };
  });
}

/** @returns "; did you mean ...?", or "" */
export async function similarGroup(client: KafkaClient, group: string): Promise<string> {
  const known = (await nullOnError(allGroups(client)))?.groups.map((one) => one.group) ?? [];
  return didYouMean(group, known);
}

/** Builds the error for a group that does not exist. */
export async function unknownGroup(client: KafkaClient, group: string): Promise<UserError> {
  if ((await settingsOf(client, group)).size > 0)
    return new UserError(
      `group ${group} has only settings, and no members or offsets; "${commandOn("groups describe", group)}" shows the settings`,
    );
  const near = await similarGroup(client, group);
  return new UserError(
    `group ${group} does not exist${near === "" ? ";" : near} "kontiki groups list" shows all groups`,
  );
}

/**
 * Checks the permission first, so that a misspelled name does not add a denied request to the audit log.
 *
 * @returns an empty map if the configs cannot be read
 */
async function settingsOf(client: KafkaClient, group: string): Promise<GroupSettings> {
  const reading = withCoordinator(client, group, async (coordinator) => {
    if (!isAuthorized(await describeGroupRights(coordinator, group), "describe-configs")) return undefined;
    return (await ownSettings(client, [group])).settings.get(group);
  });
  return (await nullOnError(reading)) ?? new Map<string, string>();
}

/** Describes a group that has only configs, which can be set before the first member joins and outlive the group. */
async function describeAbsent(client: KafkaClient, group: string): Promise<CommandResult> {
  const settings = await settingsOf(client, group);
  if (settings.size === 0) throw await unknownGroup(client, group);
  const { text, data } = settingsResult(group, settings);
  return {
    text: `${group}  has only settings: no members and no offsets\n${text}`,
    data: { ...data, type: null, state: null, partitions: [], members: [] },
  };
}

/** @param options.members whether the text lists members instead of partitions. The JSON data always has both. */
export async function describeGroup(
  client: KafkaClient,
  group: string,
  options: { readonly members?: boolean } = {},
): Promise<CommandResult> {
  const found = await lookUpGroup(client, group);
  const result = await describePartitions(client, group, found);
  if (options.members !== true || isAbsent(found.membership)) return result;
  return { ...result, text: `${heading(group, found.membership)}\n${membersTable(found.membership.members)}` };
}

function heading(group: string, { type, state, protocolType = "" }: GroupDescription): string {
  const protocol = type !== "classic" ? type : protocolType === "consumer" ? "" : protocolType;
  return `${group}  ${state ?? "members unknown"}${protocol && `  ${protocol} protocol`}`;
}

async function describePartitions(
  client: KafkaClient,
  group: string,
  { membership, committed }: GroupState,
): Promise<CommandResult> {
  const { type, state, members } = membership;
  if (type === "share") return describeShareGroup(client, group, membership);
  const owners = ownersOf(membership);
  const topicPartitions = new Map([...owners.keys(), ...committed.keys()].map((key) => [key, partitionOf(key)]));
  if (topicPartitions.size === 0 && isAbsent(membership)) return describeAbsent(client, group);
  const bounds = await knownBounds(client, await visible(client, [...topicPartitions.values()], committed));
  const measured = [...topicPartitions]
    .map(([key, location]) => ({
      ...location,
      ...progress(committed.get(key) ?? null, bounds.get(key) ?? null),
      member: owners.get(key)?.at(-1)?.name ?? null,
    }))
    .sort(byPartition);
  const lagOf = await lagWithoutMarkers(client, measured);
  const partitions = measured.map((one) => ({ ...one, lag: lagOf(one) }));
  const rows = partitions.map((one) => [
    one.topic,
    one.partition,
    one.committed ?? "-",
    one.end ?? "-",
    one.lag ?? "-",
    one.member ?? "-",
  ]);
  const tasks = members.flatMap(({ id, name, tasks }) => (tasks === undefined ? [] : { id, member: name, ...tasks }));
  const taskRows = tasks.map((one) => [one.member, one.active.join(" ") || "-", one.standby.join(" ") || "-"]);
  // A member without partitions, such as an idle consumer or a Connect worker, is missing from the partition table.
  const hasUnlisted = members.some((member) => member.partitions.length === 0 && member.tasks === undefined);
  const tables = [
    ...(rows.length === 0 && hasUnlisted
      ? []
      : [table(["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "MEMBER"], rows)]),
    ...(hasUnlisted ? [membersTable(members)] : []),
  ];
  const text = [
    heading(group, membership),
    tables.join("\n\n"),
    ...(tasks.length === 0 ? [] : ["", table(["MEMBER", "ACTIVE TASKS", "STANDBY TASKS"], taskRows)]),
    ...assumptionNotes(partitions).flatMap((note) => ["", `note: ${note}`]),
    ...outOfRangeNotes(group, partitions),
  ].join("\n");
  const data = { group, type, state, partitions: partitions.map(withReleasedName) };
  return { text, data: { ...data, members: membersData(members) } };
}

const NAMED = 3;

/** With an out-of-range offset, consumers resume according to their auto.offset.reset, which brokers do not know. */
function outOfRangeNotes(group: string, partitions: readonly (TopicPartition & Progress)[]): readonly string[] {
  const lost = partitions.filter((one) => one.outOfRange);
  if (lost.length === 0) return [];
  const named = lost
    .slice(0, NAMED)
    .map(
      (one) => `${partitionKey(one)} no longer has offset ${one.committed} (its range is ${one.start} to ${one.end})`,
    );
  const more = lost.length > NAMED ? `, and ${counted(lost.length - NAMED, "other partition")} likewise` : "";
  return [
    "",
    `note: ${named.join(", ")}${more}. The group's consumers resume according to their auto.offset.reset:`,
    '"earliest" reads the remaining records, "latest" skips them, and "none" raises an error.',
    `To set the offsets explicitly, stop the consumers and run "${commandOn("groups reset", group, "--to earliest")}".`,
  ];
}

/** Omits assigned topics that this user may not describe, because requests for them would fail. */
async function visible(
  client: KafkaClient,
  topicPartitions: readonly TopicPartition[],
  committed: ReadonlyMap<string, number>,
): Promise<readonly TopicPartition[]> {
  const known = new Set([...committed.keys()].map((key) => partitionOf(key).topic));
  if (topicPartitions.every(({ topic }) => known.has(topic))) return topicPartitions;
  for (const topic of await visibleTopics(client)) known.add(topic);
  return topicPartitions.filter(({ topic }) => known.has(topic));
}
