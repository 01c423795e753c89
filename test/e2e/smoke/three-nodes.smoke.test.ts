/** The built product as users run it: three processes, a real client, and a kill. test/e2e has the longer runs. */
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { expect, onTestFailed, onTestFinished, test } from "vitest";
import { ProcessCluster, until } from "../cluster.js";

const topic = "orders";

test("three nodes keep every acknowledged record, once and in order, when the leader is killed", async () => {
  const cluster = await ProcessCluster.start(3);
  onTestFailed(() => console.log(cluster.tail()));
  onTestFinished(() => cluster.close());
  const kafka = new Kafka({
    brokers: cluster.brokers,
    logLevel: logLevel.NOTHING,
    retry: { retries: 200, initialRetryTime: 50, maxRetryTime: 500 },
  });
  const admin = kafka.admin();
  const producer = kafka.producer({
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
    retry: { retries: 200, initialRetryTime: 50, maxRetryTime: 500 },
  });
  const consumer = kafka.consumer({ groupId: "shipping", maxWaitTimeInMs: 100 });
  onTestFinished(
    async () => void (await Promise.all([admin, producer, consumer].map((client) => client.disconnect()))),
  );
  const partition = async () => (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0]?.partitions[0];

  await Promise.all([admin.connect(), producer.connect()]);
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, replicationFactor: 3 }], waitForLeaders: true });
  const acknowledged: string[] = [];
  const send = async (count: number) => {
    for (let i = 0; i < count; i++) {
      const value = `order ${acknowledged.length}`;
      await producer.send({ topic, acks: -1, messages: [{ value }] });
      acknowledged.push(value);
    }
  };
  await send(50);

  const killed = (await partition())?.leader ?? -1;
  await Promise.all([send(50), cluster.kill(killed)]);
  await send(50);
  cluster.launch(killed);
  await cluster.ready();
  await until(60_000, "the killed node is in sync again", async () => (await partition())?.isr.length === 3);

  const read: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: ({ message }) => Promise.resolve(void read.push(String(message.value))) });
  await until(60_000, "the last record is read", () => read.at(-1) === acknowledged.at(-1));
  expect(read).toEqual(acknowledged);
});
