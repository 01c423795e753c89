/** `queue.send()` on test clusters that fail. */
import { expect, onTestFinished, test } from "vitest";
import { fetchStartOffsets } from "../../../src/client/admin/share-groups.js";
import { deleteTopics } from "../../../src/client/admin/topics.js";
import { type Job, openQueue } from "../../../src/queue.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { withClient } from "../../broker/server/client.js";
import { cluster, leaderOf } from "../../testing/kit/stage.js";
import { jobs, numbers, QUICK, queueOf } from "./stage.js";

test("a lost response and a killed leader leave each job once, in order, at the offset that was returned", async () => {
  const kafka = await cluster({ nodes: 3, settings: QUICK });
  const { topic } = await jobs(kafka, [], { replicas: 3 });
  const queue = openQueue({ brokers: kafka.bootstrap });
  onTestFinished(() => queue.close());
  const values = numbers(300);
  const send = (from: number) => Promise.all(values.slice(from, from + 100).map((value) => queue.send(topic, value)));
  const lost = kafka.fail({ api: "Produce", topic, handled: true, close: true, times: 1 });
  const first = await send(0);
  expect(lost.struck).toBe(1);
  const dropped = kafka.fail({ api: "Produce", topic, handled: true, drop: true, times: 1 });
  const second = send(100);
  await dropped.whenStruck();
  await expect.poll(() => kafka.records(topic), { timeout: 20_000 }).toHaveLength(200);
  await kafka.broker(await leaderOf(kafka, topic)).kill();
  const third = send(200);
  await queue.close();
  expect((await kafka.records(topic)).map(({ value }) => value)).toEqual(values);
  expect([...first, ...(await second), ...(await third)].map(({ offset }) => String(offset))).toEqual(values);
});

test("an error says whether the job may have been written, and later jobs are still sent", async () => {
  const kafka = await cluster({ settings: QUICK });
  const { topic } = await jobs(kafka, []);
  const queue = queueOf(kafka, "g", { sendTimeoutMs: 1 });
  const code = (sending: Promise<unknown>) => sending.then(String, (error: { code: string }) => error.code);
  await queueOf(kafka, "g").send(topic, { a: 1 }, { key: "k" });
  const lost = kafka.fail({ api: "Produce", topic, handled: true, close: true });
  expect(await code(queue.send(topic, "doubt"))).toBe("unconfirmed");
  lost.clear();
  await queue.send(topic, "next");
  const large = Buffer.alloc(33 << 20);
  const wrong = [queue.send(topic, large), queue.send(topic, large), queue.send(topic, undefined)];
  wrong.push(queue.send(topic, "", { partition: 1 }), queue.send("absent", ""));
  expect(await Promise.all(wrong.map(code))).toEqual(["refused", "full", "bad-option", "bad-option", "unknown-topic"]);
  await expect
    .poll(async () => (await kafka.records(topic)).map(({ key, value }) => `${key} ${value}`))
    .toEqual(['k {"a":1}', "null doubt", "null next"]);
});

test("an error after the append duplicates no job, and lost producer state leads to a new epoch", async () => {
  const kafka = await cluster({ settings: QUICK });
  const { topic } = await jobs(kafka, []);
  const queue = queueOf(kafka, "g");
  const late = kafka.fail({ api: "Produce", topic, handled: true, error: "NOT_LEADER_OR_FOLLOWER", times: 1 });
  const first = queue.send(topic, "0");
  await late.whenStruck();
  await Promise.all([first, queue.send(topic, "1")]);
  expect(queue.warnings).toEqual([]);
  for (const error of ["OUT_OF_ORDER_SEQUENCE_NUMBER", "UNKNOWN_PRODUCER_ID"]) {
    kafka.fail({ api: "Produce", topic, error, times: 1 });
    await Promise.all([queue.send(topic, "a"), queue.send(topic, "b")]);
  }
  expect((await kafka.records(topic)).map(({ value }) => value).join("")).toBe("01abab");
  expect(queue.warnings.map(({ code }) => code)).toEqual(["unconfirmed", "unconfirmed"]);
});

test("a sender follows a recreated topic, and a worker with from: latest warns of skipped jobs", async () => {
  const kafka = await cluster({ settings: QUICK });
  const { topic, take, worker } = await jobs(kafka, ["old"]);
  const early = take();
  await (await early.next()).done();
  await early.loop.return?.();
  const queue = worker({ from: "latest" });
  const loop = queue.take(topic);
  await queue.send(topic, "before");
  await ((await loop.next()).value as Job).done();
  void loop.next();
  await withClient(kafka, async (client) => {
    await deleteTopics(client, [topic]);
    await createTopic(client, topic, { partitions: 1, replicas: 1, configs: [] });
  });
  expect(await queue.send(topic, "after")).toMatchObject({ offset: 0 });
  await expect
    .poll(() => queue.warnings.find(({ code }) => code === "skipped")?.message, { timeout: 30_000 })
    .toMatch(/was deleted and created again, and because .* skipped up to 1 job that/);
});

test("a worker is not warned of a recreated topic in which no job was skipped", async () => {
  const kafka = await cluster({ settings: QUICK });
  const { topic, group, worker } = await jobs(kafka, []);
  const queue = worker({ from: "latest" });
  const loop = queue.take(topic);
  const next = loop.next();
  const recreate = () =>
    withClient(kafka, async (client) => {
      await deleteTopics(client, [topic]);
      await createTopic(client, topic, { partitions: 2, replicas: 1, configs: [] });
    });
  const started = () => withClient(kafka, (client) => fetchStartOffsets(client, group)).catch(() => []);
  await expect.poll(started, { timeout: 30_000 }).toHaveLength(1);
  await recreate();
  await expect.poll(started, { timeout: 30_000 }).toHaveLength(2);
  for (const partition of [0, 1]) await queue.send(topic, "after", { partition });
  await ((await next).value as Job).done();
  await ((await loop.next()).value as Job).done();
  await queue.close();
  expect(queue.warnings.filter(({ code }) => code === "skipped")).toEqual([]);
});
