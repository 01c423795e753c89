/** What followers' fetches cost their leader under load, in simulated time. */
import { afterEach, expect, test, vi } from "vitest";
import type { Uuid } from "../../src/base/ids.js";
import { Gathering } from "../../src/broker/fetch/gathering.js";
import { HandCluster } from "./brokers.js";

const SYNC_MS = 4;

let cluster: HandCluster;
afterEach(() => {
  vi.restoreAllMocks();
  return cluster.end();
});

/** Broker 1 leads. Each sync takes SYNC_MS. */
async function stage(partitions = 1) {
  cluster = await HandCluster.make([1, 2, 3]);
  const id = cluster.topic("t", { replicas: [1, 2, 3], partitions });
  const { world, manager } = cluster.broker(1);
  const led = () => [...manager.held].filter(({ role }) => role.name === "leader");
  await cluster.until(() => led().length === partitions, "leads");
  expect((await cluster.produce(1, id, ["first"])).error).toBe("NONE");
  cluster.onSync = (broker) => cluster.broker(broker).world.clock.sleep(SYNC_MS);
  return { id, clock: world.clock, manager };
}

/** Each of `count` producers sends its next request a pause after the response. They begin out of step. */
async function atFullSpeed(id: Uuid, count: number, requests: number, pauseMs = () => 1): Promise<void> {
  const { clock } = cluster.broker(1).world;
  const producer = async (_: unknown, i: number) => {
    await clock.sleep(i);
    for (let sent = 0; sent < requests; sent++) {
      expect((await cluster.produce(1, id, ["v"])).error).toBe("NONE");
      await clock.sleep(pauseMs());
    }
  };
  await Promise.all(Array.from({ length: count }, producer));
}

test("the requests of producers at full speed share one round of replication", async () => {
  const { id, manager } = await stage();
  const fetch = vi.spyOn(cluster.broker(1).fetches, "fetch");
  await atFullSpeed(id, 8, 100);
  expect(fetch.mock.calls.length / 2).toBeLessThan(115); // 100 at best; in two groups 200
  expect(manager.produceFlow).toMatchObject({ written: 801, waiting: 0 });
});

test("where only disks limit them, the waits make them faster: the leader's own syncs do not hold up their writes", async () => {
  const { id, clock } = await stage();
  const { random } = cluster.broker(1).world;
  const simulatedMs = async () => {
    const beganMs = clock.nowMs();
    await atFullSpeed(id, 8, 60, () => random.fraction() / 2);
    return clock.nowMs() - beganMs;
  };
  const withWaits = await simulatedMs();
  vi.spyOn(Gathering.prototype, "onFetch").mockReturnValue(null);
  expect(withWaits / (await simulatedMs())).toBeLessThan(0.8);
});

test("few producers are never made to wait, and those that keep their own pace seldom", async () => {
  const { id, clock, manager } = await stage();
  const waits = vi.spyOn(manager, "onFollower");
  await atFullSpeed(id, 3, 100);
  expect(waits).not.toHaveBeenCalled();

  const fetch = vi.spyOn(cluster.broker(1).fetches, "fetch");
  const sent: Promise<unknown>[] = [];
  const { random } = cluster.broker(1).world;
  for (let i = 0; i < 3_000; i++) {
    sent.push(cluster.produce(1, id, ["v"]));
    await clock.sleep(-Math.log(1 - random.fraction())); // at random, one a millisecond
  }
  await Promise.all(sent);
  expect(waits.mock.calls.length).toBeLessThan(fetch.mock.calls.length / 10);
});

test("a follower that has much to fetch does not wait", async () => {
  const { id, manager } = await stage();
  cluster.settings.set("replica.fetch.max.bytes", 100);
  expect((await cluster.produce(1, id, ["now with that limit"])).error).toBe("NONE");
  const waits = vi.spyOn(manager, "onFollower");
  await atFullSpeed(id, 8, 10);
  expect(waits).not.toHaveBeenCalled();
});

test("partitions without new records are not looked at, though every response has records", async () => {
  const { id, clock, manager } = await stage(50);
  const sent: Promise<unknown>[] = [];
  const looked = vi.spyOn(manager, "fetch");
  for (let i = 0; i < 400; i++, await clock.sleep(0.5)) {
    sent.push(cluster.produce(1, id, ["v"], { partition: i < 100 ? i % 50 : 0 }));
    if (i === 300) looked.mockClear();
  }
  expect(new Set(looked.mock.calls.flatMap(([items]) => items.map(({ ref }) => ref.partition)))).toEqual(new Set([0]));
  await Promise.all(sent);
});

test("a partition for which a response had no room is in a later one", async () => {
  const { id } = await stage(5);
  cluster.settings.set("replica.fetch.response.max.bytes", 1_000);
  const outcomes = [0, 1, 2, 3, 4].map((partition) => cluster.produce(1, id, ["v".repeat(900)], { partition }));
  expect((await Promise.all(outcomes)).map(({ error }) => error)).toEqual(Array(5).fill("NONE"));
});
