/** The cost of follower fetches for a leader under load, in simulated time. */
import { afterEach, expect, test, vi } from "vitest";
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

test("partitions without new records are not examined, though every response has records", async () => {
  const { id, clock, manager } = await stage(50);
  const sent: Promise<unknown>[] = [];
  const looked = vi.spyOn(manager, "fetch");
  const produce = async (partition: number) => {
    sent.push(cluster.produce(1, id, ["v"], { partition }));
    await clock.sleep(0.5);
  };
  const isReplicated = (broker: number) =>
    [...cluster.broker(broker).manager.held].every(({ highWatermark }) => highWatermark >= 2);
  for (let i = 0; i < 100; i++) await produce(i % 50);
  for (let i = 0; i < 1_000 && ![2, 3].every(isReplicated); i++) await produce(0);
  // Each follower lists the partitions whose high watermark it has just received, in one more fetch.
  await produce(0);
  await sent.at(-1);
  looked.mockClear();
  for (let i = 0; i < 100; i++) await produce(0);
  expect(new Set(looked.mock.calls.flatMap(([items]) => items.map(({ ref }) => ref.partition)))).toEqual(new Set([0]));
  await Promise.all(sent);
});

test("a partition that does not fit into a response is included in a later response", async () => {
  const { id } = await stage(5);
  cluster.settings.set("replica.fetch.response.max.bytes", 1_000);
  const outcomes = [0, 1, 2, 3, 4].map((partition) => cluster.produce(1, id, ["v".repeat(900)], { partition }));
  expect((await Promise.all(outcomes)).map(({ error }) => error)).toEqual(Array(5).fill("NONE"));
});
