/** Real clients for the history tests, and access to the evidence that they produce. */
import { type Consumer, type ConsumerConfig, Kafka, logLevel, Partitioners, type ProducerConfig } from "kafkajs";
import { vi } from "vitest";
import type { TestCluster } from "../../../../src/testing.js";
import { HistoryCollector } from "../../../../src/testing/kit/history-collector.js";
import type { Evidence } from "../../../../src/testing/kit/recorded-traffic-types.js";
import { until as pollUntil } from "../../../wait.mjs";

export function kafkaJs({ bootstrap }: TestCluster, clientId: string, retries = 8): Kafka {
  return new Kafka({
    clientId,
    brokers: [...bootstrap],
    logLevel: logLevel.NOTHING,
    requestTimeout: 500,
    retry: { retries, initialRetryTime: 5, maxRetryTime: 50 },
  });
}

export async function producerOf(kafka: Kafka, config: ProducerConfig = {}) {
  const retry = { retries: 8, initialRetryTime: 5, maxRetryTime: 50 };
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, retry, ...config });
  await producer.connect();
  return producer;
}

/** Reads from the beginning, and commits after each batch. */
export async function consumerOf(kafka: Kafka, config: ConsumerConfig, topics: string[]) {
  const consumer: Consumer = kafka.consumer({ maxWaitTimeInMs: 20, heartbeatInterval: 30, ...config });
  const values: string[] = [];
  await consumer.subscribe({ topics, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
  return { consumer, values };
}

export const until = (isDone: () => boolean | Promise<boolean>) => pollUntil(10_000, isDone.toString(), isDone, 5);

/** Returns the raw evidence from which `history()` is built. */
export async function evidenceOf(kafka: TestCluster): Promise<Evidence> {
  const spy = vi.spyOn(HistoryCollector.prototype, "evidence");
  await kafka.history();
  const evidence = (await spy.mock.results[0]?.value) as Evidence;
  spy.mockRestore();
  return evidence;
}
