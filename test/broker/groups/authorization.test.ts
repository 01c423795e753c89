/** Clients with limited permissions get the same errors as from Apache Kafka. */
import { expect, test } from "vitest";
import { NO_UUID, uuid } from "../../../src/platform/base/branded-id-types.js";
import type { Authorizer } from "../../../src/broker/server/authorizer.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { Consumer, stable } from "./consumer.js";
import { context, GroupSim, named, TOPIC_IDS } from "./sim.js";

/** Denies the listed actions, each written as "operation type name". */
const denies = (...denied: string[]): Authorizer => ({
  allows: (_who, operation, type, name) => !denied.includes(`${operation} ${type} ${name}`),
  allowsAny: () => true,
});

/** A group with one member, and offsets of two topics. */
async function started(...denied: string[]): Promise<{ readonly sim: GroupSim; readonly member: Consumer }> {
  const sim = await GroupSim.started();
  const member = new Consumer(sim);
  await stable(sim, [member]);
  await member.committed(4);
  await member.committed(5, { topic: "u" });
  sim.api.authorizer = denies(...denied);
  return { sim, member };
}

async function now<T>(sim: GroupSim, promise: Promise<T>): Promise<T> {
  const answer = await sim.now(promise);
  if (answer === "waits") throw new Error("there is nothing to wait for");
  return answer as T;
}

test("join, sync, heartbeat, leave and commit need READ on the group, and a denial does not disturb the group", async () => {
  const { sim, member } = await started("read group g");
  const { memberId } = member;
  for (let version = 0; version <= 9; version++) {
    const joined = await now(sim, new Consumer(sim, { version }).joinOnce());
    expect(joined).toMatchObject({ generationId: -1, memberId: "", leader: "", members: [] });
    expect([named(joined), joined.protocolName]).toEqual(["GROUP_AUTHORIZATION_FAILED", version >= 7 ? null : ""]);
  }
  expect(named(await now(sim, member.sync()))).toBe("GROUP_AUTHORIZATION_FAILED");
  expect(await member.heartbeat()).toBe("GROUP_AUTHORIZATION_FAILED");
  expect(await member.leave()).toBe("GROUP_AUTHORIZATION_FAILED");
  expect(named(await sim.api.leaveGroup({ groupId: "g", memberId, members: [] }, context(1)))).toBe(
    "GROUP_AUTHORIZATION_FAILED",
  );
  for (const version of [2, 8, 9]) expect(await member.committed(9, { version })).toBe("GROUP_AUTHORIZATION_FAILED");
  expect(await member.fetch()).toBe(4);
  sim.api.authorizer = denies();
  expect(await member.heartbeat()).toBe("NONE");
});

test("a commit needs READ on each topic, by name or by id, and an unknown id reveals nothing about permissions", async () => {
  const { sim, member } = await started("read topic t");
  expect(await member.committed(9)).toBe("TOPIC_AUTHORIZATION_FAILED");
  expect(await member.committed(9, { topic: "u" })).toBe("NONE");
  const partition = (partitionIndex: number, offset: bigint) => ({
    partitionIndex,
    committedOffset: offset,
    committedLeaderEpoch: -1,
    committedMetadata: null,
  });
  const unknown = uuid("BBBBBBBBBBBBBBBBBBBBBA");
  const answer = await now(
    sim,
    sim.api.offsetCommit(
      {
        groupId: "g",
        generationIdOrMemberEpoch: member.generation,
        memberId: member.memberId,
        topics: [
          { topicId: TOPIC_IDS.t, partitions: [partition(0, 20n), partition(1, 21n)] },
          { topicId: TOPIC_IDS.u, partitions: [partition(0, 22n), partition(7, 23n), partition(1, 24n)] },
          { topicId: unknown, partitions: [partition(0, 25n)] },
        ],
      },
      context(10),
    ),
  );
  expect(answer.topics?.map((topic) => topic.partitions?.map((one) => errorName(one.errorCode ?? -1)))).toEqual([
    ["TOPIC_AUTHORIZATION_FAILED", "TOPIC_AUTHORIZATION_FAILED"],
    ["NONE", "UNKNOWN_TOPIC_OR_PARTITION", "NONE"],
    ["UNKNOWN_TOPIC_ID"],
  ]);
  expect([await member.fetch(), await member.fetch({ topic: "u" })]).toEqual([4, 22]);
  expect(await member.fetch({ topic: "u", partition: 1 })).toBe(24);
});

test("OffsetFetch needs DESCRIBE on the group and each topic; fetching all offsets returns only authorized topics", async () => {
  const { sim, member } = await started("describe topic t", "describe group secret");
  expect(await member.fetch()).toBe("TOPIC_AUTHORIZATION_FAILED");
  const asked = ["t", "u", "t"].map((name) => ({ name, topicId: NO_UUID, partitionIndexes: [0] }));
  const group = (groupId: string, topics: typeof asked | null) => ({
    groupId,
    memberId: null,
    memberEpoch: -1,
    topics,
  });
  const answer = await now(
    sim,
    sim.api.offsetFetch(
      { groups: [group("secret", asked), group("g", asked), group("g", null)], requireStable: false },
      context(8),
    ),
  );
  expect(
    answer.groups?.map((one) => [
      errorName(one.errorCode ?? -1),
      ...(one.topics ?? []).map((topic) => `${topic.name} ${topic.partitions?.[0]?.committedOffset}`),
    ]),
  ).toEqual([["GROUP_AUTHORIZATION_FAILED"], ["NONE", "t -1", "u 5", "t -1"], ["NONE", "u 5"]]);
  const old = await sim.api.offsetFetch(
    { groupId: "secret", topics: [{ name: "t", partitionIndexes: [0, 1] }], requireStable: false },
    context(1),
  );
  expect(old.topics?.[0]?.partitions?.map((one) => errorName(one.errorCode ?? -1))).toEqual([
    "GROUP_AUTHORIZATION_FAILED",
    "GROUP_AUTHORIZATION_FAILED",
  ]);
});

test("without DESCRIBE on the group, FindCoordinator returns no coordinator and creates no topic", async () => {
  const { sim } = await started("describe group secret");
  sim.topics = sim.topics.filter((topic) => topic.name !== "__consumer_offsets");
  const answer = await sim.api.findCoordinator({ keyType: 0, coordinatorKeys: ["secret"] }, context(4));
  expect(answer.coordinators?.map(named)).toEqual(["GROUP_AUTHORIZATION_FAILED"]);
  expect(sim.admin).toEqual([]);
});

test("without DESCRIBE, a group cannot be described, and is listed only with DESCRIBE on the cluster", async () => {
  const { sim } = await started("describe group g");
  const both = { groups: ["g", "h"], includeAuthorizedOperations: true };
  const described = await now(sim, sim.api.describeGroups(both, context(6)));
  expect(described.groups?.map(named)).toEqual(["GROUP_AUTHORIZATION_FAILED", "GROUP_ID_NOT_FOUND"]);
  const list = async () => {
    const answer = await now(sim, sim.api.listGroups({ statesFilter: [], typesFilter: [] }, context(5)));
    return [named(answer), ...(answer.groups ?? []).map((group) => group.groupId)];
  };
  expect(await list()).toEqual(["NONE", "g"]);
  sim.api.authorizer = denies("describe group g", "describe cluster kafka-cluster");
  expect(await list()).toEqual(["NONE"]);
  sim.api.authorizer = denies("describe cluster kafka-cluster");
  expect(await list()).toEqual(["NONE", "g"]);
});

test("groups and offsets are deleted with DELETE on the group, offsets with READ on the topic too", async () => {
  const { sim, member } = await started("delete group g", "read topic u");
  await new Consumer(sim, { group: "h" }).committed(1);
  await member.leave();
  const deleted = await now(sim, sim.api.deleteGroups({ groupsNames: ["g", "h", "g"] }, context(2)));
  expect(deleted.results?.map((one) => `${one.groupId} ${named(one)}`)).toEqual([
    "g GROUP_AUTHORIZATION_FAILED",
    "h NONE",
  ]);
  const partitions = [{ partitionIndex: 0 }];
  const request = { groupId: "g", topics: ["u", "t", "nowhere"].map((name) => ({ name, partitions })) };
  expect(await now(sim, sim.api.offsetDelete(request, context(0)))).toMatchObject({ errorCode: 30, topics: [] });
  expect(await member.fetch()).toBe(4);
  sim.api.authorizer = denies("read topic u");
  const answer = await now(sim, sim.api.offsetDelete(request, context(0)));
  expect(answer.topics?.map((topic) => errorName(topic.partitions?.[0]?.errorCode ?? -1))).toEqual([
    "TOPIC_AUTHORIZATION_FAILED",
    "NONE",
    "UNKNOWN_TOPIC_OR_PARTITION",
  ]);
  expect([await member.fetch(), await member.fetch({ topic: "u" })]).toEqual([-1, 5]);
});
