/** Describing, altering and deleting the offsets of share groups, and deleting the groups. */
import { expect, test } from "vitest";
import { context, named, type GroupSim } from "../sim.js";
import { alter, deleteGroup, deleteOffsets, describeGroup, keyOf, Member, now, settle, started } from "./member.js";

type Topics = { readonly topicName: string; readonly partitions: readonly number[] }[] | null;

/** Returns the group's offsets in the form "t0 5 lag 2". */
async function offsets(sim: GroupSim, topics: Topics = null): Promise<readonly string[]> {
  const { groups } = await now(
    sim,
    sim.api.describeShareGroupOffsets({ groups: [{ groupId: "g", topics }] }, context(1)),
  );
  return (groups?.[0]?.topics ?? []).flatMap(({ topicName, partitions = [] }) =>
    partitions.map((one) => {
      const told = named(one) === "NONE" ? `${one.startOffset} lag ${one.lag}` : named(one);
      return `${topicName}${one.partitionIndex} ${told}`;
    }),
  );
}

async function altered(sim: GroupSim, ...wanted: readonly (readonly [string, number, number])[]) {
  const answer = await now(sim, alter(sim, ...wanted));
  return answer.responses?.flatMap(({ partitions = [] }) => partitions.map(named)) ?? named(answer);
}

async function deleted(sim: GroupSim, ...names: readonly string[]) {
  const answer = await now(sim, deleteOffsets(sim, ...names));
  return answer.responses?.map(named) ?? named(answer);
}

/** A group that has read both topics, and has no members now. */
async function used(): Promise<GroupSim> {
  const sim = await started();
  const a = new Member(sim, "a", ["t", "u"]);
  await settle(a);
  await a.leave();
  return sim;
}

test("lag is the end offset minus the start offset and the completed records, or -1 if any of them is unknown", async () => {
  const sim = await used();
  const state = { stateEpoch: 1, leaderEpoch: 0, startOffset: 10, deliveryCompleteCount: 3 };
  for (const partition of [0, 1, 2]) sim.persister.states.set(keyOf("t", partition), state);
  sim.endOffsets.set("t/0", { end: 20 }).set("t/1", { end: 5 }).set("u/0", { end: 9 });
  sim.persister.fails = (key) => key.partition === 1 && keyOf("u", 1).includes(key.topicId);
  expect(await offsets(sim)).toEqual([
    "t0 10 lag 7",
    "t1 10 lag 0",
    "t2 10 lag -1",
    "u0 -1 lag -1",
    "u1 COORDINATOR_NOT_AVAILABLE",
  ]);
  const asked = [
    { topicName: "t", partitions: [0, 9] },
    { topicName: "none", partitions: [0] },
  ];
  expect(await offsets(sim, asked)).toEqual(["t0 10 lag 7", "t9 -1 lag -1", "none0 -1 lag -1"]);
});

test("a group or partition that a request repeats is read once", async () => {
  const sim = await used();
  const { calls } = sim.persister;
  expect(await offsets(sim, Array(2).fill({ topicName: "t", partitions: [0, 0] }))).toHaveLength(4);
  expect(sim.persister.calls - calls).toBe(1);
  const groups = Array(2).fill({ groupId: "g", topics: null });
  const described = await now(sim, sim.api.describeShareGroupOffsets({ groups }, context(1)));
  expect(described.groups?.map(named)).toEqual(["NONE", "INVALID_REQUEST"]);
  expect((await now(sim, sim.api.shareGroupDescribe({ groupIds: ["g", "g"] }, context(1)))).groups).toHaveLength(1);
});

test("offsets are altered per partition, repeatedly, and even in a group that does not exist yet", async () => {
  const sim = await started();
  expect(await altered(sim, ["none", 0, 0])).toEqual(["UNKNOWN_TOPIC_OR_PARTITION"]);
  expect(named(await describeGroup(sim))).toBe("GROUP_ID_NOT_FOUND");
  expect(await altered(sim, ["t", 1, 5], ["t", 3, 0], ["t", -1, 0], ["t", 0, -2])).toEqual([
    "NONE",
    "UNKNOWN_TOPIC_OR_PARTITION",
    "UNKNOWN_TOPIC_OR_PARTITION",
    "INVALID_REQUEST",
  ]);
  expect(await altered(sim, ["t", 1, 3], ["t", 1, 2])).toEqual(["NONE", "NONE"]);
  await sim.failover();
  expect(await describeGroup(sim)).toMatchObject({ groupState: "Empty", groupEpoch: 1, assignmentEpoch: 1 });
  expect(await offsets(sim)).toEqual(["t1 2 lag -1"]);
  await settle(new Member(sim, "a"));
  expect(await offsets(sim)).toContain("t1 2 lag -1");
});

test("state can be altered and deleted even if its epoch is higher than the epoch from the log", async () => {
  const sim = await used();
  sim.persister.states.set(keyOf("t", 0), {
    stateEpoch: 1e9,
    leaderEpoch: 0,
    startOffset: 9,
    deliveryCompleteCount: 0,
  });
  expect(await altered(sim, ["t", 0, 4])).toEqual(["NONE"]);
  expect(sim.persister.states.get(keyOf("t", 0))).toMatchObject({ stateEpoch: 1e9 + 1, startOffset: 4 });
  expect([await now(sim, deleteGroup(sim)), sim.persister.states.size]).toEqual(["NONE", 0]);
});

test("a deposed coordinator that is fenced does not try again with a higher epoch", async () => {
  const sim = await used();
  const late: (() => void)[] = (sim.persister.held = []);
  const first = alter(sim, ["t", 0, 1]);
  await sim.clock.settle();
  sim.persister.held = null;
  await sim.failover();
  await altered(sim, ["t", 0, 2]);
  for (const run of late) run();
  expect(named(await now(sim, first))).toBe("NOT_COORDINATOR");
  expect(sim.persister.states.get(keyOf("t", 0))?.startOffset).toBe(2);
});

test("a delayed deletion that arrives after a failover does not delete state that members now use", async () => {
  const sim = await used();
  const late: (() => void)[] = (sim.persister.held = []);
  const deleting = deleteOffsets(sim, "t");
  await sim.clock.settle();
  sim.persister.held = null;
  await sim.failover();
  const a = new Member(sim, "a");
  await settle(a);
  expect([late.length, a.has.length]).toEqual([3, 3]);
  for (const run of late) run();
  expect(named(await now(sim, deleting))).toBe("NOT_COORDINATOR");
  expect([0, 1, 2].map((partition) => sim.persister.states.has(keyOf("t", partition)))).toEqual([true, true, true]);
});

test("nothing is altered or deleted while there are members, and nobody joins meanwhile", async () => {
  const sim = await started();
  const a = new Member(sim, "a");
  await settle(a);
  const refusals = [await altered(sim, ["t", 0, 1]), await deleted(sim, "t"), await now(sim, deleteGroup(sim))];
  expect(new Set(refusals)).toEqual(new Set(["NON_EMPTY_GROUP"]));
  await a.leave();
  for (const operation of [() => alter(sim, ["t", 0, 1]), () => deleteOffsets(sim, "t"), () => deleteGroup(sim)]) {
    sim.persister.held = [];
    const running: Promise<unknown> = operation();
    expect(await sim.now(running)).toBe("waits");
    expect(await a.beat()).toBe("COORDINATOR_LOAD_IN_PROGRESS");
    sim.persister.release();
    await now(sim, running);
    await settle(a);
    expect(a.has).toHaveLength(3);
    await a.leave();
  }
});

test("the offsets of a topic are deleted; after a failure the request can be repeated", async () => {
  const sim = await used();
  sim.persister.fails = ({ partition }) => partition === 2;
  expect(await deleted(sim, "t", "none")).toEqual(["COORDINATOR_NOT_AVAILABLE", "UNKNOWN_TOPIC_OR_PARTITION"]);
  sim.persister.fails = () => false;
  await sim.failover();
  expect(await deleted(sim, "t")).toEqual(["NONE"]);
  expect(await deleted(sim, "t")).toEqual(["UNKNOWN_TOPIC_OR_PARTITION"]);
  expect([...sim.persister.states.keys()]).toEqual([keyOf("u", 0), keyOf("u", 1)]);
  expect(await offsets(sim)).toEqual(["u0 -1 lag -1", "u1 -1 lag -1"]);
});

test("a group is deleted only after all its state, and a recreated group gets higher state epochs", async () => {
  const sim = await used();
  const before = sim.persister.states.get(keyOf("t", 0))?.stateEpoch ?? Infinity;
  sim.persister.fails = ({ partition }) => partition === 2;
  expect(await now(sim, deleteGroup(sim))).toBe("COORDINATOR_NOT_AVAILABLE");
  sim.persister.fails = () => false;
  expect(await now(sim, deleteGroup(sim))).toBe("NONE");
  expect(sim.persister.states.size).toBe(0);
  await sim.failover();
  expect(sim.groups.inspect()[0]?.groups).toBe(0);
  expect(await now(sim, deleteGroup(sim))).toBe("GROUP_ID_NOT_FOUND");
  await settle(new Member(sim, "a"));
  expect(sim.persister.states.get(keyOf("t", 0))?.stateEpoch).toBeGreaterThan(before);
});

test("a topic that the client may not read or describe is neither changed nor shown", async () => {
  const sim = await used();
  sim.api.authorizer = { allows: (_who, _operation, _type, name) => name !== "u", allowsAny: () => true };
  const denied = "TOPIC_AUTHORIZATION_FAILED";
  expect(await altered(sim, ["u", 0, 1], ["t", 0, 1])).toEqual([denied, "NONE"]);
  expect(await offsets(sim)).toEqual(["t0 1 lag -1", "t1 -1 lag -1", "t2 -1 lag -1"]);
  expect(await offsets(sim, [{ topicName: "u", partitions: [0] }])).toEqual([`u0 ${denied}`]);
  expect(await deleted(sim, "u", "t")).toEqual([denied, "NONE"]);
  expect([...sim.persister.states.values()].map(({ startOffset }) => startOffset)).toEqual([-1, -1]);
});
