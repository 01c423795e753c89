import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { startTestCluster, type TestCluster, type TestClusterOptions } from "../../../src/testing.js";
import { SAMPLE } from "../../tools/cluster-file/sample.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-from-"));
const from = join(folder, "cluster.yaml");
afterAll(() => rmSync(folder, { recursive: true }));

async function start(text: string, options: TestClusterOptions = {}): Promise<TestCluster> {
  writeFileSync(from, text);
  const kafka = await startTestCluster({ from, ...options });
  onTestFinished(kafka.close);
  return kafka;
}

async function send({ bootstrap }: TestCluster, password: string, topic: string): Promise<void> {
  const sasl = { mechanism: "scram-sha-512", username: "shop", password } as const;
  const client = new Kafka({ brokers: [...bootstrap], sasl, logLevel: logLevel.NOTHING });
  const producer = client.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  await producer.send({ topic, messages: [{ value: "v" }] }).finally(() => producer.disconnect());
}

test("a production file starts one node: replicas are limited, and no password is needed", async () => {
  const kafka = await start(SAMPLE, { topics: { prices: { partitions: 2 } } });
  expect((await kafka.partitions("orders")).map(({ isr }) => isr)).toEqual(Array(12).fill([1]));
  expect(await kafka.partitions("prices")).toHaveLength(2);
  expect(await kafka.settings("prices")).toMatchObject({ "retention.ms": "259200000" });
});

test("with authentication, the file's users and ACLs apply, even after a reset", async () => {
  const secret = SAMPLE.replace("shop.password", "secret");
  writeFileSync(join(folder, "secret"), "first\r\n");
  const kafka = await start(secret, { nodes: 3, protocol: "SASL_PLAINTEXT" });
  for (let round = 0; round < 2; round++) {
    expect(await kafka.records("orders")).toEqual([]);
    await send(kafka, "first", "orders");
    await expect(send(kafka, "first", "prices")).rejects.toThrow(/not authorized/i);
    await kafka.reset();
  }
});

test("the users option overrides a password whose file is missing", async () => {
  await expect(start(SAMPLE, { protocol: "SASL_PLAINTEXT" })).rejects.toThrow(
    /cluster\.yaml:9: user shop: file \S+ does not exist/,
  );
  const kafka = await start(SAMPLE, { users: { shop: "test" } });
  await send(kafka, "test", "orders");
  expect(await kafka.records("orders")).toHaveLength(1);
});

test("a definition that the cluster rejects is reported with its file and line", () =>
  expect(start("topics:\n  a: {config: {segment.bytes: 1}}")).rejects.toThrow(
    /cluster\.yaml:2: topic a: .*segment\.bytes/,
  ));
