/** Producer state stays within its share of memory, and idempotence holds while new producers are rejected. */
import { afterEach, expect, test } from "vitest";
import { ENTRY_BYTES, ID_BYTES, producerMemory } from "../../../src/broker/log/producers/producer-memory.js";
import { REMEMBERED_MS } from "../../../src/broker/replication/leader/rejected-sequences.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { HandCluster } from "./brokers.js";

const CAPACITY = 200;
const LIMIT_BYTES = CAPACITY * (ENTRY_BYTES + ID_BYTES);
const REJECTED = "NOT_ENOUGH_REPLICAS";
const EXPIRATION_MS = 60_000;

let cluster: HandCluster;
let nextId = 1_000;
afterEach(() => cluster.end());

const memory = (broker = 1) => producerMemory(cluster.broker(broker).world);
const sleep = (ms: number) => cluster.broker(1).world.clock.sleep(ms);

async function start(brokers: number[], topics: Record<string, number[]> = { t: brokers }) {
  cluster = await HandCluster.make(brokers);
  cluster.settings.set("producer.id.expiration.ms", EXPIRATION_MS);
  cluster.settings.set("log.retention.check.interval.ms", 10_000);
  for (const id of brokers) memory(id).share.limitBytes = LIMIT_BYTES;
  const ids = Object.entries(topics).map(([name, replicas]) => cluster.topic(name, { replicas }));
  await sleep(500);
  return ids;
}

async function send(
  id: number,
  { sequence = 0, topic = "t", on = 1, clientId = "app", ageMs = 0, retriesInOrder = true } = {},
) {
  const record = { key: null, value: Buffer.from("x"), timestamp: cluster.wallMs(on) - ageMs };
  const records = buildBatch([record], { producer: { id: BigInt(id), epoch: 0, sequence } });
  const sender = { memoryClient: { principal: "User:a", host: "10.0.0.1", clientId } };
  const options = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
  const items = [{ ref: { topic, partition: 0 }, records }];
  const [outcome] = await cluster
    .broker(on)
    .manager.produce(items, clientId === "" ? options : { ...options, sender, retriesInOrder }).done;
  return outcome?.error === "NONE" ? outcome.baseOffset : outcome?.error;
}

/** @returns how many new producers were accepted before the first rejection */
async function leak(options: Parameters<typeof send>[1] = {}, max = 2 * CAPACITY) {
  let count = 0;
  while (count < max && typeof (await send(++nextId, { clientId: `leak-${nextId}`, ...options })) === "number") count++;
  return count;
}

test("a client that leaks producer ids is rejected and named, while other applications can start", async () => {
  await start([1]);
  expect(await send(1)).toBe(0);
  expect((await leak()) / CAPACITY).toBeCloseTo(0.74, 1);
  expect(memory().share.clients.top()?.client.clientId).toBe("leak-*");
  expect(await send(2)).toBeTypeOf("number");
  expect(await leak()).toBe(0);
  expect(await send(1), "a retry of the oldest producer").toBe(0);
});

test("existing producers and internal writes pass when no client may add a producer", async () => {
  await start([1], { t: [1], u: [1] });
  await send(1, { topic: "u" });
  await leak();
  memory().share.limitBytes = memory().share.usedBytes / 0.91;
  expect(await send(2)).toBe(REJECTED);
  expect(await send(1), "in a partition that is new to it").toBeTypeOf("number");
  memory().share.limitBytes = 1;
  expect(await send(1, { sequence: 1 })).toBeTypeOf("number");
  expect(await send(3, { clientId: "" })).toBeTypeOf("number");
  expect(await send(4, { topic: "u" }), "a partition with few producers").toBe(1);
  const end = { producerId: 5n, producerEpoch: 0, commit: false, coordinatorEpoch: 0, epochRises: false };
  expect(
    await cluster.broker(1).manager.endTransaction({ topic: "t", partition: 0 }, end, { linkedMs: Infinity }),
  ).toBe("NONE");
});

test.each([0, 2 * REMEMBERED_MS])(
  "a batch that arrives %i ms after a rejected one does not overtake it",
  async (ms) => {
    await start([1]);
    const count = await leak();
    memory().share.limitBytes *= 2;
    for (const sequence of [1, 2]) {
      await sleep(ms);
      expect(await send(nextId, { sequence, retriesInOrder: false })).toBeTypeOf("string");
    }
    for (const sequence of [0, 1, 2]) expect(await send(nextId, { sequence })).toBe(count + sequence);
    await send(1, { sequence: 40 });
    expect(await send(1, { sequence: 40 }), "an expired producer continues").toBe(count + 3);
  },
);

test("another client's leak does not force an expired producer to retry", async () => {
  await start([1]);
  const count = await leak();
  expect(await send(1, { sequence: 40, retriesInOrder: false })).toBe(count);
  expect(await send(2, { sequence: 40 })).toBe(count + 1);
});

test("a follower of three leaders holds all producer state that they accepted", async () => {
  const topics = { t: [1, 4], u: [2, 4], v: [3, 4], a: [1], b: [1], c: [2], d: [2], e: [3], f: [3] };
  await start([1, 2, 3, 4], topics);
  let count = 0;
  for (const [i, topic] of ["t", "u", "v"].entries()) count += await leak({ topic, on: i + 1 });
  expect(memory(4).entries).toBe(count);
  expect(count).toBeGreaterThan(0.7 * CAPACITY);
  expect(memory(4).share.peakBytes).toBeLessThan(LIMIT_BYTES);
});

test("a replica that copies the producers of many expiration periods keeps the live ones within its limit", async () => {
  await start([1, 2]);
  cluster.kill(2);
  cluster.fence(2);
  for (let period = 0; period < 5; period++) {
    await sleep(4 * EXPIRATION_MS);
    await leak({}, 1);
    await send(1, { sequence: period, ageMs: 1e9 });
    expect(await leak({}, 100)).toBe(100);
  }
  await cluster.start(2);
  memory(2).share.limitBytes = LIMIT_BYTES;
  await sleep(15_000);
  const ids = (broker: number) =>
    new Set(
      [...cluster.broker(broker).manager.held].flatMap(({ log }) =>
        [...log.producers.describe()].map((one) => one.producerId),
      ),
    );
  expect(ids(2)).toEqual(ids(1));
  expect(memory(2).share.peakBytes).toBeLessThan(LIMIT_BYTES);
});

test("a replica that catches up with little memory keeps live producers whose timestamps are ahead of its clock", async () => {
  await start([1, 2]);
  cluster.kill(2);
  cluster.fence(2);
  await sleep(500);
  expect(await leak({ ageMs: -10 * 60_000 }, 100)).toBe(100);
  await cluster.start(2);
  memory(2).share.limitBytes = LIMIT_BYTES;
  await sleep(15_000);
  expect([memory(1).entries, memory(2).entries]).toEqual([100, 100]);
});

test("a replica that catches up with little memory keeps live producers whose timestamps are old", async () => {
  await start([1, 2]);
  cluster.kill(2);
  cluster.fence(2);
  await sleep(500);
  expect(await leak({ ageMs: 1e9 }, 100)).toBe(100);
  await cluster.start(2);
  memory(2).share.limitBytes = LIMIT_BYTES;
  await sleep(15_000);
  expect([memory(1).entries, memory(2).entries]).toEqual([100, 100]);
});

test("a new producer frees expired state without waiting for the retention check", async () => {
  await start([1]);
  cluster.settings.set("log.retention.check.interval.ms", 100 * EXPIRATION_MS);
  await leak();
  await sleep(EXPIRATION_MS + 1_000);
  await send(1);
  expect(memory().entries).toBe(1);
});

test("expiry and the deletion of a topic return all memory", async () => {
  const topicIds = await start([1]);
  const count = await leak();
  await sleep(EXPIRATION_MS + 10_000);
  expect(memory().share.usedBytes).toBe(0);
  expect(await leak()).toBe(count);
  cluster.write(topicIds.map((topicId) => ({ kind: "topic-deleted", topicId })));
  await sleep(1_000);
  expect([memory().entries, memory().share.usedBytes]).toEqual([0, 0]);
});
