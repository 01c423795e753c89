import { afterEach, expect, test } from "vitest";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { HandCluster } from "./brokers.js";

let cluster: HandCluster;
afterEach(() => cluster.end());

test("a follower backs off until the leader knows its registration, and then joins the ISR", async () => {
  cluster = await HandCluster.make([1, 2]);
  const id = cluster.topic("t", { replicas: [1, 2] });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  cluster.kill(2);
  cluster.fence(2);
  for (let i = 0; i < 3; i++) expect((await cluster.produce(1, id, ["a"])).error).toBe("NONE");
  const { fetches, coordination } = cluster.broker(1);
  const refusedAt: number[] = [];
  let knows = false;
  const check = coordination.checkSessionToken.bind(coordination);
  coordination.checkSessionToken = (...claim) => knows && check(...claim);
  const fetch = fetches.fetch.bind(fetches);
  fetches.fetch = (...args) => {
    if (!knows) refusedAt.push(cluster.sim.nowMs);
    return fetch(...args);
  };
  await cluster.start(2);
  refusedAt.length = 0; // ignore earlier attempts: any broker change, including this start, ends the backoff
  await cluster.until(() => refusedAt.length === 6, "refused six times");
  const waits = refusedAt.slice(1).map((at, i) => at - (refusedAt[i] ?? 0));
  // the backoff doubles from 40 ms up to 500 ms, and each wait is at least 75 % of it
  [30, 60, 120, 240, 375].forEach((leastMs, i) => expect(waits[i]).toBeGreaterThanOrEqual(leastMs));
  expect(cluster.partition(id).isr).toEqual([1]);
  knows = true;
  await cluster.until(() => cluster.partition(id).isr.length === 2, "2 joins");
});

test("a broker that registers again without a restart keeps fetching, with its new token", async () => {
  cluster = await HandCluster.make([1, 2]);
  const id = cluster.topic("t", { replicas: [1, 2], settings: { "min.insync.replicas": "2" } });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  for (let round = 0; round < 5; round++) {
    expect((await cluster.produce(1, id, ["a"])).error).toBe("NONE");
    cluster.fence(2);
    cluster.registerAgain(2);
    await cluster.until(() => cluster.partition(id).isr.length === 2, "2 joins again");
  }
  expect((await cluster.produce(1, id, ["b"])).error).toBe("NONE");
});

test("a follower with an empty log survives a batch with an invalid offset from its leader", async () => {
  cluster = await HandCluster.make([1, 2]);
  const id = cluster.topic("t", { replicas: [1, 2] });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  cluster.kill(2);
  cluster.fence(2);
  expect((await cluster.produce(1, id, ["a", "b", "c"])).error).toBe("NONE");
  await cluster.until(() => cluster.partition(id).isr.length === 1, "2 is out");
  const { fetches, manager } = cluster.broker(1);
  expect(await manager.deleteRecords({ topicId: id, partition: 0 }, { before: 1n, timeoutMs: 5_000 })).toEqual({
    error: "NONE",
    lowWatermark: 1n,
  }); // the new log start offset is inside the batch
  let spoiled = 0;
  const fetch = fetches.fetch.bind(fetches);
  fetches.fetch = async (...args) => {
    const answer = await fetch(...args);
    for (const partition of answer.body.responses?.flatMap((topic) => topic.partitions ?? []) ?? []) {
      const [first] = Array.isArray(partition.records) ? (partition.records as readonly Uint8Array[]) : [];
      if (first === undefined || spoiled === 3) continue;
      spoiled++;
      const elsewhere = Buffer.from(first);
      elsewhere.writeBigInt64BE(-77n);
      Object.assign(partition, { records: [elsewhere] });
    }
    return answer;
  };
  await cluster.start(2);
  await cluster.until(() => cluster.partition(id).isr.length === 2, "2 joins");
  expect(spoiled).toBe(3);
  expect(cluster.state(2)).toMatchObject({ start: 1, end: 3 });
});

test("a partition that is no longer followed is removed from the session if the leader keeps returning it", async () => {
  cluster = await HandCluster.make([1, 2]);
  const { fetches } = cluster.broker(1);
  const fetch = fetches.fetch.bind(fetches);
  const stray = 7;
  let forgotten = false;
  fetches.fetch = async (request, asked) => {
    forgotten ||= request.forgottenTopicsData.some((topic) => topic.partitions.includes(stray));
    const answer = await fetch(request, asked);
    const [topic] = answer.body.responses ?? [];
    if (forgotten || topic === undefined) return answer;
    const error = { partitionIndex: stray, errorCode: errorCode("NOT_LEADER_OR_FOLLOWER"), highWatermark: -1n };
    return { ...answer, body: { ...answer.body, responses: [topic, { ...topic, partitions: [error] }] } };
  };
  const id = cluster.topic("t", { replicas: [1, 2] });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  expect((await cluster.produce(1, id, ["a"])).error).toBe("NONE");
  await cluster.until(() => forgotten, "the follower takes it out");
  expect((await cluster.produce(1, id, ["b"])).error).toBe("NONE");
});

test("a broker that closes while a log is being opened starts no fetcher afterwards", async () => {
  cluster = await HandCluster.make([1, 2]);
  let release = (): void => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  let opening = false;
  cluster.onSync = (broker, path) => {
    if (broker !== 2 || !path.includes("t-0/")) return null;
    opening = true;
    return held;
  };
  cluster.topic("t", { replicas: [1, 2] });
  await cluster.until(() => opening, "broker 2 opens its log");
  const { manager } = cluster.broker(2);
  const closed = manager.close();
  release();
  await closed;
  expect(manager.inspect().fetchers).toBe(0);
});

test.each(["INELIGIBLE_REPLICA", "REQUEST_TIMED_OUT"] as const)(
  "a replica joins the ISR of an idle partition, even if the controller first returns %s",
  async (error) => {
    cluster = await HandCluster.make([1, 2]);
    const id = cluster.topic("t", { replicas: [1, 2] });
    await cluster.until(() => cluster.state(1).role === "leader", "leads");
    expect((await cluster.produce(1, id, ["a"])).error).toBe("NONE");
    cluster.kill(2);
    cluster.fence(2);
    const alterIsr = cluster.alterIsr.bind(cluster);
    let asked = 0;
    cluster.alterIsr = (from, changes) =>
      ++asked < 3 ? Promise.resolve(changes.map(() => ({ ok: false, error }) as const)) : alterIsr(from, changes);
    await cluster.start(2);
    await cluster.until(() => cluster.partition(id).isr.length === 2, "2 joins");
    expect(asked).toBe(3);
  },
);

test.each([
  ["on the same connection", true, 60],
  ["soon, though its leader is of an older build", false, 300],
])("a partition joins a fetch that waits %s", async (_how, hurries, withinMs) => {
  cluster = await HandCluster.make([1, 2]);
  cluster.hurries = hurries;
  cluster.topic("at-rest", { replicas: [1, 2] });
  await cluster.until(() => cluster.broker(1).connections.size === 1, "2 follows");
  const [connection] = cluster.broker(1).connections;
  for (let i = 0; i < 5; i++) {
    const fromMs = cluster.sim.nowMs;
    await cluster.until(() => cluster.sim.nowMs > fromMs + 100 + 37 * i, "nothing happens for a while");
    const id = cluster.topic(`t${i}`, { replicas: [1, 2], settings: { "min.insync.replicas": "2" } });
    await cluster.until(() => cluster.state(1, `t${i}`).role === "leader", "leads");
    const beganMs = cluster.sim.nowMs;
    expect((await cluster.produce(1, id, ["a"])).error).toBe("NONE");
    expect(cluster.sim.nowMs - beganMs).toBeLessThan(withinMs);
  }
  if (hurries) expect([...cluster.broker(1).connections]).toEqual([connection]);
});

test("partitions that are added one by one on a high-latency link abort no response in flight", async () => {
  cluster = await HandCluster.make([1, 2]);
  const replicas = [1, 2];
  cluster.sim.network.spread(
    replicas.map((id) => cluster.broker(id).machine.name),
    300,
  );
  const id = cluster.topic("t", { replicas });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  await cluster.until(() => cluster.broker(1).connections.size === 1, "2 follows");
  const [connection] = cluster.broker(1).connections;
  let done = false;
  const produced = cluster.produce(1, id, ["a".repeat(900_000)], { timeoutMs: 60_000 }).finally(() => (done = true));
  for (let i = 0; i < 20 && !done; i++) {
    const fromMs = cluster.sim.nowMs;
    await cluster.until(() => cluster.sim.nowMs > fromMs + 400, "another topic is made");
    cluster.topic(`t${i}`, { replicas });
  }
  expect(done).toBe(true);
  expect((await produced).error).toBe("NONE");
  expect([...cluster.broker(1).connections]).toEqual([connection]);
});
