/**
 * Adds partition assignments to the history, from SyncGroup for classic groups and from heartbeats for KIP-848 groups.
 */
import { ConsumerProtocolAssignment } from "../../../protocol/wire/internal/consumer-protocol.js";
import { decodeVersioned } from "../../../protocol/wire/internal/version-prefix.js";
import { getOrInsert } from "../../simulator/map-helpers.js";
import type { Member } from "../../simulator/oracle/client-operation-history.js";
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import { brokersResponse, type CallOf, callsOf, decoded } from "./decode-recorded-requests.js";
import type { Groups } from "./select-checkable-groups.js";
import type { Source } from "./builder-context.js";
import { shownUnless } from "./timeline.js";

type Heartbeat = CallOf<"ConsumerGroupHeartbeat">;

export function addAssignments({ evidence, topics, timeline }: Source, groups: Groups): void {
  const joins = new Map<string, CallOf<"JoinGroup">[]>();
  for (const call of callsOf(evidence, "JoinGroup")) {
    const { request, response } = call;
    if (response?.errorCode === 0 && request.protocolType === "consumer")
      getOrInsert(joins, `${response.generationId} ${response.memberId} ${request.groupId}`, () => []).push(call);
  }
  for (const call of callsOf(evidence, "SyncGroup")) {
    const { groupId: group, generationId: generation, memberId, groupInstanceId: instance } = call.request;
    const response = brokersResponse(call);
    const join = joins.get(`${generation} ${memberId} ${group}`)?.findLast(({ endedMs }) => endedMs <= call.sentMs);
    if (response?.errorCode !== 0 || join === undefined) continue;
    const assignment = decoded(() => decodeVersioned(ConsumerProtocolAssignment, response.assignment, "read-last"));
    const partitions = (assignment?.assignedPartitions ?? []).flatMap(({ topic: name, partitions }) =>
      partitions.flatMap((index) => topics.partition({ name }, index, call) ?? []),
    );
    const member = { group, name: call.client };
    const assigned = {
      member,
      memberId,
      instance,
      generation,
      joinedMs: join.sentMs,
      invokedMs: call.sentMs,
      partitions,
    };
    const isCheckable = groups.hasGenerations(group) && groups.isCheckable(group, call.endedMs);
    timeline.add({ f: "assigned", atMs: call.endedMs, assigned }, shownUnless(isCheckable));
  }
}

export function addHoldings(source: Source, groups: Groups): void {
  const members = new Map<string, { readonly member: Member; readonly beats: Heartbeat[] }>();
  for (const call of callsOf(source.evidence, "ConsumerGroupHeartbeat")) {
    const { request, response, client } = call;
    const id = request.memberId === "" ? response?.memberId : request.memberId;
    const member = { group: request.groupId, name: `${client} (${id})` };
    if (typeof id === "string")
      getOrInsert(members, `${id} ${member.group}`, () => ({ member, beats: [] })).beats.push(call);
  }
  for (const { member, beats } of members.values()) addHeld(source, groups, member, beats);
}

/**
 * A member owns a partition from the response that assigns it until the first request that no longer lists it. The
 * member can be fenced without noticing, for example by `advance`, so its ownership counts only if its next heartbeat
 * is accepted.
 */
function addHeld({ topics, timeline }: Source, groups: Groups, member: Member, beats: readonly Heartbeat[]): void {
  let held: readonly Partition[] = [];
  for (const [i, call] of beats.entries()) {
    const { request, sentMs, endedMs } = call;
    const partitionsIn = (list: NonNullable<Heartbeat["request"]["topicPartitions"]>) =>
      list.flatMap(({ topicId, partitions }) =>
        partitions.flatMap((index) => topics.partition({ name: "", topicId }, index, call) ?? []),
      );
    const add = (atMs: number, partitions: readonly Partition[], isClaim: boolean) => {
      const isChanged = partitions.length !== held.length;
      held = partitions;
      if (isChanged) timeline.add({ f: "held", atMs, held: { member, partitions, heardMs: sentMs } }, "shown");
      const claimed = isClaim && groups.isCheckable(member.group, atMs) ? partitions : [];
      timeline.add({ f: "held", atMs, held: { member, partitions: claimed, heardMs: sentMs } }, "checked");
    };

    const owned = request.memberEpoch <= 0 ? [] : request.topicPartitions && partitionsIn(request.topicPartitions);
    add(sentMs, owned === null ? held : held.filter((one) => owned.includes(one)), false);
    const response = brokersResponse(call);
    const next = beats[i + 1];
    if (response?.errorCode !== 0 || request.memberEpoch < 0 || (next?.sentMs ?? Infinity) < endedMs) continue;
    const isConfirmed = next !== undefined && next.request.memberEpoch > 0 && brokersResponse(next)?.errorCode === 0;
    add(endedMs, [...new Set([...held, ...partitionsIn(response.assignment?.topicPartitions ?? [])])], isConfirmed);
  }
}
