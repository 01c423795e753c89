/**
 * `kontiki/queue` on a healthy cluster. Set KONTIKI_QUEUE_KAFKA=host:port to run against Apache Kafka, configured with
 * group.share.min.record.lock.duration.ms=1000.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { HeldLocks } from "../../../src/client/queue/held-locks.js";
import { type Cluster, startCluster } from "../../../src/node/in-process-cluster.js";
import { resetGroup } from "../../../src/tools/groups/reset.js";
import type { Job } from "../../../src/queue.js";
import { CODECS } from "../../../src/protocol/records/batch.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { withClient } from "../../broker/server/client.js";
import { aborted, jobs, numbers, put, QUICK, SHORT_LOCK } from "./stage.js";

let cluster: Cluster;
beforeAll(async () => {
  const given = process.env["KONTIKI_QUEUE_KAFKA"];
  cluster =
    given === undefined
      ? await startCluster({ settings: QUICK })
      : { bootstrap: [given], bootstrapServers: given, registry: "", close: () => Promise.resolve() };
});
afterAll(() => cluster.close());

test("a completed or rejected job is never redelivered, but a retried job is", async () => {
  const { topic, take, rest } = await jobs(cluster, ['{"to":"a"}', "bad", "again"]);
  const { loop, next } = take();
  const first = await next();
  expect(first).toMatchObject({ topic, partition: 0, offset: 0, key: null, deliveryCount: 1 });
  expect([first.json(), first.header("trace"), first.header("other")]).toEqual([{ to: "a" }, "é", null]);
  expect(await Promise.all([first.done(), first.done(), first.retry()])).toEqual([true, true, false]);
  expect(await (await next()).reject("no address")).toBe(true);
  expect(await (await next()).retry()).toBe(true);
  await loop.return?.();
  expect(first.signal.aborted).toBe(false);
  expect((await rest()).join()).toMatch(/^again\/[23]$/); // prefetching may have added one delivery
});

test("records of every codec arrive, and unawaited acknowledgements are sent before the loop ends", async () => {
  const { topic, worker, rest } = await jobs(cluster, []);
  await initCodecs();
  for (const codec of CODECS) await put(cluster, topic, numbers(200), { codec });
  const seen: string[] = [];
  for await (const job of worker().take(topic)) {
    void job.done();
    if (seen.push(job.text()) === 1_000) break;
  }
  expect(seen).toEqual(CODECS.flatMap(() => numbers(200)));
  expect(await rest()).toEqual([]);
});

test("locks are renewed for the job in progress and for prefetched jobs", async () => {
  const { take, rest } = await jobs(cluster, numbers(40), { settings: SHORT_LOCK });
  const { next, loop } = take();
  for (let i = 0; i < 30; i++) void (await next()).done();
  const slow = await next();
  await sleep(2_200);
  expect(await slow.done()).toBe(true);
  for (let offset = 31; offset < 40; offset++) {
    const job = await next();
    expect([job.offset, job.deliveryCount, await job.done()]).toEqual([offset, 1, true]);
  }
  await loop.return?.();
  expect(await rest()).toEqual([]);
});

test("a slow worker holds one job, and leaves the others to the group", async () => {
  const { take, rest } = await jobs(cluster, numbers(4));
  const held = await take().next();
  expect(await rest()).toEqual(["1/1", "2/1", "3/1"]);
  expect(await held.done()).toBe(true);
});

test("a fast worker that hits a slow job releases its prefetched jobs", async () => {
  const { take } = await jobs(cluster, numbers(40));
  const quick = take();
  for (let i = 0; i < 30; i++) void (await quick.next()).done();
  const slow = await quick.next();
  const other = take();
  const offsets: number[] = [];
  while (offsets.length < 9) {
    const job = await other.next();
    offsets.push(job.offset);
    await job.done();
  }
  expect([offsets.sort(), await slow.done()]).toEqual([[31, 32, 33, 34, 35, 36, 37, 38, 39], true]);
});

test("without lock renewal, the signal reports a lost lock, and other acknowledgements still apply", async () => {
  const settings = { "share.record.lock.duration.ms": "6000", "share.renew.acknowledge.enable": "false" };
  const responses = vi.spyOn(HeldLocks.prototype, "acknowledged");
  onTestFinished(() => responses.mockRestore());
  const { take } = await jobs(cluster, numbers(2), { settings });
  const { next } = take({ concurrency: 2 });
  const [late, inTime] = [await next(), await next()];
  const wasRenewalRefused = () => responses.mock.calls.some(([sent]) => sent.renewed.size > 0);
  await expect.poll(wasRenewalRefused, { timeout: 30_000 }).toBe(true);
  expect(await inTime.done()).toBe(true);
  expect((await aborted(late)).code).toBe("lock-lost");
  const again = await next();
  expect([again.offset, again.deliveryCount]).toEqual([0, 2]);
  expect([await late.done(), await again.done()]).toEqual([false, true]);
});

test.each(["break", "throw", "close", "forget"])("%s releases the job immediately", async (how) => {
  const { topic, worker, rest } = await jobs(cluster, ["a"]);
  const queue = worker();
  let signal: AbortSignal | undefined;
  const loop = async () => {
    for await (const job of queue.take(topic)) {
      ({ signal } = job);
      if (how === "break") break;
      if (how === "throw") throw new Error("mine");
      if (how === "close") await queue.close();
    }
  };
  const error = await loop().catch((thrown: Error) => thrown.message);
  expect(error ?? "").toMatch({ throw: /^mine$/, forget: /^the previous job was not acknowledged/ }[how] ?? /^$/);
  expect(signal?.reason).toMatchObject({ code: "closed" });
  expect(await rest()).toEqual(["a/2"]);
});

test("work respects its concurrency, retries a job that throws, and drains its jobs after an abort", async () => {
  const { topic, worker, rest } = await jobs(cluster, numbers(12));
  const [queue, stop] = [worker(), new AbortController()];
  let [running, most, begun] = [0, 0, 0];
  const handle = async ({ offset, deliveryCount }: { offset: number; deliveryCount: number }) => {
    if (offset === 0 && deliveryCount === 1) throw new Error("no connection");
    most = Math.max(most, ++running);
    if (++begun === 12) stop.abort();
    await expect.poll(() => most, { timeout: 10_000 }).toBe(4);
    await sleep(20);
    running--;
  };
  await queue.work(topic, handle, { concurrency: 4, signal: stop.signal });
  expect([running, most, begun]).toEqual([0, 4, 12]);
  expect(queue.warnings.map(({ code }) => code)).toEqual(["job-failed"]);
  expect(await rest()).toEqual([]);
});

test("a job that hangs is released after its timeout", async () => {
  const { topic, worker } = await jobs(cluster, ["a"]);
  const queue = worker();
  const loop = queue.take(topic, { jobTimeoutMs: 50 });
  const next = async () => (await loop.next()).value as Job;
  const job = await next();
  expect(() => (job.retry as (options: object) => unknown)({ delay: "5s" })).toThrow("takes no options");
  expect((await aborted(job)).code).toBe("timed-out");
  expect(queue.warnings).toMatchObject([{ code: "timed-out" }]);
  expect([await job.done(), (await next()).deliveryCount]).toEqual([false, 2]);
});

test("from: latest skips existing records", async () => {
  const { topic, worker } = await jobs(cluster, ["old"]);
  let first: string | null = null;
  void worker({ from: "latest" }).work(topic, (job) => (first ??= job.text()));
  await expect.poll(() => put(cluster, topic, ["new"]).then(() => first), { timeout: 30_000 }).not.toBeNull();
  expect(first).toBe("new");
});

test("a missing topic and a group of another type end the loop with advice", async () => {
  const { topic, group, worker } = await jobs(cluster, ["a"]);
  const missing = expect(worker().take("no-such-topic").next()).rejects.toThrow(
    '"kontiki topics create no-such-topic"',
  );
  const topics = [{ topic, partitions: null }];
  const reset = {
    goal: { to: "latest" },
    topics,
    dryRun: false,
    ask: () => Promise.resolve(true),
    note: () => 0,
  } as const;
  await withClient(cluster, (client) => resetGroup(client, group, reset));
  await expect(worker().take(topic).next()).rejects.toThrow("is a group of another type: choose another name");
  await missing;
});
