import { afterEach, beforeEach, expect, test } from "vitest";
import { STALLED_MS } from "../../../../src/broker/server/memory/client-memory.js";
import { type Client, LIMIT, MB, range, smallBroker, type SmallBroker } from "./small-broker.js";

const BATCH = 200_000;
let broker: SmallBroker;
let client: Client;

beforeEach(async () => {
  broker = await smallBroker();
  client = await broker.connect();
  await Promise.all(range(10).map(() => client.produce("a", BATCH)));
});
afterEach(() => broker.end());

async function freeze<Result>(count: number, ask: (one: Client) => Promise<Result>) {
  const clients = await broker.connectMany(count);
  for (const one of clients) one.connection.pause();
  const results = Promise.all(clients.map(ask));
  await broker.sim.sleep(500);
  return () => (clients.forEach((one) => one.connection.resume()), results);
}

test("replaying consumers all get records, within the share", async () => {
  const thaw = await freeze(60, (one) => one.fetch("a"));
  for (const response of await thaw()) expect(response?.bytes).toBeGreaterThan(BATCH);
  expect(broker.shares.responses.peakBytes).toBeLessThanOrEqual(LIMIT);
  expect(broker.shares.responses.waits).toBeGreaterThan(0);
});

test("a batch larger than the request and response shares is written and read", async () => {
  expect(await client.produce("b", LIMIT + MB)).toBe(0);
  expect((await client.fetch("b"))?.bytes).toBeGreaterThan(LIMIT + MB);
});

test("frozen consumers do not delay a new tailing consumer or Metadata", async () => {
  await freeze(60, (one) => one.fetch("a"));
  const { waits } = broker.shares.responses;
  await client.produce("b", 900_000);
  expect((await client.fetch("b"))?.bytes).toBeGreaterThan(900_000);
  expect(await (await broker.connect()).metadata(null)).toBe(3);
  expect(broker.shares.responses.waits).toBe(waits);
});

test("large fetch requests that wait for response memory do not keep a tailing consumer out", async () => {
  await client.produce("b", BATCH);
  await freeze(60, (one) => one.fetch("a", { repeats: 500 }));
  expect(await broker.durationMs(() => client.fetch("b", { repeats: 100 }))).toBeLessThan(2_000);
});

test("a fetch without memory lists no partition, and is served once frozen consumers are closed", async () => {
  await freeze(30, (one) => one.fetch("a"));
  expect(await client.fetch("a")).toMatchObject({ responses: [], throttleTimeMs: 1 });
  await client.fetch("a");
  expect((await client.fetch("a"))?.bytes).toBeGreaterThan(BATCH);
  expect(broker.listener.connectionCount).toBeLessThan(31);
});

test("consumers on a slow link stay connected, under pressure and beyond the idle timeout", async () => {
  broker.cluster.settings.set("connections.max.idle.ms", 15_000);
  broker.shares.responses.limitBytes = 100_000;
  await client.produce("b", MB);
  const slow = await broker.connectMany(2, "far");
  broker.sim.network.shape(["far"], ["n1"], { bytesPerSecond: 30_000 });
  const read = async (one: Client) => {
    let response = await one.fetch("b");
    while (response?.bytes === 0) response = await one.fetch("b");
    expect(response?.bytes).toBeGreaterThan(MB);
  };
  expect(await broker.durationMs(() => Promise.all(slow.map(read)))).toBeGreaterThan(4 * STALLED_MS);
});

test("a frozen client with queued requests expires without any pressure", async () => {
  broker.cluster.settings.set("connections.max.idle.ms", 60_000);
  broker.shares.responses.limitBytes = 100 * MB;
  await freeze(1, (one) => Promise.all(range(70).map(() => one.fetch("a"))));
  await broker.sim.sleep(50_000);
  expect(broker.shares.responses.usedBytes).toBeGreaterThan(MB);
  await broker.sim.sleep(30_000);
  expect([broker.listener.connectionCount, broker.shares.responses.usedBytes]).toEqual([0, 0]);
});

test("large Metadata responses wait for memory", async () => {
  broker.shares.responses.limitBytes = MB;
  const names = range(10).map((i) => String(i).repeat(15_000));
  const thaw = await freeze(20, (one) => one.metadata(names));
  expect(await client.metadata(null)).toBe(3);
  expect(new Set(await thaw())).toEqual(new Set([10]));
  expect(broker.shares.responses.peakBytes).toBeLessThanOrEqual(MB);
});
