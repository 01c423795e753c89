import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../../src/protocol/wire/messages/03-metadata.js";
import { startTestCluster, type TestCluster } from "../../../src/testing.js";
import { withClient } from "./client.js";

let kafka: TestCluster;
beforeAll(async () => void (kafka = await startTestCluster({ topics: { "pay.in": {} } })));
afterAll(() => kafka.close());

test("a kafkajs consumer subscribes to an auto-created topic, and gets its partition", async () => {
  const consumer = new Kafka({ brokers: [...kafka.bootstrap], logLevel: logLevel.NOTHING }).consumer({ groupId: "g" });
  const joined = new Promise((resolve) => consumer.on("consumer.group_join", ({ payload }) => resolve(payload)));
  try {
    await consumer.subscribe({ topics: ["requests"] });
    await consumer.run({ eachMessage: () => Promise.resolve() });
    expect(await joined).toMatchObject({ memberAssignment: { requests: [0] } });
  } finally {
    await consumer.disconnect();
  }
});

test("a topic is unknown if auto-creation fails or is not allowed", () =>
  withClient(kafka, async (client) => {
    const errorOf = async (name: string, allowAutoTopicCreation: boolean) => {
      const request = { topics: [{ name }], allowAutoTopicCreation };
      return errorName((await client.ask(MetadataRequest, MetadataResponse, request)).topics[0]?.errorCode ?? 0);
    };
    expect(await errorOf("other", false)).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    await expect.poll(() => errorOf("pay_in", true), { timeout: 10_000 }).toBe("UNKNOWN_TOPIC_OR_PARTITION");
  }));
