import assert from "node:assert/strict";
import { test } from "node:test";
import { startTestCluster } from "kontiki/testing";
import { startService } from "./service.js";

/** Starts three brokers in memory and the service, and stops them after the test. */
async function setUp(t, options) {
  const kafka = await startTestCluster({ nodes: 3, topics: { orders: { partitions: 1 } } });
  const service = await startService({ brokers: [...kafka.bootstrap], ...options });
  t.after(async () => {
    await service.close();
    await kafka.close();
  });
  return {
    kafka,
    order: async (id) => (await fetch(`${service.url}/orders/${id}`, { method: "PUT", body: "3 books" })).status,
    storedIds: async () => [...new Set((await kafka.records("orders")).map(({ key }) => key))],
  };
}

test("no order is lost when the partition leader is killed", { timeout: 60_000 }, async (t) => {
  const { kafka, order, storedIds } = await setUp(t);
  assert.equal(await order("before"), 201);

  // The leader ignores the next write, so a request is always in flight when it dies.
  const fault = kafka.fail({ api: "Produce", topic: "orders", drop: true, times: 1 });
  const inFlight = order("during");
  await fault.whenStruck();
  const [{ leader }] = await kafka.partitions("orders");
  await kafka.broker(leader).kill();
  const [{ leader: newLeader }] = await kafka.partitions("orders");
  t.diagnostic(`killed broker ${leader} during a write; broker ${newLeader} is the new leader`);

  assert.equal(await inFlight, 201);
  assert.equal(await order("after"), 201);
  assert.deepEqual(await storedIds(), ["before", "during", "after"]);
});

test("the service responds with 503 while writes fail, and then recovers", { timeout: 60_000 }, async (t) => {
  const { kafka, order, storedIds } = await setUp(t, { retries: 1 });

  const fault = kafka.fail({ api: "Produce", topic: "orders", error: "NOT_ENOUGH_REPLICAS" });
  assert.equal(await order("rejected"), 503);

  fault.clear();
  assert.equal(await order("accepted"), 201);
  assert.deepEqual(await storedIds(), ["accepted"]);
});
