/** The members of a group of any type, from its coordinator. Each type has its own API, which knows no group of another. */
import { errorName } from "../../protocol/wire/errors.js";
import { ConsumerProtocolAssignment } from "../../protocol/wire/internal/consumer-protocol.js";
import { decodeVersioned } from "../../protocol/wire/internal/prefix.js";
import { DescribeGroupsRequest, DescribeGroupsResponse } from "../../protocol/wire/messages/15-describe-groups.js";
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
import { errorOf, missingRight } from "../../client/cluster/missing-right.js";
import type { Refusal } from "../../client/cluster/refusals.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

/** The protocol of its members. Brokers that do not report it know only the classic one. */
export type GroupType = "classic" | "consumer" | "share" | "streams";

export interface Member {
  readonly id: string;
  /** Client id and address. */
  readonly name: string;
  readonly partitions: readonly TopicPartition[];
  /** In a streams group. */
  readonly tasks?: { readonly active: readonly string[]; readonly standby: readonly string[] };
}

export interface Membership {
  readonly type: GroupType;
  /** Null where there is no such group. */
  readonly state: string | null;
  readonly members: readonly Member[];
}

/** The group does not exist, or is deleted. */
export const isAbsent = ({ state }: Membership): boolean => state === null || state === "Dead";

export const memberName = (one: { readonly clientId: string; readonly clientHost: string }): string =>
  `${one.clientId} ${one.clientHost}`;

/** By partition. Only in a share group can one have several. */
export function ownersOf({ members }: Membership): ReadonlyMap<string, readonly Member[]> {
  const owners = new Map<string, Member[]>();
  for (const member of members)
    for (const key of member.partitions.map(partitionKey)) owners.set(key, [...(owners.get(key) ?? []), member]);
  return owners;
}

export async function membershipOf(coordinator: KafkaClient, group: string): Promise<Membership> {
  const usual = (await consumerMembers(coordinator, group)) ?? (await classicMembers(coordinator, group));
  if (!isAbsent(usual)) return usual;
  return (await shareMembers(coordinator, group)) ?? (await streamsMembers(coordinator, group)) ?? usual;
}

/** Null for a group of another type. All four APIs need the same right. */
function described<Group extends Refusal>([found]: readonly Group[], group: string): Group | null {
  const error = errorName(found?.errorCode ?? 0);
  if (found === undefined || error === "GROUP_ID_NOT_FOUND" || error === "UNSUPPORTED_VERSION") return null;
  if (error === "NONE") return found;
  throw errorOf(`group ${group}`, found, missingRight("DescribeGroups", found.errorCode, group));
}

const placesOf = (topic: string, partitions: readonly number[]) =>
  partitions.map((partition) => ({ topic, partition }));

type Assigned = Pick<
  ShareGroupDescribeResponse["groups"][number]["members"][number],
  "memberId" | "clientId" | "clientHost" | "assignment"
>;

function assignedMember(one: Assigned): Member {
  const partitions = one.assignment.topicPartitions.flatMap((of) => placesOf(of.topicName, of.partitions));
  return { id: one.memberId, name: memberName(one), partitions };
}

async function consumerMembers(at: KafkaClient, group: string): Promise<Membership | null> {
  if (!at.speaks(ConsumerGroupDescribeRequest)) return null;
  const { groups } = await at.ask(ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, { groupIds: [group] });
  const found = described(groups, group);
  return found && { type: "consumer", state: found.groupState, members: found.members.map(assignedMember) };
}

async function shareMembers(at: KafkaClient, group: string): Promise<Membership | null> {
  if (!at.speaks(ShareGroupDescribeRequest)) return null;
  const { groups } = await at.ask(ShareGroupDescribeRequest, ShareGroupDescribeResponse, { groupIds: [group] });
  const found = described(groups, group);
  return found && { type: "share", state: found.groupState, members: found.members.map(assignedMember) };
}

/** A task reads one partition of each source of its subtopology. */
async function streamsMembers(at: KafkaClient, group: string): Promise<Membership | null> {
  if (!at.speaks(StreamsGroupDescribeRequest)) return null;
  const { groups } = await at.ask(StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, { groupIds: [group] });
  const found = described(groups, group);
  if (found === null) return null;
  const sources = new Map(
    found.topology?.subtopologies?.map((one) => [
      one.subtopologyId,
      [...one.sourceTopics, ...one.repartitionSourceTopics.map(({ name }) => name)],
    ]),
  );
  const members = found.members.map((one): Member => {
    const { activeTasks, standbyTasks, warmupTasks } = one.assignment;
    const names = (tasks: typeof activeTasks) =>
      tasks.flatMap(({ subtopologyId, partitions }) => partitions.map((index) => `${subtopologyId}_${index}`));
    return {
      id: one.memberId,
      name: memberName(one),
      partitions: activeTasks.flatMap(({ subtopologyId, partitions }) =>
        (sources.get(subtopologyId) ?? []).flatMap((topic) => placesOf(topic, partitions)),
      ),
      tasks: { active: names(activeTasks), standby: names([...standbyTasks, ...warmupTasks]) },
    };
  });
  return { type: "streams", state: found.groupState, members };
}

async function classicMembers(at: KafkaClient, group: string): Promise<Membership> {
  const found = described(
    (await at.ask(DescribeGroupsRequest, DescribeGroupsResponse, { groups: [group] })).groups,
    group,
  );
  if (found === null) return { type: "classic", state: null, members: [] };
  const members = found.members.map((one): Member => {
    const isAssigned = found.protocolType === "consumer" && one.memberAssignment.length > 0; // not while it rebalances
    const assigned = isAssigned
      ? decodeVersioned(ConsumerProtocolAssignment, one.memberAssignment, "read-last").assignedPartitions
      : [];
    const partitions = assigned.flatMap((of) => placesOf(of.topic, of.partitions));
    return { id: one.memberId, name: memberName(one), partitions };
  });
  return { type: "classic", state: found.groupState, members };
}
