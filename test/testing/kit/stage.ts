/** Test clusters and kafkajs clients that are closed when the test ends. */
import { Kafka, logLevel, Partitioners, type KafkaConfig, type ProducerConfig, type ConsumerConfig } from "kafkajs";
import { onTestFinished, vi } from "vitest";
import { startTestCluster, type TestCluster, type TestClusterOptions } from "../../../src/testing.js";
// imported here so that compilation does not count toward the first test's timeout
import "../../../src/testing/kit/test-cluster.js";

export async function cluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const kafka = await startTestCluster({ topics: { orders: {} }, ...options });
  onTestFinished(kafka.close);
  return kafka;
}

export function client({ bootstrap }: TestCluster, config: Partial<KafkaConfig> = {}): Kafka {
  const retry = { initialRetryTime: 10, maxRetryTime: 200, retries: 20 };
  return new Kafka({ brokers: [...bootstrap], logLevel: logLevel.NOTHING, retry, ...config });
}

export async function connected<T extends { connect(): Promise<void>; disconnect(): Promise<void> }>(one: T) {
  onTestFinished(() => one.disconnect());
  await one.connect();
  return one;
}

export async function producerOf(kafka: Kafka, config: ProducerConfig = {}) {
  const retry = { initialRetryTime: 10, maxRetryTime: 200, retries: 20 };
  const producer = await connected(
    kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, retry, ...config }),
  );
  const send = (values: readonly string[], { topic = "orders", acks = -1 } = {}) =>
    producer.send({ topic, acks, messages: values.map((value) => ({ partition: 0, value })) });
  return { producer, send };
}

/** @returns the values consumed from the topic orders */
export async function consumerOf(kafka: Kafka, config: ConsumerConfig) {
  const retry = { initialRetryTime: 10, maxRetryTime: 200, retries: 20 };
  const consumer = await connected(kafka.consumer({ heartbeatInterval: 50, maxWaitTimeInMs: 50, retry, ...config }));
  const seen: string[] = [];
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) });
  return { consumer, seen };
}

export async function valuesOf(kafka: TestCluster, topic = "orders"): Promise<readonly (string | null)[]> {
  return (await kafka.records(topic)).map(({ value }) => value);
}

export async function leaderOf(kafka: TestCluster, topic = "orders"): Promise<number> {
  return (await kafka.partitions(topic))[0]?.leader ?? NaN;
}

export const until = <T>(check: () => T | Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: 20_000, interval: 10 });
