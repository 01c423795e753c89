import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { CONNECTION_BYTES, SPARE_SLOTS } from "../../../../src/broker/server/memory/connection-slots.js";
import { type AccountOwner, RequestAccount } from "../../../../src/broker/server/memory/request-account.js";
import { type Client, LIMIT, MB, produceFrame, range, smallBroker, type SmallBroker } from "./small-broker.js";

const BATCH = 200_000;
let broker: SmallBroker;
let client: Client;

beforeEach(async () => {
  broker = await smallBroker();
  client = await broker.connect();
  await client.produce("b", BATCH);
});
afterEach(() => broker.end());

const logs = () => [...broker.cluster.broker(1).manager.held].map(({ log }) => log);

test.each([0, 1, -1])("with acks=%i, a hanging disk holds at most queued.max.request.bytes", async (acks) => {
  const hang = broker.sim.sleep(100_000);
  broker.cluster.onSync = () => hang;
  // with acks=0, a timeout closes the connection
  const frame = produceFrame("a", BATCH, { acks, timeoutMs: acks === 0 ? 200_000 : 1 });
  for (const { connection } of await broker.connectMany(20)) {
    connection.write([frame, frame, frame]);
    connection.finish();
  }
  await broker.sim.sleep(90_000);
  expect(Math.max(...logs().map(({ queuedBytes }) => queuedBytes))).toBeLessThanOrEqual(LIMIT);
  expect(await client.metadata(range(500).map(String))).toBe(500);
  await broker.sim.until("all is written", () => logs().some(({ writtenEnd }) => writtenEnd === 60), 60_000);
  expect(broker.shares.requests.peakBytes).toBeLessThanOrEqual(LIMIT * 1.1);
});

test("requests that wait for a dead follower do not block other partitions", async () => {
  broker.cluster.kill(2);
  const waiting = (await broker.connectMany(40)).map((one) => one.produce("replicated", BATCH));
  await broker.sim.sleep(2_000);
  expect(await broker.durationMs(async () => (await broker.connect()).produce("a", BATCH))).toBeLessThan(500);
  broker.cluster.fence(2);
  expect(await Promise.all(waiting)).not.toContain(null);
});

test("partly received requests hold memory only for received bytes, so large announced sizes delay no client", async () => {
  const begun = produceFrame("a", LIMIT / 8).subarray(0, 30_000);
  for (const { connection } of await broker.connectMany(40)) connection.write([begun]);
  await broker.sim.sleep(500);
  expect(broker.shares.requests.usedBytes).toBeLessThan(0.4 * LIMIT + 40 * 2 * begun.length);
  expect(await broker.durationMs(async () => (await broker.connect()).produce("b", LIMIT / 8))).toBeLessThan(500);
  expect(broker.shares.requests.waits).toBe(0);
});

test("distant producers upload concurrently, and a local one does not wait for them", async () => {
  const distant = await Promise.all(range(8).map((i) => broker.connect(`far${i}`)));
  for (const i of range(8)) broker.sim.network.shape([`far${i}`], ["n1"], { bytesPerSecond: 15_000 });
  const uploads = broker.durationMs(() => Promise.all(distant.map((one) => one.produce("a", 300_000))));
  await broker.sim.sleep(15_000);
  expect(await broker.durationMs(async () => (await broker.connect()).produce("b", 300_000))).toBeLessThan(500);
  expect(await uploads).toBeLessThan(25_000);
});

test("half-sent requests that fill the memory do not delay a small one, and are closed for a large one", async () => {
  const most = produceFrame("a", BATCH).subarray(0, BATCH - 1_000);
  for (const { connection } of await broker.connectMany(25)) connection.write([most]);
  await broker.sim.sleep(500);
  expect(await broker.durationMs(() => client.produce("b", 16_000))).toBeLessThan(500);
  expect(await (await broker.connect()).produce("a", 2 * BATCH)).toBe(0);
  expect(broker.listener.connectionCount).toBeLessThan(25);
});

test("uploads that together exceed the limit many times all complete", async () => {
  const clients = await broker.connectMany(30);
  const errors = await Promise.all(clients.map((one, i) => one.produce("a", (1 + (i % 6)) * BATCH)));
  expect(new Set(errors)).toEqual(new Set([0]));
  expect(broker.shares.requests.waits).toBeGreaterThan(0);
  expect(broker.shares.requests.peakBytes).toBeLessThanOrEqual(LIMIT + 6.1 * BATCH);
});

test("slow uploads complete under pressure", async () => {
  broker.shares.requests.limitBytes = BATCH;
  const slow = await broker.connectMany(2, "far");
  broker.sim.network.shape(["far"], ["n1"], { bytesPerSecond: 20_000 });
  expect(await Promise.all(slow.map((one) => one.produce("a", 3 * BATCH)))).toEqual([0, 0]);
});

test("delayed fetches and the requests queued behind them release their memory", async () => {
  const parked = { maxWaitMs: 2 ** 30, minBytes: 2 ** 30, repeats: 500 };
  for (const one of await broker.connectMany(40)) void Promise.all([one.fetch("a", parked), one.produce("b", BATCH)]);
  await broker.sim.sleep(2_000);
  expect((await client.fetch("b", { repeats: 500 }))?.bytes).toBeGreaterThan(BATCH);
  expect(await (await broker.connect()).produce("b", BATCH)).toBe(0);
  expect(broker.shares.requests.peakBytes).toBeLessThanOrEqual(LIMIT * 1.1);
});

test("a request with too many elements or bytes closes its connection", async () => {
  Object.assign(broker.memory.requestMax, { elements: 100, produceBytes: produceFrame("a", BATCH).length - 4 });
  expect(await client.metadata(range(100).map(String))).toBe(100);
  expect(await client.produce("a", BATCH)).toBe(0);
  expect(await client.metadata(range(101).map(String))).toBeNull();
  expect(await (await broker.connect()).send([produceFrame("a", BATCH + 1).subarray(0, 2_000)])).toBeNull();
  expect(broker.shares.requests.rejections).toBe(1);
});

test("connections beyond the memory budget get Metadata but no records, until another one closes", async () => {
  broker.shares.connections.limitBytes = CONNECTION_BYTES.plain.open;
  await broker.connectMany(2 * SPARE_SLOTS);
  await broker.sim.sleep(100);
  expect(broker.listener.connectionCount).toBe(1 + SPARE_SLOTS);
  expect(await (await broker.connect()).fetch("b")).toBeNull();
  const late = await broker.connect();
  expect(await late.metadata(null)).toBe(3);
  expect(await client.produce("a", 1)).toBe(0);
  client.connection.destroy();
  await broker.sim.sleep(100);
  expect(await late.produce("a", 1)).toBe(0);
});

test("a host that leaks connections is rejected, and other hosts still get records", async () => {
  broker.shares.connections.limitBytes = 20 * CONNECTION_BYTES.plain.open;
  const leaked = await broker.connectMany(30, "leak");
  await broker.sim.sleep(100);
  for (const one of await broker.connectMany(3, "other")) expect(await one.produce("a", 1)).toBe(0);
  expect(await (await broker.connect("leak")).produce("a", 1)).toBeNull();
  expect(leaked.filter(({ isClosed }) => isClosed)).toHaveLength(3);
  expect(await client.produce("a", 1)).toBe(0);
});

test("many delayed fetches do not make a producer wait for a slow upload", async () => {
  const parked = { maxWaitMs: 30_000, minBytes: 2 ** 30, repeats: 40 };
  for (const one of await broker.connectMany(150))
    void (async () => {
      while ((await one.fetch("a", parked)) !== null);
    })();
  await broker.sim.sleep(1_000);
  const distant = await broker.connect("far");
  broker.sim.network.shape(["far"], ["n1"], { bytesPerSecond: 5_000 });
  void distant.produce("a", 50_000);
  await broker.sim.sleep(1_000);
  expect(await broker.durationMs(() => client.produce("b", 16_000))).toBeLessThan(50);
});

test("uploads do not begin while received requests queue for the disk, and small requests pass them", async () => {
  Object.assign(broker.memory.world.memoryBudget, { limits: { processBytes: 20 * LIMIT, heapBytes: 10 * LIMIT } });
  broker.shares.requests.limitBytes = 10 * LIMIT;
  const hang = broker.sim.sleep(10_000);
  broker.cluster.onSync = (_, path) => (path.includes("a-0") ? hang : null);
  const errors: Promise<unknown>[] = [];
  for (const one of await broker.connectMany(20)) {
    errors.push(one.produce("a", 5 * BATCH));
    await broker.sim.sleep(100);
  }
  expect(broker.shares.requests.peakBytes).toBeLessThan(2 * LIMIT);
  expect(await broker.durationMs(() => client.produce("b", 16_000, { acks: 1 }))).toBeLessThan(50);
  expect(new Set(await Promise.all(errors))).toEqual(new Set([0]));
});

test("uploads begin in the order of their arrival, whether they wait for their turn or for memory", async () => {
  const { memory, sim } = broker;
  const isSaturated = vi.spyOn(memory, "isSaturated", "get").mockReturnValue(false);
  const begun: number[] = [];
  const arrive = (i: number) => {
    const resume = () =>
      void (account.reserve(MB / 2, 2_000, produceFrame("a", 1).subarray(4, 99)) > 0 && begun.push(i));
    const owner = { resume, isAuthenticated: () => true, isNode: () => false, canBegin: () => true };
    const account = new RequestAccount(memory, owner as AccountOwner, null);
    resume();
    return account;
  };
  memory.uploads.spend(Infinity);
  const accounts = [arrive(0), arrive(1)];
  isSaturated.mockReturnValue(true);
  accounts.push(arrive(2));
  await sim.sleep(10);
  isSaturated.mockReturnValue(false);
  memory.requests.lease().release();
  await sim.sleep(10);
  expect(begun).toEqual([0, 1, 2]);
  for (const account of accounts) account.discardNext();
});
