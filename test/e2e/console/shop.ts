/**
 * Simulated traffic of a small shop, for screenshots: orders with a slow consumer, page views with a fast consumer, and
 * a mail queue.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { CompressionTypes, Kafka, logLevel, type Message } from "kafkajs";
import { openQueue } from "../../../src/queue.js";
import type { Stage } from "./stage.js";

const CITIES = [
  "paris",
  "lima",
  "oslo",
  "kyoto",
  "accra",
  "quito",
  "bergen",
  "cusco",
  "dakar",
  "osaka",
  "sofia",
  "tunis",
  "riga",
  "nice",
  "pune",
  "york",
  "graz",
  "cork",
  "perth",
  "turin",
  "delhi",
  "porto",
  "hanoi",
] as const;
const ITEMS = ["compass", "rope", "lantern", "sextant", "sail", "chart"] as const;
const TICK_MS = 250;

export async function openShop(stage: Stage): Promise<void> {
  const set = (name: string, value: string) => [{ name, value }];
  await stage.admin.createTopics({
    topics: [
      { topic: "orders", numPartitions: 6, configEntries: set("retention.ms", "2592000000") },
      { topic: "page-views", numPartitions: 6 },
      { topic: "payments", numPartitions: 3 },
      { topic: "prices", numPartitions: 3, configEntries: set("cleanup.policy", "compact") },
      { topic: "mails", numPartitions: 1 },
      {
        topic: "sensors",
        replicaAssignment: [1, 3, 1, 2].map((node, partition) => ({ partition, replicas: [node] })),
        configEntries: set("min.insync.replicas", "1"),
      },
    ],
  });
  await stage.admin.setOffsets({
    groupId: "nightly-report",
    topic: "payments",
    partitions: [0, 1, 2].map((partition) => ({ partition, offset: "0" })),
  });
  produce(stage);
  await consume(stage, "analytics", "analytics-1", "page-views", 0);
  await consume(stage, "shipping", "shipping-1", "orders", 0);
  const leaves = await consume(stage, "billing", "billing-0", "orders", 1);
  await consume(stage, "billing", "billing-1", "orders", 1);
  await consume(stage, "billing", "billing-2", "orders", 1);
  await leaves();
  await consume(stage, "billing", "billing-3", "orders", 400);

  const queue = openQueue({
    brokers: stage.cluster.brokers,
    group: "mailers",
    from: "earliest",
    clientId: "mailer-1",
    onWarning: () => undefined,
  });
  stage.atEnd(() => queue.close());
  const mail = async ({ offset }: { offset: number }) => {
    await sleep(offset % 4 === 0 ? 4_000 : 1_500);
    if (offset % 4 === 0) throw new Error("the mail server is busy");
  };
  void queue.work("mails", mail, { concurrency: 8, retryDelayMs: 0 });
}

function produce(stage: Stage): void {
  let isOpen = true;
  let sent = 0;
  const some = (rate: number, make: (n: number) => Message) =>
    Array.from({ length: Math.ceil(rate) }, () => make(sent++));
  const city = (n: number) => CITIES[(n * 7) % CITIES.length] ?? "";
  const item = (n: number) => ITEMS[n % ITEMS.length] ?? "";
  const record = (key: string, value: unknown) => ({ key, value: JSON.stringify(value) });
  const order = (n: number) => ({
    ...record(city(n), {
      order: 48_000 + n,
      item: item(n),
      quantity: 1 + (n % 4),
      total: 19.5 + (n % 90),
      express: n % 3 === 0,
    }),
    headers: { source: n % 2 === 0 ? "web" : "app" },
  });
  const loop = async () => {
    for (let tick = 0; isOpen; tick++) {
      const seconds = performance.now() / 1_000;
      const load = 1 + 0.4 * Math.sin(seconds / 23) + 0.2 * Math.sin(seconds / 7);
      const topicMessages = [
        { topic: "orders", messages: some(12 * load, order) },
        {
          topic: "page-views",
          messages: some(60 * load, (n) => record(`visitor-${n % 997}`, { path: `/${item(n)}`, from: city(n) })),
        },
        { topic: "payments", messages: some(1, (n) => record(`${n}`, { order: 48_000 + n, paid: true })) },
        { topic: "prices", messages: some(1, (n) => record(item(n), { cents: 1_950 + (n % 300) })) },
        ...(tick % 4 === 0
          ? [{ topic: "mails", messages: some(1, (n) => record(city(n), { order: 48_000 + n })) }]
          : []),
      ];
      // Send errors are expected, because a node is killed later.
      await stage.producer.sendBatch({ topicMessages, compression: CompressionTypes.GZIP }).catch(() => undefined);
      await sleep(TICK_MS);
    }
  };
  const done = loop();
  stage.atEnd(() => ((isOpen = false), done));
}

/**
 * The consumer normally runs until the process exits, because kafkajs can spin forever if it disconnects after losing a
 * broker.
 * @returns a function that makes the consumer leave its group
 */
async function consume(stage: Stage, groupId: string, clientId: string, topic: string, eachMs: number) {
  const kafka = new Kafka({ clientId, brokers: stage.cluster.brokers, logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({
    groupId,
    heartbeatInterval: 1_000,
    maxWaitTimeInMs: 500,
    maxBytesPerPartition: 1_000 * (eachMs > 1 ? 1 : 1_000),
  });

  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async () => void (eachMs > 0 && (await sleep(eachMs))) });
  return () => consumer.disconnect();
}
