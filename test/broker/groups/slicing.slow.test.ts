/** Operations that visit all groups of a coordinator yield to the event loop. */
import { expect, test } from "vitest";
import { ALLOW_ALL } from "../../../src/broker/server/authorizer.js";
import { SLICE_STEPS } from "../../../src/platform/world/time-slices.js";
import { turnCounter } from "../shards/turn-counter.js";
import { fetchOffset } from "./consumer.js";
import { commit, deleteGroups, finished, join, range, shareOf, started } from "./crowd.js";
import { Producer, TransactionsOf } from "./producer.js";
import { context, type GroupSim } from "./sim.js";

const DAY_MS = 24 * 60 * 60_000;

async function crowded(groups: number, partitions: number, settings: { readonly [name: string]: number } = {}) {
  const sim = await started(partitions, settings);
  const ids = range(groups).map(String);
  await finished(sim, Promise.all(ids.map((id) => commit(sim, id, range(partitions)))));
  return { sim, ids };
}

/** A coordinator appends all records of one event loop turn as one batch. */
function batchSizes(sim: GroupSim, from: number): readonly number[] {
  return sim.partition.batches.filter(({ base }) => base >= from).map(({ base, last }) => last - base + 1);
}

test("offsets expire in time slices, even if the retention and check interval exceed the maximum timer delay", async () => {
  const settings = { "offsets.retention.minutes": 60 * 24 * 60, "offsets.retention.check.interval.ms": 30 * DAY_MS };
  const { sim } = await crowded(1_500, 5, settings);
  const { end } = sim.partition;
  await sim.clock.advance(59 * DAY_MS);
  expect(sim.partition.end).toBe(end);
  await sim.clock.advance(20 * DAY_MS);
  expect(shareOf(sim).usedBytes).toBe(0);
  expect(Math.max(...batchSizes(sim, end))).toBeLessThan(1_500);
  expect(batchSizes(sim, end).length).toBeLessThan(20);
});

test("the offsets of a deleted topic are removed in time slices, and a recreated topic neither inherits nor loses any", async () => {
  const { sim } = await crowded(300, 50);
  const producer = new Producer(sim, new TransactionsOf(sim), 1n);
  for (const group of ["reads", "commits"]) await producer.committed(7, { group });
  await sim.now(producer.end("commit"));
  const { end } = sim.partition;
  sim.deleteTopic("t");
  sim.putTopic("t", 50);
  const committing = producer.commit(2, { group: "commits" });
  expect(await fetchOffset(sim, "reads")).toBe(-1);
  expect(await finished(sim, committing)).toBe("NONE");
  await sim.now(producer.end("commit"));
  expect(await fetchOffset(sim, "commits")).toBe(2);
  expect(sim.groups.inspect()[0]?.groups).toBe(1);
  expect(Math.max(...batchSizes(sim, end))).toBeLessThan(1_500);
});

test("requests for all groups are served in time slices", async () => {
  const { sim, ids } = await crowded(12_000, 1);
  const requests: readonly (readonly [ask: () => Promise<unknown>, perTurn: number])[] = [
    [() => sim.api.listGroups({}, context(5)), SLICE_STEPS],
    [() => sim.api.describeGroups({ groups: ids }, context(5)), 1_000],
    [() => sim.api.offsetFetch({ groups: ids.map((groupId) => ({ groupId, topics: null })) }, context(8)), 1_000],
    [() => sim.api.deleteGroups({ groupsNames: ids }, context(2)), 1_000],
  ];
  for (const [ask, perTurn] of requests) {
    const visited = turnCounter(sim.groups.world);
    sim.api.authorizer = {
      ...ALLOW_ALL,
      allows: (_client, _operation, type) => {
        if (type === "group") visited.count();
        return type !== "cluster";
      },
    };
    await finished(sim, ask());
    expect(visited.total).toBe(ids.length);
    expect(visited.peak).toBeLessThanOrEqual(perTurn);
  }
});

test("a large group is deleted batch by batch, and no member joins it halfway", async () => {
  const { sim } = await crowded(1, 7_000);
  const { end } = sim.partition;
  sim.partition.auto = false;
  const deleting = sim.api.deleteGroups({ groupsNames: ["0"] }, context(2));
  await sim.clock.settle();
  expect(sim.partition.end - end).toBeLessThanOrEqual(2_000);
  expect(await join(sim, "classic", "0", "a0")).toBe("COORDINATOR_LOAD_IN_PROGRESS");
  sim.partition.auto = true;
  sim.partition.commit();
  expect((await finished(sim, deleting)).results).toEqual([{ groupId: "0", errorCode: 0 }]);
  await sim.failover();
  expect(await deleteGroups(sim, ["0"])).toEqual(["GROUP_ID_NOT_FOUND"]);
});

test("a recreated topic inherits no transactional offset, even if a failover interrupts offset deletion", async () => {
  const sim = await started();
  const producer = new Producer(sim, new TransactionsOf(sim), 1n);
  await producer.committed(7);
  await sim.now(producer.end("commit"));
  sim.deleteTopic("t");
  await sim.failover();
  sim.putTopic("t", 50);
  expect(await fetchOffset(sim, "g")).toBe(-1);
});
