/** Requests with very many batches let other requests run in between. */
import { expect, onTestFinished, test, vi } from "vitest";
import { LogAppender } from "../../../src/broker/log/append/log-appender.js";
import { LogError } from "../../../src/broker/log/types.js";
import { TimeSlices } from "../../../src/platform/world/time-slices.js";
import { splitBatches } from "../../../src/protocol/records/batch.js";
import { type BatchOptions, buildBatch } from "../../../src/protocol/records/build-batch.js";
import { HandCluster } from "./brokers.js";

const OPTIONS = { acks: 1, timeoutMs: 10_000, zstd: true, transactionalId: null, internalTopics: false } as const;
const BATCHES = 5000;
const { appendAsFollower } = LogAppender.prototype;
const { task: makeTask } = TimeSlices.prototype;
const ref = { topic: "t", partition: 0 };
const batch = (options?: BatchOptions) => buildBatch([{ key: null, value: null, timestamp: 1 }], options);
const copied = () => Buffer.concat(Array.from({ length: BATCHES }, (_, baseOffset) => batch({ baseOffset })));

async function stage() {
  const cluster = await HandCluster.make([1]);
  onTestFinished(() => cluster.end());
  cluster.topic("t", { replicas: [1] });
  const { manager, world } = cluster.broker(1);
  await cluster.until(() => manager.inspect().leaders === 1, "leads");
  const produceOne = async () => (await manager.produce([{ ref, records: batch() }], OPTIONS).done)[0]?.baseOffset;
  return { manager, world, produceOne };
}

test("copied batches are all appended, however many slices that takes", async () => {
  const { manager } = await stage();
  expect(await manager.appendCopied({ ref, records: copied() }, 10_000)).toMatchObject({ error: "NONE", end: BATCHES });
});

test("a client write in the middle of a time-sliced append of copied batches fails the remaining batches", async () => {
  const { manager, world, produceOne } = await stage();
  const between: Promise<number | undefined>[] = [];
  const task = world.slices.task.bind(world.slices);
  world.slices.task = (name) => {
    const slice = task(name);
    return { ...slice, next: () => (between.push(produceOne()), slice.next()) };
  };
  const outcome = await manager.appendCopied({ ref, records: copied() }, 10_000);
  expect(outcome).toMatchObject({ error: "OFFSET_OUT_OF_RANGE" });
  const [offset = NaN] = await Promise.all(between);
  expect(offset).toBeGreaterThan(0);
  expect(offset).toBeLessThanOrEqual(2000);
  expect(await produceOne()).toBe(offset + 1);
});

test("copied batches are rejected while the log is replayed, and accepted afterwards", async () => {
  const { manager } = await stage();
  const spies = [...manager.held].map(({ log }) => vi.spyOn(log.parts.state.corruption, "isReplaying", "get"));
  const setReplaying = (isReplaying: boolean) => spies.forEach((spy) => spy.mockReturnValue(isReplaying));
  const append = () => manager.appendCopied({ ref, records: batch() }, 10_000);
  setReplaying(true);
  expect(await append()).toMatchObject({ error: "NOT_ENOUGH_REPLICAS" });
  setReplaying(false);
  expect(await append()).toMatchObject({ error: "NONE", end: 1 });
});

test("another request is served while many compressed batches are validated", async () => {
  const { manager, world, produceOne } = await stage();
  const items = Array.from({ length: 1000 }, () => ({ ref, records: batch({ codec: "lz4" }) }));
  const { done } = manager.produce(items, OPTIONS);
  await world.clock.yield();
  expect(await produceOne()).toBe(0);
  expect((await done).map(({ baseOffset }) => baseOffset)).toEqual(items.map((_, i) => i + 1));
});

async function withStoppedFollower() {
  const cluster = await HandCluster.make([1, 2]);
  onTestFinished(() => cluster.end());
  const id = cluster.topic("t", { replicas: [1, 2] });
  await cluster.until(() => cluster.state(1).role === "leader", "leads");
  cluster.kill(2);
  cluster.fence(2);
  await cluster.until(() => cluster.partition(id).isr.length === 1, "2 is out");
  await cluster.broker(1).manager.appendCopied({ ref, records: copied() }, 10_000);
  return { cluster, id };
}

test.each([0, 1, 2])(
  "a follower appends a response in pieces, and fetches again if piece %i fails",
  async (failing) => {
    const { cluster, id } = await withStoppedFollower();
    const pieces: { readonly from: number; readonly batches: number }[] = [];
    const spy = vi.spyOn(LogAppender.prototype, "appendAsFollower");
    onTestFinished(() => spy.mockRestore());
    let calls = 0;
    spy.mockImplementation(function (this: LogAppender, records, options) {
      if (calls++ === failing) throw new LogError("corrupt-batch", "altered in transit");
      pieces.push({ from: this.state.end, batches: splitBatches(records).spans.length });
      return appendAsFollower.call(this, records, options);
    });
    await cluster.start(2);
    await cluster.until(() => cluster.partition(id).isr.length === 2, "2 joins");
    expect(cluster.state(2).durableEnd).toBe(BATCHES);
    expect(pieces).toEqual([
      { from: 0, batches: 2000 },
      { from: 2000, batches: 2000 },
      { from: 4000, batches: 1000 },
    ]);
  },
);

test("a follower whose role changes between two pieces discards the rest, and fetches it again later", async () => {
  const { cluster, id } = await withStoppedFollower();
  const spy = vi.spyOn(TimeSlices.prototype, "task");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (this: TimeSlices, name) {
    const slice = makeTask.call(this, name);
    if (name !== "appending fetched records") return slice;
    return {
      isOver: () => cluster.state(2).end === 2000,
      next: () => (spy.mockRestore(), cluster.elect(id, null), slice.next()),
    };
  });
  await cluster.start(2);
  await cluster.until(() => cluster.state(2).role === "offline" && cluster.state(2).end > 0, "its role has changed");
  await cluster.broker(2).world.clock.sleep(1_000);
  expect(cluster.state(2)).toMatchObject({ end: 2000, durableEnd: 2000 });

  cluster.elect(id, 1);
  await cluster.until(() => cluster.partition(id).isr.length === 2, "2 joins");
  expect(cluster.state(2).durableEnd).toBe(BATCHES);
});
