import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { isIntact } from "../../../../src/protocol/records/batch.js";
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

/** Simulates a restart: records are read through the thread pool and verified. */
function makeCold(): void {
  for (const { log } of broker.cluster.broker(1).manager.held) log.parts.services.cacheTraffic.bytes += 2 ** 32;
}

describe.each(["hot", "cold"])("with %s records", (temperature) => {
  beforeEach(async () => {
    expect(await client.produce("b", 2 * LIMIT)).toBe(0);
    if (temperature === "cold") makeCold();
  });

  test("frozen consumers of a large batch hold one chunk each, and then get all of it", async () => {
    const thaw = await freeze(12, (one) => one.fetch("b"));
    await broker.sim.sleep(2 * STALLED_MS);
    expect(broker.shares.responses.usedBytes).toBeLessThan(LIMIT / 2);
    for (const response of await thaw()) {
      expect(response?.bytes).toBeGreaterThan(2 * LIMIT);
      expect(isIntact(response?.records ?? new Uint8Array(0), 0, response?.bytes ?? 0)).toBe(true);
    }
  });

  test("frozen consumers do not delay a new consumer with a backlog", async () => {
    await freeze(12, (one) => one.fetch("b"));
    await broker.sim.sleep(5_000);
    const next = await broker.connect();
    const fetch = async () => expect((await next.fetch("a"))?.bytes).toBeGreaterThan(5 * BATCH);
    expect(await broker.durationMs(fetch)).toBeLessThan(500);
  });

  test("a consumer whose topic is deleted during the response is disconnected", async () => {
    const thaw = await freeze(1, (one) => one.fetch("b"));
    const topicId = broker.cluster.broker(1).coordination.image.topic("b")?.id;
    if (topicId !== undefined) broker.cluster.write([{ kind: "topic-deleted", topicId }]);
    await broker.sim.sleep(1_000);
    expect(await thaw()).toEqual([null]);
    expect((await client.fetch("a"))?.bytes).toBeGreaterThan(BATCH);
  });
});

test("a consumer whose log is truncated during the response is disconnected", async () => {
  const thaw = await freeze(1, (one) => one.fetch("a"));
  const log = [...broker.cluster.broker(1).manager.held].find(({ topic }) => topic === "a")?.log;
  Object.assign(log?.parts.state ?? {}, { cuts: Infinity }); // simulates a truncation, which a leader never performs
  expect(await thaw()).toEqual([null]);
});

test("frozen consumers do not shrink the chunks of others while memory is free", async () => {
  broker.shares.responses.limitBytes = 1_000 * MB;
  await freeze(100, (one) => one.fetch("a"));
  await client.fetch("a");
  expect(broker.memory.chunkBytes(false)).toBe(512 * 1024);
});

test("chunks shrink while many are being sent, but only scarce memory makes them smaller than 64 KiB", () => {
  const { memory, shares } = broker;
  shares.responses.limitBytes = 1_000 * MB;
  for (let i = 0; i < 200; i++) memory.onChunk();
  expect(memory.chunkBytes(false)).toBe(64 * 1024);
  shares.responses.limitBytes = MB / 4;
  expect(memory.chunkBytes(false)).toBe(16_000);
});

test("cold records are read once for a fast consumer, and a frozen one does not keep them in memory", async () => {
  broker.shares.responses.limitBytes = 100 * MB;
  const { records } = (await client.fetch("a")) ?? {};
  makeCold();
  const { file } =
    [...broker.cluster.broker(1).manager.held].find(({ topic }) => topic === "a")?.log.parts.state.active ?? {};
  const readAt = file && vi.spyOn(file, "readAt");
  expect(Buffer.compare((await client.fetch("a"))?.records ?? Buffer.alloc(0), records ?? Buffer.alloc(1))).toBe(0);
  expect(readAt?.mock.calls.filter(([, into]) => into.length > 100_000)).toEqual([]);
  const thaw = await freeze(1, (one) => one.fetch("a"));
  await broker.sim.sleep(1_000);
  expect(broker.shares.responses.usedBytes).toBeLessThan(1.1 * MB);
  expect(Buffer.compare((await thaw())[0]?.records ?? Buffer.alloc(0), records ?? Buffer.alloc(1))).toBe(0);
});

test("cold reads wait for memory, and all get records", async () => {
  makeCold();
  const responses = await Promise.all((await broker.connectMany(60)).map((one) => one.fetch("a")));
  for (const response of responses) expect(response?.bytes).toBeGreaterThan(BATCH);
  expect(broker.shares.responses.waits).toBeGreaterThan(0);
});

test("responses keep their order behind one that is streamed", async () => {
  const responses = await Promise.all([
    client.fetch("a"),
    client.metadata(null),
    client.fetch("a"),
    client.produce("b", 1),
  ]);
  expect(responses).toMatchObject([{ errorCode: 0 }, 3, { errorCode: 0 }, 0]);
});

test("a consumer that half-closes its connection gets its whole response", async () => {
  const response = client.fetch("a");
  client.connection.finish();
  expect((await response)?.bytes).toBeGreaterThan(5 * BATCH);
});

test("a batch larger than the request and response memory budgets is written and read", async () => {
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

test("a frozen client with queued requests times out even without memory pressure", async () => {
  broker.cluster.settings.set("connections.max.idle.ms", 60_000);
  broker.shares.responses.limitBytes = 100 * MB;
  await freeze(1, (one) => Promise.all(range(70).map(() => one.fetch("a"))));
  await broker.sim.sleep(50_000);
  expect(broker.shares.responses.usedBytes).toBeGreaterThan(0);
  await broker.sim.sleep(30_000);
  expect([broker.listener.connectionCount, broker.shares.responses.usedBytes]).toEqual([0, 0]);
});

test("large Metadata responses wait for memory", async () => {
  broker.shares.responses.limitBytes = MB;
  const names = range(10).map((i) => String(i).repeat(15_000));
  const thaw = await freeze(20, (one) => one.metadata(names));
  expect(await client.metadata(null)).toBe(3);
  expect(new Set(await thaw())).toEqual(new Set([10]));
  expect(broker.shares.responses.peakBytes).toBeLessThanOrEqual(MB + 2 * 10 * 15_100);
  expect(broker.shares.responses.waits).toBeGreaterThan(0);
});

test("clients that do not read their Metadata responses are closed for a waiting client, but frozen consumers are not", async () => {
  broker.shares.responses.limitBytes = MB;
  const thaw = await freeze(3, (one) => one.fetch("a"));
  const names = range(10).map((i) => String(i).repeat(15_000));
  await freeze(10, (one) => one.metadata(names));
  expect(await client.metadata(names)).toBe(10);
  expect(broker.listener.connectionCount).toBeLessThan(14);
  expect(await thaw()).not.toContain(null);
});
