import { Kafka, logLevel } from "kafkajs";
import { expect, test, vi } from "vitest";
import { startCluster } from "../../src/node/in-process-cluster.js";

test("a cluster keeps running while a test in its process advances fake timers by hours", async () => {
  const cluster = await startCluster();
  const producer = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING }).producer();
  const send = async (value: string) => (await producer.send({ topic: "sales", messages: [{ value }] }))[0]?.errorCode;
  await producer.connect();
  expect(await send("first")).toBe(0);
  vi.useFakeTimers();
  try {
    vi.advanceTimersByTime(8 * 3_600_000);
    expect(await send("at night")).toBe(0);
  } finally {
    vi.useRealTimers();
  }
  expect(await send("the day after")).toBe(0);
  await producer.disconnect();
  await cluster.close();
}, 30_000);
