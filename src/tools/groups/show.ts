/** `kontiki groups list|describe`: groups, their members and their lag. */
import { counted } from "../../platform/base/counted.js";
import { table } from "../../platform/base/table.js";
import { didYouMean } from "../../platform/base/similar-names.js";
import { DescribeGroupsRequest, DescribeGroupsResponse } from "../../protocol/wire/messages/15-describe-groups.js";
import { ListGroupsRequest, ListGroupsResponse } from "../../protocol/wire/messages/16-list-groups.js";
import { errorOf } from "../../client/cluster/missing-right.js";
import { commandOn } from "../common/advice.js";
import { silenceText } from "../../client/cluster/fault-text.js";
import { isAuthorized, UNKNOWN_RIGHTS } from "../../client/cluster/authorized-operations.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { answered, UserError } from "../../client/cluster/errors.js";
import { visibleTopics } from "../../client/cluster/similar-names.js";
import { gather } from "../../client/cluster/gather.js";
import type { CommandResult } from "../common/result.js";
import { byPartition, partitionKey, partitionOf, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { settingsResult } from "./alter.js";
import { type Bounds, knownBounds } from "./lag.js";
import { lookUpGroup } from "./coordinator.js";
import { withAllBrokers, withCoordinator } from "../../client/cluster/cluster-client.js";
import { isAbsent, ownersOf } from "./members.js";
import { type GroupSettings, ownSettings } from "./settings.js";
import { describeShareGroup } from "./show-share.js";

/** @param note names brokers that do not answer */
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
    const found = await gather(connections.clients, async ([coordinator, one]) => {
      const answer = await one.ask(ListGroupsRequest, ListGroupsResponse, {});
      if (answer.errorCode !== 0) throw errorOf(`groups of broker ${coordinator}`, answer);
      return answer.groups.map(({ groupId: group, groupState: state, groupType }) => {
        return { group, state, coordinator, type: typeOf(groupType) };
      });
    });
    const silence = silenceText(connections, "and may coordinate groups that are not listed");
    return { groups: [...found].sort((a, b) => (a.group < b.group ? -1 : 1)), silence };
  });
}

export const typeOf = (type: string): string => (type === "" ? "classic" : type.toLowerCase());

/** For a group that does not exist. */
export async function unknownGroup(client: KafkaClient, group: string): Promise<UserError> {
  if ((await settingsOf(client, group)).size > 0)
    return new UserError(
      `group ${group} does not exist apart from its settings: it has no members or offsets; "${commandOn("groups describe", group)}" shows the settings`,
    );
  const known = (await allGroups(client)).groups.map((one) => one.group);
  const near = didYouMean(group, known);
  return new UserError(
    `group ${group} does not exist${near === "" ? ";" : near} "kontiki groups list" shows all groups`,
  );
}

/** The last version that tells a user's rights on a group that does not exist. */
const RIGHTS_WITHOUT_GROUP = 5;

/** None where they cannot be read. The right is checked first, or a misspelt name would be a refusal in the audit log. */
async function settingsOf(client: KafkaClient, group: string): Promise<GroupSettings> {
  const request = (version: number) => ({ groups: [group], includeAuthorizedOperations: version >= 3 });
  const reading = withCoordinator(client, group, async (at) => {
    const [found] = (await at.ask(DescribeGroupsRequest, DescribeGroupsResponse, request, RIGHTS_WITHOUT_GROUP)).groups;
    if (!isAuthorized(found?.authorizedOperations ?? UNKNOWN_RIGHTS, "describe-configs")) return undefined;
    return (await ownSettings(client, [group])).settings.get(group);
  });
  return (await answered(reading)) ?? new Map<string, string>();
}

/** Settings can be given before the first member joins, and outlast the group. */
async function describeAbsent(client: KafkaClient, group: string): Promise<CommandResult> {
  const settings = await settingsOf(client, group);
  if (settings.size === 0) throw await unknownGroup(client, group);
  const { text, data } = settingsResult(group, settings);
  return {
    text: `${group}  has only settings: no members and no offsets\n${text}`,
    data: { ...data, type: null, state: null, partitions: [] },
  };
}

export async function describeGroup(client: KafkaClient, group: string): Promise<CommandResult> {
  const { membership, committed } = await lookUpGroup(client, group);
  const { type, state, members } = membership;
  if (type === "share") return describeShareGroup(client, group, membership);
  const owners = ownersOf(membership);
  const places = new Map([...owners.keys(), ...committed.keys()].map((key) => [key, partitionOf(key)]));
  if (places.size === 0 && isAbsent(membership)) return describeAbsent(client, group);
  const bounds = await knownBounds(client, await visible(client, [...places.values()], committed));
  const partitions = [...places]
    .map(([key, place]) => ({
      ...place,
      ...progress(committed.get(key) ?? null, bounds.get(key) ?? null),
      member: owners.get(key)?.at(-1)?.name ?? null,
    }))
    .sort(byPartition);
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
  const text = [
    `${group}  ${state ?? "members unknown"}${type === "classic" ? "" : `  ${type} protocol`}`,
    table(["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "MEMBER"], rows),
    ...(tasks.length === 0 ? [] : ["", table(["MEMBER", "ACTIVE TASKS", "STANDBY TASKS"], taskRows)]),
    ...outOfRangeNotes(group, partitions),
  ].join("\n");
  return { text, data: { group, type, state, partitions, ...(type === "streams" && { members: tasks }) } };
}

interface Progress {
  readonly committed: number | null;
  readonly start: number | null;
  readonly end: number | null;
  /** Records that are not consumed yet, without those that were deleted. */
  readonly lag: number | null;
  /** True where the partition does not have the committed offset: its log starts after it, or ends before it. */
  readonly outOfRange: boolean;
}

export function progress(committed: number | null, bounds: Pick<Bounds, "start" | "end"> | null): Progress {
  const { start, end } = bounds ?? { start: null, end: null };
  if (start === null || end === null || committed === null)
    return { committed, start, end, lag: null, outOfRange: false };
  const lag = Math.max(0, end - Math.max(committed, start));
  return { committed, start, end, lag, outOfRange: committed < start || committed > end };
}

const NAMED = 3;

/** Where consumers of such a group continue is up to their own setting, which brokers do not know. */
function outOfRangeNotes(group: string, partitions: readonly (TopicPartition & Progress)[]): readonly string[] {
  const lost = partitions.filter((one) => one.outOfRange);
  if (lost.length === 0) return [];
  const named = lost
    .slice(0, NAMED)
    .map((one) => `${partitionKey(one)} no longer has offset ${one.committed}, but ${one.start} to ${one.end}`);
  const more = lost.length > NAMED ? `, and ${counted(lost.length - NAMED, "other partition")} likewise` : "";
  return [
    "",
    `note: ${named.join(", ")}${more}. The group's consumers go on where their auto.offset.reset says:`,
    "earliest at the first record that is left, latest at the end without reading those, none with an error.",
    `"${commandOn("groups reset", group, "--to earliest")}" decides it for them while they are stopped.`,
  ];
}

/** Members name all their topics, also those that this user may not see: such topics are left out, since requests about them would fail. */
export async function visible(
  client: KafkaClient,
  places: readonly TopicPartition[],
  committed: ReadonlyMap<string, number>,
): Promise<readonly TopicPartition[]> {
  const known = new Set([...committed.keys()].map((key) => partitionOf(key).topic));
  if (places.every(({ topic }) => known.has(topic))) return places;
  for (const topic of await visibleTopics(client)) known.add(topic);
  return places.filter(({ topic }) => known.has(topic));
}
