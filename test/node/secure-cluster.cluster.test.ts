/** Clusters with ACLs enabled, whose inter-broker listener requires client authentication. */
import { Kafka, logLevel, Partitioners, type SASLOptions } from "kafkajs";
import { afterEach, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../src/node/in-process-cluster.js";

const ADMIN: SASLOptions = { mechanism: "plain", username: "admin", password: "admin's own" };

let cluster: Cluster | null = null;
afterEach(async () => {
  await cluster?.close();
  cluster = null;
});

const SASL = {
  "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
  "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
  "kontiki.admin.user": "admin",
  "kontiki.admin.password": "admin's own",
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
};

test("brokers replicate and complete transactions without their own credentials", async () => {
  cluster = await startCluster({ nodes: 3, settings: SASL });
  const kafka = new Kafka({ brokers: [...cluster.bootstrap], sasl: ADMIN, logLevel: logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: "t", numPartitions: 6, replicationFactor: 3 }], waitForLeaders: true });

  const producer = kafka.producer({
    transactionalId: "tx",
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  for (const commits of [true, false, true]) {
    const transaction = await producer.transaction();
    const messages = Array.from({ length: 6 }, (_, partition) => ({ partition, value: commits ? "kept" : "dropped" }));
    await transaction.send({ topic: "t", acks: -1, messages });
    await (commits ? transaction.commit() : transaction.abort());
  }
  await producer.disconnect();

  const consumer = kafka.consumer({ groupId: "g", readUncommitted: false });
  await consumer.connect();
  await consumer.subscribe({ topic: "t", fromBeginning: true });
  const read: string[] = [];
  await new Promise<void>((resolve) => {
    void consumer.run({
      eachMessage: ({ message }) => {
        read.push(message.value?.toString() ?? "");
        if (read.length === 12) resolve();
        return Promise.resolve();
      },
    });
  });
  expect(read).toEqual(Array.from({ length: 12 }, () => "kept"));
  await consumer.disconnect();

  const { topics } = await admin.fetchTopicMetadata({ topics: ["t"] });
  expect(topics[0]?.partitions.map((one) => one.isr.length)).toEqual([3, 3, 3, 3, 3, 3]);
  await admin.disconnect();
});
