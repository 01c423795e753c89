/** Members of share groups. Epochs and errors are those that Apache Kafka 4.3.1 gives for the same requests. */
import { expect, test } from "vitest";
import { uuid } from "../../../../src/platform/base/branded-id-types.js";
import { Consumer, stable } from "../consumer.js";
import { context, named, TOPIC_IDS } from "../sim.js";
import { alter, deleteOffsets, describeGroup, keyOf, Member, now, settle, started } from "./member.js";

test("a first member gets a short heartbeat interval, and gets the partitions once their state is initialized", async () => {
  const sim = await started({ "group.share.assignment.interval.ms": 1_000 });
  sim.persister.held = [];
  const a = new Member(sim, "a");
  await settle(a);
  expect(a).toMatchObject({ epoch: 2, has: [], intervalMs: 100 });
  expect(sim.persister.calls).toBe(3);
  sim.persister.release();
  await sim.clock.settle();
  await a.beat();
  expect(a).toMatchObject({ epoch: 3, has: ["t0", "t1", "t2"], intervalMs: 5_000 });
  expect(sim.persister.states.get(keyOf("t", 0))?.startOffset).toBe(-1);

  const { end } = sim.partition;
  expect((await now(sim, a.send())).assignment).toBeNull();
  expect([sim.partition.end, sim.persister.calls]).toEqual([end, 3]);
  expect(await describeGroup(sim)).toMatchObject({
    groupState: "Stable",
    groupEpoch: 3,
    assignmentEpoch: 3,
    assignorName: "simple",
    members: [
      {
        memberId: "a",
        memberEpoch: 3,
        clientId: "client",
        subscribedTopicNames: ["t"],
        assignment: { topicPartitions: [{ topicId: TOPIC_IDS.t, topicName: "t", partitions: [0, 1, 2] }] },
      },
    ],
  });
});

test("changes within the assignment interval are combined, but an unsubscribed topic is revoked immediately", async () => {
  const sim = await started({ "group.share.assignment.interval.ms": 1_000 });
  const [a, b] = [new Member(sim, "a", ["t", "u"]), new Member(sim, "b", ["u"])];
  await settle(a);
  await b.beat();
  await a.beat({ subscribedTopicNames: ["t"] });
  expect([a, b]).toMatchObject([
    { epoch: 3, has: ["t0", "t1", "t2"] },
    { epoch: 3, has: [], intervalMs: 100 },
  ]);
  await sim.clock.advance(1_000);
  await b.beat();
  expect(b).toMatchObject({ epoch: 5, has: ["u0", "u1"], intervalMs: 5_000 });
});

test("a heartbeat needs the member's epoch, or the one before: then the assignment is sent again", async () => {
  const sim = await started();
  const a = new Member(sim, "a");
  expect(await a.beat({ memberEpoch: 3 })).toBe("GROUP_ID_NOT_FOUND");
  await settle(a);
  expect(await a.beat({ memberEpoch: 4 })).toBe("FENCED_MEMBER_EPOCH");
  expect(await a.beat({ memberEpoch: 1 })).toBe("FENCED_MEMBER_EPOCH");
  expect(await a.beat({ memberEpoch: 7, memberId: "z" })).toBe("UNKNOWN_MEMBER_ID");
  expect(await a.beat({ memberEpoch: -1, memberId: "z" })).toBe("UNKNOWN_MEMBER_ID");
  for (const memberEpoch of [2, 0]) {
    a.has = [];
    await a.beat({ memberEpoch });
    expect(a).toMatchObject({ epoch: 3, has: ["t0", "t1", "t2"] });
  }
});

test.each([
  { groupId: " " },
  { memberId: "" },
  { memberId: "x".repeat(37) },
  { rackId: "" },
  { memberEpoch: -2 },
  { subscribedTopicNames: [] },
  { subscribedTopicNames: null },
])("a heartbeat with %j is invalid", async (says) => {
  const sim = await started();
  expect(await new Member(sim, "a").beat(says)).toBe("INVALID_REQUEST");
  expect(sim.partition.end).toBe(0);
});

test("a full group takes a member only after another has left", async () => {
  const sim = await started({ "group.share.max.size": 2 });
  const [a, b, c] = [new Member(sim, "a"), new Member(sim, "b"), new Member(sim, "c")];
  await settle(a, b);
  expect([await c.beat(), await a.beat({ memberEpoch: 0 })]).toEqual(["GROUP_MAX_SIZE_REACHED", "NONE"]);
  await a.leave();
  await settle(b, c);
  expect([...b.has, ...c.has].sort()).toEqual(["t0", "t1", "t2"]);
});

test("a silent member is removed after the group's own session timeout, also by a new coordinator", async () => {
  const sim = await started();
  sim.groupSettings.set("g", new Map([["share.session.timeout.ms", "50000"]]));
  const [a, b] = [new Member(sim, "a"), new Member(sim, "b")];
  await settle(a, b);
  await sim.failover();
  await sim.clock.advance(49_000);
  await a.beat();
  expect(a.has).toHaveLength(2);
  sim.partition.refuse = "NOT_ENOUGH_REPLICAS";
  await sim.clock.advance(1_500);
  expect((await describeGroup(sim)).members).toHaveLength(2);
  sim.partition.refuse = null;
  await sim.clock.advance(1_000);
  await a.beat();
  expect(a.has).toEqual(["t0", "t1", "t2"]);
  expect(await b.beat()).toBe("UNKNOWN_MEMBER_ID");
});

test("no initialization or response precedes the commit, and a rejected join leaves no group", async () => {
  const sim = await started();
  const a = new Member(sim, "a");
  sim.partition.refuse = "NOT_ENOUGH_REPLICAS";
  expect(await a.beat()).toBe("COORDINATOR_NOT_AVAILABLE");
  expect(sim.groups.inspect()[0]?.groups).toBe(0);
  sim.partition.refuse = null;
  sim.partition.auto = false;
  expect(await sim.now(a.send())).toBe("waits");
  sim.partition.commit();
  await sim.clock.settle();
  expect([a.epoch, sim.persister.calls]).toEqual([2, 0]);
  sim.partition.commit();
  await sim.clock.settle();
  expect(sim.persister.calls).toBe(3);
  expect(await sim.now(a.send())).toBe("waits");
});

test("an initialization that fails, or is interrupted by a failover, is repeated; a late call is fenced", async () => {
  const sim = await started();
  const a = new Member(sim, "a", ["t", "u"]);
  sim.persister.fails = ({ topicId, partition }) => topicId === TOPIC_IDS.t && partition === 1;
  await settle(a);
  expect([a.has, sim.persister.calls]).toEqual([["u0", "u1"], 5]);
  expect(sim.warnings).toEqual([
    "share partitions could not be initialized, so they cannot be assigned yet: no answer",
  ]);

  sim.persister.fails = () => false;
  const late: (() => void)[] = (sim.persister.held = []);
  await sim.clock.advance(1_000);
  await a.beat();
  expect(late).toHaveLength(3);
  sim.persister.held = null;
  await sim.failover();
  await settle(a);
  expect(a.has).toEqual(["t0", "t1", "t2", "u0", "u1"]);
  const states = new Map(sim.persister.states);
  expect([...states.values()].map(({ startOffset }) => startOffset)).toEqual([-1, -1, -1, -1, -1]);
  for (const run of late) run();
  await sim.clock.settle();
  expect(sim.persister.states).toEqual(states);
});

test("assignments follow topic creation, growth and deletion, and added partitions are read from the beginning", async () => {
  const sim = await started();
  const a = new Member(sim, "a", ["u", "v"]);
  await settle(a);
  const v = { name: "v", id: uuid("VVVVVVVVVVVVVVVVVVVVVQ"), partitions: 1 };
  sim.topics = [...sim.topics.map((one) => (one.name === "u" ? { ...one, partitions: 3 } : one)), v];
  await settle(a);
  expect(a.has).toEqual(["u0", "u1", "u2", "v0"]);
  expect([0, 1, 2].map((n) => sim.persister.states.get(keyOf("u", n))?.startOffset)).toEqual([-1, -1, 0]);

  const { end } = sim.partition;
  sim.deleteTopic("u");
  await sim.clock.settle();
  expect(sim.partition.end).toBe(end + 1);
  await a.beat();
  expect(a.has).toEqual(["v0"]);
  sim.topics = [...sim.topics, { name: "u", id: uuid("WWWWWWWWWWWWWWWWWWWWWQ"), partitions: 1 }];
  await settle(a);
  expect(a.has).toEqual(["u0", "v0"]);
});

test("only a request that creates a group raises the feature level, and nothing is written below it", async () => {
  const sim = await started();
  sim.featureLevel = 3;
  expect(named(await describeGroup(sim))).toBe("GROUP_ID_NOT_FOUND");
  expect(named(await now(sim, deleteOffsets(sim, "t")))).toBe("GROUP_ID_NOT_FOUND");
  expect(sim.admin).toEqual([]);
  expect(await new Member(sim, "a").beat()).toBe("COORDINATOR_NOT_AVAILABLE");
  expect(sim.admin).toEqual([{ kind: "raise-feature-level", level: 4 }]);
  expect(named(await now(sim, alter(sim, ["t", 0, 0])))).toBe("COORDINATOR_NOT_AVAILABLE");
  expect(sim.partition.end).toBe(0);
});

test.each(["Stable", "Empty"])(
  "the APIs of other group types do not affect a share group that is %s",
  async (groupState) => {
    const sim = await started({ "offsets.retention.minutes": 0, "offsets.retention.check.interval.ms": 1_000 });
    const a = new Member(sim, "a");
    await settle(a);
    if (groupState === "Empty") await a.leave();
    const { end } = sim.partition;
    const { api } = sim;
    const other = new Consumer(sim);
    expect(named(await now(sim, other.joinOnce()))).toBe("INCONSISTENT_GROUP_PROTOCOL");
    expect(named(await now(sim, other.sync()))).toBe("UNKNOWN_MEMBER_ID");
    expect(await other.heartbeat()).toBe("UNKNOWN_MEMBER_ID");
    for (const version of [8, 9]) expect(await other.committed(1, { version })).toBe("GROUP_ID_NOT_FOUND");
    expect(await other.fetch()).toBe(-1);
    const join = { memberId: "b", rebalanceTimeoutMs: 1, subscribedTopicNames: ["t"], topicPartitions: [] };
    const answers = [
      await now(sim, api.offsetDelete({ groupId: "g", topics: [] }, context(0))),
      await now(sim, api.consumerGroupHeartbeat({ groupId: "g", memberEpoch: 0, ...join }, context(1))),
      await now(sim, api.consumerGroupHeartbeat({ groupId: "g", memberEpoch: 2, ...join }, context(1))),
      (await now(sim, api.consumerGroupDescribe({ groupIds: ["g"] }, context(1)))).groups?.[0] ?? {},
      (await now(sim, api.describeGroups({ groups: ["g"] }, context(6)))).groups?.[0] ?? {},
    ];
    expect(new Set(answers.map(named))).toEqual(new Set(["GROUP_ID_NOT_FOUND"]));

    await sim.clock.advance(3_000); // it does not expire
    expect(sim.partition.end).toBe(end);
    const list = async (typesFilter: string[]) => (await now(sim, api.listGroups({ typesFilter }, context(5)))).groups;
    expect(await list(["Share"])).toEqual([{ groupId: "g", protocolType: "share", groupType: "share", groupState }]);
    expect(await list(["consumer", "classic"])).toEqual([]);
  },
);

test("a group of another type is not treated as a share group, even if it is empty", async () => {
  const sim = await started();
  const other = new Consumer(sim);
  await stable(sim, [other]);
  await other.leave();
  expect(await new Member(sim, "a").beat()).toBe("GROUP_ID_NOT_FOUND");
  for (const answer of [await describeGroup(sim), await now(sim, alter(sim, ["t", 0, 0]))])
    expect(answer).toMatchObject({ errorMessage: "Group g is not a share group, but a classic group." });
});
