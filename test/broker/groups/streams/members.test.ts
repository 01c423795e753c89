/**
 * Streams groups, tested through their APIs: the responses to each member, which commits are accepted, and the state
 * after a failover.
 */
import { describe, expect, test } from "vitest";
import type { Authorizer } from "../../../../src/broker/server/authorizer.js";
import { Producer, TransactionsOf } from "../producer.js";
import { context, named } from "../sim.js";
import { COUNTING, settle, StreamsSim, Thread, type Said } from "./sim.js";

const STANDBY = { "group.streams.num.standby.replicas": 1 };
const LEAVE = { memberEpoch: -1 };

async function started(settings = {}, onJoin: Said = {}) {
  const sim = await StreamsSim.started(settings);
  return { sim, a: new Thread(sim, "a0", onJoin), b: new Thread(sim, "b0", onJoin) };
}

async function commit(sim: StreamsSim, memberId: string, epoch: number, partitionIndex: number) {
  const topics = [{ name: "t", partitions: [{ partitionIndex, committedOffset: 7n }] }];
  const body = { groupId: "g", memberId, generationIdOrMemberEpoch: epoch, topics };
  return named((await sim.answered(sim.api.offsetCommit(body, context(9)))).topics?.[0]?.partitions?.[0] ?? {});
}

async function committed(sim: StreamsSim) {
  const groups = [{ groupId: "g", topics: [{ name: "t", partitionIndexes: [0] }] }];
  const answer = await sim.answered(sim.api.offsetFetch({ groups }, context(9)));
  return answer.groups?.[0]?.topics?.[0]?.partitions?.[0]?.committedOffset;
}

const denying = (...rights: string[]): Authorizer => ({
  allows: (_, operation, type, name) => !rights.some((one) => `${operation} ${type} ${name}`.startsWith(one)),
  allowsAny: () => true,
});

describe("tasks", () => {
  test("a task moves once its member has revoked it, and the waiting member heartbeats sooner", async () => {
    const { sim, a, b } = await started();
    await a.beat();
    await b.beat();
    await a.beat();
    await b.beat();
    expect([a.active, b.active, b.last?.heartbeatIntervalMs]).toEqual([["0_0", "0_1"], [], 500]);
    expect((await sim.describe()).groupState).toBe("Reconciling");
    await a.beat();
    await b.beat();
    expect([b.active, b.last?.heartbeatIntervalMs]).toEqual([["0_2"], 5_000]);
    expect((await sim.describe()).groupState).toBe("Stable");
  });

  test("the first assignment waits for further members, and later ones for the interval", async () => {
    const delays = { "group.streams.initial.rebalance.delay.ms": 3_000, "group.streams.assignment.interval.ms": 1_000 };
    const { sim, a, b } = await started(delays);
    await a.beat();
    expect([a.active, a.statuses, a.last?.heartbeatIntervalMs]).toEqual([[], ["ASSIGNMENT_DELAYED"], 3_000]);
    await b.beat();
    await sim.clock.advance(3_000);
    await a.beat();
    expect([a.active.length, a.statuses]).toEqual([2, []]);
    await b.beat(LEAVE);
    await a.beat();
    expect([a.active.length, a.statuses]).toEqual([2, ["ASSIGNMENT_DELAYED"]]);
    await sim.clock.advance(1_000);
    await a.beat();
    expect(a.active).toHaveLength(3);
  });

  test("standbys follow the group's setting", async () => {
    const { sim, a, b } = await started();
    await settle(a, b);
    sim.groupSettings.set("g", new Map([["streams.num.standby.replicas", "1"]]));
    await settle(a, b);
    expect([a.standby, b.standby]).toEqual([b.active, a.active]);
  });

  test("a lost response is repeated, and a member with an even older epoch is fenced", async () => {
    const { sim, a, b } = await started();
    await settle(a, b);
    await b.beat(LEAVE);
    await sim.answered(sim.heartbeat(a.request, a.connection));
    expect(await a.beat()).toBe("NONE");
    expect(a.active).toHaveLength(3);
    expect(await a.beat({ memberEpoch: a.epoch - 2 })).toBe("FENCED_MEMBER_EPOCH");
  });

  test("a late heartbeat on an old connection releases no task", async () => {
    const { sim, a, b } = await started();
    const [late, connection] = [a.request, a.connection];
    a.connection = sim.connect();
    await a.beat();
    await b.beat();
    await sim.answered(sim.heartbeat(late, connection));
    await b.beat();
    expect([a.active.length, b.active]).toEqual([3, []]);
  });

  test("a silent member loses its tasks after the session timeout, which restarts on a new coordinator", async () => {
    const { sim, a, b } = await started();
    await settle(a, b);
    await sim.clock.advance(30_000);
    await sim.failover();
    await sim.clock.advance(44_000);
    await a.beat();
    expect(a.active).toHaveLength(2);
    await sim.clock.advance(2_000);
    await a.beat();
    expect([a.active.length, await b.beat()]).toEqual([3, "UNKNOWN_MEMBER_ID"]);
  });

  test("a member that does not revoke in time is removed, even if the log rejects that at first", async () => {
    const { sim, a, b } = await started();
    await a.beat();
    const all = a.tasks;
    await b.beat();
    await a.beat();
    await sim.clock.advance(19_000);
    expect(await a.beat(all)).toBe("NONE");
    sim.partition.refuse = "NOT_ENOUGH_REPLICAS";
    await sim.clock.advance(1_500);
    sim.partition.refuse = null;
    await sim.clock.advance(1_000);
    await b.beat();
    expect([b.active.length, await a.beat()]).toEqual([3, "UNKNOWN_MEMBER_ID"]);
  });

  test("no member receives a task before the assignment is committed", async () => {
    const { sim, a } = await started();
    sim.partition.auto = false;
    const joining = sim.heartbeat(a.request, a.connection);
    expect(await sim.now(joining)).toBe("waits");
    sim.partition.commit();
    expect((await sim.answered(joining)).activeTasks).toHaveLength(1);
  });

  test("the assignment epoch of an empty group is its group epoch", async () => {
    const { sim, a } = await started();
    await a.beat();
    await a.beat(LEAVE);
    expect(await sim.describe()).toMatchObject({ groupState: "Empty", groupEpoch: 3, assignmentEpoch: 3 });
  });

  test("a full group lets a member rejoin, but rejects a new member", async () => {
    const { a, b } = await started({ "group.streams.max.size": 1 });
    await a.beat();
    a.reset();
    expect([await a.beat(), await b.beat()]).toEqual(["NONE", "GROUP_MAX_SIZE_REACHED"]);
  });
});

describe("topics", () => {
  test("a group has no tasks while its source topic is missing, and keeps the normal heartbeat interval", async () => {
    const { sim, a } = await started({ "group.streams.assignment.interval.ms": 1_000 });
    await a.beat();
    sim.deleteTopic("t");
    await a.beat();
    expect([a.statuses, a.last?.heartbeatIntervalMs]).toEqual([["ASSIGNMENT_DELAYED", "MISSING_SOURCE_TOPICS"], 5_000]);
    await sim.clock.advance(1_000);
    await settle(a);
    expect([a.active, (await sim.describe()).groupState]).toEqual([[], "NotReady"]);
    sim.putTopic("t", 3);
    await sim.clock.advance(1_000);
    await a.beat();
    expect([a.active.length, a.statuses]).toEqual([3, []]);
  });

  test("a member may report a task whose partition is gone, but none that it never had", async () => {
    const { sim, a } = await started();
    await a.beat();
    for (const name of ["t", "store"]) sim.putTopic(name, 2);
    expect([await a.beat(), a.active]).toEqual(["NONE", ["0_0", "0_1"]]);
    expect(await a.beat({ activeTasks: [{ subtopologyId: "0", partitions: [9] }] })).toBe("INVALID_REQUEST");
  });

  test("internal topics are created if the client is authorized, and otherwise the status gives the reason", async () => {
    const { sim, a } = await started();
    const detail = async () => (await a.beat(), a.last?.status?.[0]?.statusDetail);
    sim.deleteTopic("store");
    sim.api.authorizer = denying("create");
    expect([await detail(), sim.admin]).toEqual([expect.stringContaining("not authorized to create store"), []]);
    sim.api.authorizer = denying("create cluster");
    sim.adminError = "INVALID_REPLICATION_FACTOR";
    expect(await detail()).toContain("being created");
    expect(await detail()).toContain("store (INVALID_REPLICATION_FACTOR)");
    expect(sim.admin).toMatchObject([{ topics: [{ name: "store", partitions: 3, replicationFactor: -1 }] }]);
    await sim.clock.advance(5_000);
    await a.beat();
    expect([sim.admin.length, sim.warnings.length]).toEqual([2, 1]);
    sim.putTopic("store", 3);
    expect([await detail(), a.active.length]).toEqual([undefined, 3]);
  });

  test("joining or describing the group needs DESCRIBE on every topic of the topology", async () => {
    const { sim, a, b } = await started();
    await a.beat();
    sim.api.authorizer = denying("describe topic store");
    expect([await b.beat(), named(await sim.describe())]).toEqual(Array(2).fill("TOPIC_AUTHORIZATION_FAILED"));
  });

  test("a member with a newer, different topology is rejected; an older topology gets STALE_TOPOLOGY", async () => {
    const { a, b } = await started({}, { topology: { ...COUNTING, epoch: 2 } });
    const subtopologies = [{ subtopologyId: "0", sourceTopics: ["u"] }];
    await a.beat();
    expect(await b.beat({ topology: { epoch: 3, subtopologies } })).toBe("INVALID_REQUEST");
    expect([await b.beat({ topology: { epoch: 1, subtopologies } }), b.statuses]).toEqual(["NONE", ["STALE_TOPOLOGY"]]);
  });
});

describe("the application", () => {
  test("may report task offsets, and is never asked for a topology description", async () => {
    const { sim, a } = await started();
    const offsets = [{ subtopologyId: "0", partition: 0, offset: 5n }];
    expect(await a.beat({ taskOffsets: offsets, taskEndOffsets: offsets })).toBe("NONE");
    expect(a.last).toMatchObject({ taskOffsetIntervalMs: 60_000, topologyDescriptionRequired: false });
    expect(await sim.describe()).toMatchObject({ assignorName: "sticky", topologyDescriptionStatus: 0 });
    expect(await sim.describe("g", true)).toMatchObject({ topologyDescription: null, topologyDescriptionStatus: 1 });
  });

  test("is asked to shut down until its last member has left", async () => {
    const { a, b } = await started();
    await settle(a, b);
    await a.beat({ ...LEAVE, shutdownApplication: true });
    await b.beat();
    expect(b.statuses).toEqual(["SHUTDOWN_APPLICATION"]);
    await b.beat(LEAVE);
    await a.beat();
    expect(a.statuses).toEqual([]);
  });

  test("gets its response, however long the names in a status or an error are", async () => {
    const { sim, a } = await started();
    await a.beat();
    const stranger = new Thread(sim, "x".repeat(32_767));
    expect(await stranger.beat({ ...LEAVE, topology: null, shutdownApplication: true })).toBe("UNKNOWN_MEMBER_ID");
    expect([await a.beat(), a.statuses]).toEqual(["NONE", ["SHUTDOWN_APPLICATION"]]);
  });

  test("receives the endpoints once each time that partitions move or an instance leaves", async () => {
    const sim = await StreamsSim.started(STANDBY);
    const at = (id: string, port: number) => new Thread(sim, id, { userEndpoint: { host: "h", port } });
    const [a0, a1, b] = [at("a0", 1), at("a1", 1), at("b0", 2)];
    const told = () =>
      a0.last?.partitionsByUserEndpoint?.map(({ userEndpoint, activePartitions, standbyPartitions }) => [
        userEndpoint.port,
        ...[activePartitions, standbyPartitions].map((topics) => topics[0]?.partitions.length ?? 0),
      ]);
    await settle(a0, a1, b);
    await a0.beat({ endpointInformationEpoch: 0 });
    expect(told()).toEqual([[1, 2, 1], [2, 1, 2]]); // prettier-ignore
    await sim.failover();
    await a0.beat();
    expect(told()).toBeUndefined();
    await b.beat(LEAVE);
    await a0.beat();
    expect(told()?.map(([port]) => port)).toEqual([1]);
  });

  test("triggers a feature level upgrade with its first heartbeat, before any group record is written", async () => {
    const { sim, a } = await started();
    sim.featureLevel = 3;
    expect([named(await sim.describe()), sim.admin]).toEqual(["GROUP_ID_NOT_FOUND", []]);
    expect([await a.beat(), sim.admin.length, sim.partition.end]).toEqual(["COORDINATOR_NOT_AVAILABLE", 1, 0]);
  });
});

describe("offsets", () => {
  test("a member with an old epoch commits only for tasks that it has owned since, under any coordinator", async () => {
    const { sim, a, b } = await started();
    const producer = new Producer(sim, new TransactionsOf(sim), 1n);
    await a.beat();
    const old = a.epoch;
    await settle(b, a);
    await sim.failover();
    const both = async (memberId: string, generation: number, partition: number) => [
      await commit(sim, memberId, generation, partition),
      await producer.committed(7, { partition, member: { memberId, generation, instanceId: null } }),
    ];
    const FENCED = ["STALE_MEMBER_EPOCH", "ILLEGAL_GENERATION"];
    expect(await both("a0", old, 0)).toEqual(["NONE", "NONE"]);
    expect(await both("b0", b.epoch, 2)).toEqual(["NONE", "NONE"]);
    expect(await both("a0", old, 2)).toEqual(FENCED);
    expect(await both("b0", old, 2)).toEqual(FENCED);
    expect(await both("a0", a.epoch + 1, 0)).toEqual(FENCED);
    expect(await both("gone", a.epoch, 0)).toEqual(["UNKNOWN_MEMBER_ID", "UNKNOWN_MEMBER_ID"]);
    const member = { memberId: "a0", generation: old, instanceId: null };
    expect(await producer.committed(7, { partition: 2, member, version: 6 })).toBe("STALE_MEMBER_EPOCH");
  });

  test("are kept while there are members, and expire with the group after it has been empty for long", async () => {
    const { sim, a } = await started({ "offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 5_000 });
    await a.beat();
    await commit(sim, "a0", a.epoch, 0);
    for (let i = 0; i < 3; i++) await sim.clock.advance(30_000).then(() => a.beat());
    await a.beat(LEAVE);
    await sim.clock.advance(50_000);
    expect(await committed(sim)).toBe(7n);
    await sim.clock.advance(25_000);
    await sim.failover();
    expect([await committed(sim), named(await sim.describe())]).toEqual([-1n, "GROUP_ID_NOT_FOUND"]);
  });

  test("are kept when an empty group becomes classic, and then a streams group with another topology", async () => {
    const { sim, a } = await started({ "group.initial.rebalance.delay.ms": 0 });
    const member = {
      groupId: "g",
      sessionTimeoutMs: 10_000,
      protocolType: "consumer",
      protocols: [{ name: "stream" }],
    };
    const joinClassic = () => sim.answered(sim.api.joinGroup(member, context(3)));
    await a.beat();
    await commit(sim, "a0", a.epoch, 0);
    expect(named(await joinClassic())).toBe("INCONSISTENT_GROUP_PROTOCOL");
    await a.beat(LEAVE);
    const { memberId = "" } = await joinClassic();
    expect(await a.beat()).toBe("GROUP_ID_NOT_FOUND");
    await sim.answered(sim.api.leaveGroup({ groupId: "g", memberId }, context(2)));
    expect(await a.beat({ topology: { subtopologies: [{ subtopologyId: "1", sourceTopics: ["u"] }] } })).toBe("NONE");
    await sim.failover();
    expect([await committed(sim), (await sim.describe()).groupState, a.active]).toEqual([7n, "Stable", ["1_0", "1_1"]]);
  });
});

test("the input partitions of active tasks count towards the lag before their first commit", async () => {
  const { sim, a } = await started();
  await settle(a);
  const uncommitted = [...(sim.groups.summary("g")?.uncommitted ?? [])];
  expect(uncommitted).toEqual([0, 1, 2].map((partition) => ({ topic: "t", partition })));
});
