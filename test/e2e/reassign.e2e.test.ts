/**
 * Partitions move to another broker while a client writes to them. No record is lost or duplicated, and the source
 * broker deletes its replicas.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { COORDINATORS, ProcessCluster, until } from "./cluster.js";

const TOPIC = "moved";
const PARTITIONS = 3;
let cluster: ProcessCluster;
let kafka: Kafka;

const foldersOf = (id: number) =>
  // Directories awaiting deletion are renamed, so they do not match.
  readdirSync(join(cluster.folder, `node-${id}`)).filter((name) => /^moved-\d+$/.test(name));

async function output({ stdout, stderr }: ReturnType<ProcessCluster["terminal"]>): Promise<string> {
  let said = "";
  for (const stream of [stdout, stderr]) stream.on("data", (bytes: Buffer) => (said += bytes.toString()));
  await new Promise((resolve) => stdout.on("end", resolve));
  return said;
}

describe.each(COORDINATORS)("coordinated by %s", (coordination) => {
  beforeAll(async () => {
    cluster = await ProcessCluster.start(4, {}, coordination);
    kafka = new Kafka({
      brokers: cluster.brokers,
      logLevel: logLevel.NOTHING,
      retry: { retries: 30, initialRetryTime: 50, maxRetryTime: 500 },
    });
  });
  afterAll(() => cluster.close());

  test("all replicas move from broker 1 to broker 4, and then from broker 3 to broker 1 with the kontiki CLI", async () => {
    const admin = kafka.admin();
    await admin.connect();
    await admin.createTopics({
      topics: [
        {
          topic: TOPIC,
          replicaAssignment: [
            [1, 2, 3],
            [2, 3, 1],
            [3, 1, 2],
          ].map((replicas, partition) => ({ partition, replicas })),
        },
      ],
      waitForLeaders: true,
    });
    const producer = kafka.producer({
      idempotent: true,
      maxInFlightRequests: 1,
      createPartitioner: Partitioners.DefaultPartitioner,
    });
    await producer.connect();
    let sent = 0;
    // One send per partition: if a send spans several partitions and one changes its leader between two attempts,
    // kafkajs writes the record again.
    const send = () =>
      Promise.all(
        Array.from({ length: PARTITIONS }, (_, partition) =>
          producer.send({ topic: TOPIC, acks: -1, messages: [{ value: String(sent), partition }] }),
        ),
      ).then(() => void sent++);
    for (let i = 0; i < 50; i++) await send();

    await admin.alterPartitionReassignments({
      topics: [
        {
          topic: TOPIC,
          partitionAssignment: [
            [4, 2, 3],
            [2, 3, 4],
            [3, 4, 2],
          ].map((replicas, partition) => ({ partition, replicas })),
        },
      ],
    });
    await until(20_000, "the reassignment is over", async () => {
      await send();
      return (await admin.listPartitionReassignments({})).topics.length === 0;
    });
    for (let i = 0; i < 50; i++) await send();

    await until(10_000, "broker 1 has given up what it had", () => foldersOf(1).length === 0);
    expect(foldersOf(4).length).toBe(PARTITIONS);
    const { topics } = await admin.fetchTopicMetadata({ topics: [TOPIC] });
    const partitions = [...(topics[0]?.partitions ?? [])].sort((a, b) => a.partitionId - b.partitionId);
    expect(partitions.map(({ replicas }) => replicas)).toEqual([
      [4, 2, 3],
      [2, 3, 4],
      [3, 4, 2],
    ]);
    expect(partitions.map(({ isr }) => [...isr].sort())).toEqual([
      [2, 3, 4],
      [2, 3, 4],
      [2, 3, 4],
    ]);

    const moved = await output(cluster.terminal("topics", "move", TOPIC, "--to", "1,2,4"));
    expect(moved).toContain("moved has 3 replicas of each partition, on brokers 1, 2, 4\n");
    const after = (await admin.fetchTopicMetadata({ topics: [TOPIC] })).topics[0]?.partitions ?? [];
    for (const { replicas } of after) expect([...replicas].sort()).toEqual([1, 2, 4]);
    expect(new Set(after.map(({ replicas }) => replicas[0])).size).toBe(3);
    for (let i = 0; i < 10; i++) await send();

    const consumer = kafka.consumer({ groupId: "readers" });
    await consumer.connect();
    await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
    const read: string[][] = Array.from({ length: PARTITIONS }, () => []);
    await consumer.run({
      eachMessage: ({ partition, message }) =>
        Promise.resolve(void read[partition]?.push(message.value?.toString() ?? "")),
    });
    await until(20_000, "everything is read", () => read.every((values) => values.length >= sent));
    for (const values of read) expect(values).toEqual(Array.from({ length: sent }, (_, i) => String(i)));
    await Promise.all([consumer.disconnect(), producer.disconnect(), admin.disconnect()]);
  }, 90_000);
});
