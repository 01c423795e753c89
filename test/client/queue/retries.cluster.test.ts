/** Failed jobs are redelivered after a delay, and a worker that stops leaves its partitions to other workers. */
import { expect, test } from "vitest";
import { describeGroup } from "../../../src/tools/groups/list-and-describe.js";
import { type Job, openQueue, type TakeOptions } from "../../../src/queue.js";
import { loopSettings, retryDelayMs } from "../../../src/client/queue/options.js";
import type { TestCluster } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { cluster } from "../../testing/kit/stage.js";
import { jobs, numbers, put, QUICK } from "./stage.js";

const SOON = { timeout: 20_000 };
const HOUR = 3_600_000;

const partitionsOf = async (kafka: TestCluster, group: string) =>
  ((await withClient(kafka, (one) => describeGroup(one, group))).data as { partitions: object[] }).partitions;

test("default retry delays grow, and exceed a minute over five deliveries even if one delay is skipped", () => {
  const waits = [1, 2, 3, 4].map((delivery) => retryDelayMs(loopSettings("t", {}), delivery));
  const total = waits.reduce((sum, one) => sum + one);
  expect(waits.filter((one, i) => one <= (waits[i - 1] ?? 0) || total - one <= 60_000)).toEqual([]);
  expect([1, 2, 3].map((one) => retryDelayMs(loopSettings("t", { retryDelayMs: [0, 7] }), one))).toEqual([0, 7, 7]);
});

test.each([[-1], [[]], [["5s"]], [HOUR + 1], [Infinity]])("retryDelayMs %j is rejected", (retryDelayMs) => {
  const queue = openQueue({ brokers: "127.0.0.1:1", group: "g" });
  expect(() => queue.take("t", { retryDelayMs } as TakeOptions)).toThrow("retryDelayMs");
});

test("with all defaults no job is lost to a minute's outage", async () => {
  const kafka = await cluster({ settings: QUICK, clock: "manual" });
  const { topic, group, worker } = await jobs(kafka, numbers(20));
  const [backMs, done, deliveries] = [Number(kafka.now()) + 60_000, new Set<number>(), new Map<number, number>()];
  const handle = ({ offset, deliveryCount }: Job) => {
    deliveries.set(offset, deliveryCount);
    if (Number(kafka.now()) < backMs) throw new Error("the database refuses connections");
    done.add(offset);
  };
  void worker().work(topic, handle);
  // The first delay ends in real time, although the clock is frozen.
  const allWait = async (least: number) => {
    await expect.poll(() => [...deliveries.values()].filter((one) => one >= least).length, SOON).toBe(20);
    await expect.poll(() => partitionsOf(kafka, group), SOON).toMatchObject([{ waiting: 20 }]);
  };
  await allWait(2);
  await kafka.advance("10s");
  await allWait(3);
  await kafka.advance("50s");
  await expect.poll(() => done.size, SOON).toBe(20);
});

test("any number of jobs awaiting a retry block no other job, and stay delayed after their worker closes", async () => {
  const kafka = await cluster({ settings: QUICK });
  const settings = { "share.partition.max.record.locks": "100" };
  const { topic, worker, rest } = await jobs(kafka, ["bad"], { settings });
  for (let i = 0; i < 6; i++) await put(kafka, topic, numbers(50));
  const [queue, seen] = [worker(), [] as string[]];
  const handle = (job: Job) => {
    seen.push(job.text());
    if (job.text() === "bad") throw new Error("no");
  };
  void queue.work(topic, handle, { retryDelayMs: HOUR });
  await expect.poll(() => seen.length, SOON).toBe(301);
  await queue.close();
  expect(await rest()).toEqual([]);
  await kafka.advance("1h");
  expect(await rest()).toEqual(["bad/2"]);
});

test("a timed-out job is delayed too, and its last delivery is discarded without a delay", async () => {
  const kafka = await cluster({ settings: QUICK });
  const { topic, group, take } = await jobs(kafka, ["a"], { settings: { "share.delivery.count.limit": "2" } });
  const { next, loop } = take({ jobTimeoutMs: 50, retryDelayMs: HOUR });
  await next();
  await expect.poll(() => partitionsOf(kafka, group), SOON).toMatchObject([{ waiting: 1 }]);
  const second = next();
  await put(kafka, topic, ["b"]);
  const other = await second;
  expect([other.text(), await other.done()]).toEqual(["b", true]);
  await kafka.advance("1h");
  const last = await next();
  expect([last.text(), last.deliveryCount]).toEqual(["a", 2]);
  last.retryLater();
  await loop.return?.();
  expect(await partitionsOf(kafka, group)).toMatchObject([{ startOffset: 2, lag: 0 }]);
});

test("a stopping worker releases its partitions immediately, but keeps the lock on its current job", async () => {
  const kafka = await cluster({ settings: QUICK });
  const { topic, group, worker } = await jobs(kafka, ["long"], { partitions: 2 });
  const stop = new AbortController();
  const old = worker().take(topic, { signal: stop.signal });
  const long = (await old.next()).value as Job;
  stop.abort();
  const unassigned = { members: [] };
  await expect.poll(() => partitionsOf(kafka, group), SOON).toMatchObject([{ ...unassigned, held: 1 }, unassigned]);
  const seen: string[] = [];
  void worker().work(topic, (job) => seen.push(job.text()));
  for (const partition of [0, 1]) await put(kafka, topic, [`short ${partition}`], { partition });
  await expect.poll(() => seen.toSorted(), SOON).toEqual(["short 0", "short 1"]);
  expect([await long.done(), await old.next()]).toMatchObject([true, { done: true }]);
});
