/** Lists, describes and deletes classic, consumer, share and streams groups. */
import type { GroupType } from "../../protocol/reports/group-view-types.js";
import { errorName } from "../../protocol/wire/errors.js";
import { ConsumerProtocolAssignment } from "../../protocol/wire/internal/consumer-protocol.js";
import { decodeVersioned } from "../../protocol/wire/internal/version-prefix.js";
import { DescribeGroupsRequest, DescribeGroupsResponse } from "../../protocol/wire/messages/15-describe-groups.js";
import { ListGroupsRequest, ListGroupsResponse } from "../../protocol/wire/messages/16-list-groups.js";
import { DeleteGroupsRequest, DeleteGroupsResponse } from "../../protocol/wire/messages/42-delete-groups.js";
import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
} from "../../protocol/wire/messages/69-consumer-group-describe.js";
import {
  ShareGroupDescribeRequest,
  ShareGroupDescribeResponse,
} from "../../protocol/wire/messages/77-share-group-describe.js";
import {
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from "../../protocol/wire/messages/89-streams-group-describe.js";
import { UNKNOWN_OPERATIONS } from "../cluster/authorized-operations.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { errorOf, type Rejection, permissionFor } from "../cluster/error-responses.js";
import { partitionKey, type TopicPartition } from "../cluster/topic-partition.js";

export interface ListedGroup {
  readonly group: string;
  readonly state: string;
  /** "classic" if the broker does not report types. A newer broker may report a type that is not in `GroupType`. */
  readonly type: GroupType;
}

export interface GroupMember {
  readonly id: string;
  /** The member's client id and address. */
  readonly name: string;
  readonly partitions: readonly TopicPartition[];
  /** Only members of a streams group have tasks. */
  readonly tasks?: { readonly active: readonly string[]; readonly standby: readonly string[] };
}

export interface GroupDescription {
  readonly type: GroupType;
  /** The group state, or null if the group does not exist. */
  readonly state: string | null;
  readonly members: readonly GroupMember[];
  /** Set only for classic groups. Empty if an offset commit created the group and it has never had a member. */
  readonly protocolType?: string;
}

/** The group does not exist, or is deleted. */
export const isAbsent = ({ state }: GroupDescription): boolean => state === null || state === "Dead";

/** Returns the client id and address, without the Java-style leading slash that brokers put in the address. */
export const memberName = (member: { readonly clientId: string; readonly clientHost: string }): string =>
  `${member.clientId} ${member.clientHost.replace(/^\//, "")}`;

/** Restores the slash in a `memberName`, because scripts expect it in `kontiki groups describe --json`. */
export const releasedName = (name: string): string => name.replace(/ ([^ /]+)$/, " /$1");

/** The members that read each partition, by `partitionKey`. Only in a share group can a partition have several. */
export function ownersOf({ members }: GroupDescription): ReadonlyMap<string, readonly GroupMember[]> {
  const owners = new Map<string, GroupMember[]>();
  for (const member of members)
    for (const key of member.partitions.map(partitionKey)) owners.set(key, [...(owners.get(key) ?? []), member]);
  return owners;
}

/** Lists the groups that this broker coordinates. @param what the prefix for error messages */
export async function listGroups(broker: KafkaClient, what = "cannot list the groups"): Promise<ListedGroup[]> {
  const response = await broker.ask(ListGroupsRequest, ListGroupsResponse, {});
  if (response.errorCode !== 0) throw errorOf(what, response);
  return response.groups.map(({ groupId: group, groupState: state, groupType }) => {
    return { group, state, type: (groupType.toLowerCase() || "classic") as GroupType }; // see ListedGroup
  });
}

/** Tries the describe API of each group type in turn, because each finds only groups of its own type. */
export async function describeGroup(coordinator: KafkaClient, group: string): Promise<GroupDescription> {
  const usual = (await consumerGroup(coordinator, group)) ?? (await classicGroup(coordinator, group));
  if (!isAbsent(usual)) return usual;
  return (await shareGroup(coordinator, group)) ?? (await streamsGroup(coordinator, group)) ?? usual;
}

/**
 * The first DescribeGroups version that reports authorized operations, and the last that does so for unknown groups.
 */
const RIGHTS_VERSIONS = { first: 3, last: 5 } as const;

/** Returns the user's authorized operations on a group, which need not exist, as a bit field for `isAuthorized`. */
export async function describeGroupRights(coordinator: KafkaClient, group: string): Promise<number> {
  const { groups } = await coordinator.ask(
    DescribeGroupsRequest,
    DescribeGroupsResponse,
    (version) => ({ groups: [group], includeAuthorizedOperations: version >= RIGHTS_VERSIONS.first }),
    RIGHTS_VERSIONS.last,
  );
  return groups[0]?.authorizedOperations ?? UNKNOWN_OPERATIONS;
}

/** Deletes a group and its offsets. Succeeds if the group does not exist. @throws UserError: NON_EMPTY_GROUP */
export async function deleteGroup(coordinator: KafkaClient, group: string): Promise<void> {
  const { results } = await coordinator.ask(DeleteGroupsRequest, DeleteGroupsResponse, { groupsNames: [group] });
  const failed = results.find(({ errorCode }) => errorCode !== 0 && errorName(errorCode) !== "GROUP_ID_NOT_FOUND");
  if (failed !== undefined)
    throw errorOf(`cannot delete group ${group}`, failed, permissionFor(coordinator, "DeleteGroups", group));
}

/** All four describe APIs require the same permission. @returns null for a group of another type */
function groupIn<Group extends Rejection>(
  coordinator: KafkaClient,
  group: string,
  { groups: [found] }: { readonly groups: readonly Group[] },
): Group | null {
  const error = errorName(found?.errorCode ?? 0);
  if (found === undefined || error === "GROUP_ID_NOT_FOUND" || error === "UNSUPPORTED_VERSION") return null;
  if (error === "NONE") return found;
  throw errorOf(`group ${group}`, found, permissionFor(coordinator, "DescribeGroups", group));
}

const partitionsOf = (topic: string, partitions: readonly number[]) =>
  partitions.map((partition) => ({ topic, partition }));

type AssignedMember = Pick<
  ShareGroupDescribeResponse["groups"][number]["members"][number],
  "memberId" | "clientId" | "clientHost" | "assignment"
>;

function assignedMember(member: AssignedMember): GroupMember {
  const { topicPartitions } = member.assignment;
  const partitions = topicPartitions.flatMap((topic) => partitionsOf(topic.topicName, topic.partitions));
  return { id: member.memberId, name: memberName(member), partitions };
}

async function consumerGroup(client: KafkaClient, group: string): Promise<GroupDescription | null> {
  if (!client.speaks(ConsumerGroupDescribeRequest)) return null;
  const response = await client.ask(ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, { groupIds: [group] });
  const found = groupIn(client, group, response);
  return found && { type: "consumer", state: found.groupState, members: found.members.map(assignedMember) };
}

async function shareGroup(client: KafkaClient, group: string): Promise<GroupDescription | null> {
  if (!client.speaks(ShareGroupDescribeRequest)) return null;
  const response = await client.ask(ShareGroupDescribeRequest, ShareGroupDescribeResponse, { groupIds: [group] });
  const found = groupIn(client, group, response);
  return found && { type: "share", state: found.groupState, members: found.members.map(assignedMember) };
}

/** A task reads one partition of each source of its subtopology. */
async function streamsGroup(client: KafkaClient, group: string): Promise<GroupDescription | null> {
  if (!client.speaks(StreamsGroupDescribeRequest)) return null;
  const response = await client.ask(StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, { groupIds: [group] });
  const found = groupIn(client, group, response);
  if (found === null) return null;
  const sources = new Map(
    found.topology?.subtopologies?.map(({ subtopologyId, sourceTopics, repartitionSourceTopics }) => [
      subtopologyId,
      [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)],
    ]),
  );
  const members = found.members.map((member): GroupMember => {
    const { activeTasks, standbyTasks, warmupTasks } = member.assignment;
    const names = (tasks: typeof activeTasks) =>
      tasks.flatMap(({ subtopologyId, partitions }) => partitions.map((index) => `${subtopologyId}_${index}`));
    return {
      id: member.memberId,
      name: memberName(member),
      partitions: activeTasks.flatMap(({ subtopologyId, partitions }) =>
        (sources.get(subtopologyId) ?? []).flatMap((topic) => partitionsOf(topic, partitions)),
      ),
      tasks: { active: names(activeTasks), standby: names([...standbyTasks, ...warmupTasks]) },
    };
  });
  return { type: "streams", state: found.groupState, members };
}

async function classicGroup(client: KafkaClient, group: string): Promise<GroupDescription> {
  const response = await client.ask(DescribeGroupsRequest, DescribeGroupsResponse, { groups: [group] });
  const found = groupIn(client, group, response);
  if (found === null) return { type: "classic", state: null, members: [], protocolType: "" };
  const { protocolType } = found;
  const members = found.members.map((member): GroupMember => {
    // A member has no assignment while its group rebalances.
    const assigned =
      protocolType === "consumer" && member.memberAssignment.length > 0
        ? decodeVersioned(ConsumerProtocolAssignment, member.memberAssignment, "read-last").assignedPartitions
        : [];
    const partitions = assigned.flatMap(({ topic, partitions: indexes }) => partitionsOf(topic, indexes));
    return { id: member.memberId, name: memberName(member), partitions };
  });
  return { type: "classic", state: found.groupState, members, protocolType };
}
