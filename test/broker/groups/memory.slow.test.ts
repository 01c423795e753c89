/** Groups under the memory budget. */
import { describe, expect, test } from "vitest";
import { stateLimitBytes } from "../../../src/platform/world/memory-budget-split.js";
import { Consumer, fetchOffset, stable } from "./consumer.js";
import { commit, deleteGroups, finished, join, KINDS, range, shareOf, started } from "./crowd.js";
import { Producer, TransactionsOf } from "./producer.js";
import { alter } from "./share/member.js";
import { context, named, type GroupSim } from "./sim.js";

const FULL = "COORDINATOR_LOAD_IN_PROGRESS";
const MIB = 2 ** 20;
const IN_512_MIB = stateLimitBytes(256 * MIB);

/**
 * Creates groups until creation is rejected. A client that uses less memory then enlarges them until it is rejected
 * too.
 */
async function fill(sim: GroupSim): Promise<readonly string[]> {
  shareOf(sim).limitBytes = 400_000;
  const ids = range(400).map((i) => `filler ${i}`);
  const errors: string[] = [];
  for (const id of ids) errors.push(await sim.now(commit(sim, id, [0])));
  const accepted = ids.filter((_, i) => errors[i] === "NONE");
  const grown = await finished(sim, Promise.all(accepted.map((id) => commit(sim, id, range(20), "", "other"))));
  for (const outcomes of [errors, grown]) expect([...new Set(outcomes)]).toEqual(["NONE", FULL]);
  return accepted;
}

describe.each(KINDS)("a %s group", (kind) => {
  test("is not created while the memory budget is exhausted, until other groups are deleted", async () => {
    const sim = await started(20);
    const ids = await fill(sim);
    const before = [shareOf(sim).usedBytes, sim.partition.end, sim.groups.inspect()];
    expect(await join(sim, kind, "g", "a0")).toBe(FULL);
    expect([shareOf(sim).usedBytes, sim.partition.end, sim.groups.inspect()]).toEqual(before);
    expect(shareOf(sim).clients.top()?.client.clientId).toBe("client");
    expect(await deleteGroups(sim, ids)).toEqual(["NONE"]);
    expect(shareOf(sim).usedBytes).toBe(0);
    expect(await join(sim, kind, "g", "a0")).toBe("NONE");
  });

  test("replaces members while the memory budget is exhausted, but cannot grow without limit", async () => {
    const sim = await started(20);
    if (kind !== "share") await sim.now(commit(sim, "g", [0])); // an empty group without offsets would expire
    await join(sim, kind, "g", "a0");
    const ids = await fill(sim);
    for (const i of range(30)) {
      await sim.clock.advance(70_000);
      expect(await join(sim, kind, "g", `b${i}`)).toBe("NONE");
    }
    const outcomes = [];
    for (const i of range(60)) outcomes.push(await join(sim, kind, "g", `c${i}`));
    expect([outcomes[0] === FULL, outcomes.at(-1)]).toEqual([false, FULL]);
    expect(shareOf(sim).peakBytes).toBeLessThan(1.01 * shareOf(sim).limitBytes);
    await sim.clock.advance(400_000);
    expect(await deleteGroups(sim, [...ids, "g"])).toEqual(["NONE"]);
    expect(shareOf(sim).usedBytes).toBe(0);
  });

  test("is released by its old coordinator, and takes about as much memory on the next", async () => {
    const sim = await started();
    await join(sim, kind, "g", "a0");
    const [old, { usedBytes }] = [shareOf(sim), shareOf(sim)];
    await sim.failover();
    expect(old.usedBytes).toBe(0);
    expect(shareOf(sim).usedBytes).toBeLessThanOrEqual(usedBytes);
    expect(shareOf(sim).usedBytes).toBeGreaterThan(0.9 * usedBytes);
  });
});

test("state above the memory limit loads completely, and its groups can commit, even in transactions", async () => {
  const sim = await started();
  const ids = await fill(sim);
  sim.resign();
  shareOf(sim).limitBytes = 100_000;
  sim.lead();
  await sim.clock.advance(100);
  expect(sim.groups.inspect()[0]?.groups).toBe(ids.length);
  const producer = new Producer(sim, new TransactionsOf(sim), 1n);
  expect(await producer.committed(1, { group: "new" })).toBe(FULL);
  expect(named(await sim.answered(alter(sim, ["t", 0, 1])))).toBe(FULL);
  for (const group of ids.slice(0, 30)) {
    expect(await sim.now(commit(sim, group, [0]))).toBe("NONE");
    expect(await producer.committed(9, { group })).toBe("NONE");
    await sim.now(producer.end("commit"));
    expect(await fetchOffset(sim, group)).toBe(9);
  }
});

test("metadata, unused member ids and assignments count towards the memory limit", async () => {
  const sim = await started();
  shareOf(sim).limitBytes = 400_000;
  const leader = new Consumer(sim);
  await finished(sim, leader.join());
  expect(await sim.now(commit(sim, "wide", range(50), "日".repeat(4_000)))).toBe(FULL);
  expect(await sim.now(commit(sim, "narrow", range(50), "x".repeat(4_000)))).toBe("NONE");
  const sync = async (bytes: number) => await sim.answered(leader.sync({ [leader.memberId]: "x".repeat(bytes) }));
  expect(named(await sync(300_000))).toBe("COORDINATOR_NOT_AVAILABLE");
  expect((await sync(100)).assignment?.buffer.byteLength).toBe(100);
  const errors = new Set();
  for (let i = 0; i < 500; i++) errors.add(named(await sim.answered(leader.joinOnce(""))));
  expect([...errors]).toEqual(["MEMBER_ID_REQUIRED", FULL]);
});

test.each(["classic", "consumer"] as const)(
  "a broker with 512 MiB accepts 50,000 abandoned %s groups with 50 offsets",
  async (kind) => {
    const sim = await started();
    const groupId = "x".repeat(52);
    await join(sim, kind, groupId, "a0");
    await sim.clock.advance(70_000);
    expect(await sim.now(commit(sim, groupId))).toBe("NONE");
    expect(50_000 * shareOf(sim).usedBytes).toBeLessThan(0.75 * IN_512_MIB);
  },
);

test("500 members with 20,000 partitions fit into the budget of one of three brokers with 512 MiB", async () => {
  const sim = await started(20_000, { "group.consumer.assignment.interval.ms": 15_000 });
  shareOf(sim).limitBytes = IN_512_MIB / 14;
  for (const from of [0, 1, 2, 3])
    expect(
      await sim.now(
        commit(
          sim,
          "g",
          range(5_000).map((i) => from * 5_000 + i),
        ),
      ),
    ).toBe("NONE");
  for (let round = 0; round < 3; round++) {
    for (const i of range(500)) expect(await join(sim, "consumer", "g", `m${i}`)).toBe("NONE");
    await sim.clock.advance(15_000);
  }
  expect(sim.groups.summary("g")).toMatchObject({ members: 500, state: "Stable" });
});

test("members that come and go leave a bounded number of timers, and a bounded history", async () => {
  const sim = await started();
  const history = sim.groups.world.memoryBudget.shares["group-history"];
  history.limitBytes = 10_000;
  for (let i = 0; i < 300; i++) {
    const consumer = new Consumer(sim, { sessionTimeoutMs: 1_800_000, rebalanceTimeoutMs: 2 ** 31 - 1 });
    await stable(sim, [consumer]);
    await consumer.leave();
  }
  expect(sim.groups.inspect()[0]?.deadlines).toBeLessThanOrEqual(64);
  expect(history.peakBytes).toBeGreaterThan(5_000);
  expect(history.usedBytes).toBeLessThanOrEqual(10_000);
});

test("group progress tracking stays within its memory budget, and is released after an idle hour", async () => {
  const sim = await started();
  const progress = sim.groups.world.memoryBudget.shares["group-progress"];
  progress.limitBytes = 5_000;
  for (const group of "abcd") for (const offset of [1, 2]) await new Consumer(sim, { group }).committed(offset);
  expect([...sim.groups.summaries()].filter((one) => one.progress.moved !== null)).toHaveLength(2);
  await sim.clock.advance(75 * 60_000);
  expect(progress.usedBytes).toBe(0);
});

test("a group whose id is so long that its tombstones exceed a batch can be deleted", async () => {
  const sim = await started();
  const groupId = "x".repeat(30_000);
  expect(await sim.now(commit(sim, groupId))).toBe("INVALID_COMMIT_OFFSET_SIZE");
  for (const partition of range(50)) await sim.now(commit(sim, groupId, [partition]));
  expect(await deleteGroups(sim, [groupId])).toEqual(["NONE"]);
  expect(shareOf(sim).usedBytes).toBe(0);
});

test("OffsetFetch defers the groups that do not fit into one response", async () => {
  const sim = await started();
  Object.assign(sim.groups.world.memoryBudget, { limits: { processBytes: 512 * MIB, heapBytes: 256 * MIB } });
  await sim.now(commit(sim, "g", range(50), "x".repeat(4_000)));
  const request = { groups: range(100).map(() => ({ groupId: "g", topics: null })) };
  const { groups = [] } = await finished(sim, sim.api.offsetFetch(request, context(8)));
  expect(groups.map(named)).toEqual(range(100).map((i) => (i < 79 ? "NONE" : FULL)));
});
