/** advance() and the manual clock: what expires, and what does not. */
import { Consumer, stringDeserializers } from "@platformatic/kafka";
import { describe, expect, onTestFinished, test } from "vitest";
import type { TestCluster } from "../../../src/testing.js";
import { client, cluster, consumerOf, producerOf, until, valuesOf } from "./stage.js";

const DAY_MS = 86_400_000;
const CLOCKS = ["real", "manual"] as const;

const membersOf = async (kafka: TestCluster) => (await kafka.groups())[0]?.members ?? [];

describe.each(CLOCKS)("with the %s clock", (clock) => {
  test("retention uses the time since a record was written, regardless of the client's clock", async () => {
    const kafka = await cluster({ nodes: 3, clock, topics: { orders: { config: { "segment.ms": 3_600_000 } } } });
    const { send } = await producerOf(client(kafka));
    await send(["first week"]);
    await kafka.advance("6d");
    await send(["second week"]);
    expect(await valuesOf(kafka)).toEqual(["first week", "second week"]);
    await kafka.advance("1d1s");
    expect(await valuesOf(kafka)).toEqual(["second week"]);
    await kafka.broker(1).kill();
    await kafka.heal();
    await kafka.advance("5d23h");
    expect(await valuesOf(kafka)).toEqual(["second week"]);
    await kafka.advance("1h");
    expect(await valuesOf(kafka)).toEqual([]);
  });

  test("an earlier transaction marker does not make a record expire sooner", async () => {
    const kafka = await cluster({ clock });
    await kafka.advance("1d");
    const { producer } = await producerOf(client(kafka), { transactionalId: "t", idempotent: true });
    const transaction = await producer.transaction();
    await transaction.send({ topic: "orders", messages: [{ value: "early" }] });
    await transaction.commit();
    await kafka.advance("6d");
    await (await producerOf(client(kafka))).send(["late"]);
    await kafka.advance("2d");
    expect(await valuesOf(kafka)).toContain("late");
    await kafka.advance("6d");
    expect(await valuesOf(kafka)).toEqual([]);
  });

  test("an explicit old timestamp is used unchanged for retention", async () => {
    const kafka = await cluster({ clock });
    const { producer } = await producerOf(client(kafka));
    await producer.send({ topic: "orders", messages: [{ value: "old", timestamp: String(kafka.now() - 8 * DAY_MS) }] });
    await kafka.advance(1);
    expect(await valuesOf(kafka)).toEqual([]);
  });

  test("compaction keeps the last value of each key, and a tombstone for a day", async () => {
    const config = { "cleanup.policy": "compact", "segment.ms": 60_000 };
    const kafka = await cluster({ nodes: 3, clock, topics: { orders: { config } } });
    const { producer } = await producerOf(client(kafka));
    const left = async () => (await kafka.records("orders")).map(({ key, value }) => `${key}=${value}`);
    for (const [key, value] of [
      ["a", "1"],
      ["b", "1"],
      ["b", null],
      ["a", "2"],
    ] as const)
      await producer.send({ topic: "orders", messages: [{ key, value }] });
    await kafka.advance("61s");
    expect(await left()).toEqual(["b=null", "a=2"]);
    await kafka.advance("25h");
    expect(await left()).toEqual(["a=2"]);
  });

  test("a transaction is aborted at its timeout, and not before", async () => {
    const kafka = await cluster({ nodes: 3, clock });
    const settings = { transactionalId: "t", idempotent: true, transactionTimeout: 600_000 };
    const transaction = await (await producerOf(client(kafka), settings)).producer.transaction();
    await transaction.send({ topic: "orders", messages: [{ value: "open" }] });
    await (await producerOf(client(kafka))).send(["behind it"]);
    await kafka.advance("9m");
    expect(await valuesOf(kafka)).toEqual([]);
    await kafka.advance("1m");
    expect(await valuesOf(kafka)).toEqual(["behind it"]);
  });

  test("a live member keeps its membership and offsets for a year, and an empty group's offsets expire", async () => {
    const kafka = await cluster({ nodes: 3, clock });
    await (await producerOf(client(kafka))).send(["a"]);
    await consumerOf(client(kafka), { groupId: "billing", heartbeatInterval: 3_000 });
    await until(async () => expect((await kafka.groups())[0]?.offsets[0]?.offset).toBe(1));
    const before = await membersOf(kafka);
    await kafka.broker((await kafka.groups())[0]?.coordinator ?? 0).kill();
    await kafka.advance("365d");
    expect(await kafka.groups()).toMatchObject([{ state: "Stable", members: before, offsets: [{ offset: 1 }] }]);
    kafka.fail({ api: "Heartbeat", drop: true });
    await kafka.advance("6d");
    expect(await kafka.groups()).toMatchObject([{ state: "Empty", offsets: [{ offset: 1 }] }]);
    await kafka.advance("2d");
    expect(await kafka.groups()).toEqual([]);
    await kafka.heal();
  });

  test("a silent member is removed after its session timeout, and the rebalance waits for a live member", async () => {
    const kafka = await cluster({ clock, topics: { orders: { partitions: 2 } } });
    const join = (clientId: string) =>
      consumerOf(client(kafka, { clientId }), { groupId: "g", sessionTimeout: 60_000 });
    await Promise.all([join("alive"), join("silent")]);
    await until(async () => expect(await kafka.groups()).toMatchObject([{ state: "Stable", members: [{}, {}] }]));
    const alive = (await membersOf(kafka)).find(({ clientId }) => clientId === "alive");
    kafka.fail({ clientId: "silent", drop: true });
    // keeps the member from rejoining during the advance
    const slow = kafka.fail({ clientId: "alive", api: "Heartbeat", delay: "1s" });
    await slow.whenStruck();
    await kafka.advance("30s");
    expect(await membersOf(kafka)).toHaveLength(2);
    await kafka.advance("1h");
    expect(await membersOf(kafka)).toMatchObject([{ id: alive?.id }]);
    await kafka.heal();
  });

  test("session expiry works the same way for members of the consumer protocol", async () => {
    const kafka = await cluster({ clock, topics: { orders: { partitions: 2 } } });
    for (const clientId of ["alive", "silent"]) {
      const options = { clientId, groupId: "g", bootstrapBrokers: [...kafka.bootstrap] };
      const consumer = new Consumer({ ...options, groupProtocol: "consumer", deserializers: stringDeserializers });
      // the consumer may have been fenced
      onTestFinished(() => Promise.resolve(consumer.close(true)).catch(() => undefined));
      (await consumer.consume({ topics: ["orders"], maxWaitTime: 100 })).on("error", () => undefined).resume();
    }
    await until(async () => expect(await membersOf(kafka)).toHaveLength(2));
    kafka.fail({ clientId: "silent", api: "ConsumerGroupHeartbeat", drop: true });
    await kafka.advance("7d");
    expect(await membersOf(kafka)).toMatchObject([{ clientId: "alive" }]);
    await kafka.heal();
  });
});

test("the manual clock does not advance while requests are served and real time passes", async () => {
  const config = { "message.timestamp.type": "LogAppendTime", "retention.ms": 1 };
  const settings = { "log.retention.check.interval.ms": 10 };
  const kafka = await cluster({ nodes: 3, clock: "manual", settings, topics: { orders: { config } } });
  const beganMs = kafka.now();
  const { send } = await producerOf(client(kafka));
  await send(["a"]);
  await until(() => expect(Date.now()).toBeGreaterThan(beganMs + 300));
  expect(await kafka.records("orders")).toMatchObject([{ timestamp: beganMs }]);
  await kafka.advance("1h");
  await send(["b"]);
  expect(kafka.now()).toBe(beganMs + 3_600_000);
  expect(await kafka.records("orders")).toMatchObject([{ value: "b", timestamp: kafka.now() }]);
});

test("the real clock keeps running after advance(), and still drives expiry", async () => {
  const settings = { "log.retention.check.interval.ms": 10 };
  const kafka = await cluster({ settings, topics: { orders: { config: { "retention.ms": 100 } } } });
  await kafka.advance("1d");
  const [beforeMs, nowMs, afterMs] = [Date.now(), kafka.now() - DAY_MS, Date.now()];
  expect(nowMs).toBeGreaterThan(beforeMs - 1_000);
  expect(nowMs).toBeLessThan(afterMs + 1_000);
  await (await producerOf(client(kafka))).send(["a"]);
  await until(async () => expect(await valuesOf(kafka)).toEqual([]));
});

test("due events run in order", async () => {
  const deleted: string[] = [];
  const log = (line: string) => void deleted.push(...(/"log":"(\w+)-0".*retention deleted/.exec(line)?.slice(1) ?? []));
  const keeping = (ms: number) => ({ config: { "retention.ms": ms } });
  const topics = { days: keeping(2 * DAY_MS), minutes: keeping(600_000), hours: keeping(7_200_000) };
  const kafka = await cluster({ clock: "manual", topics, log });
  const { send } = await producerOf(client(kafka));
  for (const topic of Object.keys(topics)) await send(["a"], { topic });
  await kafka.advance("7d");
  expect(deleted).toEqual(["minutes", "hours", "days"]);
});
